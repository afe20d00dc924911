"""Move sections, close and reopen rooms, and amend requests."""

from collections.abc import Iterable, Iterator
from datetime import date
from functools import partial
from itertools import starmap
from typing import Annotated
from uuid import uuid4

import msgspec
from msgspec import Meta

from es.name_validation import TEXT_CHARS_MAX, normalize_nfc
from nodes.rooms import wire
from nodes.rooms.clients.operator_client import correction_request, payload_of
from nodes.rooms.wire.messages import DroppedMessage, InvalidMessage, Res, TermChangeReply
from ops.config.time_zone import current_moment, today
from ops.errors import REFUSED
from ops.services.bookings import correct, times
from ops.services.bookings.attempts import Attempt
from ops.services.bookings.correction_effects import applied_effects
from ops.services.bookings.effect_records import SectionEffect, effect_records
from ops.services.bookings.undo import plan_undo
from ops.services.closures.lifting import ClosureChoice
from ops.services.closures.reopening import describe_remaining_closures
from ops.services.days import DayRange
from ops.services.errors import InvalidInput
from ops.services.json_types import Input, Receipt, to_api_receipt
from ops.services.plans import CommandPlan
from ops.services.terms.term_dates import find_term_calendar
from ops.text.translations import get_translations
from ops.web.api.endpoints import Name
from ops.web.api.handler_context import ApiContext, Call
from ops.web.api.problems import ApiError, invalid_field_error
from ops.web.api.writing.correction_id_reuse import request_digest, was_event_caused_by_call
from ops.web.api.writing.fields import (
    Accounts,
    DateList,
    Details,
    FacultyId,
    HourList,
    Labels,
    Seats,
    WeekList,
    parse_booking_fields,
    parse_hours,
    validate_name,
    validate_names,
)
from ops.web.api.writing.previews import preview_command
from ops.web.api.writing.replies import plain_reason, require_result, wait_until_readable
from ops.web.api.writing.scope_fields import FirstDay, LastDay, OneDay, WholeTerm
from projections.rooms import commands
from projections.rooms.commands import CONFLICT, Change, CorrectPlacements, PlacementChange, TermChangeResult
from projections.rooms.domain.attribution import Attribution
from projections.rooms.domain.displayed_times import real_periods
from projections.rooms.domain.limits import PLACEMENT_CHANGES_MAX, ROOMS_MAX
from projections.rooms.domain.meeting_times import Hours, hour_texts, week_texts
from projections.rooms.domain.periods import Period
from projections.rooms.domain.requirements import NO_SUCH_ROOM
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.events import Corrected
from projections.rooms.queries.undo import UndoRefused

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
    closures: Annotated[
        tuple[Annotated[int, Meta(ge=1)], ...],
        Meta(max_length=ROOMS_MAX, description="Lift only the closures of `reopens` that these events recorded."),
    ] = ()
    all_closures: Annotated[bool, Meta(description="Lift every closure of `reopens` on these dates.")] = False
    returns: Annotated[bool, Meta(description="Move the sections that the closures displaced back.")] = False
    first: FirstDay = msgspec.field(default=None, name="from")
    until: LastDay = None
    on: OneDay = None
    whole_term: WholeTerm = False
    during: Annotated[Name | HourList | None, Meta(description="Only these weekly hours, such as `Mo 12-13`.")] = None
    allow_unplaced: Annotated[bool, Meta(description="Proceed even if some meetings find no other room.")] = False
    amendments: Annotated[tuple[Amendment, ...], Meta(max_length=PLACEMENT_CHANGES_MAX)] = ()
    undoes: Annotated[
        Annotated[int, Meta(ge=1)] | None,
        Meta(description="Instead of other changes, reverse the term's correction that is this event."),
    ] = None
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
    warning: Annotated[str | None, Meta(description="Rooms that stay closed, or meetings that an undo leaves.")]


