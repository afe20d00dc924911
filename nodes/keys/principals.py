"""Principals, the identities that keys belong to: a kind, plus a name if the kind has several members.

    server:a   witness   operator:ana   auditor:eva

Every cluster has these kinds. An application adds its own, as nodes.rooms.principals does.
"""

from collections.abc import Callable, Mapping
from operator import not_
from typing import Final, NamedTuple, TypeAlias

from es.limits import NAME_CHARS_MAX
from es.name_validation import is_filename_safe, is_name

_NAME_BYTES_MAX: Final = 200
"""Maximum encoded length of a name, which becomes part of a file name."""

_NOT_IN_NAMES: Final = frozenset('/:*"\\')
"""Characters that have a special meaning in key files or their names."""


class Principal(NamedTuple):
    """The identity of a process or user. `str()` returns the text form that `principal` parses."""

    kind: str
    name: str = ""

    def __str__(self) -> str:
        return f"{self.kind}:{self.name}" if self.name else self.kind


class PrincipalKind(NamedTuple):
    """A category of identity, such as `server` or `operator`: a validator for its names, and its syntax for errors."""

    is_name: Callable[[str], bool]
    syntax: str


Kinds: TypeAlias = Mapping[str, PrincipalKind]

NODES: Final[Kinds] = {
    "server": PrincipalKind(is_filename_safe, "server:NAME"),
    "witness": PrincipalKind(not_, "witness"),
}
"""The kinds of process that take part in replication."""

PEOPLE: Final[Kinds] = {
    "operator": PrincipalKind(is_filename_safe, "operator:NAME"),
    "auditor": PrincipalKind(is_filename_safe, "auditor:NAME"),
}
"""The kinds of user who run commands."""

_BUILT_IN: Final[Kinds] = {**NODES, **PEOPLE}

WITNESS: Final = Principal("witness")


def is_person_name(name: str) -> bool:
    """Return whether a personal name, such as `José Ñandú`, is valid and safe to use in a file name."""
    return (
        is_name(name)
        and len(name) <= NAME_CHARS_MAX
        and len(name.encode()) <= _NAME_BYTES_MAX
        and not name.startswith(".")
        and _NOT_IN_NAMES.isdisjoint(name)
    )


def server(name: str) -> Principal:
    """Return the principal of the server with this configured name."""
    return Principal("server", name)


def principal(text: str, kinds: Kinds | None = None) -> Principal:
    """Parse an identity such as `server:a`, whose prefix must be one of `kinds`. Raises ValueError.

    If `kinds` is None, accept any kind that an application could define, as key files require.
    """
    kind, colon, name = text.partition(":")
    principal_kind = (kinds or _BUILT_IN).get(kind)
    if principal_kind is None and kinds is None and kind.isascii() and kind.isalpha() and kind.islower():
        principal_kind = PrincipalKind(_is_valid_principal_name, f"{kind}:NAME")
    if principal_kind is None:
        raise ValueError(f"{text!r} is not a principal: it must start with one of {', '.join(kinds or _BUILT_IN)}")
    if bool(colon) != bool(name) or not principal_kind.is_name(name):
        raise ValueError(f"{text!r} is not a principal: expected {principal_kind.syntax}")
    return Principal(kind, name)


def _is_valid_principal_name(name: str) -> bool:
    """Return whether this is a valid name (the part after the colon) for a principal that an application defines.

    Names can be hierarchical: `3/17` is a member of `3`, and `3/*` means all its members.
    """
    return (
        not name
        or is_person_name(name)
        or (len(name) <= NAME_CHARS_MAX and all(part == "*" or is_filename_safe(part) for part in name.split("/")))
    )
