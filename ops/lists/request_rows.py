"""Column definitions and the row parser for import files of room requests and of course sections.

A file of sections differs in that its rows have meeting times.
"""

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from functools import cache, partial, reduce
from itertools import islice, permutations
from typing import Final, NamedTuple

from es.name_validation import clean_text, find_name_error
from es.text_cache import text_cache
from ops.lists.faculty_lookup import FacultyResolver
from ops.lists.files.diagnostics import Diagnostics
from ops.lists.files.tables import Row
from ops.lists.list_options import ANY_FACULTY
from ops.lists.tables.cells import is_ditto_mark, parse_whole_number, split_labels
from ops.lists.tables.columns import (
    BUILDING,
    DAYS,
    FACULTY,
    FACULTY_WORDS,
    FEATURE,
    FROM,
    HOURS,
    IGNORED,
    LABELS,
    LABELS_WORDS,
    ROOM,
    SEATS,
    SEATS_WORDS,
    UNTIL,
    build_vocabulary,
    cache_by_cells,
    cell_at,
    field_for_title,
)
from ops.lists.tables.table_detection import DetectedTable
from ops.times.time_parser import NAMES
from projections.rooms.domain.catalog import SEATS_MAX
from projections.rooms.domain.limits import ROOMS_PER_REQUEST_MAX
from projections.rooms.domain.requirements import Requirements

PROGRAM, CODE, CLASSROOMS, LABS, NEEDS, PREFERENCES = "program", "code", "classrooms", "labs", "needs", "wishes"
GROUP, SHIFT = "group", "shift"
NAME_ROLES: Final = (PROGRAM, CODE, GROUP)
WEEKS, DATES = "weeks", "dates"
CRN: Final = "crn"
"""A section's registration number. It decides which rows belong together, but is not part of the request."""

DEPARTMENT: Final = "department"
"""The department becomes part of the course name if the course is only a number: `MATH` and `101`."""

TITLE, INSTRUCTOR, CONTACT, NOTE = "title", "instructor", "contact", "note"
DETAIL: Final = "detail"
"""Any other detail. It is named after its column's title, without `DETAIL_PREFIX`."""

DETAIL_PREFIX: Final = "detail:"
"""The start of a detail's column title in Aulario's exports."""

DETAIL_FIELDS: Final = (TITLE, INSTRUCTOR, CONTACT, NOTE, DETAIL)
ROW_ID, DURATION, ACCOUNTS = "id", "duration", "accounts"
CROSS_LISTING, STATUS, SKIP_FLAG = "cross_listing", "status", "skip_flag"
EXTRA_FIELDS: Final = (*DETAIL_FIELDS, ACCOUNTS, ROOM, BUILDING, ROW_ID, DURATION, CROSS_LISTING, STATUS, SKIP_FLAG)
"""The fields that do not identify a request. See `extra_columns`."""

WEEKDAYS: Final = ("monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday")
ROLES: Final = (
    PROGRAM, CODE, GROUP, CRN, FACULTY, SEATS, DAYS, HOURS, FROM, UNTIL, WEEKS, DATES, CLASSROOMS, LABS, NEEDS, FEATURE,
    PREFERENCES, *EXTRA_FIELDS, *WEEKDAYS,
)  # fmt: skip

DATE_WORDS: Final = "dates date fechas fecha datas data datum"
EXAM_WORDS: Final = "exam exams examination examen examenes exame prova prufung klausur esame"
"""Titles with these words count only in a list of exams."""

STUDENTS_WORDS: Final = (
    "students estudiantes alumnos inscritos matriculados demanda demand alunos studierende etudiants effectif inscrits "
    "studenti iscritti estudiants"
)
_SEATS: Final = f"{SEATS_WORDS} {STUDENTS_WORDS}"
_LABS: Final = "labs lab laboratories laboratorios laboratorio labore laboratoires laboratori laboratoris"
_NEEDS: Final = (
    "needs need requires requiere requisitos necesita necesidades requer braucht bedarf besoins esigenze necessitats "
    f"{LABELS_WORDS}"
)
_PREFERENCES: Final = (
    "wishes wish prefers preference preferences prefiere preferencia preferencias deseos wunsch wunsche souhaits "
    "preferenze"
)
_CODE: Final = "code codigo cod clave kurzel codice codi"
_PROGRAM: Final = (
    "program programme programa carrera course curso asignatura materia studiengang name nombre nome cours filiere "
    "matiere formation corso laurea studi insegnamento assignatura grau nom"
)
_COURSE_TITLES: Final = ("course title", "title", "long title", "short title", "course id", "titulo", "titel", "titre")
_MODULE_TITLES: Final = ("module code", "module title", "module name")

