"""Decide whether a series' hours, rooms or instructors on a stored day also apply on that day's new date.

Only the values of single days are stored, so each doubt counts against the exchange.
"""

from collections.abc import Callable, Hashable, Iterable
from datetime import date, timedelta
from functools import lru_cache
from typing import Final, NamedTuple

from projections.rooms.domain.meeting_times import DAYS
from projections.rooms.domain.term_calendar import TermCalendar

_FORWARD: Final = timedelta(days=1)
_BACKWARD: Final = -_FORWARD


class RedatedDay(NamedTuple):
    """A stored day that has the date `old` in one calendar, and `new` in the next."""

    old: date
    new: date


type _ValueOnDay = Callable[[date], Hashable | None]
"""Returns one property of a series on a date, or None if the series does not determine it."""


def is_out_of_place(value_on: _ValueOnDay, redated: RedatedDay, old: TermCalendar, new: TermCalendar) -> bool:
    """Return whether a stored day's value may differ from the one that the series should have on its new date."""
    value = value_on(redated.old)
    if value is None:
        return False
    nearby_values = {first_value(value_on, days, old) for days in dates_around(redated, old)} - {None}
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
    earlier_days, later_days = dates_around(redated, calendar)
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
    earlier_days, later_days = dates_around(RedatedDay(day, day), calendar)
    return first_value(value_on, later_days if step == _FORWARD else earlier_days, calendar)


def first_value(value_on: _ValueOnDay, days: Iterable[date], calendar: TermCalendar) -> Hashable | None:
    values = (value_on(day) for day in days if not calendar.break_on(day))
    return next((value for value in values if value is not None), None)


@lru_cache(maxsize=256)
def dates_around(redated: RedatedDay, calendar: TermCalendar) -> tuple[list[date], list[date]]:
    """Return the term's other dates with a stored day's weekday, before and after its new date, the nearest first."""
    weekday = calendar.stored_weekday(redated.old)
    days = sorted(calendar.date_of(week, weekday) for week in range(1, calendar.week_count + 1))
    days = [day for day in days if day in calendar and day not in redated]
    return [day for day in reversed(days) if day < redated.new], [day for day in days if day > redated.new]
