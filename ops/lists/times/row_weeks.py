"""Decide in which weeks, and between which dates, a row meets.

    the row has                             it meets
    weeks                                   in those weeks
    dates                                   from the first date to the last
    weeks and a range of dates              where both allow; it is unclear if they share no meeting
    weeks and a lone date                   in those weeks, and in the week of the date
    one week, a lone date and no weekday    on that date; it is unclear if the date is in another week
    a lone date and several weekdays        on those days of the date's week

A value that means weeks limits the result further. Dates are used only if the term's first day is known. The week that
contains it is week 1. Weeks begin on Monday, or on Sunday if the term does.
"""

from calendar import SUNDAY
from collections import Counter
from collections.abc import Mapping
from contextlib import suppress
from datetime import date, timedelta
from functools import cached_property, partial, reduce
from operator import or_
from typing import NamedTuple

from ops.lists.courses.section_dates import RowSchedule
from ops.lists.files.tables import Row
from ops.lists.list_options import ListOptions
from ops.lists.request_rows import WEEKS
from ops.lists.tables.columns import cache_by_cells, truncate_for_message
from ops.lists.tables.table_detection import DetectedTable
from ops.lists.times.date_cells import RowDates
from ops.lists.times.meeting_rows import RowTimesParser, weekdays_of
from ops.lists.times.week_column import WeekColumn
from ops.times.week_parser import find_week_numbers, parse_week_numbers
from ops.times.weekdays import TimeParseError
from projections.rooms.domain.limits import WEEK_TEXTS_MAX, WEEKS_MAX
from projections.rooms.domain.meeting_times import Weeks, restrict_to_weeks, week_mask, week_ranges
from projections.rooms.domain.periods import Times
from projections.rooms.domain.real_week import real_weekday
from projections.rooms.domain.term_calendar import TermCalendar


class RowReading(NamedTuple):
    """A row's meetings, and what to tell the user about them.

    is_corrected: Releases up to 0.9.0 gave it other meetings.
    begins_early, ends_late: It has meetings before or after the term, which are not booked.
    ignores_last_day: Its first and last day are the same, and were read as a lone date beside its weeks.
    """

    schedule: RowSchedule
    is_corrected: bool = False
    begins_early: bool = False
    ends_late: bool = False
    ignores_last_day: bool = False


