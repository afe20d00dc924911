"""Authorization rules of the room allocation application (see nodes.transport.authorization)."""

from functools import lru_cache
from typing import Any, Final

from es.name_validation import TEXT_CHARS_MAX
from nodes.rooms.principals import EVERY_PROGRAM, KINDS, REQUESTER, Principal, principal
from nodes.rooms.wire.messages import (
    CorrectRequest,
    DirectoryRequest,
    PlacementsRequest,
    PositionRequest,
    ReleaseRequest,
    ServerRequest,
)
from nodes.rooms.wire.request_types import REQUEST_TYPES
from nodes.transport.authorization import NOTHING, REQUESTS, RolePermissions
from nodes.transport.listener_names import HEARTBEATS
from projections.rooms.commands import Answer, Reserve
from projections.rooms.directory.events import ImportAnswersSaved, ImportStarted, RowsLeftOut
from projections.rooms.directory.state import Directory
from projections.rooms.domain.attribution import COMMAND, Attribution
from projections.rooms.events import OPERATOR_ACTOR, is_operator

PROGRAMS: Final = "programs"
"""Name of the listener on which a faculty serves its programs. It accepts only one message type."""


class _RoomsRoles(RolePermissions):
    def admits(self, listener_name: str, peer: Principal, own_principal: Principal) -> bool:
        """Apply the general rules, and restrict a faculty's listener to that faculty's own programs."""
        is_own = listener_name != PROGRAMS or peer.name.partition("/")[0] == own_principal.name
        return is_own and super().admits(listener_name, peer, own_principal)


ROLES: Final[RolePermissions] = _RoomsRoles(
    KINDS,
    {
        REQUESTS: {
            "faculty": tuple(kind for kind, request_type in REQUEST_TYPES.items() if not request_type.operators_only),
            "operator": tuple(REQUEST_TYPES),
            "web": tuple(REQUEST_TYPES),
        },
        HEARTBEATS: dict.fromkeys(("server", "faculty", "web", "operator", "auditor"), NOTHING),
        PROGRAMS: {"program": NOTHING},
    },
)

_IMPORT_CHANGES = ImportStarted, ImportAnswersSaved, RowsLeftOut

REVOCABLE_KINDS: Final = ("operator", "faculty")
"""The kinds of key that the log can revoke. Other keys obey only the files, so that no event can prevent a recovery."""


def is_refused_by_log(directory: Directory, owner: Principal, fingerprint: str) -> bool:
    """Return whether servers refuse a key because the log revokes it, whatever their allow-lists say."""
    return owner.kind in REVOCABLE_KINDS and (str(owner), fingerprint) in directory.revoked_keys


def acting_principal(peer: Principal, request: ServerRequest) -> Principal:
    """Return the role that an authorized request names, or else the owner of its sender's key."""
    attribution = request.attribution
    return principal(attribution.role) if attribution is not None and attribution.role else peer


def with_operator_role(peer: Principal | None, request: Any) -> Any:
    """Add the role to an authorized request that an operator sent, because operators are exempt from a term's rules."""
    attribution = request.attribution
    if peer is None:  # without keys, only an operator's commands name an account
        role = OPERATOR_ACTOR if attribution is not None and attribution.via == COMMAND and not attribution.role else ""
    else:
        role = str(peer) if peer.kind == "operator" and isinstance(request, Reserve | Answer) else ""
    return request._replace(attribution=_with_role(attribution, role)) if role else request


@lru_cache(maxsize=64)  # an import gives thousands of requests the same attribution
def _with_role(attribution: Attribution | None, role: str) -> Attribution:
    return (attribution or Attribution())._replace(role=role)


def why_forbidden(peer: Principal | None, request: ServerRequest, faculty_id: int | None) -> str | None:
    """Return the reason why a client may not send this request to a server, or None if it may.

    `peer` is None in a cluster without keys. `faculty_id` is the faculty that the transaction belongs to, if any.
    A web interface names a role, and has that role's permissions. The primary then checks that the grant has the role.
    """
    attribution = request.attribution
    if type(request) is Reserve and request.over_capacity:
        sender = attribution.role if attribution is not None and attribution.role else peer
        if sender is not None and not is_operator(str(sender)):
            return "only an operator may book a room that has too few seats"
    if attribution is None or not attribution.names_person:
        return None if peer is None else _why_not_permitted(peer, request, faculty_id)
    if peer is not None and peer.kind not in ("web", "operator"):
        return f"the key of {peer.kind} {peer.name} may not act for a person or token"
    if not attribution.role:
        return None if peer is None else _why_not_permitted(peer, request, faculty_id)
    if peer is not None and peer.kind != "web":
        return f"the key of {peer.kind} {peer.name} may not act as {attribution.role}"[:TEXT_CHARS_MAX]
    try:
        role = principal(attribution.role)
    except ValueError as error:
        return str(error)[:TEXT_CHARS_MAX]
    if role == Principal("program", f"{faculty_id}/{EVERY_PROGRAM}") and isinstance(request, Reserve | Answer):
        return None
    if role == REQUESTER:  # the primary checks the owner and the effect
        is_allowed = isinstance(request, Reserve | Answer | ReleaseRequest | PlacementsRequest)
        return None if is_allowed else f"a requester may not {REQUEST_TYPES[type(request)].action}"
    if role.kind == "web":
        return f"{role} is not a role"
    return _why_not_permitted(role, request, faculty_id)


def _why_not_permitted(peer: Principal, request: ServerRequest, faculty_id: int | None) -> str | None:
    if not ROLES.may_ask(REQUESTS, peer, request) or (peer.kind != "faculty" and _lacks_required_field(peer, request)):
        return f"the key of {f'{peer.kind} {peer.name}'.rstrip()} may not {REQUEST_TYPES[type(request)].action}"
    if isinstance(request, PositionRequest):
        return None
    if isinstance(request, DirectoryRequest):
        change = request.change
        is_own = isinstance(change, _IMPORT_CHANGES) and set(map(str, change.faculty_ids)) == {peer.name}
        if peer.kind == "faculty" and not is_own:
            return f"the key of faculty {peer.name} may not change the directory, except to start an import of its own"
        return None
    if isinstance(request, CorrectRequest):
        is_own = all(change.to == "" and str(change.faculty_id) == peer.name for change in request.changes)
        if peer.kind == "faculty" and not (is_own and not request.closes and not request.reopens):
            return f"the key of faculty {peer.name} may only release its own rooms"
        return None
    if isinstance(request, PlacementsRequest):
        is_own = all(
            str(entry[0]) == peer.name for entry in (*request.changes, *request.amendments, *request.dismisses)
        )
        changes_closures = request.closes or request.reopens or request.closures
        names_closures = request.vacates or request.lifts or request.restores or request.refills
        if peer.kind == "faculty" and (not is_own or changes_closures or names_closures):
            return f"the key of faculty {peer.name} may only change its own requests, and may not close or reopen rooms"
        return None
    if peer.kind == "faculty" and str(faculty_id) != peer.name:
        return f"the key of faculty {peer.name} may not act for faculty {faculty_id}"
    return None


def _lacks_required_field(peer: Principal, request: ServerRequest) -> bool:
    """Return whether an operator or web interface sends a request in a form that is reserved for others."""
    if isinstance(request, Reserve):
        return not request.by_name  # only a faculty's process knows its own program ids
    if isinstance(request, Answer):
        return request.attribution is None
    # The actor of a change to bookings is a faculty or an operator, so a web interface must name one as its role.
    return peer.kind == "web" and not isinstance(request, DirectoryRequest | PositionRequest)
