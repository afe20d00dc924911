"""Run `aulario sim` in the test process."""

import json
from typing import Any

from click.testing import CliRunner, Result

from ops.cli import cli


def sim(*arguments: str) -> Result:
    return CliRunner().invoke(cli, ["sim", "--jobs", "1", *arguments])


def outcome(result: Result) -> dict[str, Any]:
    report = json.loads(result.stdout)
    assert isinstance(report, dict)
    assert set(report) == {"name", "runs", "failures", "seconds", "details"}
    return report
