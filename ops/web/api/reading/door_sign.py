"""GET /day: what a door sign shows."""

from __future__ import annotations

import datetime as dt
import time
from collections.abc import Sequence
from typing import Annotated, Final, NamedTuple

from msgspec import Meta, Struct

from ops.terminal.time_zone import local, with_zone
from ops.web.api.endpoints import Endpoint, Input, Name
from ops.web.api.handler_context import ApiContext, Call
from ops.web.api.problems import bad_field, not_found
from ops.web.api.reading.common_parameters import Term, TermState, select_term
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.meeting_times import SLOT_MINUTES
from projections.rooms.domain.name_matching import spelling
from projections.rooms.domain.term_calendar import YEARS
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.placements import DatedMeeting, PlacementQuery

_AHEAD: Final = dt.timedelta(days=7)
_CACHED_MAX: Final = 4_096

Moment = Annotated[dt.datetime, Meta(tz=True)]


class DayQuery(Input):
    room: Name
    date: Annotated[dt.date | None, Meta(description="By default, today in the cluster's time zone.")] = None
    term: Term = None


class DayMeeting(Struct):
    start: Moment
    end: Moment
    program: str
    group: str | None
    faculty: str
    also: Annotated[Sequence[str], Meta(description="The names of cross-listed sections.")]


class Day(Struct):
    room: str
    date: dt.date
    now: Annotated[DayMeeting | None, Meta(description="The meeting in progress, whatever `date` is.")]
    next: Annotated[DayMeeting | None, Meta(description="The next meeting to start within seven days from now.")]
    classes: Annotated[list[DayMeeting], Meta(description="The meetings on `date`.")]


class _CachedDay(NamedTuple):
    """A computed response, which is valid until the next time slot or an event that affects one of `rooms`."""

    day: Day
    term: str
    rooms: Sequence[str]
    seq: int
    slot: float


class _DayCache:
    """The latest response to each query, so that a poll usually computes nothing."""

    def __init__(self, api: ApiContext) -> None:
        self._api = api
        self._latest: dict[tuple[object, ...], _CachedDay] = {}

    async def day(self, query: DayQuery) -> Day:
        key, now_s = (query.term, query.room, query.date), time.time()
        slot = now_s // (60 * SLOT_MINUTES)  # meetings and days begin and end only between slots
        sign, changes = self._latest.get(key), self._api.follower.campus.changes
        if sign is None or sign.slot != slot or changes.since(sign.seq, sign.term, sign.rooms) != set():
            term = await select_term(self._api, query.term)
            room = _room(term, query.room)
            day = _day(self._api.history, term, room.id, query.date, local(int(now_s * 1_000_000)))
            if len(self._latest) >= _CACHED_MAX:
                self._latest.clear()
            sign = self._latest[key] = _CachedDay(day, term.name, room.parts or (room.id,), term.seq, slot)
        return sign.day


async def get_day(call: Call, parameters: DayQuery) -> Day:
    """Return a room's meetings on one date, with the current and the next meeting."""
    if parameters.date is not None and parameters.date.year not in YEARS:
        raise bad_field("date", f"expected a date in the years {YEARS[0]} to {YEARS[-1]}")
    return await call.api.service(_DayCache).day(parameters)


def _day(history: RequestHistory, term: TermState, room: str, date: dt.date | None, now: dt.datetime) -> Day:
    today, day = now.date(), date or now.date()
    if not term.is_opened:
        return Day(room, day, None, None, [])
    placements = PlacementQuery(history, term.name)
    upcoming = [_meeting(history, meeting) for meeting in placements.meetings_in(room, today, today + _AHEAD)]
    classes = (
        upcoming if day == today else [_meeting(history, meeting) for meeting in placements.meetings_in(room, day, day)]
    )
    return Day(
        room, day,
        now=next((meeting for meeting in upcoming if meeting.start <= now < meeting.end), None),
        next=next((meeting for meeting in upcoming if now < meeting.start <= now + _AHEAD), None),
        classes=[meeting for meeting in classes if meeting.start.date() == day],
    )  # fmt: skip


def _meeting(history: RequestHistory, meeting: DatedMeeting) -> DayMeeting:
    midnight, section = dt.datetime.combine(meeting.day, dt.time()), meeting.section
    start, end = (with_zone(midnight + dt.timedelta(minutes=minute)) for minute in (meeting.start, meeting.end))
    faculty = history.faculties[section.faculty_id]
    return DayMeeting(start, end, section.program, section.fit.group or None, faculty, section.fit.also)


def _room(term: TermState, text: str) -> Room:
    """Return a single or joined room by its id, however it is spelled."""
    key = spelling(text)
    match = next((room for room in term.rooms if room.id == text), None)
    match = match or next((room for room in term.rooms if spelling(room.id) == key), None)
    if match is None:
        raise not_found("room", text)
    return match


ENDPOINTS: Final = (Endpoint("GET", "/day", get_day, errors=(404,)),)
