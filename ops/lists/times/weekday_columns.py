"""Recognize a row of weekday columns as a whole, since a title such as `T` or `S` means little by itself."""

from collections.abc import Collection, Mapping
from contextlib import suppress
from dataclasses import replace
from itertools import product
from typing import Final

from es.name_validation import fold_for_search
from ops.diagnostic import Diagnostic
from ops.lists.files.diagnostics import Diagnostics, InvalidImportFile
from ops.lists.files.tables import Row
from ops.lists.request_rows import WEEKDAYS
from ops.lists.tables.cells import means_no
from ops.lists.tables.columns import DAYS, IGNORED, cell_at, cells_at
from ops.lists.tables.table_detection import DetectedTable
from ops.times.calendar_names import BUILT_IN_DAYS
from ops.times.time_parser import MeetingTimeParser, are_mostly_times, are_weekday_cells
from ops.times.weekdays import FRIDAY, MONDAY, SUNDAY, TimeParseError
from ops.words import words_in

_WEEK: Final = len(WEEKDAYS)
_NAMES: Final = {language: fold_for_search(days).split(",") for language, days in BUILT_IN_DAYS.items()}
_OTHER_ABBREVIATIONS: Final = {"weds": 2, "x": 2, "r": 3, "h": 3, "u": 6, "n": 6}
_MARKS: Final = frozenset(("x", "y", "yes", "si", "s", "sim", "ja", "oui", "true", "1", "*", "✓", "✔"))
_RUN_MIN: Final = 4
"""The number of consecutive weekdays that cannot be a coincidence."""

_WORD_CHARS_MIN: Final = 3


def map_weekday_row(table: DetectedTable) -> DetectedTable:
    """Map adjacent columns whose titles abbreviate consecutive weekdays, such as `M,T,W,TH,F,S,SU`."""
    run = _find_longest_run(table)
    others = [index for index in table.column_indexes(*WEEKDAYS) if index not in run]
    if len(run) < _RUN_MIN or any(table.columns[index].field in run.values() for index in others):
        return table
    has_days = any(are_weekday_cells(list(cells)) for cells in _filled_columns(table, DAYS))
    if has_days and all(_are_marks(table.distinct_cells(index)) for index in run):
        table = _with_warnings_of_further_days(table, run)
        run = dict.fromkeys(run, IGNORED)  # the marks usually only repeat the column of days
    columns = [column._replace(field=run.get(index, column.field)) for index, column in enumerate(table.columns)]
    if columns == list(table.columns):
        return table
    return replace(table, columns=columns, legacy_fields={index: table.columns[index].field for index in run})


def _with_warnings_of_further_days(table: DetectedTable, run: Mapping[int, str]) -> DetectedTable:
    """Return the table with a warning for each column of `run` that marks a day which the row's days lack."""
    notes = Diagnostics(table.notes)
    day_columns = table.column_indexes(DAYS)
    cells = [cell for column in _filled_columns(table, DAYS) if are_weekday_cells(list(column)) for cell in column]
    parser = MeetingTimeParser([f"{cell} 8-9" for cell in cells])
    days_of_cell = {}
    for cell in cells:
        with suppress(TimeParseError):
            days_of_cell[cell] = {WEEKDAYS[day] for day in parser.days_in(cell)}

    def names_day(row: Row, day: str) -> bool:
        return any(day in days_of_cell.get(cell, ()) for cell in cells_at(row, day_columns))

    for index, day in run.items():
        marked_rows = table.rows_with(index, _filled(table.distinct_cells(index)))
        rows = [row for row in marked_rows if not names_day(row, day)]
        if rows:
            notes.add("unused_days", table.title(index), cell_at(rows[0], index), rows=rows)
    return replace(table, notes=notes.all())


