"""GET /requests: search requests and their results."""

from collections.abc import Sequence
from datetime import datetime
from functools import partial
from typing import Annotated, Final, Literal, cast

from msgspec import Meta, Struct, field

from es.name_validation import ID_MAX
from ops.config.time_zone import today, utc_datetime
from ops.services.bookings.room_requests import requested_break_name
from ops.services.json_types import Input
from ops.web.api.endpoints import Endpoint, Name
from ops.web.api.handler_context import Call
from ops.web.api.problems import not_found_error
from ops.web.api.reading.common_parameters import (
    LIMIT_DEFAULT,
    Details,
    DisplayName,
    Limit,
    NextPage,
    Position,
    next_page_url,
)
from projections.rooms.domain.displayed_times import real_assignments
from projections.rooms.domain.meeting_times import hour_texts, week_texts
from projections.rooms.domain.requirements import dated_span_text
from projections.rooms.domain.term_rules import DECLINED
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CLOSED, CONFIRMED, HELD
from projections.rooms.queries.request_schedules import room_ids_of
from projections.rooms.queries.requests import search_bookings

Result = Literal["held", "confirmed", "denied", "rejected", "expired", "released", "closed"]


class RequestFilters(Input):
    term: Annotated[Name | None, Meta(description="By default, all terms.")] = None
    faculty: Annotated[int, Meta(ge=0, le=ID_MAX)] | None = None
    program: Annotated[Name, Meta(description="Any part of a program's or section's name.")] | None = None
    text: Annotated[Name, Meta(description="Any part of a name or of a detail.")] | None = None
    result: Result | None = None
    pending: Annotated[bool, Meta(description="Only the requests that wait for a coordinator's answer.")] = False
    before: Annotated[Position, Meta(description="Only requests with a smaller `seq`.")] | None = None
    limit: Limit = LIMIT_DEFAULT


class AssignmentRow(Struct):
    """An account teaches the meetings that begin at these hours in these weeks. An empty list restricts nothing."""

    account: str
    hours: list[str]
    weeks: list[str]


class RequestRow(Struct, omit_defaults=True):
    """A request. The fields from `from` on are omitted if they have no value."""

    seq: Annotated[int, Meta(description="The event that decided the request.")]
    id: Annotated[str, Meta(description="The transaction id.")]
    faculty_id: int
    faculty: str
    program: str
    group: str | None
    term: str
    result: Result
    rooms: Annotated[Sequence[str], Meta(description="The rooms from today on, or the last ones if it is over.")]
    hours: Annotated[list[str], Meta(description="The latest weekly hours.")]
    weeks: list[str]
    seats: int | None
    decided: Annotated[datetime, Meta(tz=True)]
    first: Annotated[str | None, Meta(description="The first day of a series.")] = field(default=None, name="from")
    until: Annotated[str | None, Meta(description="The last day of a series.")] = None
    dates: Annotated[list[str] | None, Meta(description="Meetings given by date, or moved to another time.")] = None
    cancelled: Annotated[Sequence[str] | None, Meta(description="The days on which a series does not meet.")] = None
    details: Details = None
    accounts: Annotated[Sequence[str] | None, Meta(description="The instructors, except replaced ones.")] = None
    assignments: Annotated[
        list[AssignmentRow] | None, Meta(description="The periods of the instructors who teach only some meetings.")
    ] = None
    name: Annotated[str | None, Meta(description="The displayed name, if it was changed.")] = None
    person: Annotated[str | None, Meta(description="The person or token that made the request.")] = None
    display_name: DisplayName = ""
    owner: Annotated[str | None, Meta(description="The requester. Then `held` means pending approval.")] = None
    deadline: Annotated[
        Annotated[datetime, Meta(tz=True)] | None, Meta(description="When a pending request expires.")
    ] = None
    rejection: Annotated[str | None, Meta(description="Why a requester's request was rejected.")] = None
    break_name: Annotated[str | None, Meta(description="The break in which a requester's request meets.")] = None


class RequestPage(Struct):
    seq: int
    next: NextPage
    requests: list[RequestRow]


async def list_requests(call: Call, parameters: RequestFilters) -> RequestPage:
    """List requests and their current results, newest first.

    A requester gets only their own, with the details that they wrote. Faculties do not get each other's notes.
    """
    api, faculty, limit = call.api, parameters.faculty, parameters.limit
    is_requester = call.person.is_requester
    search = partial(search_bookings, api.history, reader=call.person.reader)
    if faculty is not None and faculty not in (*api.history.faculties, *api.config.faculty_names()):
        raise not_found_error("faculty", faculty)
    matches = search(
        faculty_ids=None if faculty is None else [faculty],
        program=parameters.program,
        term=parameters.term and api.term(parameters.term),
        results=[parameters.result] if parameters.result else None,
        before=parameters.before,
        limit=limit + 1,
        text=parameters.text,
        among=_candidates(call, only_pending=parameters.pending),
    )
    if not matches and not is_requester and parameters.program and not search(program=parameters.program, limit=1):
        raise not_found_error("program", parameters.program)
    next_url = next_page_url(call, before=matches[limit - 1].number) if len(matches) > limit else None
    rows = list(map(_request_row, matches[:limit]))
    return RequestPage(api.history.seq, next_url, rows)


def _candidates(call: Call, *, only_pending: bool) -> list[Booking] | None:
    """Return the bookings to which a search is limited, or None for all."""
    if not call.person.is_requester:
        return call.api.history.pending_requests() if only_pending else None
    own = call.api.history.bookings_of_owner(call.person.owner)
    return [booking for booking in own if booking.is_pending_request or not only_pending]


def _request_row(booking: Booking) -> RequestRow:
    requirements = booking.requirements
    return RequestRow(
        booking.number,
        booking.transaction_id,
        booking.faculty_id,
        booking.faculty,
        booking.program,
        requirements.group or None,
        booking.term.name,
        cast(Result, booking.reported_state),
        rooms=room_ids_of(booking, today()) if booking.reported_state in (HELD, CONFIRMED, CLOSED) else (),
        hours=hour_texts(requirements.hours),
        weeks=week_texts(requirements.weeks),
        seats=requirements.seats or None,
        decided=utc_datetime(booking.decided_us),
        first=requirements.first or requirements.since or None,
        until=requirements.last or None,
        dates=list(map(dated_span_text, requirements.dates)) or None,
        cancelled=requirements.cancelled or None,
        details=dict(requirements.details) or None,
        accounts=requirements.accounts or None,
        assignments=[
            AssignmentRow(account, hour_texts(hours), week_texts(weeks))
            for account, hours, weeks in real_assignments(requirements, booking.calendar)
        ]
        or None,
        name=requirements.name or None,
        person=booking.author,
        display_name=booking.name,
        owner=booking.owner or None,
        deadline=utc_datetime(booking.deadline_us) if booking.is_pending_request else None,
        rejection=_rejection_text(booking),
        break_name=requested_break_name(booking),
    )


def _rejection_text(booking: Booking) -> str | None:
    """Return a coordinator's reason, or else the cause. A closure's reason is not meant for requesters."""
    if booking.rejection is None:
        return None
    cause, reason = booking.rejection
    return reason if reason and cause == DECLINED else cause


ENDPOINTS: Final = (Endpoint("GET", "/requests", list_requests, errors=(404,), allows_requesters=True),)
