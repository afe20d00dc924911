"""Find the columns that add to a request without identifying it: details, rooms, ids and further enrollments.

Rows are grouped, and transaction ids derived, as if these columns were ignored. Earlier releases did ignore them, and a
list that they imported must still yield the same sections.
"""

import re
from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from ops.lists.ambiguous_columns import is_building_title, is_place_title, is_room_title
from ops.lists.request_rows import (
    ACCOUNTS,
    CONTACT,
    CROSS_LISTING,
    DETAIL,
    DETAIL_PREFIX,
    DURATION,
    EXAM_WORDS,
    EXTRA_FIELDS,
    GROUP,
    INSTRUCTOR,
    NOTE,
    PROGRAM,
    ROW_ID,
    SECTIONS,
    STUDENTS_WORDS,
    TITLE,
)
from ops.lists.tables.cells import parse_whole_number
from ops.lists.tables.columns import (
    BUILDING,
    DAYS,
    HOURS,
    IGNORED,
    ROOM,
    SEATS,
    SEATS_WORDS,
    UNUSED_OR_STATUS,
    Column,
    field_for_title,
)
from ops.lists.tables.table_detection import DetectedTable
from ops.times.durations import HOUR_WORDS, MINUTE_WORDS
from ops.words import word_set, words_in
from projections.rooms.domain.department_names import is_department_title

ENROLLMENT_WORDS: Final = word_set(f"{STUDENTS_WORDS} enrolled enrollment enrolment enroll enrl registered")
LIMIT_WORDS: Final = word_set("max maximum maximo maxima limit limite cap cupo cupos vagas")
_CAPACITY_WORDS: Final = word_set(SEATS_WORDS) - LIMIT_WORDS

_TITLES: Final = {
    TITLE: ("title titulo titel titre titolo", f"course section class long short curso asignatura {EXAM_WORDS}"),
    INSTRUCTOR: (
        "instructor instructors teacher teachers lecturer lecturers professor profesor profesores docente docentes "
        "dozent enseignant",
        "name names primary nombre 1 2 3",
    ),
    ACCOUNTS: ("accounts", ""),  # never `Email`: an unchanged nightly import must not begin to log addresses
    CONTACT: ("contact contacto", ""),
    NOTE: ("note notes notas observaciones", ""),
    DURATION: (
        f"duration length duracion duracao dauer duree durata {MINUTE_WORDS}",
        f"in en {HOUR_WORDS} {EXAM_WORDS}",
    ),
    ROW_ID: ("id", ""),
    ROOM: (
        "room classroom hall venue location aula salon sala raum salle",
        "id code name number no nr numero nombre codigo assigned asignado asignada atribuida a meeting lecture class "
        f"building bldg and {EXAM_WORDS}",
    ),
    BUILDING: ("building bldg edificio bloque predio gebaude", "id code name nombre codigo"),
    SEATS: (
        " ".join((*ENROLLMENT_WORDS, *LIMIT_WORDS, *_CAPACITY_WORDS, "actual", "act")),
        "current total tot expected number no num numero class section",
    ),
}
"""For each field, the words of which a title needs one, and the other words that it may have."""

_TITLE_WORDS: Final = {field: (word_set(names), word_set(others)) for field, (names, others) in _TITLES.items()}
_CROSS_LISTING: Final = re.compile(
    r"\b(?:(?:x|cross) ?li?st\w*|xl\b|(?:taught|meets|combined) with|(?:junto|dictad[oa]) con)"
)
_COUNT: Final = re.compile(r"-?\d{1,3}")
_FILLERS: Final = word_set("of the s de del la da do")


def extra_field_for_title(title: str) -> str | None:
    """Return the extra field that a column title plainly names, or None."""
    if title.startswith(DETAIL_PREFIX) or is_department_title(title):
        return DETAIL
    words = set(words_in(title)) - _FILLERS
    for field, (names, others) in _TITLE_WORDS.items():
        if words & names and words <= names | others:
            return field
    return None


