"""GET /day and /days: what a door sign shows, for a room or for each room of a building."""

import datetime as dt
from collections.abc import Mapping, Sequence
from contextlib import suppress
from itertools import chain
from typing import Annotated, Final, NamedTuple

from msgspec import UNSET, Meta, Struct, UnsetType

from es.name_validation import TEXT_CHARS_MAX
from ops.config import time_zone
from ops.services.json_types import Input
from ops.services.timetable import UnknownName, resolve_room
from ops.web.api.endpoints import Endpoint, Name
from ops.web.api.handler_context import ApiContext, Call
from ops.web.api.problems import invalid_field_error, not_found_error
from ops.web.api.reading.common_parameters import ClassEvent, DisplayName, TermState, select_term
from ops.web.views.booking_limits import terms_being_prepared
from ops.web.views.building_rooms import find_building_rooms
from ops.web.views.now_and_next import LOOK_AHEAD, coming_days, now_and_next, slot_start_s
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.term_calendar import YEARS, TermCalendar
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.placements import DatedMeeting, PlacementQuery
from projections.rooms.queries.visibility import Reader

_CACHED_MAX: Final = 4_096

Moment = Annotated[dt.datetime, Meta(tz=True)]


class DayQuery(Input):
    room: Name
    date: Annotated[dt.date | None, Meta(description="By default, today in the cluster's time zone.")] = None
    term: Annotated[Name | None, Meta(description="By default, the terms that contain the date.")] = None


class BuildingDayQuery(Input):
    building: Name
    date: Annotated[dt.date | None, Meta(description="By default, today in the cluster's time zone.")] = None
    term: Annotated[Name | None, Meta(description="By default, the terms that contain the date.")] = None


class DayMeeting(Struct, omit_defaults=True, kw_only=True):
    """A meeting. A visitor gets no `faculty` and no `seats`."""

    start: Moment
    end: Moment
    program: str
    group: str | None
    faculty: str | UnsetType = UNSET
    also: Annotated[Sequence[str], Meta(description="The names of cross-listed sections.")]
    term: str
    seats: Annotated[int | None, Meta(description="The enrollment on that date; omitted if none was given.")] = None
    title: Annotated[str | None, Meta(description="The detail `title`; omitted if there is none.")] = None
    display_name: DisplayName = ""
    class_event: ClassEvent = ""


class Day(Struct):
    room: str
    date: dt.date
    now: Annotated[DayMeeting | None, Meta(description="The meeting in progress, whatever `date` is.")]
    next: Annotated[DayMeeting | None, Meta(description="The next meeting to start within seven days from now.")]
    classes: Annotated[list[DayMeeting], Meta(description="The meetings on `date`, as they took place if it is past.")]
    term: Annotated[str, Meta(description="The term of `date`. Meetings of overlapping terms are included.")]
    classes_of: Annotated[dt.date, Meta(description="The holiday whose classes meet on `date`.")] | UnsetType = UNSET
    classes_meet_on: Annotated[dt.date, Meta(description="The date of this holiday's classes.")] | UnsetType = UNSET


class BuildingDay(Struct):
    building: Annotated[str, Meta(description="The building's current name.")]
    rooms: list[Day]


class _CachedDay(NamedTuple):
    """A computed response, which is valid until the next time slot or an event that affects one of the rooms."""

    day: Day
    rooms_by_term: Mapping[str, Sequence[str]]
    seq: int
    slot: int


class _DayCache:
    """The latest response to each query, so that a poll usually computes nothing."""

    def __init__(self, api: ApiContext) -> None:
        self._api = api
        self._cached_days: dict[tuple[object, ...], _CachedDay] = {}

    async def day(self, query: DayQuery, reader: Reader) -> Day:
        history = self._api.history
        hidden_terms = None if reader.is_staff else frozenset(terms_being_prepared(history))
        key = (query.term, query.room, query.date, hidden_terms)
        now = time_zone.now()
        slot = slot_start_s(now)
        sign = self._cached_days.get(key)
        if sign is None or sign.slot != slot or self._is_outdated(sign):
            day, rooms_by_term = await self._compute_day(query, now, reader)
            if len(query.room) > TEXT_CHARS_MAX:  # a name matches with any number of extra spaces or zeros
                return day
            if len(self._cached_days) >= _CACHED_MAX:
                self._cached_days.clear()
            sign = self._cached_days[key] = _CachedDay(day, rooms_by_term, self._api.history.seq, slot)
        return sign.day

    def _is_outdated(self, sign: _CachedDay) -> bool:
        changes = self._api.follower.room_status.changes
        return any(changes.changed_since(sign.seq, term, rooms) != set() for term, rooms in sign.rooms_by_term.items())

    async def _compute_day(
        self, query: DayQuery, now: dt.datetime, reader: Reader
    ) -> tuple[Day, Mapping[str, Sequence[str]]]:
        """Return the response, and the single rooms of each term that it depends on."""
        api = self._api
        today = now.date()
        date = query.date or today
        names_by_day = _term_names_by_day(api, query, today, reader)
        default = query.term or api.room_maps.default_term
        rooms = await _find_room_in_terms(api, query.room, (*chain.from_iterable(names_by_day.values()), default))
        # A term that lacks the room says nothing about it.
        terms_by_day = {day: list(filter(rooms.get, names)) or [default] for day, names in names_by_day.items()}
        meetings = []
        for term, room in rooms.values():
            days = {day for day, names in terms_by_day.items() if term.name in names}
            if reader.may_read_term(api.history, term.name):
                meetings += _room_meetings(api.history, term, room, days, today)
        if not reader.is_staff:
            for meeting in meetings:
                meeting.faculty, meeting.seats = UNSET, None
        meetings.sort(key=lambda meeting: (meeting.start, meeting.end))
        in_progress, next_meeting = now_and_next(meetings, now)
        day = Day(
            room=next(room.id for _, room in rooms.values()),
            date=date,
            now=in_progress[0] if in_progress else None,
            next=next_meeting,
            classes=[meeting for meeting in meetings if meeting.start.date() == date],
            term=terms_by_day[date][0],
        )
        if reader.may_read_term(api.history, day.term) and (calendar := api.room_maps.calendar(day.term)):
            _add_exchanged_date(day, calendar)
        return day, {term.name: room.parts or (room.id,) for term, room in rooms.values()}


