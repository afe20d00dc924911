"""`--seeds` selects the seeds of random tests, and `make prove` draws new ones."""

import json
import shlex
from argparse import ArgumentTypeError
from pathlib import Path

import pytest
from click.testing import CliRunner

from ops.errors import INTEGRITY
from tests.prove import command
from tests.prove.new_seeds import seeds_command
from tests.seeds import parse_seeds

TESTS = """import pytest
@pytest.mark.seeds(2)
def test_random(seed): assert seed % 3
def test_fixed(): assert False
"""


@pytest.mark.parametrize(
    ("text", "seeds"), [("0", (0,)), ("100-102", (100, 101, 102)), ("17, 3-4,4", (17, 3, 4)), ("5-5", (5,))]
)
def test_seeds_are_numbers_and_inclusive_ranges(text: str, seeds: tuple[int, ...]) -> None:
    assert parse_seeds(text) == seeds


@pytest.mark.parametrize(
    ("text", "message"),
    [
        *((text, "invalid seeds") for text in ("", "many", "-3", "1-", "1,,2", "1..5", "1 2")),
        ("200-100", "is empty; write 100-200"),
        ("1-100000000000", "too many seeds"),
    ],
)
def test_invalid_seeds_are_refused(text: str, message: str) -> None:
    with pytest.raises(ArgumentTypeError, match=message):
        parse_seeds(text)


@pytest.mark.slow
def test_proof_draws_new_seeds_and_reports_the_one_that_fails(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(command, "interrupt_on_signals", lambda: None)
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    monkeypatch.setenv("PYTEST_ADDOPTS", "-p tests.seeds")
    (tmp_path / "test_sample.py").write_text(TESTS)
    proof = seeds_command("sample", str(tmp_path), count=3, what="A sample.")
    first_seeds = set()
    for _ in range(2):
        result = CliRunner().invoke(proof, ["-o", "json"])
        summary = json.loads(result.stdout)
        first = summary["details"]["seed"]
        assert (result.exit_code, summary["runs"]) == (INTEGRITY, 3)
        assert summary["details"]["seeds"] == f"{first}-{first + 2}"
        [failure], failing = summary["failures"], first + -first % 3
        assert {f"PYTHONHASHSEED={first}", f"--seeds={failing}"} < set(shlex.split(failure["replay"]))
        first_seeds.add(first)
    assert len(first_seeds) == 2
