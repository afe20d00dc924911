"""Replicated code is deterministic, and decisions change no state. These rules need no generated input."""

import pickle
import subprocess
import sys
import tomllib
from collections import Counter

import pytest

from tests.replay.exempt_functions import EXEMPTIONS, REPOSITORY

SAMPLE = "tests/replay/source_rules/sample.py"

pytestmark = pytest.mark.timeout(400)  # mypy reads the whole application without a cache


def paths_in(folder, *patterns):
    paths = set()
    for pattern in patterns:
        files = list((REPOSITORY / folder).glob(f"{pattern}.py"))
        assert files, f"{folder} has no {pattern}"
        paths.update(str(file.relative_to(REPOSITORY)) for file in files)
    return paths


@pytest.fixture(scope="module")
def violations():
    planning = paths_in("projections/rooms", "planning/**/*")
    replicated = paths_in("projections", "rooms/**/*", "chat/**/*") - planning
    replicated -= paths_in("projections", "rooms/audit/**/*", "rooms/queries/**/*", "chat/checker")
    kernel = paths_in("es", "replication/**/*", "external_log/**/*", "codec", "limits", "machine", "name_validation")
    arguments = {
        "set_order": {SAMPLE, *replicated},
        "dict_order": {SAMPLE, *replicated, *planning, *kernel},
        "outside_inputs": {SAMPLE, *replicated, *planning, *kernel},
        "state_changes": {SAMPLE, *paths_in("projections/rooms", "decisions/**/*", "policies/**/*")},
    }
    # mypy changes the recursion limit and the garbage collector's settings, so it gets its own process.
    command = [sys.executable, "-m", "tests.replay.source_rules.violations"]
    return pickle.loads(subprocess.check_output(command, input=pickle.dumps(arguments), cwd=REPOSITORY))


@pytest.fixture
def exempt_lines():
    lines = Counter()
    for exemption in tomllib.loads((REPOSITORY / EXEMPTIONS).read_text(encoding="utf-8"))["exemption"]:
        assert exemption["reason"]
        lines.update((exemption["path"], line) for line in exemption["lines"])
    return lines


def test_replicated_code_obeys_the_rules(violations, exempt_lines):
    # Counting keeps an exemption from covering a copy of its line.
    unexcused = Counter((each.path, each.line) for each in violations if each.path != SAMPLE) - exempt_lines
    messages = [
        f"{each.path}:{each.number}: {each.advice}\n    {each.line}"
        for each in violations
        if (each.path, each.line) in unexcused
    ]
    if messages:
        pytest.fail("\n".join([*messages, f"If a line is harmless, give the reason in {EXEMPTIONS}."]))


def test_every_exemption_is_needed(violations, exempt_lines):
    unused = exempt_lines - Counter((each.path, each.line) for each in violations)
    assert not unused, f"these lines have changed or break no rule; remove them from {EXEMPTIONS}: {list(unused)}"


@pytest.mark.parametrize(
    ("comment", "rule"),
    [
        ("# set order", "set_order"),
        ("# dict order", "dict_order"),
        ("# outside", "outside_inputs"),
        ("# state", "state_changes"),
    ],
)
def test_rule_reports_exactly_the_marked_lines_of_the_sample(violations, comment, rule):
    """A rule that no longer understands mypy's types would otherwise pass."""
    lines = (REPOSITORY / SAMPLE).read_text(encoding="utf-8").splitlines()
    marked = [line.strip() for line in lines if line.endswith(comment)]
    assert marked
    assert [each.line for each in violations if each.path == SAMPLE and each.rule == rule] == marked