REQUEST_COLUMNS: Final = build_vocabulary(
    PROGRAM,
    ROLES,
    (IGNORED, "id section seccion secao grupo group turma date fecha notes observaciones"),
    (FACULTY, FACULTY_WORDS),
    (SEATS, _SEATS),
    (LABS, _LABS),
    (CLASSROOMS, "classrooms rooms aulas salones salas raume aula salon salles aule aules"),
    (NEEDS, _NEEDS),
    (PREFERENCES, _PREFERENCES),
    (CODE, _CODE),
    (PROGRAM, _PROGRAM),
    (IGNORED, "number numero no cantidad quantidade"),
    key_titles=_COURSE_TITLES,
    explicit_fields=EXTRA_FIELDS,
    fallback_key_titles=_MODULE_TITLES,
)
SECTIONS: Final = build_vocabulary(
    PROGRAM,
    ROLES,
    (IGNORED, f"id notes observaciones {EXAM_WORDS}"),
    (DATES, DATE_WORDS),
    *zip(WEEKDAYS, NAMES, strict=True),
    (FACULTY, FACULTY_WORDS),
    (FROM, "start starts begin begins inicio comienzo desde from beginn von entry entrada debut inizio inici"),
    (UNTIL, "end ends until hasta fin fim final ende bis departure salida saida termino fine"),
    (DAYS, "days day dias dia weekday tag tage wochentag jour jours giorno giorni dies"),
    (
        HOURS,
        "hours hour horario horarios hora horas time times schedule when cuando zeit zeiten uhrzeit heure heures "
        "horaire horaires orario orari ora ore horari hores",
    ),
    (IGNORED, "room classroom aula salon sala raum salle"),
    (SEATS, f"{_SEATS} enrolled enrollment enrolment enroll enrl"),
    (GROUP, "group section sections sec sect grupo seccion secao turma paralelo comision gruppe groupe gruppo grup"),
    (SHIFT, "turno"),
    (CRN, "crn nrc"),
    (LABS, _LABS),
    (CLASSROOMS, "classrooms rooms aulas salones salas raume salles aule aules"),
    (NEEDS, _NEEDS),
    (PREFERENCES, _PREFERENCES),
    (
        PROGRAM,
        f"{_CODE} {_PROGRAM} subject subj number nbr catalog crse unidade curricular disciplina sigla "
        "veranstaltung lehrveranstaltung modul",
    ),
    (DEPARTMENT, "department dept departamento departement dipartimento"),
    (WEEKS, "weeks week semanas semana wochen woche semaines semaine settimane settimana setmanes setmana"),
    (IGNORED, "numero no cantidad quantidade class clase meeting 1 2 3 4 5 6"),
    repeatable=(PROGRAM, HOURS, DAYS, FROM, UNTIL, DATES),
    key_titles=_COURSE_TITLES,
    explicit_fields=EXTRA_FIELDS,
    fallback_key_titles=_MODULE_TITLES,
)
"""The vocabulary of section files. A `room` column names a room rather than counting rooms."""


def is_course_code_title(title: str) -> bool:
    """Return whether a column title denotes course codes, which are prepended to the course names."""
    return field_for_title(title, REQUEST_COLUMNS) == CODE


_REORDERED_COLUMNS_MAX: Final = 4
"""Every order of a name's columns is tried, so their number must be small."""

_clean_name_part: Final = text_cache(clean_text)


class ParsedRequestRow(NamedTuple):
    """The rooms that a row requests, with the requesting faculty and program."""

    faculty_id: int
    program: str
    classrooms: int
    labs: int
    requirements: Requirements | None


