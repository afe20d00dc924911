"""The enrollments of a booking, which are stored by day but belong to its meetings."""

from datetime import date, timedelta
from itertools import pairwise
from typing import Final

from projections.rooms.domain.meeting_times import SLOTS_A_DAY, Span
from projections.rooms.domain.periods import NEVER, Times
from projections.rooms.domain.predecessors import find_predecessors
from projections.rooms.domain.requested_dates import times_by_enrollment
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import TermCalendar, requested_times

_NEVER_ENDS: Final = "9999-12-31"


def with_enrollment(requirements: Requirements, seats: int, first: date | None, last: date | None) -> Requirements:
    """Set the enrollment from the `first` to the `last` day. An end that is None stays open."""
    start = str(first or "")
    end = str(last + timedelta(days=1)) if last else _NEVER_ENDS
    old_steps = [*requirements.earlier_seats, (_NEVER_ENDS, requirements.seats)]
    steps = [(end_date, count) for end_date, count in old_steps if end_date < start]
    if start:
        steps.append((start, next(count for end_date, count in old_steps if end_date >= start)))
    steps.append((end, seats))
    steps += [(end_date, count) for end_date, count in old_steps if end_date > end]
    changes = tuple(step for step, next_step in pairwise(steps) if step[1] != next_step[1])
    return requirements._replace(seats=steps[-1][1], earlier_seats=changes)


def carry_enrollments(old: Requirements, new: Requirements, calendar: TermCalendar) -> Requirements:
    """Return `new` with the enrollments of `old`, each of which also follows its meetings to other days.

    A day has only one enrollment, so a day that already had a meeting keeps its own.
    """
    carried: dict[date, int] = {}
    for predecessors in find_predecessors(old, new, calendar):
        by_day: dict[date, int] = {}
        for meeting, predecessor in predecessors.items():
            day = _day_of(meeting, calendar)
            by_day[day] = max(by_day.get(day, 0), old.seats_on(_day_of(predecessor, calendar)))
        carried |= by_day
    old_days = meeting_days(old, calendar)
    new = new._replace(seats=old.seats, earlier_seats=old.earlier_seats)
    for day, seats in carried.items():
        if day in calendar and day not in old_days and seats != old.seats_on(day):
            new = with_enrollment(new, seats, day, day)
    return new


def meeting_days(requirements: Requirements, calendar: TermCalendar) -> set[date]:
    return {meeting.day for meeting in calendar.occurrences(requested_times(calendar, requirements.times))}


def _day_of(meeting: Span, calendar: TermCalendar) -> date:
    return calendar.date_of(meeting[2].bit_length(), meeting[0] // SLOTS_A_DAY)


def meetings_by_enrollment(requirements: Requirements, times: Times, calendar: TermCalendar | None) -> dict[int, Times]:
    """Divide `times` into one part for each enrollment that a meeting has.

    Times without a meeting, such as breaks, join the lowest one. Otherwise they would get an unused room.
    """
    if not requirements.earlier_seats:
        return {requirements.seats: times}
    all_parts: dict[int, Times] = {}
    for seats, part in times_by_enrollment(requirements, times, calendar):
        all_parts[seats] = all_parts.get(seats, NEVER) | part
    meetings = requested_times(calendar, requirements.times)
    parts = {seats: part for seats, part in all_parts.items() if part.overlaps(meetings)}
    lowest = min(parts, default=requirements.seats)
    for seats in sorted(all_parts.keys() - parts.keys()):
        parts[lowest] = parts.get(lowest, NEVER) | all_parts[seats]
    return parts
