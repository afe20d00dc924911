"""Suggest other meeting times for a section that gets no room."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from datetime import timedelta
from typing import Final, NamedTuple

from projections.rooms.domain.meeting_times import DAYS, SLOT_MINUTES, SLOTS_A_DAY, Hours, hours_overlap, meetings
from projections.rooms.domain.requested_dates import resolve_dates
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import InvalidDates, TermCalendar, is_weekly, parse_date

SUGGESTIONS_MAX: Final = 3

_HOUR: Final = 60 // SLOT_MINUTES
_WORKING_DAYS: Final = range(5)
_WORKING_HOURS: Final = 8 * _HOUR, 18 * _HOUR
_DAY_DISTANCE: Final = 2 * _HOUR
"""Moving a meeting by one day counts as much as moving it by two hours."""


class OtherTime(NamedTuple):
    """Other meeting times, in the section's own weeks, at which the suitable `room` is free."""

    hours: Hours
    room: str


class TeachingHours:
    """When classes are held: Monday to Friday from 8:00 to 18:00, widened to include all the given meeting times."""

    def __init__(self, in_use: Iterable[Hours]) -> None:
        self._hours_by_day = dict.fromkeys(_WORKING_DAYS, _WORKING_HOURS)
        self._usual_starts: set[int] = set()
        for start, end in {meeting for hours in in_use for meeting in meetings(hours)}:
            day, start_slot = divmod(start, SLOTS_A_DAY)
            window_start, window_end = self._hours_by_day.get(day, (SLOTS_A_DAY, 0))
            self._hours_by_day[day] = min(window_start, start_slot), max(window_end, start_slot + end - start)
            self._usual_starts.add(start_slot)

    def other_times(
        self,
        fit: Requirements,
        free_room: Callable[[Requirements], str | None],
        calendar: TermCalendar | None = None,
    ) -> Sequence[OtherTime]:
        """Return the nearest times, no two of which overlap, for which `free_room` names a room.

        Without the term's `calendar`, only a request that has no `schedule` can be shifted.
        """
        suggestions: list[OtherTime] = []
        suggested_hours: list[Hours] = []
        for hours in self._candidate_shifted_hours(fit.hours):
            if any(hours_overlap(hours, other_hours) for other_hours in suggested_hours):
                continue
            try:
                shifted_requirements = _shift_requirements(fit, hours, calendar)
            except InvalidDates:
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
        starts = self._usual_starts.union(range(original_start % (_HOUR // 2), SLOTS_A_DAY, _HOUR // 2))
        first_day, last_day = hours[0] // SLOTS_A_DAY, hours[-2] // SLOTS_A_DAY
        shifts = sorted(
            (
                start not in self._usual_starts,
                abs(start - original_start) + abs(days) * _DAY_DISTANCE,
                days,
                start - original_start,
            )
            for days in range(-first_day, len(DAYS) - last_day)
            for start in starts
            if days or start != original_start
        )
        for *_, days, slot_shift in shifts:
            if all(self._is_within_hours(start, end, days, slot_shift) for start, end in meetings(hours)):
                yield tuple(time + days * SLOTS_A_DAY + slot_shift for time in hours)

    def _is_within_hours(self, start: int, end: int, days: int, slot_shift: int) -> bool:
        day, start_slot = divmod(start, SLOTS_A_DAY)
        window_start, window_end = self._hours_by_day.get(day + days, (0, 0))
        return window_start <= start_slot + slot_shift and start_slot + slot_shift + end - start <= window_end


def _shift_requirements(requirements: Requirements, hours: Hours, calendar: TermCalendar | None) -> Requirements:
    """Return a request with all its meetings shifted to `hours`. Raises InvalidDates."""
    if not requirements.has_extended_fields or (calendar is None and not requirements.schedule):
        return requirements._replace(hours=hours)
    days = hours[0] // SLOTS_A_DAY - requirements.hours[0] // SLOTS_A_DAY
    minutes = (hours[0] - requirements.hours[0] - days * SLOTS_A_DAY) * SLOT_MINUTES
    dates = tuple(
        (str(parse_date(day) + timedelta(days)), start + minutes, end + minutes)
        for day, start, end in (() if is_weekly(requirements.times) else requirements.dates)
    )
    return resolve_dates(requirements._replace(hours=hours, dates=dates), calendar)
