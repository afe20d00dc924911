"""Resolve the columns of a request file whose meaning depends on their cells, their neighbors or the options."""

import re
from collections.abc import Sequence
from typing import Final

from ops.diagnostic import Diagnostic
from ops.lists.faculty_lookup import FacultyResolver
from ops.lists.request_rows import ACCOUNTS, CRN, PROGRAM, SECTIONS, WEEKS
from ops.lists.tables.cells import parse_whole_number
from ops.lists.tables.columns import (
    ADDED,
    DAYS,
    FACULTY,
    FROM,
    HOURS,
    IGNORED,
    LABELS_WORDS,
    SEATS,
    SEATS_WORDS,
    SUGGESTED,
    UNTIL,
    Column,
    field_for_title,
    has_row_numbers,
    stated_cells,
    truncate_for_message,
)
from ops.lists.tables.table_detection import DetectedTable
from ops.words import word_set, words_in

_SUBJECT_WORDS: Final = word_set("subj subject dept department prefix materia")
_SUBJECT_CODE: Final = re.compile(r"[A-Z][A-Z &/-]{0,7}|[A-Za-z]{2,4}")
_COURSE_NUMBER: Final = re.compile(r"\d{3,4}[A-Z]{0,2}")
_COURSE_NUMBER_TITLES: Final = frozenset(
    ("#", "no", "num", "numb", "nr", "numero", "n", "nº", "crs", "crs no", "crs num", "crs nbr", "cat", "cat no",
     "cat nbr", "course id", "crse id", "crse numb")
)  # fmt: skip
_CRN_TITLES: Final = frozenset(("comp numb", "call number", "call no", "course reference number", "section id"))
_COLLEGE_TITLES: Final = frozenset(("college", "coll", "coll code", "college code", "college name"))
_ID_TITLES: Final = frozenset(("#", "id", "no", "n", "nr", "num", "numero", "item"))
_PLACE_WORDS: Final = word_set("hall venue location")
_ROOM_WORDS: Final = _PLACE_WORDS | word_set("room rooms classroom aula salon sala raum salle")
_ROOM_FACTS: Final = word_set(f"{SEATS_WORDS} {LABELS_WORDS} date data fecha dia hora tipo type")
_BUILDING_WORDS: Final = word_set("building bldg edificio predio gebaude campus sede")
_MEETING_WORDS: Final = (
    _ROOM_WORDS
    | _BUILDING_WORDS
    | word_set(
        "date dates fecha fechas data datum notes observaciones instructor "
        "instructors teacher lecturer professor profesor docente dozent enseignant faculty"
    )
)
"""Title words of columns in which the meetings of one section normally differ."""


def _normalized_title(column: Column) -> str:
    return " ".join(words_in(column.title)) or column.title


def _ignored_columns(table: DetectedTable, titles: frozenset[str]) -> list[int]:
    return [index for index in table.column_indexes(IGNORED) if _normalized_title(table.columns[index]) in titles]


def _filled_cells(table: DetectedTable, index: int) -> list[str]:
    return list(stated_cells(table.rows, index))


def detect_course_number_columns(table: DetectedTable) -> DetectedTable:
    """Recognize course numbers and registration numbers under the titles of student information systems.

    A title such as `#` usually numbers the rows, so it counts only if another column has subject codes (`BIOL`).
    """
    for subject in [index for index in table.column_indexes(PROGRAM, IGNORED) if _has_subject_codes(table, index)][:1]:
        candidates = sorted(_ignored_columns(table, _COURSE_NUMBER_TITLES), key=lambda index: index != subject + 1)
        for number in [index for index in candidates if _has_course_numbers(table, index, subject)][:1]:
            for index in table.column_indexes(PROGRAM):  # titles stand in only for missing course numbers
                if _normalized_title(table.columns[index]) in SECTIONS.key_titles:
                    table = table.with_detected_field(index, IGNORED)
            table = table.with_detected_field(subject, PROGRAM).with_detected_field(number, PROGRAM)
    if table.column_index(CRN) is None:
        for index in _ignored_columns(table, _CRN_TITLES)[:1]:
            table = table.with_detected_field(index, CRN)
    return table


def _has_subject_codes(table: DetectedTable, index: int) -> bool:
    if _SUBJECT_WORDS.isdisjoint(words_in(table.columns[index].title)):
        return False
    cells = _filled_cells(table, index)
    return 2 * sum(_SUBJECT_CODE.fullmatch(cell) is not None for cell in cells) > len(cells)


