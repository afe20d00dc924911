"""A program's current room schedule, as shown on its group's chat page: ongoing and upcoming classes first."""

import time
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import date, timedelta
from itertools import chain, groupby
from typing import Final, NamedTuple

from ops.config import time_zone
from ops.text.meeting_times import time_range_in_words, weeks_in_words
from ops.text.places import abbreviated_place
from ops.text.translations import Translations
from ops.web.live.log_follower import LogFollower
from ops.web.views.booking_limits import terms_being_prepared
from ops.web.views.room_map import RoomMapBuilder
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.meeting_times import DAYS, SLOT_MINUTES
from projections.rooms.domain.name_matching import name_sort_key
from projections.rooms.domain.real_week import real_weekday, weekday_code
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.timetable import Meeting, meeting_dates, requirements_of, weekly_timetable

SHARE: Final = 10
"""Reloading the meetings may take at most 1/SHARE of the elapsed time."""

VISIBLE_LINES: Final = 6
"""Number of lines, including day headings, that are shown without expanding. This many fit on a phone."""


class ScheduleLine(NamedTuple):
    """One schedule line: times, rooms and course section (`group`). `times` and `group` may be empty."""

    times: str
    rooms: str
    group: str


class ScheduleDay(NamedTuple):
    """A day's heading, such as *Today*, and its schedule lines."""

    name: str
    lines: Sequence[ScheduleLine]


class ProgramSchedule(NamedTuple):
    """A program's schedule for display: `now` has the ongoing and next classes, `later` the collapsed remainder."""

    term: str
    now: Sequence[ScheduleDay]
    later: Sequence[ScheduleDay]


class ProgramScheduleCache:
    """Cache every program's schedule, computed from the local logs without querying a server."""

    def __init__(self, follower: LogFollower, map_builder: RoomMapBuilder, programs: Iterable[str]) -> None:
        """Create the cache. `programs` lists the configured programs; others become known when they request rooms."""
        self._history = follower.history
        self._map_builder = map_builder
        self._configured_programs = frozenset(programs)
        self._meetings_by_program: Mapping[str, Sequence[tuple[str, Meeting]]] = {}
        """The terms and weekly meetings of each program."""
        self._terms_by_day: Sequence[Sequence[str]] = ()
        """The terms that apply today and on each of the next seven days."""
        self._term = ""
        self._last_read_seq = -1
        self._next_refresh_s = 0.0
        self._current_date_and_minute = date.min, 0
        self._cached_schedules: dict[tuple[str, str], ProgramSchedule | None] = {}

    def get_schedule(self, group: str, translate: Translations) -> ProgramSchedule | None:
        """Return the localized schedule of the program that `group` is named after, or None if it is not a program.

        The same object is returned until the schedule may have changed.
        """
        self._refresh_if_stale()
        key = group, translate.language
        if key not in self._cached_schedules:
            self._cached_schedules[key] = self._build_schedule(group, translate)
        return self._cached_schedules[key]

    def is_program(self, group: str) -> bool:
        """Return whether a group is named after a program."""
        return group in self._configured_programs or group in self._history.programs.values()

    def _build_schedule(self, group: str, translate: Translations) -> ProgramSchedule | None:
        if not self.is_program(group):
            return None
        by_day: defaultdict[int | None, list[Meeting]] = defaultdict(list)
        for term, meeting in self._meetings_by_program.get(group, ()):
            for days_ahead, upcoming in self._upcoming_meetings(term, meeting):
                by_day[days_ahead].append(upcoming)
        days = _upcoming_days(self._history, by_day, self._current_date_and_minute[0], translate)
        return ProgramSchedule(self._term, *_split_visible_and_collapsed(days))

    def _upcoming_meetings(self, term: str, meeting: Meeting) -> Iterator[tuple[int | None, Meeting]]:
        """Yield the number of days until each time that a meeting is in this room within the next seven days.

        The number is None for a room that is held all week. An exchanged day can bring a meeting a second time.
        """
        if meeting.day is None:
            if term in self._terms_by_day[0]:
                yield None, meeting
            return
        dated_times = meeting_dates(self._history, meeting)
        dates = {occurrence.day for occurrence in dated_times.occurrences()}
        today, minute = self._current_date_and_minute
        first = 1 if meeting.end <= minute else 0
        for days_ahead in range(first, first + len(DAYS)):
            day = today + timedelta(days_ahead)
            if term not in self._terms_by_day[days_ahead]:
                continue
            if day in dates:
                yield days_ahead, meeting._replace(weeks=0)
            elif dated_times.calendar is None and real_weekday(day) == meeting.day:
                yield days_ahead, meeting

    def _refresh_if_stale(self) -> None:
        moment = time_zone.now()
        today = moment.date()
        minute = 60 * moment.hour + moment.minute
        now = today, minute - minute % SLOT_MINUTES  # classes start and end only on slot boundaries
        is_new_day = today != self._current_date_and_minute[0]
        if now != self._current_date_and_minute:
            self._current_date_and_minute = now
            self._cached_schedules.clear()
        now_s = time.monotonic()
        if is_new_day or (self._last_read_seq != self._history.seq and now_s >= self._next_refresh_s):
            self._read_meetings(today)
            self._cached_schedules.clear()
            self._next_refresh_s = now_s + SHARE * (time.monotonic() - now_s)

    def _read_meetings(self, today: date) -> None:
        history = self._history
        by_program = defaultdict(list)
        self._last_read_seq = history.seq
        days = [today + timedelta(days_ahead) for days_ahead in range(len(DAYS) + 1)]
        self._terms_by_day = [self._map_builder.terms_for_date(day, with_years=True) for day in days]
        hidden_terms = terms_being_prepared(history)
        published_terms = (term for term in self._map_builder.terms_for_page(today) if term not in hidden_terms)
        self._term = next(published_terms, self._map_builder.default_term)
        for term in dict.fromkeys(chain.from_iterable(self._terms_by_day)):
            if term in history.terms and history.terms[term].closed_seq is None and term not in hidden_terms:
                for meeting in weekly_timetable(history, term, today=today):
                    if not meeting.waits:
                        by_program[meeting.program].append((term, meeting))
        self._meetings_by_program = by_program


