"""A naive reference model of bookings, built on sets of dates and minutes. It imports no production code."""

from dataclasses import dataclass, field, replace
from datetime import date, timedelta
from functools import cache, cached_property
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


def pair(old, new):
    """Pair meetings one to one: on the same day by the nearest start, then the rest in order."""
    old, new, pairs = sorted(old), sorted(new), {}
    while same_day := [(one, other) for one in old for other in new if one.day == other.day]:
        one, other = min(same_day, key=lambda both: (abs(both[0].start - both[1].start), both))
        pairs[one] = other
        old.remove(one)
        new.remove(other)
    return pairs | dict(zip(old, new, strict=False))


def on_days(meetings, days):
    return frozenset(meeting for meeting in meetings if meeting.day in days)


@dataclass(frozen=True)
class Section:
    """A course section as the user requested and edited it, by the rules in docs/use/rules.md."""

    term: str
    room_count: int
    seats: dict[date, int]
    skips_breaks: bool = True
    hours: tuple = ()
    """The latest weekly pattern; empty for a list of dates."""
    weeks: frozenset[int] = frozenset()
    first: date | None = None
    last: date | None = None
    since: date | None = None
    """The day of the request, if the section began then. Unlike `first`, it has no bearing on breaks."""
    pattern: frozenset[Meeting] = frozenset()
    """What the weekly hours mean on every date, even outside `running`."""
    running: frozenset[date] = frozenset()
    paused: frozenset[date] = frozenset()
    restored_days: frozenset[date] = frozenset()
    exceptions: dict[Meeting, Meeting | None] = field(default_factory=dict)
    added: frozenset[Meeting] = frozenset()
    cancelled_dates: frozenset[Meeting] = frozenset()
    details: dict[str, str] = field(default_factory=dict)
    is_released: bool = False

    @property
    def is_all_week(self):
        return self.hours == ALL_WEEK

    @property
    def regular(self):
        return on_days(self.pattern, self.running - self.paused) - self.exceptions.keys()

    @property
    def irregular(self):
        return self.added | {meeting for meeting in self.exceptions.values() if meeting}

    @cached_property
    def planned(self):
        """The meetings, including those that do not take place because they fall in a break or outside the term."""
        return frozenset(self.regular | self.irregular)

    def meetings(self, term):
        return set(on_days(self.planned, term.days(skips_breaks=self.skips_breaks)))

    def cancelled_meetings(self, term):
        regular = on_days(self.pattern, self.running)
        cancelled = {meeting for meeting in regular if not self.exceptions.get(meeting)} | self.cancelled_dates
        return on_days(cancelled - self.planned, term.days(skips_breaks=self.skips_breaks))

    @property
    def dormant(self):
        """The cancelled meetings that the pattern no longer has."""
        return {key for key, actual in self.exceptions.items() if not actual and key not in self.pattern}

    def single_dates(self, term):
        """Return the days of a booking for single dates, or none for a series."""
        return set() if self.skips_breaks or self.is_all_week else {meeting.day for meeting in self.meetings(term)}

    def with_enrollments_from(self, old, term):
        """Return a copy in which a meeting on a new day has the enrollment of the one that it continues in `old`."""
        if self.seats != old.seats or len(set(old.seats.values())) == 1:
            return self
        old_days, carried = {meeting.day for meeting in old.meetings(term)}, {}
        for sources in (self._regular_sources(old, term), self._sources(old, term)):
            days = {meeting.day for meeting in sources if term.first <= meeting.day <= term.last} - old_days
            carried |= {day: max(old.seats[sources[one].day] for one in on_days(sources, {day})) for day in days}
        seats = self.seats | carried
        # An enrollment that all single dates share becomes that of the whole booking.
        if seats != self.seats and len(shared := {seats[day] for day in self.single_dates(term)}) == 1:
            seats = dict.fromkeys(DAYS, shared.pop())
        return replace(self, seats=seats)

    def _regular_sources(self, old, term):
        """Map each meeting of a changed pattern to the old pattern's meeting in its week."""
        sources = {}
        for week in {term.week_of(day) for day in DAYS} if self.pattern != old.pattern else ():
            days = {day for day in DAYS if term.week_of(day) == week}
            old_meetings, meetings = on_days(old.pattern, days), on_days(self.pattern, days)
            sources |= {meeting: source for source, meeting in pair(old_meetings, meetings).items()}
            for source, meeting in pair(weekly(old.hours, days), weekly(self.hours, days)).items():
                if source in old_meetings and meeting in meetings - old_meetings:
                    # In the week of the change, a meeting whose source has taken place is like next week's.
                    day = min(source.day + timedelta(weeks=source in meetings), DAYS[-1])
                    sources[meeting] = source._replace(day=day)
        return sources

    def _sources(self, old, term):
        """Map each meeting that takes place to the old one that it continues."""
        meetings, old_meetings, regular = self.meetings(term), old.meetings(term), self._regular_sources(old, term)
        originals = {actual: key for key, actual in self.exceptions.items()}
        sources = {meeting: meeting for meeting in meetings & old_meetings}
        for meeting in meetings - old_meetings - self.added:
            original = originals.get(meeting, meeting)
            original = regular.get(original, original)
            sources[meeting] = old.exceptions.get(original) or original
        listed = pair(old_meetings - set(sources.values()), meetings - sources.keys())
        return sources | {meeting: source for source, meeting in listed.items()}

    def has_met(self, term, today):
        return term.is_running(today) and any(meeting.day < today for meeting in self.meetings(term))

    def stated_days(self, term):
        days = days_between(self.first or self.since, self.last)
        return frozenset(day for day in days if not self.weeks or term.week_of(day) in self.weeks)

    def as_series(self, term):
        """Return a copy whose meetings are generated from its weekly pattern.

        Breaks are skipped, unless there is only one meeting or all meetings fall in a break.
        """
        section = replace(self, pattern=frozenset(weekly(self.hours, DAYS)), running=self.stated_days(term))
        planned, skips_breaks = on_days(section.pattern, section.running), not self.is_all_week
        if self.weeks or (self.first and self.last):
            skips_breaks = len(planned) > 1 and any(day in term.days(skips_breaks=True) for day, _, _ in planned)
        return replace(section, skips_breaks=skips_breaks)

    def as_dates(self, meetings, cancelled=()):
        return Section(
            self.term,
            self.room_count,
            self.seats,
            skips_breaks=False,
            details=self.details,
            added=frozenset(meetings),
            cancelled_dates=frozenset(cancelled),
        )

    def as_stored_without_series(self, term, meetings, listed, cancelled_days):
        """Return what a booking means of which only its meetings, its listed dates and its cancelled days are known."""
        regular = frozenset(meetings) - listed
        if not regular and not self.skips_breaks:
            return self.as_dates(meetings)
        regular_days = {meeting.day for meeting in regular}
        running, paused = self.stated_days(term) | regular_days, frozenset(cancelled_days) - regular_days
        return replace(
            self,
            pattern=regular | weekly(self.hours, set(DAYS) - (running - paused)),
            running=running,
            paused=paused,
            restored_days=frozenset(),
            exceptions={},
            added=frozenset(meetings) & listed,
            cancelled_dates=frozenset(),
        )

    def without(self, days):
        """Return a copy whose range lacks these days. Meetings are selected by their actual date."""
        exceptions = {key: None if actual and actual.day in days else actual for key, actual in self.exceptions.items()}
        kept_days = set(DAYS) - days
        return replace(
            self,
            running=self.running - days,
            exceptions=exceptions,
            added=on_days(self.added, kept_days),
            cancelled_dates=on_days(self.cancelled_dates, kept_days),
        )

    def cancelling(self, meetings):
        exceptions = {key: None if actual in meetings else actual for key, actual in self.exceptions.items()}
        return replace(
            self,
            exceptions=exceptions | dict.fromkeys(self.regular & meetings),
            added=self.added - meetings,
            cancelled_dates=self.cancelled_dates | (self.added & meetings),
        )

    def restoring(self, term, meeting):
        if meeting in self.cancelled_dates and not self.exceptions.get(meeting):
            restored = replace(self, added=self.added | {meeting}, cancelled_dates=self.cancelled_dates - {meeting})
        else:
            exceptions = {key: actual for key, actual in self.exceptions.items() if key != meeting}
            restored = replace(self, exceptions=exceptions)._unpausing({meeting})
        return restored._listed_unless_series(term)

    def _unpausing(self, meetings):
        days = self.paused & {meeting.day for meeting in meetings}
        exceptions = dict.fromkeys(on_days(self.pattern, days) - meetings) | self.exceptions
        return replace(self, paused=self.paused - days, restored_days=self.restored_days | days, exceptions=exceptions)

    def with_meetings(self, term, days, meetings=frozenset(), only=None):
        """Return a copy in which `meetings` replace the meetings on `days`, or `only` one of those.

        One date makes exceptions, and a range a pause. If `days` extend to the end of the term, the series ends.
        """
        removed = {only} if only else on_days(self.meetings(term), days)
        if removed == self.meetings(term):
            return self.as_dates(meetings)
        section = self if self.skips_breaks else self._listed(term)
        originals = {actual: key for key, actual in section.exceptions.items()}
        if len(days) == 1 or not section.pattern:
            section = section.cancelling({only} if only else on_days(section.planned, days))
        elif DAYS[-1] not in days:
            section = replace(section, paused=section.paused | days)
            section = section.cancelling(on_days(section.planned, days))
        else:
            last = min(days) - timedelta(1)
            section = replace(section._without_spanning_weeks(term).without(days), last=min(self.last or last, last))
        exceptions, added, cancelled = dict(section.exceptions), set(meetings), set(section.cancelled_dates)
        for old, new in pair(removed, meetings).items():
            if old in cancelled:
                cancelled.remove(old)
            elif (original := originals.get(old, old)) in section.pattern and not exceptions.get(original):
                exceptions[original] = new
                added.remove(new)
        section = replace(
            section, exceptions=exceptions, added=section.added | added, cancelled_dates=frozenset(cancelled - added)
        )
        return section._without_idle_moves()

    def with_hours(self, term, days, hours):
        """Return a copy that meets at `hours` on `days`. Exceptions follow their meetings, and pauses hold."""
        meeting_days = term.days(skips_breaks=self.skips_breaks)
        if not self.hours or len(days) == 1:
            listed_days = days & {meeting.day for meeting in self.planned}
            return self.with_meetings(term, days, weekly(hours, meeting_days & listed_days))
        pattern = on_days(self.pattern, set(DAYS) - days) | weekly(hours, days)

        def partner_of(key):
            week = {day for day in DAYS if term.week_of(day) == term.week_of(key.day)}
            old, new = (
                {one for one in on_days(meetings, week) if one.day in self.running or one in self.exceptions}
                for meetings in (self.pattern, pattern)
            )
            return pair(old, new).get(key)

        exceptions, added, unmatched = {}, set(self.added), set()
        for key, actual in self.exceptions.items():
            if partner := partner_of(key):
                exceptions[partner] = actual
            elif key != actual:
                unmatched.add(key)
            if actual and not partner:
                added.add(actual)
        # A cancellation without a partner waits for a meeting on its own day.
        cancelled = {key for key in unmatched if not self.exceptions[key]}
        for key in unmatched:
            same_day = pair(on_days(self.pattern | cancelled, {key.day}), on_days(pattern, {key.day}))
            if key in cancelled and key in same_day and same_day[key] not in exceptions:
                exceptions[same_day[key]] = None
            elif not any(overlap(key, other) for other in pattern):
                exceptions[key] = None
        restored = set(map(partner_of, on_days(self.regular, self.restored_days))) - {None}
        section = replace(self, pattern=pattern, exceptions=exceptions, added=frozenset(added))
        section = replace(section, paused=self.paused | self.restored_days, restored_days=frozenset())
        section = section._unpausing(restored)._without_overlaps()
        if DAYS[-1] not in days:
            return section._listed_unless_series(term)
        return replace(section, hours=hours)._with_rule_for_breaks(term, days, self)

    def with_range(self, term, days, stated_days, **bounds):
        """Return a copy that has new weeks, or a new first or last day, on `days`.

        Meetings are also added on any `stated_days` that are new to the series.
        """
        if "weeks" in bounds:
            target = replace(self, first=None, last=None, since=None, **bounds)
            kept_days = target.stated_days(term)
            new_days = kept_days - self.running
        elif all(getattr(self, name) == day for name, day in bounds.items()):
            return self._with_rule_for_breaks(term, days, self)
        else:
            old = self._without_spanning_weeks(term)
            target = replace(old, since=None if "first" in bounds else old.since, **bounds)
            kept_days = days_between(bounds.get("first"), bounds.get("last"))
            new_days = target.stated_days(term) - old.stated_days(term)
        section = target.without(days - kept_days)
        section = replace(section, running=section.running | (new_days & (days | stated_days)))
        return section._without_overlaps()._with_rule_for_breaks(term, days, self)

    def _without_spanning_weeks(self, term):
        spanned = {term.week_of(day) for day in days_between(self.first, self.last) & term.days()}
        is_implied = (self.first or self.last) and self.skips_breaks and spanned <= self.weeks
        return replace(self, weeks=frozenset()) if is_implied else self

    def _with_rule_for_breaks(self, term, days, old):
        """Decide again whether breaks are skipped, without changing the meetings outside `days`."""
        section, skips_breaks = self, self.as_series(term).skips_breaks
        if not old.skips_breaks and self.weeks and self.weeks == old.weeks:
            skips_breaks = False
        breaks = set(filter(term.is_break, DAYS))
        if self.skips_breaks and not skips_breaks:
            section = self.without(breaks - (days & self.running))
        elif skips_breaks and not self.skips_breaks and on_days(self.planned, breaks - days):
            section, skips_breaks = self.without(breaks & days), False
        return replace(section, skips_breaks=skips_breaks)._listed_unless_series(term)

    def _listed_unless_series(self, term):
        if self.skips_breaks or not self.irregular or not self.pattern:
            return self
        return self._listed(term)

    def _listed(self, term):
        section = self.as_dates(self.meetings(term), self.cancelled_meetings(term))
        return replace(section, exceptions=dict.fromkeys(self.dormant))

    def _without_idle_moves(self):
        days = self.running - self.paused
        exceptions = {key: actual for key, actual in self.exceptions.items() if key != actual or key.day not in days}
        return replace(self, exceptions=exceptions)

    def _without_overlaps(self):
        section = self._without_idle_moves()
        regular = section.regular
        lost = {meeting for meeting in section.irregular if any(overlap(meeting, other) for other in regular)}
        exceptions = {key: None if actual in lost else actual for key, actual in section.exceptions.items()}
        return replace(section, exceptions=exceptions, added=section.added - lost)


