"""Detect what a faculty or server of an older release did with fields that it does not know.

It ignores them. Where that would destroy or over-book something, the message is encoded so that it is refused instead
(`needs_new_release`). Otherwise the reply shows what was understood (`ignored_fields`).
"""

from collections.abc import Sequence
from typing import Final

from nodes.rooms.wire.messages import (
    AnyMessage,
    DirectoryRequest,
    PlacementsRequest,
    PositionRequest,
    ProgramRequest,
    ReinstateRequest,
    ReleaseRequest,
    Res,
    RulesRequest,
    TermChangeReply,
)
from projections.rooms.commands import ACCEPTED, BAD_FIELD, RELEASED, Amendment, Days, Proposal, Reserve
from projections.rooms.decisions.field_validation import format_field_name
from projections.rooms.domain.requirements import ANY, WHOLE_TERM, Requirements

_OLDER_AMENDMENT_FIELDS: Final = Amendment._fields.index("first")
_DEFAULTS: Final = Amendment(0, "")[_OLDER_AMENDMENT_FIELDS:]

_OLDER_REFUSALS: Final = ("tipo: must be SOL", f"{format_field_name('horario')}: must be at most")
"""How older releases refuse an unknown type tag, and a map in `horario`."""


def needs_new_release(request: AnyMessage) -> bool:
    """Return whether a request has fields that must not be ignored, and that older releases therefore refuse."""
    match request:
        case ProgramRequest(fit=Requirements() as requirements) | Reserve(fit=Requirements() as requirements):
            return bool(requirements.first or requirements.last or requirements.dates)
        case DirectoryRequest() | RulesRequest() | PositionRequest():
            return True
        case ReleaseRequest():
            return bool(request.first or request.at is not None or request.is_undo)
        case ReinstateRequest():
            return request.at is not None
        case PlacementsRequest():
            has_new_amendments = any(
                amendment[_OLDER_AMENDMENT_FIELDS:] != _DEFAULTS for amendment in request.amendments
            )
            return bool(request.first or request.last or request.dismisses or has_new_amendments)
    return False


def type_tag_suffix(request: AnyMessage) -> str:
    """Return the suffix of a message's type tag that makes servers without its fields refuse it."""
    if isinstance(request, ReleaseRequest) and (request.at is not None or request.is_undo):
        return "3"
    if isinstance(request, RulesRequest):
        return "2" if request.published is not None or request.longest_hours or request.days_ahead else ""
    if isinstance(request, PlacementsRequest) and any(each.assignments is not None for each in request.amendments):
        return "4"
    if isinstance(request, PlacementsRequest) and any(each.accounts is not None for each in request.amendments):
        return "3"
    return "2" if needs_new_release(request) else ""


def too_old_refusal(request: AnyMessage, reply: AnyMessage) -> Res | None:
    """Return a refusal that names the cause if an older release refused a request for its encoding, else None."""
    if not isinstance(reply, Res) or reply.code != BAD_FIELD:
        return None
    if not (needs_new_release(request) and (reply.reason or "").startswith(_OLDER_REFUSALS)):
        return None
    is_request = isinstance(request, ProgramRequest | Reserve)
    process, subject = ("faculty or server", "dates in a request") if is_request else ("server", "this change")
    return reply._replace(reason=f"the {process} is too old for {subject}; nothing was changed. Upgrade it and retry")


def echoed_days(request: AnyMessage) -> Days | None:
    """Return the days that a server repeats in its reply, or None if the request has none of the newer fields."""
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


def ignored_fields(request: AnyMessage, reply: AnyMessage) -> Sequence[str]:
    """Return the attributes of a successful request that an older faculty or server ignored, such as `since`.

    For a room request, they are attributes of its `Requirements`. A value that could have had no effect is left out. If
    `since` was ignored, the request applied to the whole term.
    """
    if not isinstance(reply, Res | Proposal | TermChangeReply):
        return []
    if isinstance(reply, Res) and reply.status != ACCEPTED and reply.code != RELEASED:
        return []
    if isinstance(request, ProgramRequest | Reserve) and not isinstance(reply, TermChangeReply):
        if reply.days is None:
            return _ignored_requirements(request.fit or ANY, reply.fit or ANY)
        requested, applied = request.fit or ANY, reply.fit or ANY
        return [name for name in ("accounts", "assignments") if getattr(requested, name) and not getattr(applied, name)]
    if reply.days is not None or not isinstance(request, ReleaseRequest | PlacementsRequest):
        return []
    names = ["since"] if request.since not in ("", WHOLE_TERM) else []
    return [*names, "by_import"] if isinstance(request, ReleaseRequest) and request.by_import else names


def _ignored_requirements(requested_requirements: Requirements, applied: Requirements) -> list[str]:
    has_default_start = (
        requested_requirements.hours and not requested_requirements.weeks and requested_requirements.since != WHOLE_TERM
    )
    effective = requested_requirements._replace(
        since=requested_requirements.since if has_default_start else "",
        skips_breaks=requested_requirements.skips_breaks and bool(requested_requirements.weeks),
        term_start=requested_requirements.term_start if requested_requirements.weeks else "",
        schedule=(),
    )
    return [name for name, value in effective._asdict().items() if value and not getattr(applied, name)]
