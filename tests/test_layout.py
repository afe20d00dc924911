"""The rules of tests/README.md for where tests and their helpers go."""

import ast
from pathlib import Path

TESTS = Path(__file__).parent
ROOT = TESTS.parent


def imported_names(path):
    """Yield the dotted name of everything that a module imports, also inside its functions."""
    for node in ast.walk(ast.parse(path.read_bytes())):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            yield from (f"{node.module}.{alias.name}" for alias in node.names)


def test_no_module_imports_from_a_test_module():
    """Neither import-linter nor Ruff can match a part of a module's name."""
    imports = [
        f"{path.relative_to(ROOT)} imports {name}"
        for path in TESTS.rglob("*.py")
        for name in imported_names(path)
        if any(part.startswith("test_") for part in name.split("."))
    ]
    assert imports == [], "move what tests share into a helper module"


def test_folders_of_unit_tests_are_named_after_packages():
    folders = {path.parent.relative_to(TESTS / "unit") for path in TESTS.glob("unit/*/**/test_*.py")}
    packages = {"projections" / folder if folder.parts[0] == "rooms" else folder for folder in folders}
    assert Path("es/replication") in packages
    assert [package for package in packages if not (ROOT / package / "__init__.py").exists()] == []