def require_whole_week(table: DetectedTable) -> None:
    """Raise `InvalidImportFile` if some weekdays have columns, and an unused column seems to be another.

    Its sections would otherwise be booked on only some of their days.
    """
    days = {index: WEEKDAYS.index(table.columns[index].field) for index in table.column_indexes(*WEEKDAYS)}
    known_indexes = list(days)
    unused = table.unused_column_indexes()
    # `M` is Monday beside `TH`, but Tuesday or Wednesday beside `JU`.
    languages = []
    for language in _NAMES:
        if all(day in _days_abbreviated_by(table.columns[index].title, [language]) for index, day in days.items()):
            languages.append(language)
    for start, step in product(known_indexes, (1, -1)):
        index = start + step
        while index in unused and index not in days:
            next_day = (days[index - step] + step) % _WEEK
            candidates = _days_abbreviated_by(table.columns[index].title, languages) - set(days.values())
            # An unknown title after `Wed` is taken for Thursday, unless that day has a column.
            is_missing_workday = next_day <= FRIDAY and next_day not in days.values()
            if next_day in candidates or (not candidates and is_missing_workday):
                candidates = {next_day}
            if not candidates or not _may_hold_meetings(table.distinct_cells(index)):
                break
            days[index] = min(candidates)
            index += step
    for index in unused if days else ():  # a working day may also stand apart from the others
        title = table.columns[index].title
        candidates = _days_abbreviated_by(title, languages) - {*days.values(), SUNDAY - 1, SUNDAY}
        is_titled_as_day = candidates and len(words_in(title)) == 1
        if index not in days and is_titled_as_day and _are_marks(table.distinct_cells(index)):
            days[index] = min(candidates)
    missed = [index for index in sorted(days) if index not in known_indexes and _filled(table.distinct_cells(index))]
    if missed:
        raise InvalidImportFile(Diagnostic("partial_week", (", ".join(map(table.title, missed)),)))


def _find_longest_run(table: DetectedTable) -> Mapping[int, str]:
    """Return the weekday of each column in the longest run that begins with a week's first day."""
    possible_days = {
        index: _days_abbreviated_by(table.columns[index].title) for index in table.column_indexes(IGNORED, *WEEKDAYS)
    }
    longest: dict[int, str] = {}
    for start, first_day in product(possible_days, (MONDAY, SUNDAY, SUNDAY - 1)):
        run = {}
        for offset in range(_WEEK):
            index, day = start + offset, (first_day + offset) % _WEEK
            if day not in possible_days.get(index, ()):
                break
            # A title such as `Monday room` does not say when a section meets.
            if len(words_in(table.columns[index].title)) > 1 and not _may_hold_meetings(table.distinct_cells(index)):
                break
            run[index] = WEEKDAYS[day]
        longest = max(longest, run, key=len)
    return longest


def _days_abbreviated_by(title: str, languages: Collection[str] = ()) -> set[int]:
    """Return the weekdays that a title may stand for. In a title such as `MON_IND`, short words do not count."""
    words = words_in(title)
    if len(words) > 1:
        words = [word for word in words if len(word) >= _WORD_CHARS_MIN]
    days = {_OTHER_ABBREVIATIONS[word] for word in words if word in _OTHER_ABBREVIATIONS}
    for word, language in product(words, languages or _NAMES):
        for day, names in enumerate(_NAMES[language]):
            if any(name.startswith(word) for name in names.split()):
                days.add(day)
    return days


def _filled_columns(table: DetectedTable, field: str) -> list[Collection[str]]:
    return [cells for cells in map(table.distinct_cells, table.column_indexes(field)) if cells]


def _filled(cells: Collection[str]) -> list[str]:
    return [cell for cell in cells if not means_no(cell)]


def _are_marks(cells: Collection[str]) -> bool:
    """Return whether a column only ticks its rows, with one mark such as `X` or the abbreviation of a day."""
    marks = set(map(fold_for_search, _filled(cells)))
    return marks <= _MARKS or (len(marks) == 1 and bool(_days_abbreviated_by(min(marks))))


def _may_hold_meetings(cells: Collection[str]) -> bool:
    return _are_marks(cells) or are_mostly_times(_filled(cells))
