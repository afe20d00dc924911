"""The principals of a room allocation cluster.

    server:a   witness   faculty:3   program:3/17   program:3/*   web:a   operator:ana   auditor:eva

`program:3/*` is for a faculty's coordinators: it may act for any program of faculty 3, but not for other faculties.
"""

from typing import Final

from es.name_validation import ID_MAX, is_filename_safe
from nodes.keys import principals
from nodes.keys.principals import NODES, PEOPLE, WITNESS, Kinds, Principal, PrincipalKind, server

__all__ = [
    "KINDS", "OPERATOR", "REQUESTER", "VISITOR", "WITNESS", "Principal",
    "faculty", "principal", "program", "program_id_of", "server", "web",
]  # fmt: skip

EVERY_PROGRAM: Final = "*"

OPERATOR: Final = Principal("operator", "local")
"""The default principal for commands run on this machine. `init` and `up` create its keys."""

REQUESTER: Final = Principal("requester")
"""The role of a person who may only ask for rooms. It has no key, so it is not among KINDS."""

VISITOR: Final = Principal("visitor")
"""The role of a token that may only read the published timetable. It has no key either."""

PERSON_ROLE_KINDS: Final = ("operator", "auditor", "faculty", "program", REQUESTER.kind)


def principal(text: str) -> Principal:
    """Parse a principal of this application. Raises ValueError."""
    return Principal(text) if text in (REQUESTER.kind, VISITOR.kind) else principals.principal(text, KINDS)


def faculty(faculty_id: int) -> Principal:
    """Return the principal of a faculty process."""
    return Principal("faculty", str(faculty_id))


def program(faculty_id: int, program_id: int | None = None) -> Principal:
    """Return the principal of one program, or of all the faculty's programs if `program_id` is None."""
    return Principal("program", f"{faculty_id}/{EVERY_PROGRAM if program_id is None else program_id}")


def web(server_name: str) -> Principal:
    """Return the principal of the web interface on a server's machine."""
    return Principal("web", server_name)


def program_id_of(peer: Principal) -> int | None:
    """Return the id of a program principal, or None if it represents all programs of its faculty."""
    _, _, program_id = peer.name.partition("/")
    return None if program_id == EVERY_PROGRAM else int(program_id)


def _is_id(name: str) -> bool:
    """Return whether the text is a valid id in canonical form, so that each principal has only one spelling."""
    return name.isascii() and name.isdigit() and str(int(name[:20])) == name and int(name) <= ID_MAX


def _is_program(name: str) -> bool:
    faculty_id, _, program_id = name.partition("/")
    return _is_id(faculty_id) and (program_id == EVERY_PROGRAM or _is_id(program_id))


KINDS: Final[Kinds] = {
    **NODES,
    "faculty": PrincipalKind(_is_id, "faculty:ID"),
    "program": PrincipalKind(_is_program, "program:FACULTY/ID or program:FACULTY/*"),
    "web": PrincipalKind(is_filename_safe, "web:SERVER"),
    **PEOPLE,
}