class RequestRowParser:
    """Parse request rows one at a time. `notes` collects the diagnostics for skipped rows.

    `imported_programs` has the faculty id and name of each course that earlier lists requested in the term.
    """

    def __init__(
        self,
        table: DetectedTable,
        faculties: Mapping[int, str],
        faculty_id: int | None,
        imported_programs: Collection[tuple[int, str]] = (),
    ) -> None:
        self._table = table
        self._faculty_resolver = FacultyResolver(faculties)
        self._faculty_names_text = ", ".join(faculties.values())
        self._faculty_id = faculty_id
        self._faculty_by_name = cache(self._faculty_resolver.find_id)
        self.notes = Diagnostics(table.notes)
        columns = self._order_program_columns(imported_programs)
        self.program = cache_by_cells([*table.column_indexes(CODE), *columns], partial(self._program_name, columns))
        self._cached_counts = cache_by_cells(table.column_indexes(CLASSROOMS, LABS, SEATS), self._parse_counts)
        self._cached_labels = cache_by_cells(table.column_indexes(NEEDS, LABELS, PREFERENCES), self._parse_labels)
        self.unknown_faculties: Counter[str] = Counter()

    def _order_program_columns(self, imported_programs: Collection[tuple[int, str]]) -> Sequence[int]:
        """Return the columns of a name in the order of earlier lists, so that moving them renames no course."""
        table = self._table
        columns = sorted(
            table.column_indexes(PROGRAM), key=lambda index: not is_course_code_title(table.columns[index].title)
        )
        if not imported_programs or not 1 < len(columns) <= _REORDERED_COLUMNS_MAX:
            return columns
        faculty_ids = set(map(self.faculty_id, table.rows))
        names = {name for faculty_id, name in imported_programs if faculty_ids & {faculty_id, ANY_FACULTY}}

        def find_known_names(order: Sequence[int]) -> set[str]:
            return names.intersection(self._program_name(order, row) for row in table.rows)

        best_order = columns
        known_names = find_known_names(columns)
        for order in islice(permutations(columns), 1, None):
            # Another list may have another order. A row that lost its known name would be booked twice.
            if (found_names := find_known_names(order)) > known_names:
                best_order = list(order)
                known_names = found_names
        if best_order != columns:
            self.notes.add("name_order", ", ".join(map(table.title, best_order)))
        return best_order

    def _program_name(self, columns: Sequence[int], row: Row) -> str:
        """Return the name of a row's program, prefixed with its code."""
        parts = [self._table.cell(row, CODE), *(cell_at(row, index) for index in columns)]
        return reduce(_join_name, map(_clean_name_part, parts))

    def parse(self, row: Row, problems: Diagnostics) -> ParsedRequestRow | None:
        """Parse a row into a request.

        Return None if the row is skipped, or if it is invalid (recorded in `problems`).
        """
        program = self.program(row)
        if not self._check_program_readable(row, program, problems):
            return None
        if fault := find_name_error(program):
            problems.add("bad_name", PROGRAM, fault, rows=[row])
        faculty_id = self.faculty_id(row)
        if faculty_id is None:
            self.unknown_faculties[self._faculty_name(row)] += 1
            problems.add("bad_faculty", repr(self._faculty_name(row)), self._faculty_names_text, rows=[row])
        labs, classrooms, seats = counts = self._cached_counts(row)
        if -1 in counts:
            self._parse_counts(row, problems)
        if classrooms is None:
            classrooms = 0 if labs else 1
        if row.meaning.new_value:
            problems.add("new_value", *row.meaning.new_value, rows=[row])
        if fault or faculty_id is None or -1 in counts or row.meaning.new_value:
            return None
        if row.meaning.needs_lab:
            classrooms, labs = 0, labs or classrooms
        if not classrooms and not labs:
            self.notes.add("no_rooms", rows=[row])
            return None
        if seats is None and self._lacks_enrollment(row):
            self.notes.add("no_enrollment", rows=[row])
        needs, preferences = self._cached_labels(row)
        requirements = (
            Requirements(seats or 0, needs, preferences, (), "", 0) if seats or needs or preferences else None
        )
        return ParsedRequestRow(faculty_id, program, classrooms, labs or 0, requirements)

    def _check_program_readable(self, row: Row, program: str, problems: Diagnostics) -> bool:
        """Return whether a row names a program in undamaged cells. If it does not, add a note or a problem."""
        if not program and self._table.is_blank(row, CODE, PROGRAM):
            self.notes.add("no_program", rows=[row])
            return False
        if cell_errors := self._table.damaged_cells(row, FACULTY, CODE, PROGRAM, CLASSROOMS, LABS, SEATS):
            problems.extend(cell_errors)
            return False
        if any(is_ditto_mark(cell_at(row, index)) for index in self._table.column_indexes(CODE, PROGRAM, GROUP)):
            problems.add("ditto", rows=[row])
            return False
        if not any(map(str.isalnum, program)):  # a separator such as `-----`
            self.notes.add("no_program", rows=[row])
            return False
        return True

    def _lacks_enrollment(self, row: Row) -> bool:
        """Return whether the table has an enrollment column, and none of the row's further ones has a number."""
        if self._table.column_index(SEATS) is None:
            return False
        return not any(parse_whole_number(cell_at(row, index)) for index in self._table.extra_column_indexes(SEATS))

    def _parse_counts(self, row: Row, problems: Diagnostics | None = None) -> tuple[int | None, ...]:
        """Return a row's labs, classrooms and seats, as `DetectedTable.number` does."""
        limits = (LABS, ROOMS_PER_REQUEST_MAX), (CLASSROOMS, ROOMS_PER_REQUEST_MAX), (SEATS, SEATS_MAX)
        return tuple(self._table.number(row, field, maximum, problems or Diagnostics()) for field, maximum in limits)

    def _parse_labels(self, row: Row) -> tuple[tuple[str, ...], tuple[str, ...]]:
        """Return a row's required features and its preferences."""
        needs = *split_labels(self._table.cell(row, NEEDS)), *self._table.labels(row)
        return needs, tuple(split_labels(self._table.cell(row, PREFERENCES)))

    def faculty_id(self, row: Row) -> int | None:
        """Return the id of a row's faculty, or None if it is unknown."""
        name = self._faculty_name(row)
        return self._faculty_id if not name and self._faculty_id is not None else self._faculty_by_name(name)

    def _faculty_name(self, row: Row) -> str:
        if self._faculty_id is None and self._table.column_index(FACULTY) is None:
            return row.sheet or ""
        return self._table.cell(row, FACULTY)


def _join_name(before: str, part: str) -> str:
    return part if part.startswith(before) else f"{before} {part}".rstrip()
