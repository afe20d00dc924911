"""Apply the rules to files. As a program, this reads pickled arguments and writes the pickled result."""

from __future__ import annotations

import pickle
import sys
from types import SimpleNamespace

from tests.replay.source_rules import set_order, state_changes
from tests.replay.source_rules.typed_source import load_modules


def find_violations(replicated_paths, deciding_paths):
    """Yield the lines that break a rule. `deciding_paths` are among the `replicated_paths`."""
    for module in load_modules(replicated_paths):
        rules = [set_order, state_changes] if module.path in deciding_paths else [set_order]
        for rule in rules:
            for number in sorted({node.lineno for node in rule.find_violations(module)}):
                line = module.lines[number - 1].strip()
                yield SimpleNamespace(path=module.path, number=number, line=line, rule=rule.RULE, remedy=rule.REMEDY)


if __name__ == "__main__":
    pickle.dump(list(find_violations(*pickle.load(sys.stdin.buffer))), sys.stdout.buffer)
