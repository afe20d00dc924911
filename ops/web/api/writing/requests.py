"""Request rooms."""

from __future__ import annotations

from datetime import date, datetime
from functools import partial
from typing import Annotated, Literal, cast

import msgspec
from msgspec import Meta

from es.name_validation import normalize_nfc
from nodes.rooms import principals
from nodes.rooms.catalog_file import configured_calendars
from nodes.rooms.wire.schema import ProgramRequest, Res
from ops.services.imports.bulk_submit import current_rooms
from ops.services.new_requests import apply_date_range, booked_times
from ops.services.room_requests import build_room_request, requested_break_name
from ops.services.server_requests import build_hold_request
from ops.services.submit import ignored_requirements_warning
from ops.services.term_dates import find_term_calendar
from ops.terminal.time_zone import utc_datetime
from ops.text.amendments import summarize_meetings
from ops.text.translations import get_translations
from ops.web.actions.commands import wait_for_request_number
from ops.web.api.endpoints import Input, Name
from ops.web.api.handler_context import ApiContext, Call
from ops.web.api.problems import ApiError, invalid_field_error, not_found_error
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
from ops.web.api.writing.replies import (
    Receipt,
    not_yet_readable_error,
    plain_reason,
    require_result,
    to_api_receipt,
    wait_until_readable,
)
from projections.rooms.commands import ACCEPTED, CONFLICT, RELEASED, RULE_VIOLATION, Proposal, Reserve
from projections.rooms.domain.catalog import LAB, Room
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.limits import HOLD_MS_MAX, ROOMS_PER_REQUEST_MAX
from projections.rooms.domain.requirements import ANY, Requirements, dated_span_text
from projections.rooms.domain.term_calendar import InvalidDates, TermCalendar
from projections.rooms.history import store
from projections.rooms.history.booking import Booking

_Count = Annotated[int, Meta(ge=0, le=ROOMS_PER_REQUEST_MAX)]
_Status = Literal["ACCEPTED", "DENIED", "CANCELED", "HELD"]


class RequestPath(Input):
    f: Annotated[FacultyId, Meta(description="The faculty's number.")]
    id: Annotated[Name, Meta(description="The caller's id for the request. It is remembered until the term closes.")]


class RoomRequest(Input):
    program: Annotated[Name, Meta(description="The program's name or, for a requester, the title.")]
    classrooms: _Count = 1
    labs: _Count = 0
    term: Name | None = None
    partial: Annotated[bool, Meta(description="Accept fewer rooms if not all are free.")] = False
    seats: Seats = 0
    needs: Annotated[Labels, Meta(description="Required features.")] = ()
    wishes: Annotated[Labels, Meta(description="Preferred features, buildings or rooms.")] = ()
    hours: HourList | None = None
    weeks: WeekList | None = None
    first: Annotated[date | None, Meta(description="The series' first day; by default, today.")] = msgspec.field(
        default=None, name="from"
    )
    until: Annotated[date | None, Meta(description="The series' last day.")] = None
    on: Annotated[date | None, Meta(description="Book the `hours` of this date only.")] = None
    whole_term: Annotated[bool, Meta(description="In a running term, include the days that are over.")] = False
    dates: DateList | None = None
    details: Details = msgspec.field(default_factory=dict)
    accounts: Accounts = msgspec.field(default_factory=list)
    group: Annotated[Name | None, Meta(description="The section.")] = None
    hold: Annotated[bool, Meta(description="Only hold the rooms, for five minutes or until you answer.")] = False
    room: Annotated[Name | None, Meta(description="Exactly this room. A requester must name one.")] = None


class RequestResult(msgspec.Struct):
    id: str
    status: _Status
    code: str | None
    reason: str | None
    rooms: Annotated[list[str], Meta(description="The request's current rooms.")]
    receipt: Receipt | None
    until: Annotated[Annotated[datetime, Meta(tz=True)] | None, Meta(description="The end of a hold.")]
    dates: Annotated[str | None, Meta(description="The booked meetings in words, if the term has dates.")] = None
    meetings: Annotated[
        list[str] | None, Meta(description="Each booked meeting, such as `2026-10-14 10:00-12:00`.")
    ] = None
    owner: Annotated[str | None, Meta(description="The requester. Then `HELD` means pending approval.")] = None
    break_name: Annotated[str | None, Meta(description="The break in which a requester's request meets.")] = None


