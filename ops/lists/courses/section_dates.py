"""Give an imported section the exact dates of its rows.

Rows are merged, and transaction ids derived, by whole weeks, because earlier releases did so and ids must not change.
The dates are added afterwards.
"""

from collections.abc import Sequence
from datetime import date
from functools import lru_cache
from itertools import chain
from typing import NamedTuple

from projections.rooms.domain.limits import DATES_MAX
from projections.rooms.domain.meeting_times import Hours, Weeks, restrict_to_weeks, spans_of, week_mask
from projections.rooms.domain.periods import Times, union
from projections.rooms.domain.requested_dates import (
    all_day_times,
    has_several_meetings,
    listed_dates,
    series_days,
    skips_breaks,
    weekly_spans,
    weekly_summary,
)
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import TermCalendar, times_within_term


class RowSchedule(NamedTuple):
    """The meetings of one row. `first` and `last` are None if it has no dates, or if its weeks go beyond them.

    A single meeting on an exchanged day has its stored weekday and week, so that it joins the other dates of its class.
    """

    hours: Hours
    weeks: Weeks
    first: date | None = None
    last: date | None = None

    @staticmethod
    def between(hours: Hours, weeks: Weeks, first: date, last: date, calendar: TermCalendar) -> RowSchedule:
        """Return the schedule of a row with dates, whose hours and weeks are as the list states them."""
        schedule = RowSchedule(calendar.stored_hours(hours, first, last), weeks, first, last)
        if first == last and calendar.is_exchanged(first) and not _names_other_weekday(schedule, calendar):
            return schedule._replace(weeks=week_mask([calendar.stored_week(first)]))
        return schedule

    @property
    def is_single_date(self) -> bool:
        return self.first is not None and self.first == self.last

    def days(self, calendar: TermCalendar) -> Times:
        """Return the whole days that the row's weeks and dates allow."""
        if _names_other_weekday(self, calendar):
            return _days_in_weeks(self.weeks, calendar)
        days = calendar.days(self.first, self.last)
        return days if self.is_single_date else days & _days_in_weeks(self.weeks, calendar)

    def meetings(self, calendar: TermCalendar) -> Times:
        """Return the row's meetings in a term. It skips breaks, unless all its meetings lie in them."""
        days = self.days(calendar)
        times = Times.of(self.hours) & days
        if calendar.exchanges and not self._is_stored_form(calendar):
            times = Times.of_spans(weekly_spans(self.hours, days, calendar, self._is_series(calendar))) & days
        return times_within_term(calendar, times, class_days_only=True) or times_within_term(calendar, times)

    def _is_stored_form(self, calendar: TermCalendar) -> bool:
        return self.is_single_date and not _names_other_weekday(self, calendar)

    def _is_series(self, calendar: TermCalendar) -> bool:
        first = str(self.first or "")
        last = str(self.last or "")
        stated = Requirements(hours=self.hours, weeks=self.weeks, first=first, last=last, skips_breaks=True)
        return skips_breaks(stated, calendar)


def with_exact_dates(
    requirements: Requirements, rows: Sequence[RowSchedule], calendar: TermCalendar | None
) -> tuple[Requirements, bool]:
    """Return a section's requirements with its dates, and whether they book no more than its rows ask for."""
    is_series = not all(row.is_single_date for row in rows)
    requirements = requirements._replace(skips_breaks=is_series and has_several_meetings(requirements))
    if calendar is None:
        weekly_times = union(Times.of(restrict_to_weeks(row.hours, row.weeks)) for row in rows)
        return requirements, weekly_times == Times.of(restrict_to_weeks(requirements.hours, requirements.weeks))
    requested_times = union(row.meetings(calendar) for row in rows)
    on_class_days = times_within_term(calendar, requested_times, class_days_only=True)
    omits_breaks = is_series and bool(on_class_days)
    rounded = Times.of(requirements.hours) & _days_in_weeks(requirements.weeks, calendar)
    rounded = times_within_term(calendar, rounded, omits_breaks)
    days = [day for row in rows for day in (row.first, row.last) if day]
    has_all_dates = len(days) == 2 * len(rows)
    if is_series and has_all_dates:
        first = max(min(days), calendar.first)
        last = min(max(days), calendar.last)
        requirements = _with_first_and_last_day(requirements, first, last, rounded, calendar)
        rounded &= calendar.days(first, last)
    # Outside a series, a weekday and a week do not identify an exchanged day.
    exchanged_days = all_day_times(chain.from_iterable(calendar.exchanges), calendar)
    needs_dates = not omits_breaks and exchanged_days.overlaps(requested_times | rounded)
    if omits_breaks and requested_times != on_class_days:
        # A series would drop the rows that lie in breaks. If the dates are too many to list, no break is skipped.
        requirements = requirements._replace(skips_breaks=False)
    elif not needs_dates and (rounded == requested_times or any(_names_other_weekday(row, calendar) for row in rows)):
        return requirements, True
    spans = [span for meeting in spans_of(requirements.hours) for span in (Times((meeting,)) & requested_times).spans]
    exchanged_times = requested_times & exchanged_days
    spans += (exchanged_times - Times.of(requirements.hours)).spans  # a row for one week names the date's own weekday
    dates = listed_dates(calendar, spans, False)
    if len(dates) > DATES_MAX or (is_series and requirements.term_start):  # a list would not skip later breaks
        return requirements, False
    if exchanged_times:
        hours, weeks = weekly_summary(spans, calendar)  # as the servers store them, so that the two compare equal
        requirements = requirements._replace(hours=hours, weeks=weeks)
    return requirements._replace(first="", last="", skips_breaks=False, dates=dates), True


def _with_first_and_last_day(
    requirements: Requirements, first: date, last: date, times: Times, calendar: TermCalendar
) -> Requirements:
    """Give a series its first and last day.

    A course for the whole term gets only those that exclude some of its `times`, so that it can begin today and follow
    the term's last day.
    """
    if requirements.weeks or times - calendar.days(first):
        requirements = requirements._replace(first=str(first))
    if requirements.weeks or times - calendar.days(None, last):
        requirements = requirements._replace(last=str(last))
    return requirements


@lru_cache(maxsize=256)  # a list has few distinct weeks
def _days_in_weeks(weeks: Weeks, calendar: TermCalendar) -> Times:
    return series_days(Requirements(weeks=weeks), calendar)


def _names_other_weekday(row: RowSchedule, calendar: TermCalendar) -> bool:
    """Return whether a row's only date is on none of its weekdays. It then has a warning, and its weekdays count."""
    return row.is_single_date and not Times.of(row.hours).overlaps(calendar.days(row.first, row.last))
