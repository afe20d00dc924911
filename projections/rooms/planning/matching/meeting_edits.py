"""Merge a row's dates with the single meetings that were cancelled or moved by hand.

A weekly booking stores such edits as exceptions, which `Series` keeps when its times change. A list of dates has no
exceptions, so its edits are the difference between its meetings and those of its last import. They follow the same
rules: a cancellation follows its meeting to new hours, and a moved meeting stays unless the row drops its week or has
another meeting at that time.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import date, timedelta
from functools import lru_cache
from itertools import product
from typing import TypeAlias

from projections.rooms.commands import Amendment
from projections.rooms.decisions.amendments import apply_amendment
from projections.rooms.domain.booking_kinds import is_short_event
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.meeting_times import Hours, is_weekly
from projections.rooms.domain.periods import Times
from projections.rooms.domain.real_week import real_weekday
from projections.rooms.domain.requested_dates import resolve_dates, week_numbering_calendar
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.series import Series, dated_span_of, match_dormant_cancellations, pair_meetings
from projections.rooms.domain.series_requirements import with_series, without_dates
from projections.rooms.domain.term_calendar import InvalidDates, Occurrence, TermCalendar, parse_date

Meetings: TypeAlias = frozenset[Occurrence]


@dataclass(frozen=True, slots=True)
class MeetingEdits:
    """A booking's meetings from `since` on, as they were `imported` and as they are `booked` now.

    `dormant` are the cancelled meetings that an earlier list dropped. They stay cancelled if their dates return.
    """

    calendar: TermCalendar
    since: str
    imported: Meetings
    booked: Meetings
    dormant: Meetings = frozenset()

    @staticmethod
    def between(
        imported: Requirements, current: Requirements, term_calendar: TermCalendar | None, since: str
    ) -> MeetingEdits | None:
        """Compare the times of a booking's last import with its requirements. Return None if they have no dates."""
        calendar = week_numbering_calendar(current, term_calendar)
        if calendar is None or not (current.hours and imported.hours):
            return None
        since = str(date_scope(term_calendar, since).first or "")
        listed = listed_meetings(imported, calendar, since)
        dormant = Series.of(current, calendar).dormant_cancellations if current.series else frozenset()
        return MeetingEdits(calendar, since, listed, booked_meetings(current.times, calendar, since), dormant)

    @property
    def removed(self) -> Meetings:
        """The meetings that were cancelled, or moved to another time."""
        return self.imported - self.booked

    @property
    def added(self) -> Meetings:
        return self.booked - self.imported

    @property
    def originals(self) -> dict[Occurrence, Occurrence]:
        """The removed meeting that each added one most likely replaces."""
        pairs = self._pair_within_weeks(self.added, self.removed)
        return pairs | pair_meetings(self.added.difference(pairs), self.removed.difference(pairs.values()))

    def are_new_times(
        self, imported: Requirements, current: Requirements, listed: Meetings, *, is_event: bool = False
    ) -> bool:
        """Return whether the booking as a whole got other times, which cannot merge with the `listed` meetings."""
        if is_event and self.added and not self.removed:  # an exam may have been postponed from a date that is over
            past = self.meetings_of(imported) - booked_meetings(current.times, self.calendar)
            return not past <= listed
        if not (self.added and self.removed):
            return False
        if is_short_event(imported) and is_short_event(current):
            return not self.removed <= listed  # the row may have moved the same exam
        # New weekly hours recur until the end, and the hours that they replace do not come back.
        kept = _last_meetings(self.imported & self.booked)
        recurring = _recurring_hours(self.added)
        ended = []
        for actual, original in self._pair_within_weeks(self.added, self.removed).items():
            if _weekly_hours(actual) in recurring and kept.get(_weekly_hours(original), original) <= original:
                ended.append(original)
        return bool(_recurring_hours(ended))

    def merge(self, listed: Meetings) -> Meetings:
        """Return the coming ones of all the meetings that a row lists, with these edits."""
        regular = self.coming(listed).difference(self.successors(listed).values())
        dropped_weeks = self._by_week(self.imported).keys() - self._by_week(listed).keys()
        if self.since and listed == self.coming(listed):  # the row may only omit what is over in this week
            dropped_weeks.discard(self.calendar.week_of(parse_date(self.since) - timedelta(days=1)))
        moved = set()
        for meeting in self.added:
            is_overlapped = meetings_overlap([meeting], regular)
            if not is_overlapped and self.calendar.week_of(meeting.day) not in dropped_weeks:
                moved.add(meeting)
        return regular | moved

    def successors(self, listed: Meetings) -> dict[Occurrence, Occurrence]:
        """Return the listed meeting that stands for each removed one, if there is one."""
        successors = {meeting: meeting for meeting in self.removed & listed}
        last_meetings = _last_meetings(listed)
        recurring = _recurring_hours(listed)
        for old, new in self._pair_within_weeks(self.imported - listed, self.coming(listed) - self.imported).items():
            if old not in self.removed or new in self.added:
                continue
            # A meeting on another day makes up for the cancelled one, unless the whole class changes its weekday.
            has_new_weekday = _weekly_hours(new) in recurring and last_meetings.get(_weekly_hours(old), old) <= old
            if new.day == old.day or has_new_weekday:
                successors[old] = new
        for old, new in match_dormant_cancellations(self.dormant, self.imported, self.coming(listed)).items():
            if new not in self.booked:
                successors[old] = new
        return successors

    def with_cancelled_dates(self, merged: Requirements, listed: Meetings) -> Requirements:
        """Record in a booking that got the merged dates which ones are cancelled, so that they can be restored."""
        moved = set(self.originals.values())
        successors = self.successors(listed)
        cancelled = {new for old, new in successors.items() if old not in moved}
        series = Series.of(merged, self.calendar)
        dates = (series.cancelled_dates - self.removed) | cancelled
        # A move that has lost its new meeting must not return as a cancellation.
        kept = self.merge(listed)
        ended_moves = {original for actual, original in self.originals.items() if actual not in kept}
        dormant = {meeting for meeting in self.removed - ended_moves if not _skips_date(listed, meeting.day)}
        dormant |= self.dormant
        recorded = replace(series, cancelled_dates=dates)
        recorded = recorded.with_dormant_cancellations(dormant.difference(successors, listed))
        return merged if recorded == series else with_series(merged, recorded)

    def meetings_of(self, times: Requirements) -> Meetings:
        return listed_meetings(times, self.calendar)

    def coming(self, meetings: Meetings) -> Meetings:
        return frozenset(meeting for meeting in meetings if str(meeting.day) >= self.since)

    def _pair_within_weeks(self, old: Meetings, new: Meetings) -> dict[Occurrence, Occurrence]:
        new_by_week = self._by_week(new)
        pairs: dict[Occurrence, Occurrence] = {}
        for week, meetings in self._by_week(old).items():
            pairs |= pair_meetings(meetings, new_by_week.get(week, ()))
        return pairs

    def _by_week(self, meetings: Meetings) -> dict[int, list[Occurrence]]:
        weeks = defaultdict(list)
        for meeting in meetings:
            weeks[self.calendar.week_of(meeting.day)].append(meeting)
        return weeks


