"""A fixture that runs a randomized reliability check (a "proof"), or skips it if this host does not support it."""

from collections.abc import Callable

import pytest

from ops.lab.check_results import RunSeriesSummary, UnsupportedHost

Proof = Callable[[int, int], RunSeriesSummary]


@pytest.fixture
def run_proof() -> Callable[[Proof, int], RunSeriesSummary]:
    """Run a proof with a fixed seed. A failure shows the command that reproduces it."""

    def run(proof: Proof, count: int) -> RunSeriesSummary:
        try:
            outcome = proof(count, 20_240)
        except UnsupportedHost as error:
            print(f"skipped: {error}")  # noqa: T201
            pytest.skip(str(error))
        assert not outcome.failures, "\n".join(
            f"{failure.what}\nreplay: {failure.replay}" for failure in outcome.failures
        )
        assert outcome.runs == count
        return outcome

    return run
