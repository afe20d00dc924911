"""Every released name, signature, command and route still exists.

`released/` has a file with the new names and signatures of each release, and lists of tuples, commands and routes.
A release adds lines with `tests.contract.public_interface`, and changes none.
"""

from dis import get_instructions
from enum import EnumType
from inspect import Parameter, get_annotations, isfunction, signature
from pathlib import Path
from pkgutil import resolve_name

import pytest

import aulario
from tests.contract.public_interface import RELEASED, commands, public_names, read_released, routes

RELEASES = sorted({file.stem for file in RELEASED.glob("*.txt")} - {"tuple_lengths", "commands", "routes"})


@pytest.mark.parametrize("release", RELEASES)
def test_released_names_still_exist(release: str) -> None:
    paths = [line.partition("(")[0] for line in read_released(release)]
    assert [path for path in paths if not _exists(path)] == []


@pytest.mark.parametrize("release", RELEASES)
def test_released_signatures_are_still_accepted(release: str) -> None:
    signatures = [line for line in read_released(release) if "(" in line]
    assert [line for line in signatures if not _accepts_released_arguments(line)] == []


@pytest.mark.slow
def test_next_release_records_the_python_interface() -> None:
    lines = [line for line in public_names() if line.startswith("aulario:")]
    paths = {line.partition("(")[0] for line in lines}
    assert {f"aulario:{name}" for name in (*aulario.__all__, "Client.book", "Result.rooms")} <= paths
    assert all(map(_exists, paths))
    assert [line for line in lines if "(" in line and not _accepts_released_arguments(line)] == []


@pytest.mark.slow
def test_name_outside_aulario_is_recorded_only_if_an_example_imports_it(tmp_path: Path) -> None:
    (tmp_path / "docs").mkdir()
    example = "from pathlib import Path\nfrom es.name_validation import (\n    is_name as is_valid,\n)\n"
    (tmp_path / "docs/page.md").write_text(f"```python\n{example}```\n")
    paths = [line.partition("(")[0] for line in public_names(tmp_path) if not line.startswith("aulario:")]
    assert paths == ["es.name_validation:is_name"]


def _exists(path: str) -> bool:
    module, _, name = path.partition(":")
    __import__(module, fromlist=[name.partition(".")[0]])  # the name may be a submodule that is not loaded yet
    try:
        resolve_name(path)
    except AttributeError:
        class_path, _, attribute = path.rpartition(".")
        return ":" in class_path and _has_instance_attribute(resolve_name(class_path), attribute)
    return True


def _has_instance_attribute(cls: type, name: str) -> bool:
    """Return whether the class or one of its bases declares the attribute, or assigns it in a method."""
    if any(name in get_annotations(base) for base in cls.__mro__):
        return True
    methods = [member for base in cls.__mro__ for member in vars(base).values() if isfunction(member)]
    instructions = (instruction for method in methods for instruction in get_instructions(method))
    return any(instruction.opname == "STORE_ATTR" and instruction.argval == name for instruction in instructions)


def _accepts_released_arguments(line: str) -> bool:
    """Return whether the callable accepts its required arguments by name, and all arguments in order."""
    path, _, arguments = line.removesuffix(")").partition("(")
    if isinstance(resolve_name(path), EnumType):  # this signature is Python's own, and differs between its versions
        return True
    released = signature(eval(f"lambda {arguments}: ...")).parameters.values()
    by_name = {parameter.name: parameter.name for parameter in released if parameter.kind is Parameter.KEYWORD_ONLY}
    positional = [
        parameter.name
        for parameter in released
        if parameter.name not in by_name and parameter.kind is not Parameter.VAR_KEYWORD
    ]
    needed = {
        parameter.name: parameter.name
        for parameter in released
        if parameter.default is Parameter.empty
        and parameter.kind not in (Parameter.VAR_POSITIONAL, Parameter.VAR_KEYWORD)
    }
    positional_only = [needed.pop(p.name) for p in released if p.kind is Parameter.POSITIONAL_ONLY and p.name in needed]
    try:
        current_signature = signature(resolve_name(path))
        current_signature.bind(*positional_only, **needed)
        bound_arguments = current_signature.bind(*positional, **by_name).arguments
    except AttributeError, TypeError:
        return False
    return all(value in (name, (name,)) for name, value in bound_arguments.items())


def test_released_tuples_keep_their_length() -> None:
    """Callers unpack these tuples, so their lengths must match `tuple_lengths.txt`. See `added_fields`."""
    released = [(path, int(length)) for path, length in map(str.split, read_released("tuple_lengths"))]
    assert [(path, len(resolve_name(path)(*range(length)))) for path, length in released] == released


def test_released_commands_keep_their_arguments_and_options() -> None:
    assert set(read_released("commands")) - set(commands()) == set()


def test_released_routes_are_still_served(tmp_path: Path) -> None:
    assert set(read_released("routes")) - set(routes(tmp_path)) == set()
