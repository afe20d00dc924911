"""The dates of the booking form's repetitions."""

from calendar import SATURDAY
from collections.abc import Sequence
from datetime import date, timedelta
from typing import Final, NamedTuple

from projections.rooms.domain.real_week import is_weekend, real_weekday
from projections.rooms.domain.term_calendar import TermCalendar

WEEKLY, BIWEEKLY, WORKDAYS = "semanal", "quincenal", "laborables"
REPETITIONS: Final = WEEKLY, BIWEEKLY, WORKDAYS
"""The values of the field `repetir`, which is empty for a single meeting."""


class RepeatedDays(NamedTuple):
    """The dates with a meeting, and those without one. `weekdays` is empty unless weekly hours describe them."""

    days: Sequence[date]
    skipped: Sequence[date]
    weekdays: frozenset[int]


def repeat_days(first: date, last: date, repetition: str, calendar: TermCalendar) -> RepeatedDays:
    """Return the dates of a repetition. Like a class, a weekly one follows its weekday to an exchanged day."""
    usual_days = usual_dates(first, last, repetition)
    # A user who chose a Tuesday with Monday's classes wants that date and the Tuesdays after it.
    begins_on_other_weekday = calendar.has_other_weekdays_classes(first)
    if repetition == BIWEEKLY or (repetition == WEEKLY and begins_on_other_weekday):
        days = [day for day in usual_days if not calendar.break_on(day)]
        return RepeatedDays(days, [day for day in usual_days if day not in days], frozenset())
    wanted = range(SATURDAY) if repetition == WORKDAYS else [real_weekday(first)]
    all_days = (first + timedelta(offset) for offset in range((last - first).days + 1))
    days = [day for day in all_days if calendar.stored_weekday(day) in wanted and not calendar.break_on(day)]
    weekdays = frozenset((*map(real_weekday, usual_days), *map(calendar.stored_weekday, days)))
    return RepeatedDays(days, [day for day in usual_days if day not in days], weekdays)


def usual_dates(first: date, last: date, repetition: str) -> list[date]:
    """Return the dates of a repetition in a term without breaks."""
    step = {WORKDAYS: 1, WEEKLY: 7, BIWEEKLY: 14}[repetition]
    days = [first + timedelta(offset) for offset in range(0, (last - first).days + 1, step)]
    return [day for day in days if not is_weekend(day)] if repetition == WORKDAYS else days
