"""docs/internals/reliability.md names every proof that `make prove` runs, with the command that runs it again."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.prove.all import PROOFS

PAGE = (Path(__file__).parents[2] / "docs/internals/reliability.md").read_text(encoding="utf-8")


@pytest.mark.parametrize("name", PROOFS)
def test_page_lists_each_proof_with_its_run_count_and_command(name: str) -> None:
    [row] = [line for line in PAGE.splitlines() if line.startswith(f"| {name} |")]
    _, description, runs, command = row.strip("| ").split(" | ")
    assert description
    assert int(runs) > 0
    assert command.startswith(f"`{PROOFS[name].command} ")


def test_reliability_page_lists_no_unknown_proof() -> None:
    documented = {line.split(" | ")[0].removeprefix("| ") for line in PAGE.splitlines() if line.endswith("` |")}
    assert documented == set(PROOFS)
