"""GET /meetings and /calendar.ics: the timetable of a term, room, building or program."""

from __future__ import annotations

from collections.abc import Sequence
from functools import lru_cache
from typing import Annotated, Any, Final

from msgspec import Meta, Struct
from starlette.responses import Response

from ops.rooms.services.calendar_sections import TermSections, select_sections
from ops.rooms.services.timetable import APPENDED_COLUMNS, TimetableFilters, timetable_row
from ops.text.translations import texts_of
from ops.web.api.endpoints import Endpoint, Input, Name
from ops.web.api.handler_context import ApiContext, Call
from ops.web.api.problems import ApiError
from ops.web.api.reading.common_parameters import (
    LIMIT_DEFAULT,
    AsOf,
    Limit,
    NextPage,
    Position,
    Term,
    next_page,
    select_filters,
    select_term,
)
from ops.web.forked_workers import ForkedWorkerPool
from ops.web.rooms.views.feed_cache import MEDIA_TYPE, load_calendar_writer
from projections.rooms.queries.timetable import Meeting, week_of

_CACHED_MAX: Final = 8


class CalendarQuery(Input):
    term: Term = None
    room: Name | None = None
    building: Name | None = None
    program: Name | None = None


class MeetingQuery(CalendarQuery):
    as_of: AsOf = None
    after: Annotated[Position, Meta(description="The number of rows to skip.")] = 0
    limit: Limit = LIMIT_DEFAULT


class MeetingRow(Struct):
    """A weekly meeting. `day`, `start` and `end` are null if the room is allocated for the whole week."""

    day: str | None
    start: str | None
    end: str | None
    room: str
    building: str
    program: str
    group: str | None
    seats: int | None
    faculty: str
    weeks: str | None
    also: str | None
    dates: str | None


class MeetingPage(Struct):
    term: str
    seq: int
    next: NextPage
    meetings: list[MeetingRow]


class _TimetableCache:
    """Recent timetables, so that each page does not compute the whole list again."""

    def __init__(self, api: ApiContext) -> None:
        self._history = api.history
        self.meetings = lru_cache(_CACHED_MAX)(self._compute)
        self.workers = ForkedWorkerPool()

    def _compute(self, term: str, seq: int, filters: TimetableFilters) -> Sequence[Meeting]:
        return week_of(self._history, term, seq, **filters._asdict())


async def list_meetings(call: Call, parameters: MeetingQuery) -> MeetingPage:
    """List weekly meetings by day and time, as `aulario room week` does.

    All pages show the state after the same event. A closed term is shown in its final state.
    """
    api = call.api
    term = await select_term(api, parameters.term, parameters.as_of)
    filters = select_filters(api, term, parameters.room, parameters.building, parameters.program)
    if not term.is_opened:
        return MeetingPage(term.name, term.seq, None, [])
    seq = min(term.seq, api.history.terms[term.name].last_seq or term.seq)
    meetings, end = api.service(_TimetableCache).meetings(term.name, seq, filters), parameters.after + parameters.limit
    optional: dict[str, Any] = dict.fromkeys(APPENDED_COLUMNS)
    page = meetings[parameters.after : end]
    rows = [MeetingRow(**optional | timetable_row(api.history, meeting, texts_of("en"), seq)) for meeting in page]
    next_url = next_page(call, term=term.name, as_of=term.seq, after=end) if end < len(meetings) else None
    return MeetingPage(term.name, term.seq, next_url, rows)


async def get_calendar(call: Call, parameters: CalendarQuery) -> Response:
    """Return an iCalendar file with one event for each meeting date. The term must have dates."""
    api = call.api
    term = await select_term(api, parameters.term)
    filters = select_filters(api, term, parameters.room, parameters.building, parameters.program)
    if term.calendar is None:
        raise ApiError(409, f"term {term.name} has no dates; set them with `aulario term dates`", field="term")

    def write() -> bytes:
        from ops.rooms.services.calendar_files import dated_calendar

        sections = TermSections(term.calendar, ())
        if term.is_opened:
            sections = select_sections(api.history, term.name, **filters._asdict())
        return dated_calendar((sections,))

    load_calendar_writer()
    return Response(await api.service(_TimetableCache).workers.call(write), media_type=MEDIA_TYPE)


ENDPOINTS: Final = (
    Endpoint("GET", "/meetings", list_meetings, errors=(404, 409)),
    Endpoint("GET", "/calendar.ics", get_calendar, errors=(404, 409), media_types=[MEDIA_TYPE]),
)