async def request_rooms(call: Call, parameters: RequestPath, body: RoomRequest) -> RequestResult:
    """Request rooms.

    Needs `program:F/*` or, with `hold`, `faculty:F`. A denial is a result, not an error. A requester names a `room`
    and its meeting times, and gets `HELD` until a coordinator answers, unless the room needs no approval.
    """
    api, faculty_id = call.api, faculty_id_from_path(call.api, parameters)
    if not call.person.is_requester:
        call.require_principal(principals.faculty(faculty_id) if body.hold else principals.program(faculty_id))
    transaction_id = validate_name("id", parameters.id)
    if not body.classrooms and not body.labs:
        raise invalid_field_error("classrooms", "request at least one classroom or lab")
    program, term = validate_name("program", body.program), api.term(body.term)
    request = ProgramRequest(
        program,
        body.classrooms,
        body.labs,
        term,
        transaction_id,
        partial=body.partial,
        fit=_parse_requirements(body, _term_calendar(api, term)),
    )
    if body.room is not None or call.person.is_requester:
        room = _require_single_room(api, term, body)
        if call.person.is_requester:
            return await _ask_for_room(call, faculty_id, request, room)
        labs = int(room.kind == LAB)
        request = request._replace(classrooms=1 - labs, labs=labs, planned=room.id, planned_only=True)
    if body.hold:
        return await _hold_rooms(call, faculty_id, request)
    if _awaits_answer(api, faculty_id, transaction_id):  # the faculty would accept the hold on the program's behalf
        raise ApiError(409, "this id was already used with hold; send an answer instead", code=CONFLICT)
    record = partial(call.record_in_audit_trail, "asked for rooms", faculty=faculty_id, transaction=transaction_id)
    response = require_result(await api.commands.send_room_request(faculty_id, request, record, call.person))
    if response.status == ACCEPTED:
        response = response._replace(reason=ignored_requirements_warning(request, response))
    return await build_request_result(api, faculty_id, response)


def faculty_id_from_path(api: ApiContext, parameters: RequestPath) -> int:
    if parameters.f not in api.config.faculty_names():
        raise not_found_error("faculty", parameters.f)
    return parameters.f


def find_owned_booking(api: ApiContext, faculty_id: int, transaction_id: str) -> Booking | None:
    """Return the latest booking with this id, if a requester asked for it."""
    bookings = api.history.bookings_with_id(transaction_id, faculty_id)
    return bookings[-1] if bookings and bookings[-1].owner else None


def require_own_booking(call: Call, faculty_id: int, transaction_id: str) -> None:
    """Raise a 404 unless the calling requester owns the booking."""
    booking = find_owned_booking(call.api, faculty_id, transaction_id)
    if booking is None or booking.owner != call.person.owner:
        raise not_found_error("request", transaction_id)


def _require_single_room(api: ApiContext, term: str, body: RoomRequest) -> Room:
    if body.room is None:
        raise invalid_field_error("room", "a requester must name a room")
    if body.classrooms + body.labs != 1 or body.partial or body.hold:
        raise invalid_field_error("room", "cannot be combined with several rooms, partial or hold")
    for room in api.room_maps.catalog(term).current_rooms:
        if room.id == normalize_nfc(body.room):
            return room
    raise not_found_error("room", body.room)


async def _ask_for_room(call: Call, faculty_id: int, request: ProgramRequest, room: Room) -> RequestResult:
    assert request.term is not None and request.transaction_id is not None
    if call.api.history.rules(request.term) is None:  # its servers may be too old to know requesters
        raise ApiError(409, "the term does not accept requests; ask an operator to set its rules", code=RULE_VIOLATION)
    reserve = build_room_request(
        call.api.config, faculty_id, request.term, room, request.program, request.fit or ANY, request.transaction_id
    )
    result = await _send_reserve(call, request, reserve, "asked for rooms")
    result.owner = call.person.owner
    booking = find_owned_booking(call.api, faculty_id, request.transaction_id)
    if booking is not None and booking.owner == result.owner:
        result.break_name = requested_break_name(booking)
    return result


def _term_calendar(api: ApiContext, term: str) -> TermCalendar | None:
    return find_term_calendar(api.history, term, configured_calendars(api.config))


def _parse_requirements(body: RoomRequest, calendar: TermCalendar | None) -> Requirements:
    if body.weeks and not body.hours:
        raise invalid_field_error("weeks", "weeks need hours")
    requirements = Requirements(
        seats=body.seats,
        needs=validate_names("needs", body.needs),
        wishes=validate_names("wishes", body.wishes),
        hours=parse_hours("hours", body.hours) or (),
        group=validate_name("group", body.group) if body.group else "",
        weeks=parse_weeks("weeks", body.weeks) or 0,
        dates=parse_dates("dates", body.dates or ()),
        details=parse_details("details", body.details),
        accounts=validate_accounts("accounts", body.accounts),
    )
    return _apply_date_fields(requirements, body, calendar)


