"""Move sections, close and reopen rooms, and amend requests."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import date
from functools import partial
from typing import Annotated

import msgspec
from msgspec import Meta

from es.name_validation import TEXT_CHARS_MAX, composed
from nodes.imports.time_parser import MeetingTimeParser, TimeParseError
from nodes.rooms import wire
from nodes.rooms.clients.operator_client import correction_request, payload_of
from nodes.rooms.wire.schema import DroppedMessage, InvalidMessage, Res, TermChangeReply
from ops.rooms.services.corrections import CorrectionBuilder, CorrectionScope, InvalidCorrection
from ops.text.translations import texts_of
from ops.web.api.endpoints import Input, Name
from ops.web.api.handler_context import Call
from ops.web.api.problems import ApiError, bad_field, forbidden
from ops.web.api.writing.correction_id_reuse import is_same_correction
from ops.web.api.writing.fields import (
    FacultyId,
    HourList,
    Seats,
    WeekList,
    parse_hours,
    parse_weeks,
    valid_name,
    valid_names,
)
from ops.web.api.writing.replies import Receipt, definite, reason_of, receipt_of, wait_until_readable
from ops.web.rooms.actions.commands import operator_of
from projections.rooms import commands
from projections.rooms.commands import CONFLICT, NO_SUCH_ROOM, CorrectPlacements, PlacementChange
from projections.rooms.decisions.requested_changes import PLACEMENT_CHANGES_MAX
from projections.rooms.domain.limits import ROOMS_MAX
from projections.rooms.domain.meeting_times import Hours, hour_texts, week_texts
from projections.rooms.history.store import RequestHistory

_Room = Annotated[str, Meta(max_length=TEXT_CHARS_MAX)]
_Rooms = Annotated[tuple[Name, ...], Meta(max_length=ROOMS_MAX)]


class CorrectionPath(Input):
    id: Annotated[Name, Meta(description="The caller's id for the correction. It is remembered until the term closes.")]


class RoomChange(Input):
    faculty_id: FacultyId
    transaction_id: Name
    room: Annotated[_Room, Meta(description="The room to leave; empty for meetings that have none.")]
    to: Annotated[_Room | None, Meta(description="Empty to release the room; omit it to let the server choose.")] = None


class Amendment(Input):
    faculty_id: FacultyId
    transaction_id: Name
    seats: Seats | None = None
    hours: HourList | None = None
    weeks: WeekList | None = None


class Correction(Input):
    term: Name
    reason: Name
    changes: Annotated[tuple[RoomChange, ...], Meta(max_length=PLACEMENT_CHANGES_MAX)] = ()
    closes: _Rooms = ()
    move: Annotated[bool, Meta(description="Find rooms for the sections in `closes` that have no change.")] = False
    reopens: _Rooms = ()
    first: Annotated[date | None, Meta(description="The first date; needs `until`.")] = msgspec.field(
        default=None, name="from"
    )
    until: Annotated[date | None, Meta(description="The last date.")] = None
    during: Annotated[Name | HourList | None, Meta(description="Only these weekly hours, such as `Mo 12-13`.")] = None
    allow_unplaced: Annotated[bool, Meta(description="Proceed even if some meetings find no other room.")] = False
    amendments: Annotated[tuple[Amendment, ...], Meta(max_length=PLACEMENT_CHANGES_MAX)] = ()


class AppliedChange(msgspec.Struct):
    """A change as carried out. `hours` and `weeks` are set if it covers only some of the corrected meetings."""

    faculty_id: int
    transaction_id: str
    room: str
    to: Annotated[str, Meta(description="Empty if the meetings have no room now.")]
    hours: list[str] | None
    weeks: list[str] | None


class CorrectionResult(msgspec.Struct):
    receipt: Annotated[Receipt | None, Meta(description="Null if nothing had to change.")]
    changes: list[AppliedChange]


async def correct_term(call: Call, parameters: CorrectionPath, body: Correction) -> CorrectionResult:
    """Move sections, close or reopen rooms, or amend requests: all of it or nothing.

    Needs an operator.
    """
    api, operator = call.api, operator_of(call.person)
    if operator is None:
        raise forbidden(f"the token {call.token.name} does not act for an operator")
    name = valid_name("id", parameters.id), api.term(body.term), str(operator), valid_name("reason", body.reason)
    command = _command(api.history, CorrectPlacements(*name), body)
    request = correction_request(command)
    if isinstance(invalid := wire.decode_requests(payload_of(request)).messages[0], InvalidMessage | DroppedMessage):
        raise bad_field("body", f"the servers cannot accept this correction ({invalid.as_res().reason})")
    record = partial(call.record, "corrected a term", term=command.term, id=parameters.id, reason=command.reason)
    answer = await api.commands.settle(operator, request, record)
    if isinstance(answer, Res) and answer.code == NO_SUCH_ROOM:
        raise ApiError(404, reason_of(answer) or "unknown room", code=NO_SUCH_ROOM, field="room")
    reply = definite(answer)
    assert isinstance(reply, TermChangeReply), "a correction is either applied or refused"
    seq = reply.receipt.seq if reply.receipt else 0
    await wait_until_readable(api, seq)
    # Even a new event may be that of a concurrent call with the same id.
    if seq and not is_same_correction(api.history, seq, command, reply.changes, moves=body.move):
        raise ApiError(409, f"this id was already used for another correction, event {seq}", code=CONFLICT)
    changes = (PlacementChange(*change) for change in reply.changes)
    return CorrectionResult(receipt_of(reply.receipt), [
        AppliedChange(*change[:3], change.to or "", hour_texts(change.hours) or None, week_texts(change.weeks) or None)
        for change in changes
    ])  # fmt: skip


def _command(history: RequestHistory, base: CorrectPlacements, body: Correction) -> CorrectPlacements:
    if body.move and not body.closes:
        raise bad_field("move", "move needs closes")
    if body.amendments and (body.first or body.until or body.during):
        raise bad_field("amendments", "amendments cannot be combined with from, until or during")
    try:
        builder = CorrectionBuilder(history, base, CorrectionScope(body.first, body.until, _during(body.during)))
    except InvalidCorrection as error:
        is_last = body.first is not None and (body.until is None or error.values.get("day") == body.until != body.first)
        raise bad_field("until" if is_last else "from", error.text(texts_of("en"))) from None
    changes = [
        PlacementChange(
            change.faculty_id,
            composed(change.transaction_id),
            builder.named(change.room),
            change.to and builder.named(change.to),
        ).simplified()
        for change in body.changes
    ]
    closing, named_rooms = (
        builder.close(valid_names("closes", body.closes), move=body.move),
        {change[:3] for change in changes},
    )
    changes += [change for change in closing.changes if change[:3] not in named_rooms]
    if len(changes) > PLACEMENT_CHANGES_MAX:
        raise bad_field("closes", f"a correction may move at most {PLACEMENT_CHANGES_MAX} sections")
    return closing._replace(
        reopens=builder.reopen(valid_names("reopens", body.reopens)).reopens, changes=tuple(changes),
        amendments=tuple(_amendments(body)), allow_unplaced=body.allow_unplaced,
    )  # fmt: skip


def _during(during: str | list[str] | None) -> Hours:
    if not isinstance(during, str):
        return parse_hours("during", during) or ()
    try:
        return MeetingTimeParser([during]).read(during)
    except TimeParseError as error:
        raise bad_field("during", str(error)) from None


def _amendments(body: Correction) -> Iterator[commands.Amendment]:
    for index, amendment in enumerate(body.amendments):
        field = f"amendments[{index}]"
        if amendment.seats is None and amendment.hours is None and amendment.weeks is None:
            raise bad_field(field, "give seats, hours or weeks")
        times = parse_hours(f"{field}.hours", amendment.hours), parse_weeks(f"{field}.weeks", amendment.weeks)
        yield commands.Amendment(amendment.faculty_id, composed(amendment.transaction_id), amendment.seats, *times)
