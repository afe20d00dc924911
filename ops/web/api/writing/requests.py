"""Request rooms, and answer a hold."""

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
from ops.rooms.services.bulk_submit import rooms_now
from ops.rooms.services.new_requests import booked_times, with_days
from ops.rooms.services.server_requests import hold_request, known_program_id
from ops.rooms.services.submit import ignored_note
from ops.rooms.services.term_dates import calendar_of
from ops.terminal.time_zone import utc
from ops.text.effects import summary_of
from ops.text.translations import texts_of
from ops.web.api.endpoints import Input, Name
from ops.web.api.handler_context import ApiContext, Call
from ops.web.api.problems import ApiError, bad_field, not_found
from ops.web.api.writing.fields import (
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
    valid_name,
    valid_names,
)
from ops.web.api.writing.replies import Receipt, definite, not_readable, reason_of, receipt_of, wait_until_readable
from ops.web.rooms.actions.commands import wait_for_number
from projections.rooms.commands import ACCEPTED, CONFLICT, RELEASED, Answer, Proposal
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.limits import HOLD_MS_MAX, ROOMS_PER_REQUEST_MAX
from projections.rooms.domain.requirements import Requirements, dated_span_text
from projections.rooms.domain.term_calendar import InvalidDates, TermCalendar
from projections.rooms.history import store

_Count = Annotated[int, Meta(ge=0, le=ROOMS_PER_REQUEST_MAX)]
_Status = Literal["ACCEPTED", "DENIED", "CANCELED", "HELD"]


class RequestPath(Input):
    f: Annotated[FacultyId, Meta(description="The faculty's number.")]
    id: Annotated[Name, Meta(description="The caller's id for the request. It is remembered until the term closes.")]


class RoomRequest(Input):
    program: Name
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
    group: Annotated[Name | None, Meta(description="The section.")] = None
    hold: Annotated[bool, Meta(description="Only hold the rooms, for five minutes or until you answer.")] = False


class HoldAnswer(Input):
    accept: bool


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


async def request_rooms(call: Call, parameters: RequestPath, body: RoomRequest) -> RequestResult:
    """Request rooms.

    Needs `program:F/*` or, with `hold`, `faculty:F`. A denial is a result, not an error.
    """
    api, faculty_id = call.api, path_faculty(call.api, parameters)
    call.require(principals.faculty(faculty_id) if body.hold else principals.program(faculty_id))
    transaction_id = valid_name("id", parameters.id)
    if not body.classrooms and not body.labs:
        raise bad_field("classrooms", "request at least one classroom or lab")
    program, term = valid_name("program", body.program), api.term(body.term)
    request = ProgramRequest(
        program, body.classrooms, body.labs, term, transaction_id,
        partial=body.partial, fit=_requirements(body, _calendar(api, term)),
    )  # fmt: skip
    if body.hold:
        return await _hold(call, faculty_id, request)
    if _awaits_answer(api, faculty_id, transaction_id):  # the faculty would accept the hold on the program's behalf
        raise ApiError(409, "this id was already used with hold; send an answer instead", code=CONFLICT)
    record = partial(call.record, "asked for rooms", faculty=faculty_id, transaction=transaction_id)
    response = definite(await api.commands.ask(faculty_id, request, record, call.person))
    if response.status == ACCEPTED:
        response = response._replace(reason=ignored_note(request, response))
    return await _result(api, faculty_id, response)


async def answer_hold(call: Call, parameters: RequestPath, body: HoldAnswer) -> RequestResult:
    """Accept or reject held rooms.

    Needs `faculty:F`. The first answer counts; later ones return its result.
    """
    faculty_id, transaction_id = path_faculty(call.api, parameters), normalize_nfc(parameters.id)
    call.require(principals.faculty(faculty_id))
    record = partial(call.record, "answered a proposal", transaction=transaction_id, accept=body.accept)
    response = definite(
        await call.api.commands.decide(faculty_id, Answer(transaction_id, faculty_id, body.accept), record, call.person)
    )
    assert isinstance(response, Res), "an answer ends a proposal"
    return await _result(call.api, faculty_id, response)


def path_faculty(api: ApiContext, parameters: RequestPath) -> int:
    if parameters.f not in api.config.faculty_names():
        raise not_found("faculty", parameters.f)
    return parameters.f


def _calendar(api: ApiContext, term: str) -> TermCalendar | None:
    return calendar_of(api.history, term, configured_calendars(api.config))