def _has_course_numbers(table: DetectedTable, index: int, subject: int) -> bool:
    """Return whether a column has course numbers. Unless it directly follows the subject, it must look the part."""
    cells = _filled_cells(table, index)
    if not cells or cells == [str(number) for number in range(1, len(table.rows) + 1)]:
        return False
    if index == subject + 1:
        return True
    numbers = list(map(parse_whole_number, cells))
    is_counter = numbers[0] is not None and numbers == list(range(numbers[0], numbers[0] + len(numbers)))
    is_named = set(table.column_indexes(PROGRAM)) > {subject}
    return not is_counter and not is_named and all(map(_COURSE_NUMBER.fullmatch, cells))


def choose_faculty_column(
    table: DetectedTable, faculties: FacultyResolver, *, has_default: bool, is_explicit: bool
) -> DetectedTable:
    """Decide which column names the faculty, if any.

    In many countries a *Faculty* column lists teachers, so it is ignored if it names no faculty and there is a default
    faculty (`has_default`). *College* is used only if nothing else names the faculty. Columns that the user specified
    (`is_explicit`) are never changed.
    """

    def has_faculty_names(index: int) -> bool:
        return any(faculties.find_id(cell) is not None for cell in set(_filled_cells(table, index)))

    index = table.column_index(FACULTY)
    if index is not None and has_faculty_names(index):
        return table
    if index is not None and has_default and not _filled_cells(table, index):  # every row gets the default
        return table
    is_explicit = is_explicit or index in table.fixed_roles
    if not is_explicit and not has_default:
        colleges = [other for other in _ignored_columns(table, _COLLEGE_TITLES) if other not in table.fixed_roles]
        colleges.sort(key=has_faculty_names, reverse=True)
        sheets = {row.sheet or "" for row in table.rows}
        has_sheets = any(faculties.find_id(sheet) is not None for sheet in sheets)
        if colleges and (index is not None or not has_sheets):
            table = table if index is None else table.with_field(index, IGNORED)
            index = colleges[0]
            table = table.with_field(index, FACULTY)
    if index is None or has_faculty_names(index):
        return table
    title = truncate_for_message(table.columns[index].title) or str(index + 1)
    if has_default and not is_explicit:
        return table.with_field(index, IGNORED).with_note(Diagnostic("teachers", (title,)))
    return table.with_note(Diagnostic("no_known_faculty", (title,)))


def id_columns(table: DetectedTable) -> Sequence[int]:
    """Return the ignored columns whose titles say that they number the records."""
    return _ignored_columns(table, _ID_TITLES)


def is_room_title(title: str) -> bool:
    """Return whether a title ends in a word for a room, and is no fact about one, such as `Capacidad del salón`."""
    words = words_in(title)
    return bool(words) and words[-1] in _ROOM_WORDS and _ROOM_FACTS.isdisjoint(words)


def is_place_title(title: str) -> bool:
    """Return whether a title, such as `Location`, may denote a building or campus as well as a room."""
    return not _PLACE_WORDS.isdisjoint(words_in(title))


def is_building_title(title: str) -> bool:
    return not _BUILDING_WORDS.isdisjoint(words_in(title))


def descriptive_columns(table: DetectedTable, *, includes_added: bool = False) -> Sequence[int]:
    """Return the ignored columns that can tell rows apart: all except those that merely number the rows."""
    ids = id_columns(table)
    rows = [row for row in table.rows if row.sheet == table.rows[0].sheet]  # each sheet may count from 1
    indexes = []
    for index in table.column_indexes(IGNORED):
        may_number_rows = index in ids or not table.columns[index].title
        if may_number_rows and has_row_numbers(rows, index, instead=()):
            continue
        if includes_added or table.fixed_roles.get(index) != SUGGESTED + ADDED:
            indexes.append(index)
    return indexes


def possible_course_columns(table: DetectedTable) -> Sequence[int]:
    """Return the ignored columns that might identify a course."""
    indexes = []
    for index in descriptive_columns(table, includes_added=True):
        title = table.columns[index].title
        describes_meeting = not _MEETING_WORDS.isdisjoint(words_in(title))
        holds_time_or_size = field_for_title(title, SECTIONS) in (WEEKS, HOURS, FROM, UNTIL, SEATS)
        if not (describes_meeting or holds_time_or_size or index in table.extra_column_indexes(ACCOUNTS)):
            indexes.append(index)
    return indexes


def find_days_column_without_times(table: DetectedTable) -> int | None:
    """Return a filled days column in a table that has no meeting times, or None."""
    return next((index for index in table.column_indexes(DAYS) if _filled_cells(table, index)), None)
