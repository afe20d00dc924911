"""Read the meeting times of a row.

Times may be in one column, in several, or in one column per weekday. A row that has a date needs no weekday.
`row_weeks` decides in which weeks the row meets.
"""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from datetime import date
from functools import cache, cached_property
from itertools import chain, zip_longest
from typing import Final

from ops.diagnostic import Diagnostic
from ops.lists.courses.roomless_rows import is_undecided, means_no_time
from ops.lists.files.tables import Row
from ops.lists.request_rows import (
    DURATION,
    SECTIONS,
    WEEKDAYS,
    WEEKS,
)
from ops.lists.tables.cells import detect_spreadsheet_conversion, is_placeholder, means_no
from ops.lists.tables.columns import (
    DAYS,
    FROM,
    HOURS,
    UNTIL,
    Column,
    cache_by_cells,
    cell_at,
    cells_at,
    field_for_title,
)
from ops.lists.tables.table_detection import DetectedTable
from ops.lists.times.date_cells import RowDates
from ops.times.date_parser import is_serial_date, split_date_and_time
from ops.times.durations import is_assumed_to_be_hours, parse_duration_minutes
from ops.times.time_parser import (
    EARLIEST,
    LONGEST,
    MIDNIGHT,
    WORD,
    MeetingTimeParser,
    are_mostly_start_times,
    is_midnight_range,
    mentions_time,
    parse_start_without_end,
    starts_with_time,
    words_after_times,
)
from ops.times.weekdays import TimeParseError
from ops.words import words_in
from projections.rooms.domain.meeting_times import (
    SLOT_MINUTES,
    SLOTS_A_DAY,
    Hours,
    format_time_of_day,
    meetings,
    weekdays_by_time,
)
from projections.rooms.domain.real_week import real_weekday
from projections.rooms.domain.term_calendar import TermCalendar

_MARK_CHARS_MAX: Final = 3

_Position = tuple[str | None, int]


