"""Structural rules of the source that import-linter cannot express."""

import ast
from collections import Counter
from graphlib import TopologicalSorter
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
PACKAGES = ("es", "projections", "nodes", "ops")


@pytest.fixture(scope="module")
def modules() -> dict[str, ast.Module]:
    return {
        ".".join(path.relative_to(ROOT).with_suffix("").parts).removesuffix(".__init__"): ast.parse(path.read_bytes())
        for package in PACKAGES
        for path in (ROOT / package).rglob("*.py")
    }


def test_no_modules_import_each_other_in_a_cycle(modules) -> None:
    """Imports inside functions and under `TYPE_CHECKING` count too."""
    graph = TopologicalSorter()
    for name, tree in modules.items():
        for node in ast.walk(tree):
            if isinstance(node, ast.Import):
                graph.add(name, *(alias.name for alias in node.names))
            elif isinstance(node, ast.ImportFrom):
                paths = [f"{node.module}.{alias.name}" for alias in node.names]
                graph.add(name, *(path if path in modules else node.module for path in paths))
    assert set(graph.static_order()) > {"es.codec", "ops.cli"}  # raises CycleError, which names the cycle


def test_no_private_class_shares_its_name(modules) -> None:
    """Two released classes have each of these names: public ones, or schemas of the HTTP API."""
    released = ("Amendment", "Event", "Hold", "Move", "Receipt", "Register", "RoomChange", "RoomChanges", "Section")
    classes = (node for tree in modules.values() for node in ast.walk(tree) if isinstance(node, ast.ClassDef))
    counts = Counter(node.name.lstrip("_") for node in classes)
    assert {name: count for name, count in counts.items() if count > 1} == dict.fromkeys(released, 2)
