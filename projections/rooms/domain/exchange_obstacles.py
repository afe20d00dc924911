"""Find the stored times that adding, changing or removing an exchange of days would put on a wrong date.

An exchange changes no booking. It gives stored days other dates, which is right only for something weekly that is the
same around both dates.
"""

from collections.abc import Hashable, Iterable
from datetime import date
from enum import StrEnum
from functools import lru_cache, partial
from itertools import chain
from typing import NamedTuple

from projections.rooms.domain.dated_times import whole_day_span
from projections.rooms.domain.effects import BookingState
from projections.rooms.domain.instructors import instructor_times
from projections.rooms.domain.meeting_times import SLOTS_A_DAY, Span, is_weekly, spans_of, weeks_in
from projections.rooms.domain.periods import ALWAYS, Times
from projections.rooms.domain.predecessors import only_times
from projections.rooms.domain.redated_values import RedatedDay, dates_around, first_value, is_out_of_place
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.series import Series
from projections.rooms.domain.term_calendar import TermCalendar


class ObstacleCause(StrEnum):
    """Why a booking prevents an exchange. Each cause has its own remedy."""

    DATED = "dated"
    """The booking is for that date."""
    EDITED = "edited"
    """A meeting of a series was cancelled on that date, or moved from it or to it."""
    RANGE = "range"
    """The series runs on only one of the two dates."""
    CHANGED = "changed"
    """The series has other hours, rooms, instructors or enrollments around one date than around the other."""


class ExchangeObstacle(NamedTuple):
    cause: ObstacleCause
    day: date


@lru_cache(maxsize=16)
def redated_days(old: TermCalendar, new: TermCalendar) -> tuple[RedatedDay, ...]:
    """Return the stored days whose date differs because of the calendars' exchanges, in the order of `old`."""
    days = sorted(set(chain(*old.exchanges, *new.exchanges)))
    dates = (RedatedDay(day, new.exchanged_date(old.exchanged_date(day))) for day in days)
    return tuple(each for each in dates if each.old != each.new)


def find_misplaced_closure(times: Times, old: TermCalendar, new: TermCalendar) -> date | None:
    """Return a date of a closure that would move. A weekly closure follows its weekday's classes."""
    if (day := _find_moved_day(times, old, new)) is None:
        return None
    closed_on = partial(_hours_on, times.spans, old)
    for redated in redated_days(old, new):
        earlier, later = dates_around(redated, old)
        if any(closed_on(other) != closed_on(redated.old) for other in earlier[:1] + later[:1]):
            return day
    return None


def find_exchange_obstacle(booking: BookingState, old: TermCalendar, new: TermCalendar) -> ExchangeObstacle | None:
    """Return why a booking that is right in the `old` calendar would be wrong with the exchanges of the `new` one."""
    days = redated_days(old, new)
    requirements = booking.requirements
    remaining_times = Times.of(requirements.times) - booking.released
    if not days or not remaining_times:
        return None
    if booking.released and not remaining_times.overlaps(old.days(days[0].old)):
        return None
    if not requirements.hours:
        moved_days = (_find_moved_day(placement.times, old, new) for placement in booking.placements)
        day = next(filter(None, moved_days), None)
        return None if day is None else ExchangeObstacle(ObstacleCause.DATED, day)
    if not is_weekly(requirements.times):
        day = next((each.old for each in days if _hours_on(remaining_times.spans, old, each.old)), None)
        return None if day is None else ExchangeObstacle(ObstacleCause.DATED, day)
    return _find_obstacle_in_schedule(only_times(requirements), old, new) or _find_obstacle_in_values(booking, old, new)


