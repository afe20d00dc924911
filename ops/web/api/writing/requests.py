"""Request rooms."""

from datetime import date, datetime
from functools import partial
from typing import Annotated, Literal, cast

import msgspec
from msgspec import UNSET, Meta, UnsetType

from es.name_validation import normalize_nfc
from nodes.rooms import principals
from nodes.rooms.configured_machine import configured_calendars
from nodes.rooms.wire.messages import Res
from ops.config.time_zone import utc_datetime
from ops.services.bookings.book import NewBooking, ended_term_warning, plan_booking, resolve_term
from ops.services.bookings.hold import plan_hold
from ops.services.bookings.new_requests import booked_times
from ops.services.bookings.room_requests import requested_break_name
from ops.services.days import DayRange
from ops.services.imports.bulk_submit import current_rooms
from ops.services.json_types import Input, Receipt, to_api_receipt
from ops.services.terms.term_dates import find_term_calendar
from ops.text.amendments import summarize_meetings
from ops.text.translations import get_translations
from ops.web.actions.commands import wait_for_request_number
from ops.web.api.endpoints import Name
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
    parse_booking_fields,
    validate_name,
)
from ops.web.api.writing.replies import not_yet_readable_error, plain_reason, require_result, wait_until_readable
from projections.rooms.commands import ACCEPTED, CONFLICT, RELEASED, RULE_VIOLATION, Proposal, Reserve
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.limits import HOLD_MS_MAX, ROOMS_PER_REQUEST_MAX
from projections.rooms.domain.requirements import dated_span_text
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history import columns
from projections.rooms.history.booking import Booking

_Count = Annotated[int, Meta(ge=0, le=ROOMS_PER_REQUEST_MAX)]
_Status = Literal["ACCEPTED", "DENIED", "CANCELED", "HELD"]


class RequestPath(Input):
    f: Annotated[FacultyId, Meta(description="The faculty's number.")]
    id: Annotated[Name, Meta(description="The caller's id for the request. It is remembered until the term closes.")]


class RoomRequest(Input):
    program: Annotated[Name, Meta(description="The program's name or, for a requester, the title.")]
    classrooms: Annotated[_Count, Meta(description="By default 1, or 0 with `spread`.")] | UnsetType = UNSET
    labs: _Count = 0
    term: Annotated[
        Name | None, Meta(description="By default the current term, or the published one that contains the dates.")
    ] = None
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
    class_booking: Annotated[
        Annotated[int, Meta(ge=1)] | None, Meta(description="For an exam or a make-up class: its class's `seq`.")
    ] = None
    hold: Annotated[bool, Meta(description="Only hold the rooms, for five minutes or until you answer.")] = False
    room: Annotated[Name | None, Meta(description="Exactly this room. A requester must name one.")] = None
    spread: Annotated[bool, Meta(description="`seats` is a total: take as many classrooms as it needs.")] = False

    @property
    def classroom_count(self) -> int:
        return int(not self.spread) if self.classrooms is UNSET else self.classrooms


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
    term: Annotated[str | None, Meta(description="The request's term.")] = None
    warning: Annotated[str | None, Meta(description="Set if the request named no term, and its term has ended.")] = None


async def request_rooms(call: Call, parameters: RequestPath, body: RoomRequest) -> RequestResult:
    """Request rooms.

    Needs `program:F/*` or, with `hold`, `faculty:F`. A denial is a result, not an error. A requester names a `room`
    and its meeting times, and gets `HELD` until a coordinator answers, unless the room needs no approval.
    """
    api = call.api
    faculty_id = faculty_id_from_path(call.api, parameters)
    if not call.person.is_requester:  # a 403 comes first
        call.require_principal(principals.faculty(faculty_id) if body.hold else principals.program(faculty_id))
    term = api.term(body.term)
    booking = NewBooking(
        id=validate_name("id", parameters.id),
        faculty=faculty_id,
        program=validate_name("program", body.program),
        classrooms=body.classroom_count,
        labs=body.labs,
        partial=body.partial,
        spread=body.spread,
        fields=parse_booking_fields(body),
        days=DayRange(body.first, body.until, body.on, body.whole_term),
    )
    if body.term is None:
        term = resolve_term(lambda: api.history, api.config, booking, default_term=term)
    booking.term = term
    owner = call.person.actor.owner
    if body.room is not None or owner:
        booking.rooms = [_require_single_room(api, term, body)]
    result = await (_hold_rooms(call, booking) if body.hold or owner else _book_rooms(call, booking))
    if body.term is None and (warning := ended_term_warning(api.config, term)):
        result.warning = warning.text()
    return result