def _apply_date_fields(requirements: Requirements, body: RoomRequest, calendar: TermCalendar | None) -> Requirements:
    if body.on and (body.first or body.until):
        raise invalid_field_error("on", "cannot be combined with from or until")
    if body.whole_term and (body.first or body.on):
        raise invalid_field_error("whole_term", "cannot be combined with from or on")
    first, last = body.first or body.on, body.until or body.on
    try:
        return apply_date_range(requirements, calendar, first, last, whole_term=body.whole_term)
    except InvalidDates as error:
        is_last_wrong = not first or bool(last and calendar and first in calendar and last not in calendar)
        field = "dates" if body.dates else "on" if body.on else "until" if is_last_wrong else "from"
        raise invalid_field_error(field, str(error)) from None


def _add_dates_to_result(result: RequestResult, times: DatedTimes | None) -> RequestResult:
    if times is not None:
        result.dates = summarize_meetings(times, get_translations("en"))
        result.meetings = [dated_span_text((str(day), start, end)) for day, start, end in times.occurrences()]
    return result


def _awaits_answer(api: ApiContext, faculty_id: int, transaction_id: str) -> bool:
    """Return whether rooms are held for a person's answer, rather than briefly for the faculty's."""
    history = api.history
    return api.config.timing.ack_timeout_ms != HOLD_MS_MAX and any(
        booking.state == store.HELD and booking.parameters.hold_ms == HOLD_MS_MAX
        for booking in history.bookings_with_id(transaction_id, faculty_id)
    )


async def _hold_rooms(call: Call, faculty_id: int, request: ProgramRequest) -> RequestResult:
    api = call.api
    if (program_id := api.history.find_program_id(faculty_id, request.program)) is None:
        detail = f"{request.program} has never asked for rooms; send its first request without hold"
        raise ApiError(409, detail, field="hold")
    reserve = build_hold_request(api.config, faculty_id, program_id, request)
    return await _send_reserve(call, request, reserve, "had rooms held")


async def _send_reserve(call: Call, request: ProgramRequest, reserve: Reserve, act: str) -> RequestResult:
    """Send a request whose proposal, if it gets one, waits for a person's answer."""
    api, faculty_id = call.api, reserve.faculty_id
    record = partial(call.record_in_audit_trail, act, faculty=faculty_id, transaction=reserve.transaction_id)
    reply = await api.commands.decide(faculty_id, reserve, record, call.person)
    if not isinstance(reply, Proposal):
        return await build_request_result(api, faculty_id, require_result(reply))
    if await wait_for_request_number(api.follower, faculty_id, reply.transaction_id, held=True) is None:
        raise not_yet_readable_error()
    rooms, deadline = [*reply.classrooms, *reply.mobile, *reply.labs], utc_datetime(reply.deadline_us)
    result = RequestResult(
        reply.transaction_id,
        "HELD",
        code=None,
        reason=ignored_requirements_warning(request, reply),
        rooms=rooms,
        receipt=None,
        until=deadline,
    )
    return _add_dates_to_result(result, booked_times(reply.fit, _term_calendar(api, reserve.term)))


async def build_request_result(api: ApiContext, faculty_id: int, response: Res) -> RequestResult:
    await wait_until_readable(api, response.receipt.seq if response.receipt else 0)
    lifecycles = [
        lifecycle
        for lifecycle in api.follower.requests.find_by_id(response.transaction_id)
        if lifecycle.faculty_id == faculty_id
    ]
    if response.status == ACCEPTED and lifecycles and lifecycles[-1].result == store.RELEASED:
        # The servers repeat the first result, which names rooms that others may have by now.
        return RequestResult(
            response.transaction_id, "CANCELED", RELEASED, "the rooms were released", rooms=[], receipt=None, until=None
        )
    result = RequestResult(
        response.transaction_id,
        cast(_Status, response.status),
        code=response.code,
        reason=plain_reason(response),
        rooms=list(current_rooms(response)),
        receipt=to_api_receipt(response.receipt),
        until=None,
    )
    if lifecycles and (rejection := api.history.booking_by_number(lifecycles[-1].number).rejection):
        # The servers' reply is the same for every cause, which only the event records.
        result.reason = get_translations("en")(f"story.request_{rejection.cause}", reason=rejection.reason)
    if response.status != ACCEPTED or not lifecycles:
        return result
    return _add_dates_to_result(result, booked_times(lifecycles[-1].fit, _term_calendar(api, lifecycles[-1].term)))
