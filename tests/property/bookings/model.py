"""A naive reference model of bookings, built on sets of dates and minutes. It imports no production code."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from datetime import date, timedelta
from functools import cache
from itertools import pairwise
from typing import NamedTuple

DAYS = [date(2027, 2, 8) + timedelta(offset) for offset in range(77)]
"""Every date that a term may come to include."""
MINUTES = (0, 480, 540, 570, 600, 660, 720, 1440)
"""All generated times start and end at one of these minutes, so a fact stands for the minutes up to the next one."""
ALL_WEEK = tuple((weekday, start, end) for weekday in range(7) for start, end in pairwise(MINUTES))
SEATS = {"A1": 30, "A2": 40, "A3": 60, "B1": 30, "B2": 50, "L1": 30, "L2": 50, "A1+A2": 70}
LABS = {"L1", "L2"}


class Meeting(NamedTuple):
    day: date
    start: int
    end: int


@cache
def parts(room):
    return frozenset(room.split("+"))


@cache
def facts(room, meeting):
    """Return the (room, date, minute) slots that a meeting occupies. A combined room occupies each of its parts."""
    minutes = [minute for minute in MINUTES if meeting.start <= minute < meeting.end]
    return frozenset((part, meeting.day, minute) for part in parts(room) for minute in minutes)


def overlap(one, other):
    return one.day == other.day and one.start < other.end and other.start < one.end


def weekly(hours, days):
    """Expand a weekly pattern of (weekday, start, end) into its meetings on `days`."""
    return {Meeting(day, start, end) for day in days for weekday, start, end in hours if day.weekday() == weekday}


def days_between(first, last):
    return {day for day in DAYS if (first or day) <= day <= (last or day)}


@dataclass(frozen=True)
class Term:
    first: date
    last: date
    breaks: tuple[tuple[date, date], ...] = ()

    def is_running(self, today):
        return self.first < today <= self.last

    def week_of(self, day):
        days_into_week = 0 if self.first.weekday() == 6 else self.first.weekday()
        return ((day - self.first).days + days_into_week) // 7 + 1

    @cache  # noqa: B019 - there are few distinct terms
    def days(self, *, skips_breaks=False):
        days = days_between(self.first, self.last)
        for first, last in self.breaks if skips_breaks else ():
            days -= days_between(first, last)
        return frozenset(days)

    def is_break(self, day):
        return day in self.days() and day not in self.days(skips_breaks=True)


@dataclass(frozen=True)
class Scope:
    """The dates and hours that a change is limited to by `--from`, `--until` and `--during`.

    `today` is None if the user passed `--whole-term`.
    """

    today: date | None = None
    first: date | None = None
    last: date | None = None
    hours: tuple = ()

    def days(self, term, section=None):
        """Return the days on which a change to `section` applies. Pass no section for a room closure."""
        first = self.first
        if first is None and self.today and term.is_running(self.today):
            is_whole = section and not self.hours and (section.is_all_week or not section.has_met(term, self.today))
            first = None if is_whole else self.today
        if first == term.first and self.last is None:
            first = None
        return days_between(first, self.last)

    def select(self, meetings, days):
        selected = {meeting for meeting in meetings if meeting.day in days}
        if not self.hours:
            return selected
        limits = weekly(self.hours, days)
        return {meeting for meeting in selected if any(overlap(meeting, limit) for limit in limits)}


@dataclass(frozen=True)
class Section:
    """A course section as the user requested it.

    `planned` also includes meetings that do not take place because they fall in a break or outside the term.
    """

    term: str
    room_count: int
    seats: dict[date, int]
    planned: frozenset[Meeting] = frozenset()
    skips_breaks: bool = True
    hours: tuple = ()
    """The latest weekly pattern; empty for a list of dates."""
    weeks: frozenset[int] = frozenset()
    first: date | None = None
    last: date | None = None
    since: date | None = None
    """The day of the request, if the section began then. Unlike `first`, it has no bearing on breaks."""
    cancelled: frozenset[date] = frozenset()
    moved: frozenset[Meeting] = frozenset()
    details: dict[str, str] = field(default_factory=dict)
    is_released: bool = False

    @property
    def is_all_week(self):
        return self.hours == ALL_WEEK

    def meetings(self, term):
        days = term.days(skips_breaks=self.skips_breaks)
        return {meeting for meeting in self.planned if meeting.day in days}

    def has_met(self, term, today):
        return term.is_running(today) and any(meeting.day < today for meeting in self.meetings(term))

    def series_days(self, term):
        days = days_between(self.first or self.since, self.last) - self.cancelled
        return {day for day in days if not self.weeks or term.week_of(day) in self.weeks}

    def as_series(self, term):
        """Return a copy whose meetings are generated from its weekly pattern.

        Breaks are skipped, unless there is only one meeting or all meetings fall in a break.
        """
        planned = weekly(self.hours, self.series_days(term))
        skips_breaks = not self.is_all_week
        if self.weeks or (self.first and self.last):
            skips_breaks = len(planned) > 1 and any(day in term.days(skips_breaks=True) for day, _, _ in planned)
        return replace(self, planned=frozenset(planned), skips_breaks=skips_breaks)

    def as_dates(self, meetings):
        return replace(
            self, planned=frozenset(meetings), skips_breaks=False, hours=(), weeks=frozenset(), first=None, last=None,
            since=None, cancelled=frozenset(), moved=frozenset(),
        )  # fmt: skip

    def without(self, days):
        return replace(self, planned=frozenset(meeting for meeting in self.planned if meeting.day not in days))

    def with_meetings(self, term, days, meetings=frozenset()):
        """Return a copy in which `meetings` replace the meetings on `days`.

        If `days` extend to the end of the term, the weekly series ends before the first of them.
        """
        remaining = self.without(days)
        if not self.skips_breaks or not remaining.meetings(term):
            return self.as_dates(remaining.meetings(term) | meetings)
        removed = self.meetings(term) - remaining.planned
        changed = replace(self, planned=remaining.planned | meetings, moved=(self.moved - removed) | meetings)
        if DAYS[-1] in days:
            last = min(days) - timedelta(1)
            return replace(changed, last=min(self.last or last, last))
        return replace(changed, cancelled=self.cancelled | {meeting.day for meeting in removed})

    def with_hours(self, term, days, hours):
        """Return a copy that meets at `hours` on `days`. Cancelled and moved meetings remain cancelled and moved."""
        if not self.hours:
            return self.with_meetings(term, days, weekly(hours, days & {meeting.day for meeting in self.planned}))
        if DAYS[-1] not in days:  # other hours for a range of dates are exceptions
            days_in_series = replace(self, cancelled=frozenset()).series_days(term)
            new_days = days & days_in_series & term.days(skips_breaks=self.skips_breaks)
            return self.with_meetings(term, days, weekly(hours, new_days))
        target = replace(self, hours=hours)
        return self._rescheduled(term, days, target, weekly(hours, days & self.series_days(term)))

    def with_series_days(self, term, days, stated_days, target):
        """Return a copy that follows the weeks and the first and last day of `target` on `days`.

        Meetings are also added on any `stated_days` that are new to the series.
        """
        new_days = target.series_days(term)
        added = weekly(self.hours, (new_days - self.series_days(term)) & (days | stated_days))
        kept = {meeting for meeting in self.planned - self.moved if meeting.day in days & new_days}
        return self._rescheduled(term, days, target, kept | added)

    def _rescheduled(self, term, days, target, regular):
        skips_breaks = target.as_series(term).skips_breaks
        if not self.skips_breaks and target.weeks == self.weeks and self.weeks:
            skips_breaks = False
        unchanged = self.without(days).planned
        in_breaks = {meeting for meeting in unchanged | regular if term.is_break(meeting.day)}
        moved = {meeting for meeting in self.moved if not any(overlap(meeting, other) for other in regular)}
        if self.skips_breaks and not skips_breaks:
            unchanged -= in_breaks
            booked_days = days & replace(target, cancelled=frozenset()).series_days(term)
            moved = {meeting for meeting in moved if meeting.day in booked_days or not term.is_break(meeting.day)}
        elif skips_breaks and not self.skips_breaks and unchanged & in_breaks:
            regular, skips_breaks = regular - in_breaks, False
        planned = unchanged | regular | moved
        if moved and not skips_breaks:
            return self.as_dates(planned)
        return replace(target, planned=planned, moved=frozenset(moved), skips_breaks=skips_breaks)


@dataclass
class Model:
    """The terms, sections and closures that users have asked for, and the rooms that the server has chosen."""

    today: date
    terms: dict[str, Term]
    sections: dict[str, Section] = field(default_factory=dict)
    rooms: dict[str, dict[Meeting, frozenset[str]]] = field(default_factory=dict)
    closed: dict[str, frozenset] = field(default_factory=dict)
    """The facts of each term's closures, including those outside its present dates."""

    def copy(self):
        return Model(self.today, dict(self.terms), dict(self.sections), dict(self.rooms), dict(self.closed))

    def meetings(self, name):
        section = self.sections[name]
        return section.meetings(self.terms[section.term])

    def active(self, term=None):
        return [
            name for name, section in self.sections.items() if not section.is_released and term in (None, section.term)
        ]

    def closed_facts(self, term):
        days = self.terms[term].days()
        return {fact for fact in self.closed.get(term, ()) if fact[1] in days}

    def owners(self):
        """Map each occupied (room, date, minute) slot to its section, or to None if the room is closed.

        Assert that no slot is booked twice.
        """
        owners = {fact: None for term in self.terms for fact in self.closed_facts(term)}
        for name, meetings in self.rooms.items():
            for meeting, rooms in meetings.items():
                for room in rooms:
                    for fact in facts(room, meeting):
                        assert fact not in owners, f"{name} shares {fact} with {owners[fact] or 'a closure'}"
                        owners[fact] = name
        return owners

    def needs_decision(self, name):
        """Return whether a section lacks a room or enough seats for any meeting from today on."""
        section = self.sections[name]
        return any(
            len(rooms) < section.room_count or any(SEATS[room] < section.seats[meeting.day] for room in rooms)
            for meeting, rooms in self.rooms[name].items()
            if meeting.day >= self.today
        )
