"""Detect requirements that an older version ignored."""

from typing import Final

from nodes.rooms.wire.messages import ProgramRequest, Res
from nodes.rooms.wire.older_releases import ignored_fields
from projections.rooms.commands import Proposal, Reserve
from projections.rooms.domain.requirements import ANY, Requirements

FOR_WHOLE_WEEK: Final = "note: an older faculty or server handled this request: the rooms are taken for the whole week"
NOT_LOOKED_AT: Final = "note: an older faculty or server handled this request: it ignored seats and labels"
PAST_CHANGED: Final = "note: an older server handled a change: it applied it to the days that are over too"

_IGNORED_EFFECTS: Final = {
    "since": "if the term has begun, the days that are over were booked too",
    "skips_breaks": "it also meets during breaks",
    "details": "its details were not stored",
    "accounts": "its accounts were not stored",
    "assignments": "each of its accounts teaches every meeting",
    "term_start": "the first day of the term was not recorded",
}
"""What it means for a request that an older process ignored one of its fields."""


def were_hours_ignored(requested_requirements: Requirements | None, grant: Requirements | None) -> bool:
    """Return whether the result lacks the requested meeting times, because an older faculty or server ignored them."""
    return bool((requested_requirements or ANY).hours and not (grant or ANY).hours)


def ignored_requirements_warning(request: ProgramRequest | Reserve, reply: Res | Proposal) -> str | None:
    """Return a warning if an older version ignored some of a successful request's requirements, otherwise None."""
    if were_hours_ignored(request.fit, reply.fit):
        return FOR_WHOLE_WEEK
    names = ignored_fields(request, reply)
    if not {"seats", "needs", "wishes", "group"}.isdisjoint(names):
        return NOT_LOOKED_AT
    effects = "; ".join(_IGNORED_EFFECTS[name] for name in names if name in _IGNORED_EFFECTS)
    return f"note: an older faculty or server handled this request: {effects}" if effects else None
