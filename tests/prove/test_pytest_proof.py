"""`prove_with_pytest` reports a failure if a test fails or if no test is run."""

import json
import shlex
from pathlib import Path

import click
import pytest

from ops.errors import INTEGRITY
from tests.prove import pytest_proof

pytestmark = pytest.mark.slow

TESTS = """import pytest
@pytest.mark.parametrize("name", ["good", "a bad one"])
def test_it(name):
    is_good = name == "good"
    assert is_good, "a long reason " * 10 + "ends here"
"""


@pytest.mark.parametrize(
    ("keyword", "runs", "reason", "repeats"),
    [("test_it", 2, "ends here\nassert False", "::test_it[a bad one]"), ("absent", 0, "status 5", "absent")],
)
def test_failed_proof_reports_its_reason_and_the_command_that_reproduces_it(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    keyword: str,
    runs: int,
    reason: str,
    repeats: str,
) -> None:
    monkeypatch.setattr(pytest_proof, "interrupt_on_signals", lambda: None)
    monkeypatch.delenv("PYTEST_ADDOPTS", raising=False)  # may name options of the plugins that are disabled below
    (tmp_path / "test_sample.py").write_text(TESTS)
    variables = {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    with pytest.raises(click.exceptions.Exit) as raised:
        pytest_proof.prove_with_pytest("sample", (str(tmp_path), "-k", keyword), variables, 1, "json")
    outcome = json.loads(capsys.readouterr().out)
    (failure,) = outcome["failures"]
    assert (raised.value.exit_code, outcome["runs"]) == (INTEGRITY, runs)
    assert failure["what"].endswith(reason)
    assert shlex.split(failure["replay"])[-1].endswith(repeats)
