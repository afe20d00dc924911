"""GET /meetings and /calendar.ics: the timetable of a term, room, building or program."""

from collections.abc import Sequence
from datetime import date
from functools import lru_cache
from typing import Annotated, Any, Final

from msgspec import UNSET, Meta, Struct, UnsetType, field
from starlette.responses import Response

from ops.config.time_zone import is_zone_unknown, today
from ops.services.calendars.calendar_sections import TermSections, select_sections
from ops.services.json_types import Input
from ops.services.timetable import TimetableFilters, timetable_row
from ops.text.translations import get_translations
from ops.web.api.endpoints import Endpoint, Name
from ops.web.api.handler_context import ApiContext, Call
from ops.web.api.problems import ApiError, invalid_field_error, not_found_error
from ops.web.api.reading.common_parameters import (
    LIMIT_DEFAULT,
    AsOf,
    ClassEvent,
    Details,
    DisplayName,
    Limit,
    NextPage,
    Position,
    Term,
    TermState,
    next_page_url,
    resolve_filter_names,
    select_term,
)
from ops.web.views.feed_cache import MEDIA_TYPE, preload_calendar_library
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.timetable import Meeting, meeting_dates, weekly_timetable
from projections.rooms.queries.upcoming import today_if_running
from projections.rooms.queries.visibility import Reader
lazy from ops.services.calendars.calendar_files import render_dated_calendar

_CACHED_MAX: Final = 8


class CalendarQuery(Input):
    term: Term = None
    room: Name | None = None
    building: Name | None = None
    program: Name | None = None


class MeetingQuery(CalendarQuery):
    first: Annotated[date | None, Meta(description="Describe the term from this day on; by default, today.")] = field(
        default=None, name="from"
    )
    whole_term: Annotated[bool, Meta(description="Include past meetings, also those of released sections.")] = False
    as_of: AsOf = None
    after: Annotated[Position, Meta(description="The number of rows to skip.")] = 0
    limit: Limit = LIMIT_DEFAULT


class MeetingRow(Struct, omit_defaults=True, kw_only=True):
    """A weekly meeting. `day`, `start` and `end` are null if the room is allocated for the whole week.

    A visitor gets no `seats` and no `faculty`, and of the details only `title`.
    """

    day: str | None
    start: str | None
    end: str | None
    room: str
    building: str
    program: str
    group: str | None
    seats: int | UnsetType | None = UNSET
    faculty: str | UnsetType = UNSET
    weeks: str | None
    also: str | None
    dates: str | None
    details: Details = None
    display_name: DisplayName = ""
    class_event: ClassEvent = ""


class MeetingPage(Struct):
    term: str
    seq: int
    next: NextPage
    meetings: list[MeetingRow]


class _TimetableCache:
    """Recent timetables, so that each page does not compute the whole list again."""

    def __init__(self, api: ApiContext) -> None:
        self._history = api.history
        self.meetings = lru_cache(_CACHED_MAX)(self._compute_meetings)

    def _compute_meetings(
        self, term: str, seq: int, is_closed: bool, filters: TimetableFilters, first: date | None, with_past: bool
    ) -> Sequence[Meeting]:
        history, at = self._history, None if is_closed else seq  # None gives the final state
        meetings = weekly_timetable(history, term, at, **filters._asdict(), today=first, with_past=with_past)
        calendar = history.terms[term].calendar_at(seq)
        if not with_past or first is None or calendar is None or not calendar.has_past_days(first):
            return meetings
        days = calendar.days(first)  # a released section may have ended before that day
        return [meeting for meeting in meetings if meeting_dates(history, meeting, seq).times.overlaps(days)]


async def list_meetings(call: Call, parameters: MeetingQuery) -> MeetingPage:
    """List weekly meetings by day and time, as `aulario room week` does.

    A running term is described from today on. All pages show the state after the same event, from the same day. A
    closed term is shown in its final state.
    """
    api = call.api
    if parameters.whole_term and parameters.first:
        raise invalid_field_error("whole_term", "give either `from` or `whole_term`")
    term = await select_term(api, parameters.term, parameters.as_of)
    call.require_visible_term(term.name, term.seq)
    filters = resolve_filter_names(api, term, parameters.room, parameters.building, parameters.program)
    if not term.is_opened:
        return MeetingPage(term.name, term.seq, None, [])
    seq = min(term.seq, api.history.terms[term.name].last_seq or term.seq)
    is_closed = seq < term.seq
    first = None if parameters.whole_term else _first_day_to_show(parameters.first, term, is_closed=is_closed)
    with_past = first is None or first < today()
    meetings = api.get_service(_TimetableCache).meetings(term.name, seq, is_closed, filters, first, with_past)
    if call.is_visitor:
        meetings = [meeting for meeting in meetings if not meeting.waits]
        if parameters.program and not meetings:  # an empty list would confirm the name of a pending request
            raise not_found_error("program", parameters.program)
    end, next_url = parameters.after + parameters.limit, None
    if end < len(meetings):
        scope = {"whole_term": "true"} if first is None else {"from": first}
        next_url = next_page_url(call, term=term.name, as_of=term.seq, after=end, **scope)
    reader = call.person.reader
    rows = [_meeting_row(api.history, meeting, seq, reader) for meeting in meetings[parameters.after : end]]
    return MeetingPage(term.name, term.seq, next_url, rows)


def _first_day_to_show(requested_day: date | None, term: TermState, *, is_closed: bool) -> date | None:
    """Return the day from which a term is described, or None for all of it. Raises a 422."""
    if requested_day is None:
        return None if is_closed else today_if_running(term.calendar, today())
    if term.calendar is None:
        raise invalid_field_error("from", f"term {term.name} has no dates")
    if requested_day not in term.calendar:
        raise invalid_field_error(
            "from", f"{requested_day} is not within the term, {term.calendar.first} to {term.calendar.last}"
        )
    return requested_day


def _meeting_row(history: RequestHistory, meeting: Meeting, seq: int, reader: Reader) -> MeetingRow:
    cells = timetable_row(history, meeting, get_translations("en"), seq)
    fields: dict[str, Any] = {name: cells.get(name) for name in MeetingRow.__struct_fields__}
    booking = history.booking_by_number(meeting.request, seq)
    fields["class_event"] = booking.requirements.class_event
    if not reader.reads_everything:
        fields["details"] = dict(reader.details_of(booking)) or None
    if not reader.is_staff:
        del fields["seats"], fields["faculty"]
    return MeetingRow(**fields)


async def get_calendar(call: Call, parameters: CalendarQuery) -> Response:
    """Return an iCalendar file with one event for each meeting date. The term must have dates."""
    api = call.api
    term = await select_term(api, parameters.term)
    filters = resolve_filter_names(api, term, parameters.room, parameters.building, parameters.program)
    if term.calendar is None:
        raise ApiError(409, f"term {term.name} has no dates; set them with `aulario term dates`", field="term")
    if is_zone_unknown():
        raise ApiError(409, "the cluster has no time zone; choose one with `aulario term zone`")

    def render_calendar() -> bytes:
        sections = TermSections(term.calendar, ())
        if term.is_opened:
            sections = select_sections(api.history, term.name, **filters._asdict())
        return render_dated_calendar((sections,))

    preload_calendar_library()
    return Response(await api.workers.call(render_calendar), media_type=MEDIA_TYPE)


ENDPOINTS: Final = (
    Endpoint("GET", "/meetings", list_meetings, errors=(404, 409), allows_visitors=True),
    Endpoint("GET", "/calendar.ics", get_calendar, errors=(404, 409), media_types=[MEDIA_TYPE]),
)