async def _book_rooms(call: Call, booking: NewBooking) -> RequestResult:
    api = call.api
    faculty_id = booking.faculty
    transaction_id = booking.id
    request = plan_booking(lambda: api.history, api.config, call.person.actor, booking).command
    if awaits_answer(api, faculty_id, transaction_id):  # the faculty would accept the hold on the program's behalf
        raise ApiError(409, "this id was already used with hold; send an answer instead", code=CONFLICT)
    record = partial(call.record_in_audit_trail, "asked for rooms", faculty=faculty_id, transaction=transaction_id)
    response = require_result(await api.commands.send_room_request(faculty_id, request, record, call.person))
    return await build_request_result(call, faculty_id, response)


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
    if body.classroom_count + body.labs != 1 or body.partial or body.hold:
        raise invalid_field_error("room", "cannot be combined with several rooms, spread, partial or hold")
    for room in api.room_maps.catalog(term).current_rooms:
        if room.id == normalize_nfc(body.room):
            return room
    raise not_found_error("room", body.room)


def _term_calendar(api: ApiContext, term: str) -> TermCalendar | None:
    return find_term_calendar(api.history, term, configured_calendars(api.config))


def _add_dates_to_result(result: RequestResult, times: DatedTimes | None) -> RequestResult:
    if times is not None:
        result.dates = summarize_meetings(times, get_translations("en"))
        result.meetings = [dated_span_text((str(day), start, end)) for day, start, end in times.occurrences()]
    return result


def awaits_answer(api: ApiContext, faculty_id: int, transaction_id: str) -> bool:
    """Return whether rooms are held for a person's answer, rather than briefly for the faculty's."""
    history = api.history
    return api.config.timing.ack_timeout_ms != HOLD_MS_MAX and any(
        booking.state == columns.HELD and booking.parameters.hold_ms == HOLD_MS_MAX
        for booking in history.bookings_with_id(transaction_id, faculty_id)
    )


async def _hold_rooms(call: Call, booking: NewBooking) -> RequestResult:
    api, owner = call.api, call.person.owner
    reserve = plan_hold(lambda: api.history, api.config, call.person.actor, booking, finds_program=True).command
    if not owner:
        return await _send_reserve(call, reserve, "had rooms held")
    if api.history.rules(reserve.term) is None:
        raise ApiError(409, "the term does not accept requests; ask an operator to set its rules", code=RULE_VIOLATION)
    result = await _send_reserve(call, reserve, "asked for rooms")
    result.owner = owner
    logged = find_owned_booking(api, booking.faculty, booking.id)
    if logged is not None and logged.owner == owner:
        result.break_name = requested_break_name(logged)
    return result


async def _send_reserve(call: Call, reserve: Reserve, act: str) -> RequestResult:
    """Send a request whose proposal, if it gets one, waits for a person's answer."""
    api, faculty_id = call.api, reserve.faculty_id
    record = partial(call.record_in_audit_trail, act, faculty=faculty_id, transaction=reserve.transaction_id)
    reply = await api.commands.decide(faculty_id, reserve, record, call.person)
    if not isinstance(reply, Proposal):
        return await build_request_result(call, faculty_id, require_result(reply))
    if await wait_for_request_number(api.follower, faculty_id, reply.transaction_id, held=True) is None:
        raise not_yet_readable_error()
    rooms = [*reply.classrooms, *reply.mobile, *reply.labs]
    deadline = utc_datetime(reply.deadline_us)
    result = RequestResult(
        reply.transaction_id,
        "HELD",
        code=None,
        reason=None,
        rooms=rooms,
        receipt=None,
        until=deadline,
        term=reserve.term,
    )
    return _add_dates_to_result(result, booked_times(reply.fit, _term_calendar(api, reserve.term)))


async def build_request_result(call: Call, faculty_id: int, response: Res) -> RequestResult:
    api = call.api
    await wait_until_readable(api, response.receipt.seq if response.receipt else 0)
    bookings = api.history.bookings_with_id(response.transaction_id, faculty_id)
    booking = bookings[-1] if bookings else None
    term = booking.term.name if booking else None
    if response.status == ACCEPTED and booking and booking.reported_state == columns.RELEASED:
        # The servers repeat the first result, which names rooms that others may have by now.
        return RequestResult(
            response.transaction_id,
            "CANCELED",
            RELEASED,
            "the rooms were released",
            rooms=[],
            receipt=None,
            until=None,
            term=term,
        )
    result = RequestResult(
        response.transaction_id,
        cast(_Status, response.status),
        code=response.code,
        reason=plain_reason(response),
        rooms=list(current_rooms(response)),
        receipt=to_api_receipt(response.receipt),
        until=None,
        term=term,
    )
    if booking and (rejection := call.person.reader.view(booking).rejection):
        # The servers' reply is the same for every cause, which only the event records.
        text = get_translations("en")(f"story.request_{rejection.cause}", reason=rejection.reason)
        result.reason = text.removesuffix(": ")  # the caller may not read the reason
    if response.status != ACCEPTED or booking is None:
        return result
    return _add_dates_to_result(result, booked_times(booking.requirements, booking.calendar))
