"""The parts of the protocol that depend on which optional fields a request uses: its type tag, and the days that its
reply repeats.
"""

from typing import Final

from nodes.rooms.wire.messages import (
    AnyMessage,
    CloseRequest,
    DatesRequest,
    OpenRequest,
    PlacementsRequest,
    ReinstateRequest,
    ReleaseRequest,
    RulesRequest,
)
from projections.rooms.commands import Amendment, Days, Reserve
from projections.rooms.domain.requirements import ANY

_PLAIN_AMENDMENT_FIELDS: Final = Amendment._fields.index("first")
_LATER_DEFAULTS: Final = Amendment(0, "")[_PLAIN_AMENDMENT_FIELDS:]


def type_tag_suffix(request: AnyMessage) -> str:
    """Return the number that a message's type tag needs for its fields, as in `COR2`."""
    match request:
        case ReleaseRequest():
            if request.at is not None or request.is_undo:
                return "3"
            return "2" if request.first else ""
        case ReinstateRequest():
            return "" if request.at is None else "2"
        case OpenRequest():
            return "2" if request.other_terms else ""
        case DatesRequest():
            return "" if request.zone is None else "2"
        case RulesRequest():
            return "2" if request.published is not None or request.longest_hours or request.days_ahead else ""
        case CloseRequest():
            # Servers up to release 0.11.0 drop the coming meetings of every CIE, but refuse a CIE2.
            return "" if request.drops_meetings else "2"
        case PlacementsRequest():
            return _correction_suffix(request)
    return ""


def _correction_suffix(request: PlacementsRequest) -> str:
    if request.vacates or request.lifts or request.restores or request.refills:
        return "5"
    if any(amendment.assignments is not None for amendment in request.amendments):
        return "4"
    if any(amendment.accounts is not None for amendment in request.amendments):
        return "3"
    has_later_fields = any(amendment[_PLAIN_AMENDMENT_FIELDS:] != _LATER_DEFAULTS for amendment in request.amendments)
    return "2" if request.first or request.last or request.dismisses or has_later_fields else ""


def echoed_days(request: AnyMessage) -> Days | None:
    """Return the days that a server repeats in its reply, or None if the request gives no cause for that."""
    if isinstance(request, Reserve):
        requirements = request.fit or ANY
        return (
            Days(requirements.since, requirements.first, requirements.last)
            if requirements.has_extended_fields
            else None
        )
    if isinstance(request, ReleaseRequest) and (request.since or request.first or request.by_import):
        return Days(request.since, request.first)
    if isinstance(request, PlacementsRequest) and (request.since or request.first or request.last):
        return Days(request.since, request.first, request.last)
    return None