async def get_day(call: Call, parameters: DayQuery) -> Day:
    """Return a room's meetings on one date, with the current and the next meeting."""
    _check_date_and_term(call, parameters)
    return await call.api.get_service(_DayCache).day(parameters, call.person.reader)


async def get_building_day(call: Call, parameters: BuildingDayQuery) -> BuildingDay:
    """Return the response of `/day` for each room of a building."""
    _check_date_and_term(call, parameters)
    api = call.api
    reader = call.person.reader
    names_by_day = _term_names_by_day(api, parameters, time_zone.today(), reader)
    terms = [*chain.from_iterable(names_by_day.values()), api.term(parameters.term)]
    hidden_terms = () if reader.is_staff else terms_being_prepared(api.history)
    building, rooms = find_building_rooms(api.history, api.room_maps, parameters.building, terms, hidden_terms)
    if not rooms:
        raise not_found_error("building", parameters.building)
    cache = api.get_service(_DayCache)
    days = [await cache.day(DayQuery(room.id, parameters.date, parameters.term), reader) for room in rooms]
    return BuildingDay(building, days)


def _check_date_and_term(call: Call, parameters: DayQuery | BuildingDayQuery) -> None:
    if parameters.date is not None and parameters.date.year not in YEARS:
        raise invalid_field_error("date", f"expected a date in the years {YEARS[0]} to {YEARS[-1]}")
    if parameters.term is not None:
        call.require_visible_term(parameters.term)


def _term_names_by_day(
    api: ApiContext, query: DayQuery | BuildingDayQuery, today: dt.date, reader: Reader
) -> dict[dt.date, list[str]]:
    """Return the terms to read for the requested date, and for each of the coming days."""
    days = (query.date or today, *coming_days(today))
    return {day: [query.term] if query.term else _visible_terms_on(api, day, reader) for day in days}


def _add_exchanged_date(day: Day, calendar: TermCalendar) -> None:
    if made_up := calendar.break_made_up_on(day.date):
        day.classes_of = made_up.first
    elif calendar.break_moved_from(day.date):
        day.classes_meet_on = calendar.exchanged_date(day.date)


def _visible_terms_on(api: ApiContext, day: dt.date, reader: Reader) -> list[str]:
    terms = api.room_maps.terms_for_date(day, with_years=True)
    return [term for term in terms if reader.may_read_term(api.history, term)]


async def _find_room_in_terms(
    api: ApiContext, room_name: str, term_names: Sequence[str]
) -> dict[str, tuple[TermState, Room]]:
    """Return the terms that have a room, with the room, by term name. Raises a 404 if there are none."""
    rooms: dict[str, tuple[TermState, Room]] = {}
    for name in dict.fromkeys(term_names):
        term = await select_term(api, name)
        with suppress(UnknownName):
            rooms[name] = term, resolve_room(api.history, name, term.rooms, room_name)
    if not rooms:
        raise not_found_error("room", room_name)
    return rooms


def _room_meetings(
    history: RequestHistory, term: TermState, room: Room, days: set[dt.date], today: dt.date
) -> list[DayMeeting]:
    """Return a term's meetings in a room on some days, of which at most one lies outside the coming week."""
    if not term.is_opened:
        return []
    placements = PlacementQuery(history, term.name)
    meetings = placements.meetings_in(room.id, today, today + LOOK_AHEAD)
    for day in days:
        if not today <= day <= today + LOOK_AHEAD:
            meetings += placements.meetings_in(room.id, day, day)
    return [_build_day_meeting(history, term.name, meeting) for meeting in meetings if meeting.day in days]


def _build_day_meeting(history: RequestHistory, term: str, meeting: DatedMeeting) -> DayMeeting:
    section, requirements = meeting.section, meeting.section.fit
    start, end = time_zone.local_interval(meeting.day, meeting.start, meeting.end)
    return DayMeeting(
        start=start,
        end=end,
        program=section.program,
        group=requirements.group or None,
        faculty=history.faculties[section.faculty_id],
        also=requirements.also,
        term=term,
        seats=requirements.seats_on(meeting.day) or None,
        title=requirements.title or None,
        display_name=section.name,
        class_event=requirements.class_event,
    )


ENDPOINTS: Final = (
    Endpoint("GET", "/day", get_day, errors=(404,), allows_visitors=True),
    Endpoint("GET", "/days", get_building_day, errors=(404,), allows_visitors=True),
)
