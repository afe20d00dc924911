"""Count a term's teaching weeks, which skip each week whose Monday to Friday all lie in breaks."""

from calendar import SATURDAY
from collections.abc import Iterable

from projections.rooms.domain.real_week import next_weekday
from projections.rooms.domain.term_calendar import Break, TermCalendar


def recess_weeks(calendar: TermCalendar) -> list[int]:
    """Return the weeks of the term that are not teaching weeks, in ascending order."""
    weeks = range(1, calendar.week_count + 1)
    return [week for week in weeks if all(_weekday_breaks(calendar, week))]


def _weekday_breaks(calendar: TermCalendar, week: int) -> list[Break | None]:
    start = calendar.week_start(week)
    return [calendar.break_on(next_weekday(start, weekday)) for weekday in range(SATURDAY)]


def recess_names(calendar: TermCalendar) -> list[str]:
    """Return the names of the breaks that make up the `recess_weeks`."""
    names = []
    for week in recess_weeks(calendar):
        names += [each.name for each in _weekday_breaks(calendar, week) if each is not None]
    return list(dict.fromkeys(names))


def to_term_week(teaching_week: int, skipped_weeks: Iterable[int]) -> int:
    """Return the week of the term that a teaching week is, given the term's `recess_weeks`."""
    week = teaching_week
    for skipped in skipped_weeks:
        if skipped <= week:
            week += 1
    return week