def _upcoming_days(
    history: RequestHistory, by_day: Mapping[int | None, Sequence[Meeting]], today: date, translate: Translations
) -> Iterator[ScheduleDay]:
    """Yield a schedule for the next seven days, from the meetings by the number of days until them.

    Rooms held all week are listed after today's remaining classes. Classes that have already ended today come last, as
    next week's.
    """
    for days_ahead in (0, None, *range(1, len(DAYS) + 1)):
        if days_ahead in by_day:
            yield ScheduleDay(
                _day_heading(today, days_ahead, translate), _meeting_lines(history, by_day[days_ahead], translate)
            )


def _day_heading(today: date, days_ahead: int | None, translate: Translations) -> str:
    """Return a day's heading, such as `Today, Monday 4` or `Monday 11`."""
    if days_ahead is None:
        return translate("chat.rooms.all_week")
    meeting_day = today + timedelta(days_ahead)
    day = f"{translate.table('days')[weekday_code(meeting_day)]} {meeting_day.day}"
    return day.capitalize() if days_ahead else translate("chat.rooms.today", day=day)


def _split_visible_and_collapsed(days: Iterable[ScheduleDay]) -> tuple[Sequence[ScheduleDay], Sequence[ScheduleDay]]:
    """Split a schedule into its first VISIBLE_LINES lines, which are shown immediately, and the collapsed remainder."""
    visible, collapsed, lines_left = [], [], VISIBLE_LINES
    for name, lines in days:
        count = max(0, lines_left - 1)
        if count:
            visible.append(ScheduleDay(name, lines[:count]))
        if lines[count:]:
            collapsed.append(ScheduleDay(name, lines[count:]))
        lines_left -= 1 + len(lines)
    return visible, collapsed


def _meeting_lines(
    history: RequestHistory, meetings: Iterable[Meeting], translate: Translations
) -> Sequence[ScheduleLine]:
    """Return one line per meeting time and section, listing all its rooms."""

    def sort_key(meeting: Meeting) -> tuple[int, int, str, int, str]:
        return (
            meeting.start,
            meeting.end,
            meeting.new_name or meeting.group,
            meeting.weeks,
            requirements_of(history, meeting).title,
        )

    lines = []
    for (start, end, group, weeks, title), same_line in groupby(sorted(meetings, key=sort_key), sort_key):
        members = list(same_line)
        times = "" if members[0].day is None else time_range_in_words(start, end)
        if weeks:
            times = translate("chat.rooms.weeks", times=times, weeks=weeks_in_words(weeks))
        rooms = format_rooms_with_building([meeting.room for meeting in members])
        section = members[0].new_name or (group and translate("chat.rooms.group", group=group))
        lines.append(ScheduleLine(times, rooms, ", ".join(filter(None, dict.fromkeys((section, title))))))
    return lines


def format_rooms_with_building(rooms: Sequence[Room]) -> str:
    """Name rooms in the order of their buildings and names."""
    return abbreviated_place(sorted(rooms, key=lambda room: (name_sort_key(room.building), name_sort_key(room.id))))