@dataclass
class Model:
    """The terms, sections and closures that users have asked for, and the rooms that the server has chosen."""

    today: date
    terms: dict[str, Term]
    sections: dict[str, Section] = field(default_factory=dict)
    rooms: dict[str, dict[Meeting, frozenset[str]]] = field(default_factory=dict)
    closed: dict[str, frozenset] = field(default_factory=dict)
    closures: dict[tuple[str, str], frozenset] = field(default_factory=dict)
    """The part of `closed` that each closure covers, by term and transaction id. They may overlap."""
    """The facts of each term's closures, including those outside its present dates."""

    def copy(self):
        return Model(
            self.today, dict(self.terms), dict(self.sections), dict(self.rooms), dict(self.closed), dict(self.closures)
        )

    def with_amended(self, name, new):
        """Return a copy with a changed section."""
        model = self.copy()
        model.sections[name] = new.with_enrollments_from(self.sections[name], self.terms[new.term])
        return model

    def meetings(self, name):
        section = self.sections[name]
        return section.meetings(self.terms[section.term])

    def active(self, term=None):
        return [
            name for name, section in self.sections.items() if not section.is_released and term in (None, section.term)
        ]

    def set_closure(self, key, facts):
        self.closures[key] = frozenset(facts)
        parts = (part for (term, _), part in self.closures.items() if term == key[0])
        self.closed[key[0]] = frozenset().union(*parts)

    def reopen(self, term, facts):
        for key in [key for key in self.closures if key[0] == term]:
            self.set_closure(key, self.closures[key] - facts)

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
