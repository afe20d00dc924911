"""Released functions and classes still accept their released arguments.

`signatures.txt` lists the released signatures. A release adds its new ones and changes none.
"""

from __future__ import annotations

from inspect import Parameter, signature
from pathlib import Path
from pkgutil import resolve_name

RELEASED = Path(__file__).with_name("signatures.txt").read_text(encoding="utf-8").splitlines()


def test_released_signatures_are_still_accepted() -> None:
    assert [line for line in RELEASED if not _accepts_released_arguments(line)] == []


def _accepts_released_arguments(line: str) -> bool:
    """Return whether the callable accepts its required arguments by name, and all arguments in order."""
    path, _, arguments = line.removesuffix(")").partition("(")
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
    try:
        current_signature = signature(resolve_name(path))
        current_signature.bind(**needed)
        bound_arguments = current_signature.bind(*positional, **by_name).arguments
    except (AttributeError, TypeError):
        return False
    return all(value in (name, (name,)) for name, value in bound_arguments.items())


def test_released_tuples_keep_their_length() -> None:
    """Callers unpack these tuples, so their lengths must match `tuple_lengths.txt`. See `added_fields`."""
    lines = Path(__file__).with_name("tuple_lengths.txt").read_text(encoding="utf-8").splitlines()
    released = {path: int(length) for path, length in map(str.split, lines)}
    assert {path: len(resolve_name(path)(*range(length))) for path, length in released.items()} == released