class RowWeeksParser:
    """Parse the weeks and dates of a table's rows. Its methods raise `TimeParseError`."""

    def __init__(self, table: DetectedTable, options: ListOptions, times_parser: RowTimesParser) -> None:
        self._table = table
        self._times_parser = times_parser
        self.column = WeekColumn(table, options)
        self._term = options.details.calendar
        self._calendar = self.column.calendar
        self._class_weeks = reduce(or_, self._term.class_days) if self._term else 0
        self._dates = RowDates(table, options.first_day, self._term)
        indexes = [*times_parser.indexes, *table.column_indexes(WEEKS)]
        self._read_without_limits = cache_by_cells(indexes, partial(self._read, limits=()))

    def read(self, row: Row) -> RowReading:
        # A meaning such as `Part:A=weeks:1-7` comes from a column that is not in the cache's key.
        limits = row.meaning.week_limits
        return self._read(row, limits) if limits else self._read_without_limits(row)

    def schedule(self, row: Row) -> RowSchedule:
        return self.read(row).schedule

    def listed_weeks(self, row: Row) -> Weeks:
        """Return a row's weeks before any meaning limits them. 0 means every week."""
        return self._read_without_limits(row).schedule.weeks

    def _read(self, row: Row, limits: tuple[Weeks, ...]) -> RowReading:
        hours = self._times_parser.hours(row)
        listed = self.column.term_weeks(row)
        calendar = self._calendar
        if calendar is None:
            return RowReading(self._unite(row, listed.weeks, limits))
        if listed.is_calendar and real_weekday(calendar.first) == SUNDAY and SUNDAY in weekdays_of(hours):
            raise TimeParseError("sunday_in_calendar_week")  # it ends a calendar week, but begins this term's weeks
        dates = self._dates_of(row)
        has_range = len(self._dates.cells(row)) > 1
        ignores_last_day = has_range and self._is_first_meeting(dates, listed.weeks, calendar)
        if listed.weeks and has_range and not ignores_last_day:
            schedule = self._intersect(row, listed.weeks, limits, calendar)
        else:
            schedule = self._unite(row, listed.weeks, limits)
            self._check_lone_date(row, listed.weeks, calendar)
        reading = RowReading(schedule, False, listed.begins_early, self._ends_late(schedule), ignores_last_day)
        if listed.weeks:
            with suppress(TimeParseError):
                former = self._former_schedule(row, limits)
                # The former form decides how rows are merged and which ids they get, so it stays if it was right.
                if former == schedule or former.meetings(calendar) == schedule.meetings(calendar):
                    return reading._replace(schedule=former)
                return reading._replace(is_corrected=True)
        return reading

    def _former_schedule(self, row: Row, limits: tuple[Weeks, ...]) -> RowSchedule:
        """Read a row as releases up to 0.9.0 did: all numbers are weeks of the term, and dates add further weeks."""
        cell = self.column.cell(row)
        if not cell:
            return self._unite(row, 0, limits)
        parsed = parse_week_numbers(cell)
        if parsed.needs_calendar:
            raise TimeParseError("no_weeks", cell)
        return self._unite(row, parsed.numbers, limits)

    def _intersect(self, row: Row, weeks: Weeks, limits: tuple[Weeks, ...], calendar: TermCalendar) -> RowSchedule:
        dates = self._dates_of(row)
        first = max(min(dates), calendar.first)
        last = max(dates)
        weeks &= week_mask(range(calendar.week_of(first), min(calendar.week_of(last), WEEKS_MAX) + 1))
        hours = self._times_parser.hours(row)
        if not weeks or not RowSchedule.between(hours, weeks, first, last, calendar).meetings(calendar):
            raise self._contradiction(row)
        return RowSchedule.between(hours, _limit_weeks(weeks, limits), first, last, calendar)

    def _unite(self, row: Row, weeks: Weeks, limits: tuple[Weeks, ...]) -> RowSchedule:
        hours = self._times_parser.hours(row)
        dates = self._dates_of(row)
        if not dates or self._calendar is None:
            return RowSchedule(hours, _limit_weeks(weeks, limits))
        first = min(dates)
        last = max(dates)
        spanned = week_mask(range(self._week_number(first, dates[first]), self._week_number(last, dates[last]) + 1))
        weeks |= spanned
        # Dates that span all weeks with classes mean ordinary weekly meetings, which leave their room free in breaks.
        if first != last and self._class_weeks and not self._class_weeks & ~weeks:
            weeks = 0
        weeks = _limit_weeks(weeks, limits)
        names_week = len(self._dates.cells(row)) == 1 and len(weekdays_of(hours)) > 1
        if names_week or weeks & ~spanned:
            return RowSchedule(hours, weeks)
        return RowSchedule.between(hours, weeks, first, last, self._calendar)

    def _check_lone_date(self, row: Row, weeks: Weeks, calendar: TermCalendar) -> None:
        """Refuse a date and another week that both describe one meeting."""
        if weeks.bit_count() != 1 or self._times_parser.names_weekdays(row):
            return
        if any(calendar.week_of(day) != weeks.bit_length() for day in self._dates_of(row)):
            raise self._contradiction(row)

    def _is_first_meeting(self, dates: Mapping[date, str], weeks: Weeks, calendar: TermCalendar) -> bool:
        """Return whether a range of one day is one of a row's weekly meetings, as calendar programs write it."""
        if len(dates) != 1 or weeks.bit_count() < 2:
            return False
        week = calendar.week_of(min(dates))
        return week >= 1 and bool(weeks & week_mask([week])) and self._has_mostly_one_day_ranges

    @cached_property
    def _has_mostly_one_day_ranges(self) -> bool:
        counts = Counter[bool]()
        for row in self._table.rows:
            parsed = find_week_numbers(self.column.cell(row))
            if parsed is not None and parsed.numbers.bit_count() > 1 and len(self._dates.cells(row)) > 1:
                counts[self._dates.is_single_day(row)] += 1
        return counts[True] > counts[False]

    def _ends_late(self, schedule: RowSchedule) -> bool:
        term = self._term
        if term is None or not (schedule.weeks or schedule.last):
            return False
        times = Times.of(restrict_to_weeks(schedule.hours, schedule.weeks))
        # A row without any meeting in the term is refused, and needs no note.
        return times.overlaps(term.days(term.last + timedelta(1), schedule.last)) and bool(schedule.meetings(term))

    def _dates_of(self, row: Row) -> Mapping[date, str]:
        """Return a row's dates, each with its cell."""
        dates = self._dates.dates(row) if self._calendar else {}
        if dates and self._term and (max(dates) < self._term.first or min(dates) > self._term.last):
            raise TimeParseError("not_in_term", dates[min(dates)])
        return dates

    def _week_number(self, day: date, cell: str) -> int:
        number = self._calendar.week_of(day) if self._calendar else 0
        if not 1 <= number <= WEEKS_MAX:
            raise TimeParseError("not_in_term", cell)
        return number

    def _contradiction(self, row: Row) -> TimeParseError:
        dates = " - ".join(map(truncate_for_message, self._dates_of(row).values()))
        return TimeParseError("weeks_contradict_dates", truncate_for_message(self.column.cell(row)), dates)


class FormerWeeksParser(RowWeeksParser):
    """Read rows as releases up to 0.9.0 did. See `former_readings`."""

    def _read(self, row: Row, limits: tuple[Weeks, ...]) -> RowReading:
        return RowReading(self._former_schedule(row, limits))


def _limit_weeks(weeks: Weeks, limits: tuple[Weeks, ...]) -> Weeks:
    for limit in limits:
        weeks = (weeks or limit) & limit
        if not weeks:
            raise TimeParseError("no_common_week")
    if len(week_ranges(weeks)) > WEEK_TEXTS_MAX:
        raise TimeParseError("many_weeks", str(WEEK_TEXTS_MAX))
    return weeks
