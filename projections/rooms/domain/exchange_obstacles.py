"""Find the stored times that adding, changing or removing an exchange of days would put on a wrong date.

An exchange changes no booking. It gives stored days other dates, which is right only for something weekly that is the
same around both dates.
"""

from collections.abc import Callable, Hashable, Iterable
from datetime import date, timedelta
from enum import StrEnum
from functools import lru_cache, partial
from itertools import chain
from typing import Final, NamedTuple

from projections.rooms.domain.dated_times import whole_day_span
from projections.rooms.domain.effects import BookingState
from projections.rooms.domain.instructors import instructor_times
from projections.rooms.domain.meeting_times import DAYS, SLOTS_A_DAY, Span, is_weekly, spans_of, weeks_in
from projections.rooms.domain.periods import ALWAYS, Times
from projections.rooms.domain.predecessors import only_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.series import Series
from projections.rooms.domain.term_calendar import TermCalendar

_FORWARD: Final = timedelta(days=1)
_BACKWARD: Final = -_FORWARD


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


class RedatedDay(NamedTuple):
    """A stored day that has the date `old` in one calendar, and `new` in the next."""

    old: date
    new: date


type _ValueOnDay = Callable[[date], Hashable | None]
"""Returns one property of a series on a date, or None if the series does not determine it."""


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
        earlier, later = _dates_around(redated, old)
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
                _first_value(regular_hours, nearby_days, old) for nearby_days in _dates_around(redated, old)
            )
            if has_hours or has_hours_nearby:
                return ExchangeObstacle(ObstacleCause.RANGE, next(filter(is_in_range, redated)))
        if _is_out_of_place(regular_hours, redated, old, new):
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
        if has_other_seats or any(_is_out_of_place(each, redated, old, new) for each in properties):
            return ExchangeObstacle(ObstacleCause.CHANGED, redated.old)
    return None


@lru_cache(maxsize=1_024)
def _range_of(times: Requirements, calendar: TermCalendar) -> Times:
    return Series.of(times, calendar).days


def _is_out_of_place(value_on: _ValueOnDay, redated: RedatedDay, old: TermCalendar, new: TermCalendar) -> bool:
    """Return whether a stored day's value may differ from the one that the series should have on its new date."""
    value = value_on(redated.old)
    if value is None:
        return False
    nearby_values = {_first_value(value_on, days, old) for days in _dates_around(redated, old)} - {None}
    if nearby_values and value not in nearby_values:
        return True
    if old.break_on(redated.new) or new.break_on(redated.new):  # a meeting only returns to its holiday, or rests there
        return False
    earlier = _nearest_of_weekday(value_on, redated, old, _BACKWARD)
    later = _nearest_of_weekday(value_on, redated, old, _FORWARD)
    # The day from which a change applies is not stored. If the weekday changes around the new date, another weekday
    # must prove on which side of that date it does.
    if later is not None and value_on(later) != value:
        return not _changes_beyond(value_on, redated.new, later, old)
    if earlier is not None and value_on(earlier) != value:
        return not _changes_beyond(value_on, redated.new, earlier, old)
    # A change that reached no meeting of this weekday may still include the new date.
    return any(_borders_on_exception(value_on, redated, old, step) for step in (_BACKWARD, _FORWARD))


def _nearest_of_weekday(
    value_on: _ValueOnDay, redated: RedatedDay, calendar: TermCalendar, step: timedelta
) -> date | None:
    """Return the nearest date on one side of the new one that has the stored day's weekday, and a value."""
    earlier_days, later_days = _dates_around(redated, calendar)
    days = later_days if step == _FORWARD else earlier_days
    days = [day for day in days if not calendar.break_on(day)]
    if (redated.old > redated.new) == (step == _FORWARD):
        days = sorted((*days, redated.old), reverse=step == _BACKWARD)
    return next((day for day in days if value_on(day) is not None), None)


def _changes_beyond(value_on: _ValueOnDay, start: date, end: date, calendar: TermCalendar) -> bool:
    """Return whether a day from `start` towards `end` shows that a change lies still further in that direction."""
    step = _FORWARD if end > start else _BACKWARD
    for offset in range(abs((end - start).days)):
        day = start + offset * step
        if (value := value_on(day)) is None:
            continue
        behind = _adjacent_value(value_on, day, calendar, -step)
        ahead = _adjacent_value(value_on, day, calendar, step)
        if behind not in (None, value):
            return False
        if ahead not in (None, value):
            return True
    return False


def _borders_on_exception(value_on: _ValueOnDay, redated: RedatedDay, calendar: TermCalendar, step: timedelta) -> bool:
    """Return whether the nearest meeting on one side of the new date is unlike those a week before and after it."""
    for offset in range(len(DAYS)):
        day = redated.new + offset * step
        if offset and calendar.stored_weekday(day) == calendar.stored_weekday(redated.old):
            break
        if day not in calendar or calendar.break_on(day) or (value := value_on(day)) is None:
            continue
        usual_values = {_adjacent_value(value_on, day, calendar, each) for each in (_BACKWARD, _FORWARD)} - {None}
        if usual_values and value not in usual_values:
            return True
        if value:
            break
    return False


def _adjacent_value(value_on: _ValueOnDay, day: date, calendar: TermCalendar, step: timedelta) -> Hashable | None:
    """Return the nearest value that the classes of a date's weekday have before or after it."""
    earlier_days, later_days = _dates_around(RedatedDay(day, day), calendar)
    return _first_value(value_on, later_days if step == _FORWARD else earlier_days, calendar)


def _first_value(value_on: _ValueOnDay, days: Iterable[date], calendar: TermCalendar) -> Hashable | None:
    values = (value_on(day) for day in days if not calendar.break_on(day))
    return next((value for value in values if value is not None), None)


@lru_cache(maxsize=256)
def _dates_around(redated: RedatedDay, calendar: TermCalendar) -> tuple[list[date], list[date]]:
    """Return the term's other dates with a stored day's weekday, before and after its new date, the nearest first."""
    weekday = calendar.stored_weekday(redated.old)
    days = sorted(calendar.date_of(week, weekday) for week in range(1, calendar.week_count + 1))
    days = [day for day in days if day in calendar and day not in redated]
    return [day for day in reversed(days) if day < redated.new], [day for day in days if day > redated.new]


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
