"""Apply the rules to files. As a program, this reads pickled arguments and writes the pickled result."""

import pickle
import sys
from importlib import import_module
from types import SimpleNamespace

from tests.replay.source_rules.typed_source import load_modules


def find_violations(paths_by_rule):
    """Yield the lines that break a rule. Each rule is named by its module in this folder."""
    modules = load_modules(sorted(set().union(*paths_by_rule.values())))
    for name, paths in paths_by_rule.items():
        rule = import_module(f"{__package__}.{name}")
        for module in (module for module in modules if module.path in paths):
            for number in sorted({node.lineno for node in rule.find_violations(module)}):
                line = module.lines[number - 1].strip()
                advice = f"{rule.RULE}; {rule.REMEDY}"
                yield SimpleNamespace(path=module.path, number=number, line=line, rule=name, advice=advice)


if __name__ == "__main__":
    pickle.dump(list(find_violations(pickle.load(sys.stdin.buffer))), sys.stdout.buffer)
