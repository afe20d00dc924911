"""Authorization rules of the room allocation application (see nodes.transport.authorization)."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from nodes.rooms.principals import KINDS, Principal
from nodes.rooms.wire.schema import (
    CloseRequest,
    CorrectRequest,
    DatesRequest,
    OpenRequest,
    PlacementsRequest,
    ReinstateRequest,
    ReleaseRequest,
    ServerRequest,
)
from nodes.transport.authorization import HEARTBEATS, NOTHING, REQUESTS, RolePermissions
from projections.rooms.commands import Answer, Reserve

PROGRAMS: Final = "programs"
"""Name of the listener on which a faculty serves its programs. It accepts only one message type."""


OF_OPERATORS: Final = (
    ReleaseRequest,
    ReinstateRequest,
    CloseRequest,
    OpenRequest,
    CorrectRequest,
    PlacementsRequest,
    DatesRequest,
)


class _RoomsRoles(RolePermissions):
    def admits(self, listener_name: str, peer: Principal, own_principal: Principal) -> bool:
        """Apply the general rules, and restrict a faculty's listener to that faculty's own programs."""
        is_own = listener_name != PROGRAMS or peer.name.partition("/")[0] == own_principal.name
        return is_own and super().admits(listener_name, peer, own_principal)


ROLES: Final[RolePermissions] = _RoomsRoles(
    KINDS,
    {
        REQUESTS: {
            "faculty": (Reserve, Answer, ReleaseRequest, ReinstateRequest, CorrectRequest, PlacementsRequest),
            "operator": OF_OPERATORS,
        },
        HEARTBEATS: dict.fromkeys(("server", "faculty", "operator", "auditor"), NOTHING),
        PROGRAMS: {"program": NOTHING},
    },
)

_ACTIONS: Final[Mapping[type, str]] = {
    Reserve: "request rooms",
    Answer: "answer a proposal",
    ReleaseRequest: "release an allocation",
    ReinstateRequest: "reinstate an allocation",
    CloseRequest: "close a term",
    OpenRequest: "open a term",
    CorrectRequest: "change room allocations",
    PlacementsRequest: "change room allocations",
    DatesRequest: "set the dates of a term",
}


def why_forbidden(peer: Principal, request: ServerRequest, faculty_id: int | None) -> str | None:
    """Return the reason why a client may not send this request to a server, or None if it may.

    `faculty_id` is the faculty that the transaction belongs to, if any. A faculty may act only for itself.
    """
    if not ROLES.may_ask(REQUESTS, peer, request):
        return f"the key of {f'{peer.kind} {peer.name}'.rstrip()} may not {_ACTIONS[type(request)]}"
    if isinstance(request, CorrectRequest):
        is_own = all(change.to == "" and str(change.faculty_id) == peer.name for change in request.changes)
        if peer.kind == "faculty" and not (is_own and not request.closes and not request.reopens):
            return f"the key of faculty {peer.name} may only release its own rooms"
        return None
    if isinstance(request, PlacementsRequest):
        is_own = all(
            str(entry[0]) == peer.name for entry in (*request.changes, *request.amendments, *request.dismisses)
        )
        if peer.kind == "faculty" and (not is_own or request.closes or request.reopens or request.closures):
            return f"the key of faculty {peer.name} may only change its own requests, and may not close or reopen rooms"
        return None
    if peer.kind == "faculty" and str(faculty_id) != peer.name:
        return f"the key of faculty {peer.name} may not act for faculty {faculty_id}"
    return None
