"""A booking's cancelled meetings, and which of them were cancelled together.

Cancelling a meeting and all later ones gives the series an earlier last day. The stored series then has no record of
those meetings, so they are read from the booking's history.
"""

from collections.abc import Collection, Hashable, Mapping
from dataclasses import replace
from datetime import date
from functools import cached_property
from typing import NamedTuple

from projections.rooms.domain.periods import NEVER, Times, union
from projections.rooms.domain.requested_dates import span_on_date
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.series import Series
from projections.rooms.domain.series_requirements import with_series
from projections.rooms.domain.term_calendar import Occurrence, TermCalendar
from projections.rooms.history.booking import Booking


class _Cancellation(NamedTuple):
    """The meetings and whole days that one correction took out of the series `before`, and that have not returned."""

    before: Series
    meetings: frozenset[Occurrence]
    days: Times
    is_of_several: bool


class _CancellationRecord(NamedTuple):
    """The cancellations in force, oldest first. `full_length` has the booking's range before any of them ended it."""

    cancellations: tuple[_Cancellation, ...] = ()
    full_length: Requirements | None = None
    dropped_days: Times = NEVER


class CancelledMeetings:
    """The cancelled meetings of a booking that has meeting times, in a term with dates."""

    def __init__(self, booking: Booking) -> None:
        assert booking.calendar is not None
        self._calendar = booking.calendar
        record = _read_cancellations(booking, self._calendar)
        self._cancellations = record.cancellations
        self._requirements = booking.requirements
        self._series = series = Series.of(booking.requirements, self._calendar)
        if record.full_length is not None:
            # A pause has the same meetings as an early end, also in a longer term, but can be lifted day by day.
            dropped_days = record.dropped_days - series.days
            self._series = replace(series, days=series.days | dropped_days, paused=series.paused | dropped_days)
            self._requirements = booking.requirements._replace(
                last=record.full_length.last, weeks=record.full_length.weeks
            )

    @cached_property
    def meetings(self) -> list[Occurrence]:
        regular = set(self._series.cancelled_meetings).difference(self._irregular_meetings.values())
        return sorted(regular.union(self._irregular_meetings))

    def cancelled_with(self, first: Occurrence) -> list[Occurrence]:
        """Return a cancelled meeting, and the later ones that the same correction cancelled."""
        cancellation = self._cancellation_of(first)
        if cancellation is None:
            return [first]
        return [each for each in self.meetings if each >= first and self._cancellation_of(each) is cancellation]

    def requirements_with(self, meetings: Collection[Occurrence], resumes_on: date | None = None) -> Requirements:
        """Return the booking's requirements with these meetings of one cancellation restored. Raises InvalidDates.

        From `resumes_on`, the series also regains the days that are now in a break or after the term's last day.
        """
        series = self._series
        if resumes_on is not None and (cancellation := self._cancellation_of(min(meetings))):
            days = cancellation.days & self._calendar.days(resumes_on)
            series = replace(series, paused=series.paused - days, restored=series.restored - days)
            unwanted = set(series.meetings).difference(self._series.meetings, meetings)
            series = replace(series, exceptions={**series.exceptions, **dict.fromkeys(sorted(unwanted))})
        for meeting in sorted(set(meetings).difference(series.meetings)):
            if meeting not in self._irregular_meetings:
                series = series.restore(meeting)
            elif original := self._irregular_meetings[meeting]:
                series = replace(series, exceptions={**series.exceptions, original: meeting})
            else:
                series = series.with_replacement_meetings({}, [meeting])
        return with_series(self._requirements, series)

    def times_of(self, *meetings: Occurrence) -> Times:
        return union(Times((span_on_date(*meeting, self._calendar),)) for meeting in meetings)

    @cached_property
    def _irregular_meetings(self) -> Mapping[Occurrence, Occurrence | None]:
        """The moved and added meetings that were cancelled among others, each with its original time if it has one."""
        series = self._series
        booked_times = Times.of_spans(series.to_schedule())
        dormant = series.dormant_cancellations
        originals = {}
        for cancellation in self._cancellations:
            if not (cancellation.is_of_several and series.pattern):
                continue
            moved = cancellation.before.moved_meetings
            for meeting in sorted(cancellation.meetings.intersection(cancellation.before.irregular_meetings)):
                original = moved.get(meeting)
                # The meeting may have been restored at its original time, or the weekly hours may have changed.
                is_superseded = original is not None and series.exceptions.get(original, original) is not None
                is_possible = series.meets_on(meeting.day) and not booked_times.overlaps(self.times_of(meeting))
                if is_possible and not is_superseded and original not in dormant:
                    originals[meeting] = original
        return originals

    def _cancellation_of(self, meeting: Occurrence) -> _Cancellation | None:
        for cancellation in reversed(self._cancellations):
            if meeting in cancellation.meetings:
                return cancellation
        if meeting in self._series.exceptions or meeting in self._series.cancelled_dates:
            return None
        # The series got other hours after its days were cancelled.
        times = self.times_of(meeting)
        return next((each for each in reversed(self._cancellations) if each.days.overlaps(times)), None)


def _read_cancellations(booking: Booking, calendar: TermCalendar) -> _CancellationRecord:
    old = booking.at(0).requirements
    schedules = [_schedule_key(old)]
    records = [_CancellationRecord()]
    for seq in booking.revision_seqs:
        new = booking.at(seq).requirements
        schedule = _schedule_key(new)
        # An undo returns to the previous schedule. It must not count as a cancellation of its own.
        if len(schedules) > 1 and schedule == schedules[-2]:
            schedules.pop()
            records.pop()
        elif schedule != schedules[-1]:
            schedules.append(schedule)
            records.append(_record_change(records[-1], old, new, calendar))
        old = new
    return records[-1]


def _schedule_key(requirements: Requirements) -> Hashable:
    return requirements.times, requirements.series, requirements.last


def _record_change(
    record: _CancellationRecord, old: Requirements, new: Requirements, calendar: TermCalendar
) -> _CancellationRecord:
    if not (old.hours and new.hours):
        return _CancellationRecord()
    before = Series.of(old, calendar)
    after = Series.of(new, calendar)
    running_days = after.days - after.paused
    meetings = frozenset(after.meetings)
    lost = frozenset(before.meetings) - meetings
    # Only an import changes the origin. Meetings that a list drops return through the list.
    is_cancellation = bool(lost) and meetings.issubset(before.meetings) and old.origin == new.origin
    if not is_cancellation:
        remaining = tuple(
            each._replace(meetings=each.meetings - meetings, days=each.days - running_days)
            for each in record.cancellations
        )
        return record._replace(cancellations=remaining) if old.last == new.last else _CancellationRecord(remaining)
    dropped_days = before.days - after.days
    days = (dropped_days | after.paused) - before.paused - record.dropped_days
    cancellation = _Cancellation(before, lost, days, is_of_several=len(lost) > 1)
    cancellations = *record.cancellations, cancellation
    if not new.last or new.last == old.last:
        return record._replace(cancellations=cancellations)
    return _CancellationRecord(cancellations, record.full_length or old, record.dropped_days | dropped_days)
