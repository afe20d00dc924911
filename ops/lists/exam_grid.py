"""Read a grid: the table that gives the classes of each weekday and start their exam, or a make-up day."""

import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from datetime import date
from typing import Final, NamedTuple

from ops.diagnostic import Diagnostic
from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.files.tables import DecodedFile, Row, Table
from ops.lists.files.workbook import HEADER_ROWS_MAX
from ops.lists.tables.columns import cell_at, truncate_for_message
from ops.times.date_parser import DateParser
from ops.times.time_parser import EARLIEST, MeetingTimeParser, is_time, parse_start_without_end
from ops.times.weekdays import TimeParseError
from ops.words import words_in
from projections.rooms.domain.meeting_times import SLOT_MINUTES, meetings
from projections.rooms.domain.term_calendar import TermCalendar

GRID_ROWS_MAX: Final = 500

_DAYS, _FROM, _DATE, _START, _END, _TIME, _EXAM_DAY = "days", "from", "date", "start", "end", "time", "exam_day"
_DAY_WORDS: Final = frozenset(("day", "days", "weekday", "weekdays", "pattern", "dia", "dias"))
_DATE_WORDS: Final = frozenset(("date", "fecha"))
_FROM_WORDS: Final = frozenset(("from", "desde"))
_START_WORDS: Final = frozenset(("start", "starts", "begin", "begins", "inicio", "comienzo", "empieza"))
_END_WORDS: Final = frozenset(("end", "ends", "until", "fin", "hasta", "termino", "termina"))
_TIME_WORDS: Final = frozenset(("time", "times", "hour", "hours", "hora", "horas", "horario"))
_CLASS_WORDS: Final = frozenset(("class", "classes", "course", "meeting", "meets", "clase", "clases", "curso"))
_EXAM_WORDS: Final = frozenset(("exam", "exams", "examination", "final", "examen", "examenes"))
_COURSE_TITLES: Final = frozenset(
    ("course", "subject", "section", "crn", "curso", "asignatura", "materia", "grupo", "seccion", "nrc")
)
_PATTERN_SEPARATOR: Final = re.compile(r"[,;]|\bor?\b", re.IGNORECASE)
_MINUTES_A_DAY: Final = 24 * 60


class GridRow(NamedTuple):
    """The classes that meet on `weekdays` (0 for Monday) from `earliest_start` on have their exam on `day`.

    Times are in minutes since midnight. `exam_time` is None in the row of a make-up day, which repeats the meetings of
    `missed_day` if it has one.
    """

    line: int
    weekdays: frozenset[int]
    earliest_start: int
    day: date
    exam_time: tuple[int, int] | None
    missed_day: date | None = None


class ClassGrid(NamedTuple):
    """The rows of an exam grid, or the only row of a make-up day. `notes` name the lines that were skipped."""

    rows: Sequence[GridRow]
    notes: Sequence[Diagnostic] = ()
    file_sha256: str = ""

    @property
    def is_make_up(self) -> bool:
        return self.rows[0].exam_time is None

    @property
    def missed_day(self) -> date | None:
        return self.rows[0].missed_day

    def rows_for(self, weekdays: frozenset[int], start: int) -> list[GridRow]:
        """Return the row of an exam for a class. There are several if the grid is ambiguous.

        A class takes the row that has its first weekday, and the latest `earliest_start` that is not after its own.
        """
        rows = [row for row in self.rows if min(weekdays) in row.weekdays and row.earliest_start <= start]
        latest_start = max((row.earliest_start for row in rows), default=0)
        rows = [row for row in rows if row.earliest_start == latest_start]
        # Grids often have rows for both `M 17:00` and `MW 17:00`.
        with_same_days = [row for row in rows if row.weekdays == weekdays]
        with_all_days = [row for row in rows if row.weekdays >= weekdays]
        by_exam = {(row.day, row.exam_time): row for row in with_same_days or with_all_days or rows}
        return list(by_exam.values())


def read_grid(source: DecodedFile, calendar: TermCalendar) -> ClassGrid:
    """Read the grid in a file. Raises InvalidImportFile for the first fault, because each row affects many classes."""
    titles, columns, table_rows = _find_grid(source)
    if len(table_rows) > GRID_ROWS_MAX:
        raise _error("too_long", str(GRID_ROWS_MAX))
    captions = list(filter(_is_caption, table_rows))
    table_rows = [row for row in table_rows if row not in captions and _read_titles(row) != titles]
    if not table_rows:
        raise _error("grid_empty")
    parser = _GridRowParser(table_rows, columns, titles, calendar)
    rows = list(map(parser.parse, table_rows))
    _check_rows_agree(rows)
    notes = [Diagnostic("grid_caption", lines=tuple(row.line for row in captions))] if captions else []
    return ClassGrid(rows, [*source.notes, *notes], source.sha256)


