"""What this host does not permit is skipped, and the reason is printed."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from ops.lab.check_results import RunSeriesSummary, UnsupportedHost

Instrument = Callable[[int, int], RunSeriesSummary]


@pytest.fixture
def proven() -> Callable[[Instrument, int], RunSeriesSummary]:
    """Runs an instrument a fixed number of times, always the same; fails with what to type to see it again."""

    def run(instrument: Instrument, count: int) -> RunSeriesSummary:
        try:
            outcome = instrument(count, 20_240)
        except UnsupportedHost as why:
            print(f"skipped: {why}")  # noqa: T201
            pytest.skip(str(why))
        assert not outcome.failures, "\n".join(f"{one.what}\nreplay: {one.replay}" for one in outcome.failures)
        assert outcome.runs == count
        return outcome

    return run