class RowTimesParser:
    """Parse the meeting times of a table's rows. `has_hours` is true if any row has meeting times.

    A row without weekdays takes the weekday of its date. This requires the term's `first_day`, because the row would
    otherwise request its room for every week. A start without an end lasts for its row's duration, or else for
    `duration` minutes; `lacks_ends` is true if there is such a start.
    """

    def __init__(
        self,
        table: DetectedTable,
        first_day: date | None = None,
        duration: int | None = None,
        calendar: TermCalendar | None = None,
    ) -> None:
        columns = table.columns
        self._table = table
        self._calendar = calendar
        self._default_duration = duration
        self._has_first_day = first_day is not None
        self._day_columns = table.column_indexes(DAYS)
        self._time_columns = _time_columns(table)
        self._duration_columns = table.extra_column_indexes(DURATION)[:1]
        self._day_names_by_column = _weekday_names({index: columns[index] for index in table.column_indexes(*WEEKDAYS)})
        self._weekday_titles = {
            index: columns[index].title or word for index, word in self._day_names_by_column.items()
        }
        self._column_titles = [column.title or column.field for column in columns]
        self._dates = RowDates(table, first_day, calendar)
        self._needs_first_day = first_day is None and self._dates.lists_single_meetings()
        self.lacks_ends = False
        self._has_placeholders = False

        self.indexes = [
            *self._day_columns,
            *chain(*self._time_columns),
            *self._day_names_by_column,
            *self._duration_columns,
            *self._dates.indexes,
        ]
        self._cached_meeting_text = cache_by_cells(
            self.indexes, lambda row: self._meeting_text(row, self._day_names_by_column)
        )
        self._cached_hours_or_error = cache_by_cells(self.indexes, self._parse_hours_or_error)
        self.times_text = cache_by_cells(self.indexes, self._original_text)
        self.has_only_noon = cache_by_cells(self.indexes, self._has_only_noon)
        self.unreadable_time = cache_by_cells(self.indexes, self._find_unreadable_time)
        texts = dict.fromkeys(map(self._cached_meeting_text, table.rows))
        self._time_parser = MeetingTimeParser(texts, self._column_titles)
        self._parse_times = cache(self._time_parser.read)
        # A list whose rows all have placeholders must not request rooms for the whole week.
        self.has_hours = any(map(mentions_time, texts)) or self._has_placeholders
        self.has_built_in_days = self._time_parser.has_built_in_days

    @property
    def has_dates(self) -> bool:
        """Whether the table has dates that are used."""
        return self._has_first_day and bool(self._dates.indexes)

    def damaged_cells(self, row: Row) -> Sequence[Diagnostic]:
        """Return errors for time cells that a spreadsheet turned into dates or that hold unevaluated formulas."""
        if not self._table.may_be_damaged(row):
            return ()
        errors = []
        for index in (*self._day_columns, *chain.from_iterable(self._time_columns), *self._day_names_by_column):
            cell_mark = row.cell_types.get(index) or detect_spreadsheet_conversion(cell_at(row, index))
            if cell_mark in ("date", "formula") and not split_date_and_time(cell_at(row, index))[1]:
                errors.append(
                    Diagnostic(cell_mark, (self._column_titles[index], cell_at(row, index)), (row.line,), row.sheet)
                )
        return errors

    def hours(self, row: Row) -> Hours:
        """Return a row's meeting times, or raise `TimeParseError`."""
        result = self._cached_hours_or_error(row)
        if isinstance(result, TimeParseError):
            raise result.with_traceback(None)
        if self._dates.indexes and (row.sheet, row.line) in self._undated_rows[0]:
            raise TimeParseError("missing_date")
        return result

    def dates(self, row: Row) -> Sequence[date]:
        """Return a row's distinct dates, or raise `TimeParseError`. Dates are ignored without the term's first day."""
        return list(self._dates.dates(row)) if self.has_dates else ()

    def names_weekdays(self, row: Row) -> bool:
        """Return False if a row's times have no weekday, or only that of its date."""
        return not starts_with_time(self._cached_meeting_text(row))

    def import_notes(self) -> Iterator[Diagnostic]:
        """Yield notes on dates that are not used, and on valid meetings that may not be what their rows mean."""
        for index in () if self._has_first_day else self._dates.indexes:
            if self._table.distinct_cells(index):
                yield Diagnostic("dates", (self._table.title(index),))
        codes = cache_by_cells(self.indexes, lambda row: list(self._warning_codes(row)))
        weekly_rows = self._undated_rows[1] if self._dates.indexes else ()
        for row in self._table.rows:
            for code in codes(row):
                yield Diagnostic(code, (), (row.line,), row.sheet)
            if weekly_rows and (row.sheet, row.line) in weekly_rows:
                yield Diagnostic("weekly_row", (), (row.line,), row.sheet)

    def _warning_codes(self, row: Row) -> Iterator[str]:
        hours = self._cached_hours_or_error(row)
        if isinstance(hours, TimeParseError):
            return
        times = weekdays_by_time(hours)
        if any(start * SLOT_MINUTES < EARLIEST for start, _ in times):
            yield "early_meeting"
        if any((end - start) * SLOT_MINUTES > LONGEST for start, end in times):
            yield "long_meeting"
        if self._time_parser.has_unclear_su(self._cached_meeting_text(row)):
            yield "su_is_sunday"
        if any(
            is_assumed_to_be_hours(cell_at(row, index), self._column_titles[index]) for index in self._duration_columns
        ):
            yield "duration_in_hours"
        with suppress(TimeParseError):
            dates = self.dates(row)
            if len(dates) == 1 and self._weekdays_naming(dates[0]).isdisjoint(weekdays_of(hours)):
                yield "other_weekday"
            if len(dates) > 2:
                yield "many_dates"

    def _weekdays_naming(self, day: date) -> set[int]:
        """Return a date's own weekday, and that of the classes which meet on it instead."""
        made_up = self._calendar.break_made_up_on(day) if self._calendar else None
        return {real_weekday(day), real_weekday(made_up.first if made_up else day)}

    @cached_property
    def _undated_rows(self) -> tuple[set[_Position], set[_Position]]:
        """The rows that meet on one weekday and have no date, in a list in which others have one.

        The first set lacks dates that are written only in the first row of their day. The second set may be weekly
        classes, but is a minority among single meetings.
        """
        same_day = set[_Position]()
        other_day = set[_Position]()
        previous_date = None
        dated_count = 0
        weeks = self._table.column_indexes(WEEKS)
        are_dates_needed = self._has_first_day or self._needs_first_day
        for row in self._table.rows if are_dates_needed and self._dates.has_date_per_row else ():
            hours = self._cached_hours_or_error(row)
            if self._dates.cells(row):
                previous_date = self._dates.single_date(row)
                dated_count = dated_count + 1
            elif not isinstance(hours, TimeParseError) and not any(cell_at(row, index) for index in weeks):
                days = weekdays_of(hours)
                if previous_date is not None and days == {real_weekday(previous_date)}:
                    same_day.add((row.sheet, row.line))
                else:
                    other_day.add((row.sheet, row.line))
        if len(same_day) > len(other_day):
            return same_day, other_day
        undated_rows = same_day | other_day
        return set(), undated_rows if dated_count >= len(undated_rows) else set()

    def _parse_hours_or_error(self, row: Row) -> Hours | TimeParseError:
        text = self._cached_meeting_text(row)
        try:
            for cell in filter(is_serial_date, (cell_at(row, index) for index in chain(*self._time_columns))):
                raise TimeParseError("serial", cell)
            times = self._time_range_texts(row, self._day_names_by_column)
            for time in filter(is_midnight_range, times):
                raise TimeParseError("midnight_range", time)
            if any(parse_start_without_end(time) is not None for time in times):
                self._duration_minutes(row)  # reports an invalid duration
                raise TimeParseError("no_end")
            # The cells are parsed as one text, in which such a word could pass for a day of the next time.
            for time in times if self._day_names_by_column else list(filter(None, times))[:-1]:
                for word in words_after_times(time):
                    raise TimeParseError("after_time", word)
            if starts_with_time(text):
                hours = self._parse_times(text, self._weekday_of_date(row))
            else:
                hours = self._hours_on_named_days(row)
                self._check_weekday_cells(row)
            if self._needs_first_day and self._dates.is_single_day(row):
                raise TimeParseError("needs_first_day")
        except TimeParseError as error:
            return error
        return hours

    def _hours_on_named_days(self, row: Row) -> Hours:
        """Return the meeting times of a row that names its days, perhaps twice: as in `Martes` and `Ma 19-20`."""
        days = [cell for cell in cells_at(row, self._day_columns) if not is_placeholder(cell)]
        for index, day in self._day_names_by_column.items():
            if not means_no(cell := cell_at(row, index)) and not is_midnight_range(cell):
                days.append(day)
        times = ", ".join(
            filter(None, self._time_range_texts(row, dict.fromkeys(self._day_names_by_column, "")))
        ).strip()
        if not days or not self._time_parser.starts_with_days(times):
            return self._parse_times(self._cached_meeting_text(row))
        hours = self._parse_times(times)
        named_days = {day for text in days for day in self._time_parser.days_in(text)}
        if named_days != weekdays_of(hours):
            raise TimeParseError("other_days", " ".join(days), times)
        return hours

    def _check_weekday_cells(self, row: Row) -> None:
        """Raise `TimeParseError` if the times in a weekday's column name another day."""
        for index, day in self._day_names_by_column.items():
            cell = cell_at(row, index)
            if self._has_time(cell) and any(map(str.isalpha, cell)) and not is_midnight_range(cell):
                days = tuple(self._time_parser.days_in(day))
                if weekdays_of(self._parse_times(self._add_end_time(cell, row), days)) != set(days):
                    raise TimeParseError("other_days", self._weekday_titles[index], cell)

    def _has_only_noon(self, row: Row) -> bool:
        """Return whether a row's only time is the word `noon`."""
        cells = " ".join(cell_at(row, index) for index in (*chain(*self._time_columns), *self._day_names_by_column))
        return mentions_time(cells) and not any(map(str.isdigit, cells))

    def _find_unreadable_time(self, row: Row) -> str:
        """Return the text of a cell that should hold a time, but has neither one nor a remark such as `TBA`."""
        # Beside a column of times, the columns of weekdays hold marks.
        for index in chain(*self._time_columns) if self._time_columns else self._day_names_by_column:
            cell = cell_at(row, index)
            is_mark = not self._time_columns and len(cell) <= _MARK_CHARS_MAX
            is_repeated_header = cell == self._column_titles[index]
            if not (mentions_time(cell) or means_no_time(cell) or is_mark or is_repeated_header):
                return cell
        return ""

    def _weekday_of_date(self, row: Row) -> tuple[int, ...]:
        """Return the weekday of a row's date, or () if the table has no dates."""
        if not self._dates.indexes:
            return ()
        if not self._has_first_day:
            raise TimeParseError("needs_first_day")
        dates = self._dates.dates(row)
        if len(dates) > 1:
            raise TimeParseError("dates_without_day")
        if not dates and self._dates.has_date_per_row:
            raise TimeParseError("missing_date")
        return tuple(map(real_weekday, dates))

    def _original_text(self, row: Row) -> str:
        """Return the original text of a row's meeting times, or an empty string if it has none."""
        text = self._meeting_text(row, self._weekday_titles)
        return text if mentions_time(text) else ""

    def _meeting_text(self, row: Row, weekdays: Mapping[int, str]) -> str:
        days = [cell_at(row, index) for index in self._day_columns]
        marked_days = []
        for index, day in weekdays.items():
            cell = cell_at(row, index)
            if not means_no(cell) and not self._has_time(cell):
                marked_days.append(day)
        if marked_days:
            days.append(" ".join(marked_days))
        pairs = zip_longest(days, self._time_range_texts(row, weekdays), fillvalue="")
        # Beside a row's other meetings, `TBA` without times is no day.
        texts = [f"{day} {times}".strip() for day, times in pairs if times or not is_undecided(day)]
        return ", ".join(filter(None, texts))

    def _time_range_texts(self, row: Row, weekdays: Mapping[int, str]) -> Sequence[str]:
        """Return the text of each of a row's time ranges."""
        times = []
        for position, indexes in enumerate(self._time_columns):
            cells = [_cell_text_without_date(row, index) for index in indexes]
            if self._is_placeholder(row, position, cells):
                self._has_placeholders = True
                times.append("")
            elif len(cells) > 1 and cells[1]:
                times.append(f"{cells[0]}-{cells[1]}" if cells[0] or mentions_time(cells[1]) else cells[1])
            else:
                times.append(self._add_end_time(cells[0], row))
        for index, day in weekdays.items():
            cell = cell_at(row, index)
            if is_midnight_range(cell):  # the section does not meet on that day
                self._has_placeholders = True
            elif self._has_time(cell) and not means_no(cell):
                times.append(f"{day} {self._add_end_time(cell, row)}")
        return times

    def _is_placeholder(self, row: Row, position: int, cells: Sequence[str]) -> bool:
        """Return whether one of a row's time ranges only fills its cells, as `00:00` does for a thesis."""
        if not is_midnight_range("-".join(cells)):
            is_start_alone = len(cells) == 1 and self._duration_columns and is_midnight_range(f"{cells[0]}-0")
            if not (is_start_alone and means_no(cell_at(row, self._duration_columns[0]))):
                return False
        # If each range has its own column of days, the row's other meetings do not count.
        has_own_days = len(self._day_columns) == len(self._time_columns)
        day_columns = self._day_columns[position : position + 1] if has_own_days else self._day_columns
        words = " ".join(WORD.findall(MIDNIGHT.sub(" ", " ".join(cells))))
        has_days = not all(map(means_no_time, (words, *cells_at(row, day_columns))))
        has_marks = not all(means_no(cell_at(row, index)) for index in self._day_names_by_column)
        return not (has_days or has_marks or self._dates.is_single_day(row))

    def _has_time(self, weekday_cell: str) -> bool:
        """Return whether a weekday's cell has a time. Beside a column of times, `1` is a mark."""
        return mentions_time(weekday_cell) and not (weekday_cell == "1" and self._time_columns)

    def _add_end_time(self, text: str, row: Row) -> str:
        """Add the end to a start that has none, if the meeting's duration is known."""
        if (start := parse_start_without_end(text)) is not None:
            self.lacks_ends = True
            with suppress(TimeParseError):
                if minutes := self._duration_minutes(row):
                    return f"{text}-{format_time_of_day(start + minutes)}"
        return text

    def _duration_minutes(self, row: Row) -> int | None:
        for index in self._duration_columns:
            if not is_placeholder(cell := cell_at(row, index)):
                return parse_duration_minutes(cell, self._column_titles[index])
        return self._default_duration