def has_grid_header(source: DecodedFile) -> bool:
    """Return whether a file has the titles of a grid, and so is no list of courses."""
    try:
        _find_grid(source)
    except InvalidImportFile:
        return False
    return True


def _error(code: str, *values: str, lines: Sequence[int] = ()) -> InvalidImportFile:
    return InvalidImportFile(Diagnostic(code, tuple(map(truncate_for_message, values)), tuple(lines)))


def _is_caption(row: Row) -> bool:
    """A caption or a footnote has one text, which a workbook repeats in its merged cells."""
    return len({cell.strip() for cell in row.cells} - {""}) == 1


def _read_titles(row: Row) -> list[str]:
    return [cell_at(row, index) for index in range(len(row.cells))]


def _find_grid(source: DecodedFile) -> tuple[list[str], dict[str, int], Sequence[Row]]:
    """Return the titles, the column of each role, and the rows below the header."""
    found = []
    for table in source.tables:
        if (index := _find_header(table)) is not None:
            found.append((table, index))
    if not found:
        raise _error("grid_no_header")
    sheets = [table.sheet for table, _ in found if table.sheet is not None]
    if len(sheets) > 1:
        raise _error("grid_sheets", ", ".join(sheets))
    table, index = max(found, key=lambda pair: pair[0].regular_row_count)
    titles = _read_titles(table.rows[index])
    # A list of exams also has days and dates, but each of its rows is for one course only.
    for title in titles:
        if _role_of_title(title) is None and not _COURSE_TITLES.isdisjoint(words_in(title)):
            raise _error("grid_names_courses", title)
    return titles, _assign_roles(titles), table.rows[index + 1 :]


def _find_header(table: Table) -> int | None:
    for index, row in enumerate(table.rows[:HEADER_ROWS_MAX]):
        roles = set(map(_role_of_title, row.cells))
        if _DAYS in roles and not roles.isdisjoint((_DATE, _EXAM_DAY)):
            return index
    return None


def _role_of_title(title: str) -> str | None:
    words = set(words_in(title))
    is_about_exam = bool(words & _EXAM_WORDS)
    is_about_class = bool(words & _CLASS_WORDS) and not is_about_exam
    if words & _DATE_WORDS:
        return _DATE
    if words & _DAY_WORDS:
        return _EXAM_DAY if is_about_exam else _DAYS
    if words & _END_WORDS or words == {"to"}:
        return None if is_about_class else _END
    if words & _FROM_WORDS:
        return _START if is_about_exam else _FROM
    if words & _START_WORDS:
        return _FROM if is_about_class else _START
    if words & _TIME_WORDS:
        if is_about_exam:
            return _START
        return _FROM if is_about_class else _TIME
    return None


def _assign_roles(titles: Sequence[str]) -> dict[str, int]:
    roles = list(map(_role_of_title, titles))
    # These titles take the role that no clearer title has.
    substitutes = {_TIME: _FROM if _START in roles else _START, _EXAM_DAY: None if _DATE in roles else _DATE}
    columns: dict[str, int] = {}
    for index, role in enumerate(roles):
        if role is None or (role := substitutes.get(role, role)) is None:
            continue
        if role in columns:
            raise _error("grid_repeated_column", titles[columns[role]], titles[index])
        columns[role] = index
    return columns


