"""Move sections, close and reopen rooms, and amend requests."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from datetime import date
from functools import partial
from itertools import starmap
from typing import Annotated
from uuid import uuid4

import msgspec
from msgspec import Meta

from es.name_validation import TEXT_CHARS_MAX, normalize_nfc
from nodes.imports.times.time_parser import MeetingTimeParser, TimeParseError
from nodes.rooms import wire
from nodes.rooms.clients.operator_client import correction_request, payload_of
from nodes.rooms.wire.schema import DroppedMessage, InvalidMessage, Res, TermChangeReply
from ops.services.booking_editor import BookingEditor
from ops.services.correction_effects import applied_effects
from ops.services.correction_scope import CorrectionScope, InvalidCorrection
from ops.services.corrections import CorrectionBuilder
from ops.services.effect_records import SectionEffect, effect_records
from ops.services.server_requests import ignored_start_date_warning
from ops.terminal.time_zone import today
from ops.web.actions.commands import operator_principal
from ops.web.api.endpoints import Input, Name
from ops.web.api.handler_context import Call
from ops.web.api.problems import ApiError, forbidden_error, invalid_field_error
from ops.web.api.writing.correction_id_reuse import CorrectionCalls, request_digest
from ops.web.api.writing.fields import (
    Accounts,
    DateList,
    Details,
    FacultyId,
    HourList,
    Labels,
    Seats,
    WeekList,
    parse_dates,
    parse_details,
    parse_hours,
    parse_weeks,
    validate_accounts,
    validate_name,
    validate_names,
)
from ops.web.api.writing.previews import preview_command
from ops.web.api.writing.replies import Receipt, plain_reason, require_result, to_api_receipt, wait_until_readable
from ops.web.api.writing.scope_fields import FirstDay, LastDay, OneDay, WholeTerm, parse_scope, scope_error
from projections.rooms import commands
from projections.rooms.commands import (
    CONFLICT,
    NO_SUCH_ROOM,
    Change,
    CorrectPlacements,
    PlacementChange,
    TermChangeResult,
)
from projections.rooms.decisions.requested_changes import PLACEMENT_CHANGES_MAX
from projections.rooms.domain.attribution import Attribution
from projections.rooms.domain.limits import ROOMS_MAX
from projections.rooms.domain.meeting_times import Hours, hour_texts, week_texts
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.effects import current_booking

_Text = Annotated[str, Meta(max_length=TEXT_CHARS_MAX)]
_Rooms = Annotated[tuple[Name, ...], Meta(max_length=ROOMS_MAX)]


class CorrectionPath(Input):
    id: Annotated[Name, Meta(description="The caller's id for the correction. It is remembered until the term closes.")]


class RoomChange(Input):
    faculty_id: FacultyId
    transaction_id: Name
    room: Annotated[_Text, Meta(description="The room to leave; empty for meetings that have none.")]
    to: Annotated[_Text | None, Meta(description="Empty to release the room; omit it to let the server choose.")] = None


class Amendment(Input):
    faculty_id: FacultyId
    transaction_id: Name
    seats: Seats | None = None
    hours: HourList | None = None
    weeks: WeekList | None = None
    first: Annotated[date | None, Meta(description="The series' new first day.")] = msgspec.field(
        default=None, name="from"
    )
    until: Annotated[date | None, Meta(description="The series' new last day.")] = None
    dates: Annotated[DateList | None, Meta(description="Replace the meetings on the correction's dates.")] = None
    cancel: Annotated[bool, Meta(description="Cancel the meetings on the correction's dates.")] = False
    details: Annotated[Details | None, Meta(description="The details to set; an empty text removes one.")] = None
    accounts: Accounts | None = None
    restore: Annotated[bool, Meta(description="Restore the cancelled or moved meeting of the date `on`.")] = False
    needs: Annotated[Labels | None, Meta(description="All required features; an unsuitable room is left.")] = None
    name: Annotated[_Text | None, Meta(description="The name to display; empty for the program's again.")] = None


class Correction(Input):
    term: Name
    reason: Name
    changes: Annotated[tuple[RoomChange, ...], Meta(max_length=PLACEMENT_CHANGES_MAX)] = ()
    closes: _Rooms = ()
    move: Annotated[bool, Meta(description="Find rooms for the sections in `closes` that have no change.")] = False
    reopens: _Rooms = ()
    first: FirstDay = msgspec.field(default=None, name="from")
    until: LastDay = None
    on: OneDay = None
    whole_term: WholeTerm = False
    during: Annotated[Name | HourList | None, Meta(description="Only these weekly hours, such as `Mo 12-13`.")] = None
    allow_unplaced: Annotated[bool, Meta(description="Proceed even if some meetings find no other room.")] = False
    amendments: Annotated[tuple[Amendment, ...], Meta(max_length=PLACEMENT_CHANGES_MAX)] = ()
    dry_run: Annotated[bool, Meta(description="Report the effects without changing anything.")] = False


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
    sections: Annotated[list[SectionEffect], Meta(description="The meetings that were added, moved or removed.")]
    warning: Annotated[str | None, Meta(description="What an older server ignored.")]


async def correct_term(call: Call, parameters: CorrectionPath, body: Correction) -> CorrectionResult:
    """Move sections, close or reopen rooms, or amend requests: all of it or nothing.

    Needs an operator. In a running term, the correction applies from today.
    """
    api, operator = call.api, operator_principal(call.person)
    if operator is None:
        raise forbidden_error(f"the token {call.token.name} does not act for an operator")
    name = validate_name("id", parameters.id), api.term(body.term), str(operator), validate_name("reason", body.reason)
    scope = parse_scope(body.first, body.until, body.on, body.whole_term)._replace(
        hours=_parse_during_field(body.during)
    )
    try:
        command = _build_correction(api.history, CorrectPlacements(*name, read_seq=api.history.seq), body, scope)
    except InvalidCorrection as error:
        raise scope_error(error, scope, is_one_day=body.on is not None) from None
    problem = None
    try:
        command = sent_command = _validate_amendments(api.history, command, body, scope)
    except InvalidCorrection as error:
        problem = scope_error(error, scope, is_one_day=body.on is not None)
        if body.dry_run:
            raise problem from None
        # The first attempt of a retry may have caused the problem. An empty correction gets that attempt's reply.
        sent_command = CorrectPlacements(*name)
    digest = request_digest(body)
    request = correction_request(sent_command._replace(attribution=Attribution(request_digest=digest)))
    if isinstance(
        decoded_message := wire.decode_requests(payload_of(request)).messages[0], InvalidMessage | DroppedMessage
    ):
        raise invalid_field_error(
            "body", f"the servers cannot accept this correction ({decoded_message.as_res().reason})"
        )
    if body.dry_run:
        result = await preview_command(api, command._replace(transaction_id=str(uuid4())))
        assert isinstance(result.answer, TermChangeResult), "a refusal is raised"
        return CorrectionResult(None, _applied_changes(result.answer.changes), effect_records(result.effects), None)
    record = partial(
        call.record_in_audit_trail, "corrected a term", term=command.term, id=parameters.id, reason=command.reason
    )
    calls = api.get_service(CorrectionCalls)
    async with calls.lock_for_id(command.transaction_id):
        answer = await api.commands.send_admin_command(operator, request, record, call.person)
        if isinstance(answer, Res) and answer.code == NO_SUCH_ROOM:
            raise ApiError(404, plain_reason(answer) or "unknown room", code=NO_SUCH_ROOM, field="room")
        reply = require_result(answer)
        assert isinstance(reply, TermChangeReply), "a correction is either applied or refused"
        seq = reply.receipt.seq if reply.receipt else 0
        if problem is not None and not seq:
            raise problem
        await wait_until_readable(api, seq)
        if seq and not calls.was_event_caused_by_call(seq, digest, command):
            raise ApiError(409, f"this id was already used for another correction, event {seq}", code=CONFLICT)
    sections = effect_records(applied_effects(api.history, command, seq, today()))
    warning = ignored_start_date_warning(request, reply)
    return CorrectionResult(to_api_receipt(reply.receipt), _applied_changes(reply.changes), sections, warning)


def _applied_changes(changes: Iterable[Change | PlacementChange]) -> list[AppliedChange]:
    return [
        AppliedChange(*change[:3], change.to or "", hour_texts(change.hours) or None, week_texts(change.weeks) or None)
        for change in starmap(PlacementChange, changes)
    ]


def _build_correction(
    history: RequestHistory, base: CorrectPlacements, body: Correction, scope: CorrectionScope
) -> CorrectPlacements:
    """Return the correction with the changes that `move` adds. Raises InvalidCorrection."""
    if body.move and not body.closes:
        raise invalid_field_error("move", "move needs closes")
    if body.during and not all(item.cancel or item.dates or item.restore for item in body.amendments):
        raise invalid_field_error(
            "amendments", "only amendments with cancel, dates or restore can be combined with during"
        )
    builder = CorrectionBuilder(history, base, scope)
    changes: list[Change | PlacementChange] = []
    for change in body.changes:
        room, destination = (
            builder.canonical_room_name(change.room),
            change.to and builder.canonical_room_name(change.to),
        )
        changes.append(
            PlacementChange(
                change.faculty_id, normalize_nfc(change.transaction_id), room, destination
            ).as_simple_change()
        )
    closing = builder.close(validate_names("closes", body.closes), move=body.move)
    listed = scope.apply_to_command(base, builder.calendar, amends=bool(body.amendments))._replace(
        closes=closing.closes,
        reopens=builder.reopen(validate_names("reopens", body.reopens)).reopens,
        changes=tuple(changes),
        amendments=tuple(_parse_amendments(body)),
        allow_unplaced=body.allow_unplaced,
    )
    named_rooms = {change[:3] for change in changes}
    changes += [change for change in closing.changes if change[:3] not in named_rooms]
    if len(changes) > PLACEMENT_CHANGES_MAX:
        raise invalid_field_error("closes", f"a correction may move at most {PLACEMENT_CHANGES_MAX} sections")
    return listed._replace(changes=tuple(changes))


def _validate_amendments(
    history: RequestHistory, command: CorrectPlacements, body: Correction, scope: CorrectionScope
) -> CorrectPlacements:
    """Return the correction with its amendments as the editor sends them. Raises InvalidCorrection."""
    amendments = []
    for amendment, listed in zip(command.amendments, body.amendments, strict=True):
        term, booking = current_booking(history, amendment.faculty_id, amendment.transaction_id) or ("", None)
        if booking is None or term != command.term:
            if listed.restore:
                raise InvalidCorrection("not_cancelled", {"section": amendment.transaction_id})
            amendments.append(amendment)  # the servers refuse it
        elif listed.restore:
            assert body.on is not None, "`_parse_amendments` requires it"
            return BookingEditor(booking, command._replace(at=None)).restore_meeting(body.on, during=scope.hours)
        else:
            amendments.append(BookingEditor(booking, command).validate_amendment(amendment, scope))
    return command._replace(amendments=tuple(amendments))


def _parse_during_field(times_text: str | list[str] | None) -> Hours:
    if not isinstance(times_text, str):
        return parse_hours("during", times_text) or ()
    try:
        return MeetingTimeParser([times_text]).read(times_text)
    except TimeParseError as error:
        raise invalid_field_error("during", str(error)) from None


def _parse_amendments(body: Correction) -> Iterator[commands.Amendment]:
    for index, amendment in enumerate(body.amendments):
        field = f"amendments[{index}]"
        command = commands.Amendment(
            faculty_id=amendment.faculty_id,
            transaction_id=normalize_nfc(amendment.transaction_id),
            seats=amendment.seats,
            hours=parse_hours(f"{field}.hours", amendment.hours),
            weeks=parse_weeks(f"{field}.weeks", amendment.weeks),
            first=str(amendment.first) if amendment.first else None,
            last=str(amendment.until) if amendment.until else None,
            dates=None if amendment.dates is None else parse_dates(f"{field}.dates", amendment.dates),
            cancels=amendment.cancel,
            details=None if amendment.details is None else parse_details(f"{field}.details", amendment.details),
            accounts=None if amendment.accounts is None else validate_accounts(f"{field}.accounts", amendment.accounts),
            needs=None if amendment.needs is None else validate_names(f"{field}.needs", amendment.needs),
            name=amendment.name and validate_name(f"{field}.name", amendment.name),
        )
        has_other_changes = body.amendments[1:] or body.changes or body.closes or body.reopens
        if amendment.restore and (body.on is None or command.values or command.cancels or has_other_changes):
            raise invalid_field_error(f"{field}.restore", "restore needs on, and cannot be combined with other changes")
        if not (command.values or command.cancels or amendment.restore):
            raise invalid_field_error(
                field, "give a value to change, such as seats, hours, dates or details, or cancel"
            )
        yield command
