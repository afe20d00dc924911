"""Combine two states of a booking, for an undo that leaves the meetings of a period as they took place."""

from dataclasses import replace
from datetime import date, timedelta
from typing import Final

from projections.rooms.domain.effects import BookingState
from projections.rooms.domain.ended_meetings import meetings_ending_in
from projections.rooms.domain.instructors import (
    instructor_times,
    reassigned_meetings,
    replace_instructors,
    with_instructors,
)
from projections.rooms.domain.periods import ALWAYS, NEVER, Times
from projections.rooms.domain.placements import Placement, Placements, unchanged_meetings, whole_meetings
from projections.rooms.domain.requested_dates import merged_spans, span_on_date, spans_outside, spans_overlapping
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.series import Series, whole_days_within
from projections.rooms.domain.series_requirements import with_series
from projections.rooms.domain.term_calendar import InvalidDates, Occurrence, parse_date, times_within_term

_SCHEDULE_FIELDS: Final = (
    "hours", "weeks", "skips_breaks", "schedule", "since", "first", "last", "dates", "term_start", "cancelled",
    "series",
)  # fmt: skip
_DATED_FIELDS: Final = (*_SCHEDULE_FIELDS, "seats", "earlier_seats")

_Record = dict[Occurrence, tuple[frozenset[int], int]]
"""The rooms and the enrollment of some meetings."""


def keep_ended_meetings(former: BookingState, current: BookingState, period: Times) -> BookingState:
    """Return the `former` state, but with the `current` meetings that ended in `period`. Raises InvalidDates."""
    if not period or _record(former, _ended(former, period)) == _record(current, _ended(current, period)):
        return former
    if not (former.requirements.hours and current.requirements.hours):
        raise InvalidDates("a booking for all week cannot have single meetings")
    kept = _ended(current, period)
    # A former meeting that overlaps one that took place cannot return either.
    restored = former.meetings - _ended(former, period) - whole_meetings(former.requirements.times, kept)
    if _record(former, restored) == _record(current, current.meetings - kept):  # the rest is as it was
        return current._replace(requirements=_with_fields(former.requirements, current.requirements, _DATED_FIELDS))
    kept_meetings = current.dated_times(kept).occurrences()
    meetings = {*former.dated_times(restored).occurrences(), *kept_meetings}
    requirements = _with_meetings(former, current, period, meetings)
    if kept_meetings:
        requirements = _with_enrollment(requirements, current.requirements, kept_meetings[0].day, kept_meetings[-1].day)
    # Meetings in a break do not take place, but they keep a room because the breaks may change.
    in_former = unchanged_meetings(former.requirements.times, requirements.times)
    in_current = unchanged_meetings(current.requirements.times, requirements.times)
    former_times = in_former - (in_current & meetings_ending_in(requirements, period))
    placements = _join_placements(former.placements, former_times, current.placements, in_current - former_times)
    return current._replace(requirements=requirements, placements=placements)


def keep_past_instructors(target: BookingState, current: BookingState, period: Times) -> BookingState:
    """Return the `target` state, but with the `current` instructors of the meetings that ended in `period`."""
    wanted = target.requirements
    if not period or not (kept := _ended(target, period) & reassigned_meetings(current.requirements, wanted)):
        return target
    times = replace_instructors(wanted, instructor_times(current.requirements), kept)
    return target._replace(requirements=with_instructors(wanted, times, wanted.accounts))


def without_changes_during(current: BookingState, earlier: BookingState, period: Times) -> BookingState:
    """Return the `current` state as if the meetings that ended in `period` had not changed since the `earlier` one.

    A late undo leaves such changes behind, and they must not prevent the undo of the change before it.
    """
    now, then = current.requirements, earlier.requirements
    has_other_periods = period and now.accounts == then.accounts and now.assignments != then.assignments
    if has_other_periods and not (reassigned_meetings(then, now) & current.meetings) - _ended(current, period):
        current = current._replace(requirements=now._replace(assignments=then.assignments))
    if not period or _record(current, _ended(current, period)) == _record(earlier, _ended(earlier, period)):
        return current
    others = earlier.meetings - _ended(earlier, period)
    old = _record(earlier, others)
    new = _record(current, current.meetings - _ended(current, period))
    if old.keys() != new.keys() or any(old[meeting][1] != new[meeting][1] for meeting in old):
        return current
    requirements = _with_fields(current.requirements, earlier.requirements, _DATED_FIELDS)
    placements = _join_placements(earlier.placements, ALWAYS - others, current.placements, others)
    return current._replace(requirements=requirements, placements=placements)