def weekdays_of(hours: Hours) -> set[int]:
    return {start // SLOTS_A_DAY for start, _ in meetings(hours)}


def _time_columns(table: DetectedTable) -> Sequence[tuple[int, ...]]:
    """Return the columns of each time range: one for the whole range or for a start alone, or a start and an end."""
    ranges = table.column_indexes(HOURS)
    starts = table.column_indexes(FROM)
    ends = table.column_indexes(UNTIL)
    if len(ranges) == len(ends) == 1 and not starts and _has_start_times(table, ranges[0]):
        return [(ranges[0], ends[0])]  # titled `Time` and `End`
    if ranges:
        return [(index,) for index in ranges]
    if ends:
        return list(zip(starts, ends, strict=False))
    return [(index,) for index in starts if _has_start_times(table, index)]


def _has_start_times(table: DetectedTable, index: int) -> bool:
    cells = table.distinct_cells(index)
    return are_mostly_start_times([split_date_and_time(cell)[1] or cell for cell in cells]) or any(
        map(is_serial_date, cells)
    )


def _cell_text_without_date(row: Row, index: int) -> str:
    """Return a cell's text without the date that may precede its time."""
    cell = cell_at(row, index)
    return split_date_and_time(cell)[1] or cell


def _weekday_names(columns: Mapping[int, Column]) -> Mapping[int, str]:
    """Return the day name to parse for each weekday column.

    Titles that were only matched one by one are kept, so that the parser reports them if they are ambiguous together.
    """
    if all(field_for_title(column.title, SECTIONS) == column.field for column in columns.values()):
        return {index: _weekday_in_title(column) for index, column in columns.items()}
    return {index: column.field for index, column in columns.items()}


def _weekday_in_title(column: Column) -> str:
    return next(word for word in words_in(column.title) if field_for_title(word, SECTIONS) == column.field)
