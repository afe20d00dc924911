"""Run promtool's unit tests for rules and queries."""

import re
import shutil
import subprocess

import pytest

from ops.cluster.prometheus.rules import RULE_FILES
from tests.observability.queries import GRAFANA
from tests.waiting import WITHIN_S

RULE = re.compile(r"^ {6}- (?:alert|record): (\S+)\n(?: {8}.*\n)+", re.MULTILINE)


def check_rule_tests(directory, tests, source=GRAFANA / "prometheus"):
    """Run the text of a promtool test file in `directory`, against the rule files in `source`.

    promtool evaluates every rule at every step, which is slow. It therefore gets only the rules that the tests name,
    and the rules that those depend on.
    """
    if shutil.which("promtool") is None:
        pytest.skip("promtool is not installed: apt-get install prometheus")
    files = {name: (source / name).read_text(encoding="utf-8") for name in RULE_FILES}
    needed = needed_rules("".join(files.values()), tests)
    for name, text in files.items():
        (directory / name).write_text(RULE.sub(lambda rule: rule[0] if rule[1] in needed else "", text))
    (directory / "test.yml").write_text(tests)
    command = ["promtool", "test", "rules", "test.yml"]
    process = subprocess.run(command, cwd=directory, capture_output=True, text=True, timeout=WITHIN_S, check=False)
    assert process.returncode == 0, process.stdout + process.stderr


def needed_rules(rules_text, tests):
    definitions = {rule[1]: rule[0] for rule in RULE.finditer(rules_text)}
    needed, unread = set(), [tests]
    while unread:
        names = set(re.findall(r"[\w:]+", unread.pop())) & (definitions.keys() - needed)
        needed |= names
        unread += [definitions[name] for name in names]
    return needed
