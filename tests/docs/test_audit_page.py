"""The audit page lists exactly the rules that the checkers report."""

import ast
import re
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).parents[2]


def rule_arguments(tree: ast.AST) -> Iterator[ast.expr]:
    """Yield each expression that gives the name of a violated rule."""
    for node in ast.walk(tree):
        match node:
            case ast.Call(func=ast.Name("BrokenRule"), args=[_, rule, *_]):
                yield rule
            case ast.Call(func=ast.Attribute(attr="_report_violation" | "_report_if_problem"), args=[rule, *_]):
                yield rule
            case ast.AugAssign(target=ast.Name("problems"), value=ast.ListComp(elt=ast.Tuple([rule, _]))):
                yield rule  # `CheckedRules` collects (rule, text) pairs before it reports them


def reported_rules() -> set[str]:
    rules = set()
    for package in ("es", "projections", "ops/log"):
        for path in (ROOT / package).rglob("*.py"):
            source = path.read_text(encoding="utf-8")
            if "BrokenRule" in source or "_report_violation" in source:
                rules |= {rule.value for rule in rule_arguments(ast.parse(source)) if isinstance(rule, ast.Constant)}
    return rules


def test_page_lists_every_reported_rule() -> None:
    page = (ROOT / "docs/use/audit.md").read_text(encoding="utf-8")
    table = page.split("| rule | requires |")[1].split("\n\n")[0]
    first_column = " ".join(re.findall(r"^\| (.+?) \|", table, re.MULTILINE))
    assert set(re.findall(r"`(.+?)`", first_column)) == reported_rules()