def mark_named_extra_columns(table: DetectedTable) -> DetectedTable:
    """Set aside the extra columns among those that the user named, and those that the user chose to ignore."""
    extras = {index: table.columns[index].field for index in table.column_indexes(*EXTRA_FIELDS)}
    extras |= dict.fromkeys(table.chosen_indexes.intersection(table.column_indexes(IGNORED)), IGNORED)
    extras |= dict.fromkeys(table.column_indexes(SEATS)[1:], SEATS)
    columns = [
        Column(column.title, IGNORED) if index in extras else column for index, column in enumerate(table.columns)
    ]
    return replace(table, columns=columns, extra_fields=extras)


def detect_extra_columns(table: DetectedTable, *, has_hours: bool, lacks_ends: bool) -> DetectedTable:
    """Recognize extra columns among the ignored ones by their titles."""
    titles = {index: table.columns[index].title for index in table.column_indexes(IGNORED)}
    fields = {index: extra_field_for_title(title) for index, title in titles.items()}
    fields |= {index: table.extra_fields.get(index) for index in table.fixed_roles}
    names_rooms = ROOM in fields.values()
    has_plain_room = any(field == ROOM and not is_place_title(titles[index]) for index, field in fields.items())
    for index, title in titles.items():
        names_times = any(field_for_title(word, SECTIONS) in (HOURS, DAYS) for word in words_in(title))
        if fields[index] or index in table.fixed_roles or names_times:
            continue
        if _links_sections(table, index):
            fields[index] = CROSS_LISTING
        elif is_room_title(title) and (is_place_title(title) or not has_plain_room):
            fields[index] = ROOM
        elif is_building_title(title):
            fields[index] = BUILDING
    places = [index for index, field in fields.items() if field == ROOM and is_place_title(titles[index])]
    if len(places) < list(fields.values()).count(ROOM):
        fields |= dict.fromkeys(places, BUILDING)
    extras = dict(table.extra_fields)
    for index, field in fields.items():
        if field in (ROOM, BUILDING, CROSS_LISTING) and not has_hours:
            continue
        if field == SEATS and not _is_extra_enrollment_column(table, index, names_rooms=names_rooms):
            continue
        if field == DURATION and not lacks_ends:
            continue
        if field in (TITLE, ROW_ID, DURATION) and field in extras.values():
            continue
        if field is not None:
            extras.setdefault(index, field)
    return replace(table, extra_fields=extras)


def place_columns(table: DetectedTable) -> tuple[Sequence[int], Sequence[int]]:
    """Return the columns of rooms and of buildings, which tell a repeated row from a parallel class."""
    rooms = table.extra_column_indexes(ROOM)
    buildings = table.extra_column_indexes(BUILDING)
    # Earlier releases compared rooms despite a `-`. Otherwise their lists' repeated rows would now get a second room.
    titles = {
        index: table.columns[index].title
        for index in (() if rooms else table.column_indexes(IGNORED))
        if table.fixed_roles.get(index) in (None, UNUSED_OR_STATUS)
    }
    rooms = rooms or [index for index, title in titles.items() if extra_field_for_title(title) == ROOM]
    return rooms, buildings or [index for index, title in titles.items() if is_building_title(title)]


def _links_sections(table: DetectedTable, index: int) -> bool:
    """Return whether a column names cross-listed sections or their code, unlike the counts `XL Cap` and `XL Rem`."""
    subject, matches = _CROSS_LISTING.subn("", " ".join(words_in(table.columns[index].title)))
    if not matches or extra_field_for_title(subject) not in (None, ROW_ID):
        return False
    names_code = not subject or field_for_title(subject, SECTIONS) in (GROUP, PROGRAM, IGNORED)
    cells = table.distinct_cells(index)
    return names_code or 2 * sum(bool(_COUNT.fullmatch(cell)) for cell in cells) <= len(cells)


def _is_extra_enrollment_column(table: DetectedTable, index: int, *, names_rooms: bool) -> bool:
    if table.column_index(SEATS) is None:
        return False
    words = set(words_in(table.columns[index].title))
    if names_rooms and words & _CAPACITY_WORDS and not words & ENROLLMENT_WORDS:
        return False  # the size of the room that the row names
    return any(parse_whole_number(cell) is not None for cell in table.distinct_cells(index))