@lru_cache(maxsize=1_024)  # the sections of a term have few distinct times
def _find_obstacle_in_schedule(times: Requirements, old: TermCalendar, new: TermCalendar) -> ExchangeObstacle | None:
    if not weeks_in(times.times):
        return None
    series = Series.of(times, old)
    days = redated_days(old, new)
    edited_days = _edited_days(series, new)
    for redated in days:
        if redated.old in edited_days:
            return ExchangeObstacle(ObstacleCause.EDITED, redated.old)

    def is_in_range(day: date) -> bool:
        return bool(_hours_on(series.days.spans, old, day))

    def is_paused(day: date) -> bool:
        return bool(_hours_on(series.paused.spans, old, day))

    def regular_hours(day: date) -> Hashable | None:
        return _hours_on(series.pattern, old, day) if is_in_range(day) and not is_paused(day) else None

    for redated in days:
        has_hours = bool(_hours_on(series.pattern, old, redated.old))
        if has_hours and (paused_day := next(filter(is_paused, redated), None)):
            return ExchangeObstacle(ObstacleCause.EDITED, paused_day)
        if is_in_range(redated.old) != is_in_range(redated.new):
            # Outside its range, the pattern may lack a weekday that the series has around the new date.
            has_hours_nearby = is_in_range(redated.new) and any(
                first_value(regular_hours, nearby_days, old) for nearby_days in dates_around(redated, old)
            )
            if has_hours or has_hours_nearby:
                return ExchangeObstacle(ObstacleCause.RANGE, next(filter(is_in_range, redated)))
        if is_out_of_place(regular_hours, redated, old, new):
            return ExchangeObstacle(ObstacleCause.CHANGED, redated.old)
    return None


def _edited_days(series: Series, new: TermCalendar) -> set[date]:
    """Return the dates of a series' exceptions. A cancellation that stays dormant has no effect, and no remedy."""
    dormant = series.dormant_cancellations
    dormant &= Series(new, series.skips_breaks, series.pattern, exceptions=series.exceptions).dormant_cancellations
    return {meeting.day for meeting in chain(series.exceptions, series.irregular_meetings) if meeting not in dormant}


def _find_obstacle_in_values(booking: BookingState, old: TermCalendar, new: TermCalendar) -> ExchangeObstacle | None:
    """Check the rooms, instructors and enrollments of a series' meetings."""
    requirements = booking.requirements
    meetings = spans_of(requirements.times)
    all_times = Times.of(requirements.times)
    times_by_instructor = instructor_times(requirements)

    def rooms_on(day: date) -> Hashable | None:
        if not _hours_on(meetings, old, day):
            return None
        on_day = all_times & old.days(day, day)
        return tuple(placement.room for placement in booking.placements if placement.times.overlaps(on_day))

    def instructors_on(day: date) -> Hashable | None:
        on_day = old.days(day, day)
        # A change of instructors is also stored for the weekdays without meetings, which show when it begins.
        if any(start // SLOTS_A_DAY == old.stored_weekday(day) for start, _, _ in meetings):
            on_day &= all_times
        else:
            on_day &= _range_of(only_times(requirements), old)
        if not on_day:
            return None
        return tuple(account for account, times in times_by_instructor.items() if times.overlaps(on_day))

    properties = []
    if any(placement.times != all_times for placement in booking.placements):
        properties.append(rooms_on)
    if any(times != ALWAYS for times in times_by_instructor.values()):
        properties.append(instructors_on)
    for redated in redated_days(old, new):
        if not _hours_on(meetings, old, redated.old):
            continue
        has_other_seats = requirements.seats_on(redated.old) != requirements.seats_on(redated.new)
        if has_other_seats or any(is_out_of_place(each, redated, old, new) for each in properties):
            return ExchangeObstacle(ObstacleCause.CHANGED, redated.old)
    return None


@lru_cache(maxsize=1_024)
def _range_of(times: Requirements, calendar: TermCalendar) -> Times:
    return Series.of(times, calendar).days


def _find_moved_day(times: Times, old: TermCalendar, new: TermCalendar) -> date | None:
    """Return a date whose times would move to a date that now has others."""
    for redated in redated_days(old, new):
        hours = _hours_on(times.spans, old, redated.old)
        if hours and hours != _hours_on(times.spans, old, redated.new):
            return redated.old
    return None


def _hours_on(spans: Iterable[Span], calendar: TermCalendar, day: date) -> tuple[tuple[int, int], ...]:
    """Return the first slot and the end of the spans on a date, counted from midnight. Breaks do not matter."""
    if calendar.stored_week(day) < 1:
        return ()
    midnight, _, week = whole_day_span(day, calendar)
    hours: list[tuple[int, int]] = []
    for start, end, weeks in spans:
        if weeks & week and midnight <= start < midnight + SLOTS_A_DAY:
            # `Times` divides a span wherever the weeks differ, also for other dates.
            first = hours.pop()[0] if hours and hours[-1][1] == start - midnight else start - midnight
            hours.append((first, end - midnight))
    return tuple(hours)