def _requirements(body: RoomRequest, calendar: TermCalendar | None) -> Requirements:
    if body.weeks and not body.hours:
        raise bad_field("weeks", "weeks need hours")
    requirements = Requirements(
        seats=body.seats,
        needs=valid_names("needs", body.needs),
        wishes=valid_names("wishes", body.wishes),
        hours=parse_hours("hours", body.hours) or (),
        group=valid_name("group", body.group) if body.group else "",
        weeks=parse_weeks("weeks", body.weeks) or 0,
        dates=parse_dates("dates", body.dates or ()),
        details=parse_details("details", body.details),
    )
    return _with_days(requirements, body, calendar)


def _with_days(requirements: Requirements, body: RoomRequest, calendar: TermCalendar | None) -> Requirements:
    if body.on and (body.first or body.until):
        raise bad_field("on", "cannot be combined with from or until")
    if body.whole_term and (body.first or body.on):
        raise bad_field("whole_term", "cannot be combined with from or on")
    first, last = body.first or body.on, body.until or body.on
    try:
        return with_days(requirements, calendar, first, last, whole_term=body.whole_term)
    except InvalidDates as error:
        is_last_wrong = not first or bool(last and calendar and first in calendar and last not in calendar)
        field = "dates" if body.dates else "on" if body.on else "until" if is_last_wrong else "from"
        raise bad_field(field, str(error)) from None


def _with_dates(result: RequestResult, times: DatedTimes | None) -> RequestResult:
    if times is not None:
        result.dates = summary_of(times, texts_of("en"))
        result.meetings = [dated_span_text((str(day), start, end)) for day, start, end in times.occurrences()]
    return result


def _awaits_answer(api: ApiContext, faculty_id: int, transaction_id: str) -> bool:
    """Return whether rooms are held for a person's answer, rather than briefly for the faculty's."""
    history = api.history
    return api.config.timing.ack_timeout_ms != HOLD_MS_MAX and any(
        history.asker_of(row).faculty_id == faculty_id and store.RESULTS[history.result[row]] == store.HELD
        and history.wish_of(row).hold_ms == HOLD_MS_MAX
        for row in history.rows_with(transaction_id)
    )  # fmt: skip


async def _hold(call: Call, faculty_id: int, request: ProgramRequest) -> RequestResult:
    api = call.api
    if (program_id := known_program_id(api.history, faculty_id, request.program)) is None:
        detail = f"{request.program} has never asked for rooms; send its first request without hold"
        raise ApiError(409, detail, field="hold")
    reserve = hold_request(api.config, faculty_id, program_id, request)
    record = partial(call.record, "had rooms held", faculty=faculty_id, transaction=reserve.transaction_id)
    reply = await api.commands.decide(faculty_id, reserve, record, call.person)
    if not isinstance(reply, Proposal):
        return await _result(api, faculty_id, definite(reply))
    if await wait_for_number(api.follower, faculty_id, reply.transaction_id, held=True) is None:
        raise not_readable()
    rooms, deadline = [*reply.classrooms, *reply.mobile, *reply.labs], utc(reply.deadline_us)
    result = RequestResult(
        reply.transaction_id, "HELD", code=None, reason=ignored_note(request, reply), rooms=rooms, receipt=None,
        until=deadline,
    )  # fmt: skip
    return _with_dates(result, booked_times(reply.fit, _calendar(api, reserve.term)))


async def _result(api: ApiContext, faculty_id: int, response: Res) -> RequestResult:
    await wait_until_readable(api, response.receipt.seq if response.receipt else 0)
    lifecycles = [
        lifecycle
        for lifecycle in api.follower.requests.with_id(response.transaction_id)
        if lifecycle.faculty_id == faculty_id
    ]
    if response.status == ACCEPTED and lifecycles and lifecycles[-1].result == store.RELEASED:
        # The servers repeat the first result, which names rooms that others may have by now.
        return RequestResult(
            response.transaction_id, "CANCELED", RELEASED, "the rooms were released", rooms=[], receipt=None, until=None
        )
    result = RequestResult(
        response.transaction_id, cast(_Status, response.status), code=response.code, reason=reason_of(response),
        rooms=list(rooms_now(response)), receipt=receipt_of(response.receipt), until=None,
    )  # fmt: skip
    if response.status != ACCEPTED or not lifecycles:
        return result
    return _with_dates(result, booked_times(lifecycles[-1].fit, _calendar(api, lifecycles[-1].term)))
