"""The replay tests execute every branch of the code that applies events."""

import json
import subprocess
import sys
import tomllib

import pytest

from tests.replay.exempt_functions import REPOSITORY, UNREACHED, UNREACHED_PACKAGE

APPLYING_CODE = "state/*", "directory/*", "history/store.py"
TESTS = "tests/replay", "tests/laws/test_laws.py::test_saved_history", "--ignore=tests/replay/source_rules"


def measure_coverage(directory):
    def run_coverage(command, *arguments):
        words = [sys.executable, "-m", "coverage", command, f"--data-file={directory / 'data'}", *arguments]
        subprocess.run(words, cwd=REPOSITORY, check=True)

    include = ",".join(UNREACHED_PACKAGE + pattern for pattern in APPLYING_CODE)
    run_coverage("run", "--branch", f"--include={include}", "-m", "pytest", *TESTS, f"--basetemp={directory / 'tests'}")
    run_coverage("json", "-o", directory / "report.json")
    return json.loads((directory / "report.json").read_text())


def unreached_places(report):
    """Yield each function that never ran and, in the others, each line that never ran or missed one of its exits."""
    for path, file in report["files"].items():
        lines = (REPOSITORY / path).read_text(encoding="utf-8").splitlines()
        for name, function in file["functions"].items():
            place = f"{path.removeprefix(UNREACHED_PACKAGE)} {name}"
            missing = set(function["missing_lines"])
            if missing and not function["executed_lines"]:
                yield place
                continue
            branching = {source for source, target in function["missing_branches"] if target not in missing}
            for number in sorted(missing | branching):
                yield f"{place}: {lines[number - 1].strip()}"


@pytest.mark.prove
def test_every_branch_that_applies_events_is_executed_or_explained(tmp_path):
    reasons = tomllib.loads((REPOSITORY / UNREACHED).read_text(encoding="utf-8"))
    assert all(reasons.values())
    unreached = set(unreached_places(measure_coverage(tmp_path)))
    problems = [f"{place}\n  is not reached; add a history, or a reason" for place in unreached - reasons.keys()]
    problems += [f"{place}\n  is reached or has changed; remove its reason" for place in reasons.keys() - unreached]
    if problems:
        pytest.fail("\n".join([f"the coverage differs from {UNREACHED}:", *sorted(problems)]))
