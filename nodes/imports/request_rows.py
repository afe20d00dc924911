"""Parse the rows of a request file."""

from __future__ import annotations

from collections.abc import Mapping
from functools import reduce
from typing import NamedTuple

from es.name_validation import composed, name_fault
from nodes.imports.cells import labels_in
from nodes.imports.columns import FACULTY, SEATS, cell_at
from nodes.imports.faculties import FacultyResolver
from nodes.imports.files.diagnostics import Diagnostics
from nodes.imports.files.tables import Row
from nodes.imports.table_detection import DetectedTable
from nodes.imports.wish_columns import CLASSROOMS, CODE, LABS, NEEDS, PREFERENCES, PROGRAM, names_codes
from projections.rooms.domain.catalog import SEATS_MAX
from projections.rooms.domain.limits import ROOMS_PER_REQUEST_MAX
from projections.rooms.domain.requirements import ANY, Requirements


class ParsedRequestRow(NamedTuple):
    """The rooms that a row requests, with the requesting faculty and program."""

    faculty_id: int
    program: str
    classrooms: int
    labs: int
    fit: Requirements | None


class RequestRowParser:
    """Parse request rows one at a time. `notes` collects the diagnostics for skipped rows."""

    def __init__(self, listing: DetectedTable, faculties: Mapping[int, str], faculty_id: int | None) -> None:
        self._listing = listing
        self._faculties = FacultyResolver(faculties)
        self._names = ", ".join(faculties.values())
        self._faculty_id = faculty_id
        titles = [column.title for column in listing.columns]
        self._programs = sorted(listing.places(PROGRAM), key=lambda index: not names_codes(titles[index]))
        self.notes = Diagnostics(listing.notes)

    def program(self, row: Row) -> str:
        """Return the name of a row's program, prefixed with its code."""
        parts = [self._listing.cell(row, CODE), *(cell_at(row, index) for index in self._programs)]
        return reduce(_join_name, map(composed, parts))

    def asked(self, row: Row, problems: Diagnostics) -> ParsedRequestRow | None:
        """Return a row's request, or None if the row is skipped or adds an error to `problems`."""
        if converted := self._listing.spoiled(row, FACULTY, CODE, PROGRAM, CLASSROOMS, LABS, SEATS):
            problems.extend(converted)
            return None
        program = self.program(row)
        if not program:
            self.notes.add("no_program", rows=[row])
            return None
        if fault := name_fault(program):
            problems.add("bad_name", PROGRAM, fault, rows=[row])
        faculty_id = self._faculty(row, problems)
        labs = self._listing.number(row, LABS, ROOMS_PER_REQUEST_MAX, problems)
        classrooms = self._listing.number(row, CLASSROOMS, ROOMS_PER_REQUEST_MAX, problems)
        seats = self._listing.number(row, SEATS, SEATS_MAX, problems)
        if classrooms is None:
            classrooms = 0 if labs else 1
        if fault or faculty_id is None or -1 in (classrooms, labs, seats):
            return None
        if not classrooms and not labs:
            self.notes.add("no_rooms", rows=[row])
            return None
        needs = [*labels_in(composed(self._listing.cell(row, NEEDS))), *self._listing.labels(row)]
        preferences = labels_in(composed(self._listing.cell(row, PREFERENCES)))
        fit = Requirements(seats or 0, tuple(needs), tuple(preferences))
        return ParsedRequestRow(faculty_id, program, classrooms, labs or 0, None if fit == ANY else fit)

    def _faculty(self, row: Row, problems: Diagnostics) -> int | None:
        """Return the id of a row's faculty. If it is unknown, add an error and return None."""
        text = self._listing.cell(row, FACULTY)
        if self._faculty_id is None and self._listing.place(FACULTY) is None:
            text = row.sheet or ""
        if not text and self._faculty_id is not None:
            return self._faculty_id
        found = self._faculties.number(text)
        if found is None:
            problems.add("bad_faculty", repr(text), self._names, rows=[row])
        return found


def _join_name(before: str, part: str) -> str:
    return part if part.startswith(before) else f"{before} {part}".rstrip()