def is_booked_by_date(current: Requirements) -> bool:
    """Return whether a booking lists its meetings. A series that gets dates during the term ends before them."""
    if not current.dates:
        return False
    return not is_weekly(current.times) or "" < current.last < current.dates[-1][0]


@lru_cache(maxsize=4_096)  # the sections of a term have few distinct times
def booked_meetings(times: Hours, calendar: TermCalendar, since: str = "") -> Meetings:
    meetings = DatedTimes(Times.of(times), times, calendar).occurrences()
    return frozenset(meeting for meeting in meetings if str(meeting.day) >= since)


def listed_meetings(times: Requirements, calendar: TermCalendar, since: str = "") -> Meetings:
    """Return the meetings that a row's times mean, or none if they are invalid."""
    with suppress(InvalidDates):
        return booked_meetings(resolve_dates(times, calendar).times, calendar, since)
    return frozenset()


def times_after(amendment: Amendment, current: Requirements, calendar: TermCalendar | None, since: str) -> Hours:
    """Return a booking's times after an import's amendment. An invalid one changes nothing."""
    scope = date_scope(calendar, since).for_request(current, calendar)
    with suppress(InvalidDates):
        return apply_amendment(current, amendment, scope, calendar).times
    return current.times


def meetings_after(amendment: Amendment | None, current: Requirements, calendar: TermCalendar, since: str) -> Meetings:
    """Return a booking's coming meetings after an import's amendment, if there is one."""
    times = times_after(amendment, current, calendar, since) if amendment else current.times
    return booked_meetings(times, calendar, since)


def amend_to_meetings(amendment: Amendment, meetings: Meetings) -> Amendment:
    """Make an amendment give its booking exactly these coming meetings."""
    amendment = amendment._replace(hours=None, weeks=None, first=None, last=None, skips_breaks=None)
    return amendment._replace(dates=tuple(map(dated_span_of, sorted(meetings))) or None, cancels=not meetings)


def with_meetings(requirements: Requirements, meetings: Meetings, calendar: TermCalendar) -> Requirements:
    dates = tuple(map(dated_span_of, meetings))
    return resolve_dates(without_dates(requirements)._replace(dates=dates), calendar)


def meetings_overlap(meetings: Iterable[Occurrence], others: Iterable[Occurrence]) -> bool:
    pairs = product(meetings, others)
    return any(one.day == other.day and one.start < other.end and other.start < one.end for one, other in pairs)


def _skips_date(listed: Meetings, day: date) -> bool:
    """Return whether a list has a date's weekday both before and after it, and so records a cancellation itself."""
    days = [meeting.day for meeting in listed if real_weekday(meeting.day) == real_weekday(day)]
    return bool(days) and min(days) < day < max(days)


def _weekly_hours(meeting: Occurrence) -> tuple[int, int, int]:
    return real_weekday(meeting.day), meeting.start, meeting.end


def _recurring_hours(meetings: Iterable[Occurrence]) -> set[tuple[int, int, int]]:
    return {hours for hours, count in Counter(map(_weekly_hours, meetings)).items() if count > 1}


def _last_meetings(meetings: Meetings) -> dict[tuple[int, int, int], Occurrence]:
    return {_weekly_hours(meeting): meeting for meeting in sorted(meetings)}
