"""`make prove` goes on after a failure, and its exit status is that of the worst proof."""

from __future__ import annotations

import json
import signal
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from ops.terminal.exit_codes import INTEGRITY, OK, REFUSED
from tests.prove import all as proofs
from tests.prove.all import Proof

GOOD = {"name": "x", "runs": 3, "failures": [], "seconds": 0.1, "details": {"seed": 7}}
BAD = GOOD | {"failures": [{"what": "lost", "replay": "r"}]}
DRILL = {"drill": "freeze", "cycles": 2, "failures": ["1 lost"], "seconds": 1, "seed": 8}
PARTLY = GOOD | {"details": {"skipped": {"loss": "no tun"}}}

Prove = Callable[..., Result]


@pytest.fixture
def prove(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Prove]:
    """Runs programs as proofs: each prints an object and ends with a status, or says why it cannot."""
    handlers = {number: signal.getsignal(number) for number in (signal.SIGINT, signal.SIGTERM)}

    def run(**told: tuple[object, int]) -> Result:
        for name, (said, status) in told.items():
            where = "stderr" if isinstance(said, str) else "stdout"
            text = said if isinstance(said, str) else json.dumps(said)
            (tmp_path / f"{name}.py").write_text(f"import sys; print({text!r}, file=sys.{where}); sys.exit({status})")
        every = {name: Proof(f"python {tmp_path}/{name}.py", 200) for name in told}
        monkeypatch.setattr(proofs, "PROOFS", every)
        return CliRunner().invoke(proofs.prove, ["--scale", "0.01"])

    yield run
    for number, handler in handlers.items():
        signal.signal(number, handler)


def test_each_proof_has_a_row_with_the_command_that_repeats_it(prove: Prove) -> None:
    done = prove(links=(GOOD, OK))
    assert done.exit_code == OK
    assert done.stdout.splitlines()[2].startswith("| links | 3 | 0 | 0 s | `python ")
    assert done.stdout.endswith("links.py 2 --seed 7` |\n")


def test_a_failure_does_not_end_the_others_but_shows_in_the_exit_status(prove: Prove) -> None:
    done = prove(power_cuts=(BAD, INTEGRITY), freeze=(DRILL, INTEGRITY), links=(GOOD, OK), sim=("no disks", REFUSED))
    assert done.exit_code == INTEGRITY
    assert [row.split(" | ")[:3] for row in done.stdout.splitlines()[2:]] == [
        ["| power_cuts", "3", "1"], ["| freeze", "2", "1"], ["| links", "3", "0"], ["| sim", "0", "–"]
    ]  # fmt: skip
    assert "lost" in done.stderr and "no disks" in done.stderr


@pytest.mark.parametrize(
    ("said", "status", "exit_code"),
    [("no disks here", REFUSED, REFUSED), (PARTLY, OK, REFUSED), ("it broke", 1 + INTEGRITY, INTEGRITY)],
)
def test_what_cannot_be_run_is_told_apart_from_what_breaks(
    prove: Prove, said: object, status: int, exit_code: int
) -> None:
    assert prove(links=(said, status)).exit_code == exit_code
