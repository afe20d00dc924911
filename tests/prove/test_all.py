"""`make prove` continues after a failed check, and exits with the most severe status of all checks."""

import json
import signal
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from ops.commands.terminal.exit_codes import OK
from ops.errors import INTEGRITY, REFUSED
from tests.prove import all as proofs
from tests.prove.all import Proof

GOOD = {"name": "x", "runs": 3, "failures": [], "seconds": 0.1, "details": {"seed": 7}}
BAD = GOOD | {"failures": [{"what": "lost", "replay": "r"}]}
DRILL = {"drill": "freeze", "cycles": 2, "failures": ["1 lost"], "seconds": 1, "seed": 8}
PARTLY = GOOD | {"details": {"skipped": {"loss": "no tun"}}}

Prove = Callable[..., Result]


@pytest.fixture
def prove(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Prove]:
    """Return a function that runs fake proofs, each of which prints a summary or an error and exits with a status."""
    handlers = {number: signal.getsignal(number) for number in (signal.SIGINT, signal.SIGTERM)}

    def run(**outcomes: tuple[object, int]) -> Result:
        for name, (output, status) in outcomes.items():
            stream = "stderr" if isinstance(output, str) else "stdout"
            text = output if isinstance(output, str) else json.dumps(output)
            (tmp_path / f"{name}.py").write_text(f"import sys; print({text!r}, file=sys.{stream}); sys.exit({status})")
        fake_proofs = {name: Proof(f"python {tmp_path}/{name}.py", 200) for name in outcomes}
        monkeypatch.setattr(proofs, "PROOFS", fake_proofs)
        return CliRunner().invoke(proofs.prove, ["--scale", "0.01"])

    yield run
    for number, handler in handlers.items():
        signal.signal(number, handler)


def test_each_proof_has_a_row_with_the_command_that_repeats_it(prove: Prove) -> None:
    result = prove(links=(GOOD, OK))
    assert result.exit_code == OK
    assert result.stdout.splitlines()[2].startswith("| links | 3 | 0 | 0 s | `python ")
    assert result.stdout.endswith("links.py 2 --seed 7` |\n")


@pytest.mark.parametrize(
    "pauses",
    [
        {"first_reply_ms": 480, "first_reply_max_ms": 610},
        {"pauses": {"backup": {"median_ms": 5, "max_ms": 9}, "primary": {"median_ms": 480, "max_ms": 610}}},
    ],
)
def test_drill_reports_its_results_and_pause(prove: Prove, pauses: dict[str, object]) -> None:
    summary = DRILL | {"results": 900, "lost": 1, "duplicates": 0} | pauses
    figures = "freeze: 900 results, 1 lost, 0 duplicated; median pause 480 ms, longest 610 ms"
    assert figures in prove(freeze=(summary, INTEGRITY)).stderr


def test_rates_and_rare_failures_are_printed_without_failing_the_run(prove: Prove) -> None:
    result = prove(laws=(GOOD | {"details": {"rates": "1 in 500 seeds", "rare_failures": "its history"}}, OK))
    assert result.exit_code == OK
    assert "laws, rates: 1 in 500 seeds\nlaws, rare failures: its history" in result.stderr


def test_failure_sets_the_exit_status_without_stopping_other_proofs(prove: Prove) -> None:
    result = prove(power_cuts=(BAD, INTEGRITY), freeze=(DRILL, INTEGRITY), links=(GOOD, OK), sim=("no disks", REFUSED))
    assert result.exit_code == INTEGRITY
    assert [row.split(" | ")[:3] for row in result.stdout.splitlines()[2:]] == [
        ["| power_cuts", "3", "1"],
        ["| freeze", "2", "1"],
        ["| links", "3", "0"],
        ["| sim", "0", "–"],
    ]
    assert "lost" in result.stderr and "no disks" in result.stderr


@pytest.mark.parametrize(
    ("output", "status", "exit_code"),
    [("no disks here", REFUSED, REFUSED), (PARTLY, OK, REFUSED), ("it broke", 1 + INTEGRITY, INTEGRITY)],
)
def test_unsupported_proof_and_crashed_proof_have_different_exit_codes(
    prove: Prove, output: object, status: int, exit_code: int
) -> None:
    assert prove(links=(output, status)).exit_code == exit_code
