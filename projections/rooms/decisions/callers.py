"""The role in which a command was sent, as a term's rules see it."""

from typing import Any, NamedTuple

from projections.rooms.directory.state import Directory
from projections.rooms.domain.attribution import Attribution
from projections.rooms.domain.term_rules import FACULTY_ROLE, OPERATOR_ROLE, REQUESTER_ROLE, owner_of
from projections.rooms.events import is_operator


class Caller(NamedTuple):
    """The sender of a command. `owner` is set for a requester, and `may_approve` for a person or token that may."""

    role: str
    owner: str = ""
    may_approve: bool = False


def identify_caller(directory: Directory, command: Any) -> Caller:
    """Return who sent a command. The server has checked that its key may name the role, and the role the faculty."""
    attribution = getattr(command, "attribution", None) or Attribution()
    grant = directory.grants.get(attribution.grant_id)
    name = attribution.name if grant is None else grant.name
    principal = attribution.role or getattr(command, "actor", "")
    if principal == REQUESTER_ROLE:
        return Caller(REQUESTER_ROLE, owner_of(name))
    if is_operator(principal) or (grant is not None and grant.is_for_operator):
        return Caller(OPERATOR_ROLE, may_approve=bool(name))
    # A grant for a faculty's programs may answer their proposals in the faculty's role, but is no coordinator.
    is_coordinator = principal.startswith("faculty:") and (grant is None or principal in grant.principals)
    return Caller(FACULTY_ROLE, may_approve=bool(name) and is_coordinator)
