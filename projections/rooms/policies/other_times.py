"""Suggest other meeting times for a section that gets no room."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from datetime import timedelta
from typing import Final, NamedTuple

from projections.rooms.domain.meeting_times import (
    DAYS,
    SLOT_MINUTES,
    SLOTS_A_DAY,
    Hours,
    hours_overlap,
    is_weekly,
    meetings,
)
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requested_dates import is_single_date, resolve_dates
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import (
    InvalidDates,
    TermCalendar,
    parse_date,
    requested_times,
    times_within_term,
)
from projections.rooms.domain.term_rules import TermRules

SUGGESTIONS_MAX: Final = 3

_HOUR: Final = 60 // SLOT_MINUTES
_WORKING_DAYS: Final = range(5)
_WORKING_HOURS: Final = 8 * _HOUR, 18 * _HOUR
_DAY_DISTANCE: Final = 2 * _HOUR
"""Moving a meeting by one day counts as much as moving it by two hours."""
_USUAL_MEETINGS_MIN: Final = 3
"""Fewer meetings than this at an hour are exceptions, such as a club's rehearsal."""


class OtherTime(NamedTuple):
    """Other meeting times, in the section's own weeks, at which the suitable `room` is free."""

    hours: Hours
    room: str


class TeachingHours:
    """When classes are held: Monday to Friday from 8:00 to 18:00, widened by the given meeting times.

    A day is widened as far as at least `meetings_min` of its meetings reach.
    """

    def __init__(self, in_use: Iterable[Hours], meetings_min: int = 1) -> None:
        starts = defaultdict[int, list[int]](list)
        ends = defaultdict[int, list[int]](list)
        for hours in in_use:
            for day, start, end in _meetings_by_day(hours):
                starts[day].append(start)
                ends[day].append(end)
        self._usual_starts = {start for day_starts in starts.values() for start in day_starts}
        self._hours_by_day = dict.fromkeys(_WORKING_DAYS, _WORKING_HOURS)
        for day in starts:
            if len(starts[day]) >= meetings_min:
                _widen(self._hours_by_day, day, sorted(starts[day])[meetings_min - 1], sorted(ends[day])[-meetings_min])

    @classmethod
    def usual(cls, bookings: Iterable[Requirements], *, for_series: bool) -> TeachingHours:
        """Return the hours at which several bookings meet. Single events do not count for a weekly series."""
        in_use = (booking.hours for booking in bookings if not (for_series and is_single_date(booking)))
        return cls(in_use, _USUAL_MEETINGS_MIN)

    def other_times(
        self,
        fit: Requirements,
        free_room: Callable[[Requirements], str | None],
        calendar: TermCalendar | None = None,
        rules: TermRules | None = None,
    ) -> Sequence[OtherTime]:
        """Return the nearest times, no two of which overlap, for which `free_room` names a room.

        Without the term's `calendar`, only a request that has no `schedule` can be shifted. The times lie within the
        opening hours of `rules`.
        """
        suggestions: list[OtherTime] = []
        suggested_hours: list[Hours] = []
        for hours in self._candidate_shifted_hours(fit.hours):
            if rules is not None and Times.of(hours) - Times.of(rules.hours):
                continue
            if any(hours_overlap(hours, other_hours) for other_hours in suggested_hours):
                continue
            try:
                shifted_requirements = _shift_requirements(fit, hours, calendar)
            except InvalidDates:
                continue
            if moves_into_break(fit.times, shifted_requirements.times, calendar):
                continue
            if (room := free_room(shifted_requirements)) is not None:
                suggested_hours.append(hours)
                suggestions.append(OtherTime(shifted_requirements.times, room))
                if len(suggestions) == SUGGESTIONS_MAX:
                    break
        return suggestions

    def _candidate_shifted_hours(self, hours: Hours) -> Iterator[Hours]:
        """Yield the meetings with all of them shifted alike: to start times in use first, then by half hours."""
        original_start = hours[0] % SLOTS_A_DAY
        hours_by_day = dict(self._hours_by_day)
        usual_starts = set(self._usual_starts)
        for day, start, end in _meetings_by_day(hours):  # a section's own hours are never unusual for it
            _widen(hours_by_day, day, start, end)
            usual_starts.add(start)
        starts = usual_starts.union(range(original_start % (_HOUR // 2), SLOTS_A_DAY, _HOUR // 2))
        first_day, last_day = hours[0] // SLOTS_A_DAY, hours[-2] // SLOTS_A_DAY
        shifts = sorted(
            (
                start not in usual_starts,
                abs(start - original_start) + abs(days) * _DAY_DISTANCE,
                days,
                start - original_start,
            )
            for days in range(-first_day, len(DAYS) - last_day)
            for start in starts
            if days or start != original_start
        )
        for *_, days, slot_shift in shifts:
            if all(
                _is_within(hours_by_day, day + days, start + slot_shift, end + slot_shift)
                for day, start, end in _meetings_by_day(hours)
            ):
                yield tuple(time + days * SLOTS_A_DAY + slot_shift for time in hours)


def moves_into_break(old: Hours, new: Hours, calendar: TermCalendar | None) -> bool:
    """Return whether other times would take place in a break, although the request's own do not."""
    if calendar is None or is_weekly(new):
        return False

    def meets_in_break(hours: Hours) -> bool:
        times = requested_times(calendar, hours)
        return times != times_within_term(calendar, times, class_days_only=True)

    return meets_in_break(new) and not meets_in_break(old)


def _meetings_by_day(hours: Hours) -> Iterator[tuple[int, int, int]]:
    """Yield each meeting's weekday, and its start and end in slots since midnight."""
    for start, end in meetings(hours):
        day, start_slot = divmod(start, SLOTS_A_DAY)
        yield day, start_slot, start_slot + end - start


def _widen(hours_by_day: dict[int, tuple[int, int]], day: int, start: int, end: int) -> None:
    first, last = hours_by_day.get(day, (start, end))
    hours_by_day[day] = min(first, start), max(last, end)


def _is_within(hours_by_day: dict[int, tuple[int, int]], day: int, start: int, end: int) -> bool:
    first, last = hours_by_day.get(day, (0, 0))
    return first <= start and end <= last


def _shift_requirements(requirements: Requirements, hours: Hours, calendar: TermCalendar | None) -> Requirements:
    """Return a request with all its meetings shifted to `hours`. Raises InvalidDates."""
    if calendar is None and not requirements.schedule:
        return requirements._replace(hours=hours)
    days = hours[0] // SLOTS_A_DAY - requirements.hours[0] // SLOTS_A_DAY
    minutes = (hours[0] - requirements.hours[0] - days * SLOTS_A_DAY) * SLOT_MINUTES
    dates = tuple(
        (str(parse_date(day) + timedelta(days)), start + minutes, end + minutes)
        for day, start, end in (() if is_weekly(requirements.times) else requirements.dates)
    )
    return resolve_dates(requirements._replace(hours=hours, dates=dates), calendar)