async def correct_term(call: Call, parameters: CorrectionPath, body: Correction) -> CorrectionResult:
    """Move sections, close or reopen rooms, or amend requests: all of it or nothing.

    Needs an operator, or `faculty:F` to only amend its requests. In a running term, the correction applies from today.
    """
    only_amends = not (body.changes or body.closes or body.reopens or body.undoes)
    call.person.actor.role_for([each.faculty_id for each in body.amendments if only_amends])  # a 403 comes first
    api = call.api
    correction = _parse_correction(call.api, body)
    attempt = Attempt(
        id=validate_name("id", parameters.id),
        reason=validate_name("reason", body.reason),
        # Only amendments, reopenings and undos become invalid by taking effect.
        may_be_retry=bool(body.amendments or body.reopens or body.undoes) and not body.dry_run,
    )
    if body.undoes:
        plan = _plan_undo(call, body, body.undoes, correction.term, attempt)
    else:
        plan = correct.plan_correction(api.history, call.person.actor, correction, attempt)
    command = plan.command
    digest = request_digest(body)
    if len(command.changes) > PLACEMENT_CHANGES_MAX:
        raise invalid_field_error("closes", f"a correction may move at most {PLACEMENT_CHANGES_MAX} sections")
    request = correction_request(command._replace(attribution=Attribution(request_digest=digest)))
    if isinstance(
        decoded_message := wire.decode_requests(payload_of(request)).messages[0], InvalidMessage | DroppedMessage
    ):
        raise invalid_field_error(
            "body", f"the servers cannot accept this correction ({decoded_message.as_res().reason})"
        )
    remaining_closures = describe_remaining_closures(api.history, correction, command, today()) if body.reopens else []
    notes = [note.text(get_translations("en")) for note in plan.notes] if body.undoes else []
    warning = "; ".join((*remaining_closures, *notes)) or None
    calendar = find_term_calendar(api.history, command.term, {})
    if body.dry_run:
        result = await preview_command(api, command._replace(transaction_id=str(uuid4())))
        assert isinstance(result.answer, TermChangeResult), "a refusal is raised"
        changes = _applied_changes(result.answer.changes, calendar)
        return CorrectionResult(None, changes, effect_records(result.effects), warning)
    record = partial(
        call.record_in_audit_trail, "corrected a term", term=command.term, id=parameters.id, reason=command.reason
    )
    answer = await api.commands.send_admin_command(plan.role, request, record, call.person)
    if answer is not None and not (isinstance(answer, Res) and answer.status == commands.UNAVAILABLE):
        plan.raise_unless_applied(answer.receipt)
    if isinstance(answer, Res) and answer.code == NO_SUCH_ROOM:
        raise ApiError(404, plain_reason(answer) or "unknown room", code=NO_SUCH_ROOM, field="room")
    reply = require_result(answer)
    assert isinstance(reply, TermChangeReply), "a correction is either applied or refused"
    seq = reply.receipt.seq if reply.receipt else 0
    await wait_until_readable(api, seq)
    if seq and not was_event_caused_by_call(api.history, seq, digest, correction, command.reason):
        raise ApiError(409, f"this id was already used for another correction, event {seq}", code=CONFLICT)
    sections = effect_records(applied_effects(api.history, command, seq, today()))
    return CorrectionResult(to_api_receipt(reply.receipt), _applied_changes(reply.changes, calendar), sections, warning)


def _plan_undo(call: Call, body: Correction, seq: int, term: str, attempt: Attempt) -> CommandPlan[CorrectPlacements]:
    plain = Correction(term=body.term, reason=body.reason, undoes=seq, whole_term=body.whole_term, dry_run=body.dry_run)
    if body != plain:
        raise invalid_field_error("undoes", "cannot be combined with other changes or dates; send them separately")
    history = call.api.history
    role = call.person.actor.operator_role()
    summary = history.event_summary(seq) if seq <= history.seq else None
    if summary is None or summary.type != Corrected.__name__ or dict(summary.body)["term"] != term:
        raise invalid_field_error("undoes", f"event {seq} is not a correction of term {term}; check the log")
    try:
        return plan_undo(history, call.person.actor, seq, attempt, None if body.whole_term else current_moment())
    except UndoRefused as refusal:
        problem = InvalidInput("undoes", "invalid_input.value", {"problem": str(refusal)}, REFUSED)
        if not attempt.may_be_retry:
            raise problem from None
        return CommandPlan(attempt.empty_correction(term, role, history.seq), role, (), problem)


def _applied_changes(changes: Iterable[Change | PlacementChange], calendar: TermCalendar | None) -> list[AppliedChange]:
    applied = []
    for faculty_id, transaction_id, room, to, stored_hours, stored_weeks in starmap(PlacementChange, changes):
        for hours, weeks in real_periods(Period(stored_hours, stored_weeks), calendar):
            texts = hour_texts(hours) or None, week_texts(weeks) or None
            applied.append(AppliedChange(faculty_id, transaction_id, room, to or "", *texts))
    return applied


def _parse_correction(api: ApiContext, body: Correction) -> correct.TermCorrection:
    changes = (
        PlacementChange(change.faculty_id, normalize_nfc(change.transaction_id), change.room, change.to)
        for change in body.changes
    )
    return correct.TermCorrection(
        term=api.term(body.term),
        days=DayRange(body.first, body.until, body.on, body.whole_term),
        during=_parse_during_field(body.during),
        changes=tuple(changes),
        closes=validate_names("closes", body.closes),
        move=body.move,
        reopens=validate_names("reopens", body.reopens),
        lifts=ClosureChoice(body.closures, body.all_closures),
        returns=body.returns,
        amendments=tuple(_parse_amendments(body)),
        restores=tuple(index for index, amendment in enumerate(body.amendments) if amendment.restore),
        allow_unplaced=body.allow_unplaced,
    )


def _parse_during_field(times_text: str | list[str] | None) -> Hours:
    if not isinstance(times_text, str):
        return parse_hours("during", times_text) or ()
    return times.parse_hours("during", times_text)


def _parse_amendments(body: Correction) -> Iterator[commands.Amendment]:
    for index, amendment in enumerate(body.amendments):
        key = amendment.faculty_id, normalize_nfc(amendment.transaction_id)
        fields = parse_booking_fields(amendment, f"amendments[{index}].")
        yield correct.build_amendment(key, fields, amendment.first, amendment.until, cancels=amendment.cancel)
