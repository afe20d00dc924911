"""docs/internals/reliability.md names every proof that `make prove` runs."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from tests.prove.all import PROOFS

PAGE = (Path(__file__).parents[2] / "docs/internals/reliability.md").read_text(encoding="utf-8")


@pytest.mark.parametrize("name", PROOFS)
def test_page_lists_each_proof_with_its_run_count(name: str) -> None:
    [row] = [line for line in PAGE.splitlines() if line.startswith(f"| {name} |")]
    _, description, runs = row.strip("| ").split(" | ")
    assert description
    assert int(runs) > 0


def test_reliability_page_lists_no_unknown_proof() -> None:
    documented = set(re.findall(r"^\| (\w+) \| .* \| \d+ \|$", PAGE, re.MULTILINE))
    assert documented == set(PROOFS)