class _GridRowParser:
    """Parses the rows of a grid, using all of them to resolve ambiguous days, dates and times."""

    def __init__(
        self, rows: Sequence[Row], columns: Mapping[str, int], titles: Sequence[str], calendar: TermCalendar
    ) -> None:
        self._columns = columns
        self._calendar = calendar
        # The parser learns the language of the days from the text before each time range.
        day_texts = [f"{pattern} 9-10" for row in rows for pattern in self._day_patterns(row)]
        self._day_parser = MeetingTimeParser(day_texts, titles)
        self._time_parser = MeetingTimeParser(map(self._exam_time_text, rows), titles)
        dates = [self._cell(row, _DATE) for row in rows]
        dates += [self._cell(row, _DAYS) for row in rows if self._names_missed_day(row)]
        self._date_parser = _choose_date_parser(dates, calendar)

    def parse(self, row: Row) -> GridRow:
        try:
            if self._names_missed_day(row):
                return self._parse_missed_day_row(row)
            weekdays = self._weekdays(row)
            return GridRow(row.line, weekdays, self._earliest_start(row), self._day(row, _DATE), self._exam_time(row))
        except TimeParseError as error:
            raise InvalidImportFile(error.diagnostic._replace(lines=(row.line,))) from None

    def _cell(self, row: Row, role: str) -> str:
        return truncate_for_message(cell_at(row, self._columns[role])) if role in self._columns else ""

    def _names_missed_day(self, row: Row) -> bool:
        return any(map(str.isdigit, self._cell(row, _DAYS))) and not self._exam_time_text(row)

    def _parse_missed_day_row(self, row: Row) -> GridRow:
        missed_day = self._day(row, _DAYS)
        weekdays = frozenset((self._calendar.stored_weekday(missed_day),))
        return GridRow(row.line, weekdays, self._earliest_start(row), self._day(row, _DATE), None, missed_day)

    def _weekdays(self, row: Row) -> frozenset[int]:
        cell = self._cell(row, _DAYS)
        weekdays = set[int]()
        if not any(map(str.isdigit, cell)):
            for pattern in self._day_patterns(row):
                weekdays.update(self._day_parser.days_in(pattern))
        if not weekdays:
            raise TimeParseError("grid_days", cell)
        return frozenset(weekdays)

    def _day_patterns(self, row: Row) -> list[str]:
        """A row may be for several patterns, as in `MWF, MW or WF`."""
        return [pattern for pattern in _PATTERN_SEPARATOR.split(self._cell(row, _DAYS)) if pattern.strip()]

    def _earliest_start(self, row: Row) -> int:
        if not (cell := self._cell(row, _FROM)):
            return 0
        if not is_time(cell):  # the hours of a class, such as `1:10-2:00 pm`
            return self._parse_range(cell, "grid_from")[0]
        start = parse_start_without_end(_with_minutes(cell))
        if start is None or start >= _MINUTES_A_DAY:
            raise TimeParseError("grid_from", cell)
        if 0 < start < EARLIEST:
            raise TimeParseError("grid_from_at_night", cell)
        return start - start % SLOT_MINUTES  # as the start of a class is stored

    def _day(self, row: Row, role: str) -> date:
        if not (cell := self._cell(row, role)):
            raise TimeParseError("grid_no_date")
        day = self._date_parser.read(cell)
        if day not in self._calendar:
            raise TimeParseError("grid_outside_term", str(day), str(self._calendar.first), str(self._calendar.last))
        return day

    def _exam_time_text(self, row: Row) -> str:
        return "-".join(filter(None, (self._cell(row, _START), self._cell(row, _END))))

    def _exam_time(self, row: Row) -> tuple[int, int] | None:
        text = self._exam_time_text(row)
        return self._parse_range(text, "grid_exam_time") if text else None

    def _parse_range(self, text: str, error_code: str) -> tuple[int, int]:
        try:
            ranges = list(meetings(self._time_parser.read(text, days=(0,))))
        except TimeParseError as error:
            if error.diagnostic.code != "no_hours_there":  # that message asks for a weekday too
                raise
            ranges = []
        if len(ranges) != 1 or ranges[0][1] * SLOT_MINUTES > _MINUTES_A_DAY:
            raise TimeParseError(error_code, text)
        start, end = ranges[0]
        return start * SLOT_MINUTES, end * SLOT_MINUTES


def _with_minutes(time: str) -> str:
    """Write `8` as `8:00` and `0830` as `08:30`. In a column of starts, a plain number can only be a time."""
    if not time.isdecimal():
        return time
    return f"{time}:00" if len(time) <= 2 else f"{time[:-2]}:{time[-2:]}"


def _choose_date_parser(cells: Sequence[str], calendar: TermCalendar) -> DateParser:
    """Let the term decide the order of day and month, which a grid from 12/08 to 12/12 does not show."""
    fitting = []
    for example in ("13/1/2000", "1/13/2000"):
        parser = DateParser([*cells, example], calendar.middle)
        with suppress(TimeParseError):
            if all(parser.read(cell) in calendar for cell in cells):
                fitting.append(parser)
    return fitting[0] if len(fitting) == 1 else DateParser(cells, calendar.middle)


def _check_rows_agree(rows: Sequence[GridRow]) -> None:
    make_up_lines = [row.line for row in rows if row.exam_time is None]
    # Each make-up day is a list of its own, so that it can be changed or undone alone.
    if make_up_lines and len(rows) > 1:
        raise _error("grid_make_up_alone", lines=make_up_lines)
    if make_up_lines and len(rows[0].weekdays) > 1:
        raise _error("grid_make_up_days", lines=make_up_lines)
    first_rows: dict[tuple[frozenset[int], int], GridRow] = {}
    for row in rows:
        first = first_rows.setdefault((row.weekdays, row.earliest_start), row)
        if (first.day, first.exam_time) != (row.day, row.exam_time):
            raise _error("grid_same_classes", lines=(first.line, row.line))