def _ended(booking: BookingState, period: Times) -> Times:
    return booking.meetings & meetings_ending_in(booking.requirements, period)


def _record(booking: BookingState, times: Times) -> _Record:
    rooms: dict[Occurrence, set[int]] = {meeting: set() for meeting in booking.dated_times(times).occurrences()}
    for room, placed_times, _ in booking.placements:
        for meeting in booking.dated_times(placed_times & times).occurrences():
            rooms[meeting].add(room)
    return {meeting: (frozenset(rooms[meeting]), booking.requirements.seats_on(meeting.day)) for meeting in rooms}


def _with_fields(requirements: Requirements, source: Requirements, names: tuple[str, ...]) -> Requirements:
    return requirements._replace(**{name: getattr(source, name) for name in names})


def _with_meetings(
    former: BookingState, current: BookingState, period: Times, meetings: set[Occurrence]
) -> Requirements:
    """Return the former requirements with exactly these meetings. Raises InvalidDates."""
    for booking in (former, current):
        if meetings == set(booking.dated_times(Times.of(booking.requirements.times)).occurrences()):
            return _with_fields(former.requirements, booking.requirements, _SCHEDULE_FIELDS)
    if not meetings:
        raise InvalidDates("no meeting would be left")
    calendar = current.calendar
    assert calendar is not None, "only a term with dates has meetings that ended"
    series = Series.of(former.requirements, calendar)
    later = Series.of(current.requirements, calendar)
    if series.pattern and later.pattern:
        series = _with_pattern_during(series, later, period)
    if not all(series.meets_on(meeting.day) for meeting in meetings):  # one took place during a break
        breaks = ALWAYS - times_within_term(calendar, ALWAYS, class_days_only=True)
        series = replace(series.without_days(breaks), skips_breaks=False)
    # What the patterns cannot express, such as a meeting that was moved across the period's end, becomes an exception.
    surplus = (span_on_date(*meeting, calendar) for meeting in sorted(set(series.meetings) - meetings))
    series = series.cancel(Times.of_spans(merged_spans(surplus)))
    missing = frozenset(meetings.difference(series.meetings))
    series = replace(series, added=series.added | missing, cancelled_dates=series.cancelled_dates - missing)
    return with_series(former.requirements, series)


def _with_pattern_during(series: Series, later: Series, period: Times) -> Series:
    """Give a series the weekly hours, days and exceptions that `later` has in `period`."""
    days = whole_days_within(period)
    inner_days = {meeting.day for meeting in series.occurrences(days.spans)}
    exceptions = {key: actual for key, actual in series.exceptions.items() if key.day not in inner_days}
    exceptions |= {key: actual for key, actual in later.exceptions.items() if key.day in inner_days}
    return replace(
        series,
        pattern=merged_spans((*spans_outside(series.pattern, days), *spans_overlapping(later.pattern, days))),
        days=(series.days - days) | (later.days & days),
        paused=(series.paused - days) | (later.paused & days),
        restored=(series.restored - days) | (later.restored & days),
        exceptions=exceptions,
    )


def _with_enrollment(requirements: Requirements, source: Requirements, first: date, last: date) -> Requirements:
    """Return requirements that have the enrollment of `source` from the `first` to the `last` day."""

    def seats_on(day: date) -> int:
        return (source if first <= day <= last else requirements).seats_on(day)

    day = timedelta(days=1)
    changes = {parse_date(end) for end, _ in (*requirements.earlier_seats, *source.earlier_seats)} | {first, last + day}
    steps = ((str(end), seats_on(end - day)) for end in sorted(changes) if seats_on(end - day) != seats_on(end))
    return requirements._replace(earlier_seats=tuple(steps))


def _join_placements(first: Placements, first_times: Times, second: Placements, second_times: Times) -> Placements:
    """Return the `first` placements at some times, and the `second` ones at others."""
    by_room: dict[int, Placement] = {}
    for placements, times in ((first, first_times), (second, second_times)):
        for room, placed_times, as_lab in placements:
            if common_times := placed_times & times:
                known = by_room.get(room, Placement(room, NEVER, as_lab))
                by_room[room] = known._replace(times=known.times | common_times)
    return tuple(by_room[room] for room in sorted(by_room))
