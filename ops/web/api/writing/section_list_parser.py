"""Read a section list with the reader of import files, so that both give the same requests."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from datetime import date
from typing import Annotated, Final, NamedTuple

import msgspec
from msgspec import Meta

from es.name_validation import without_invisible
from nodes.imports.files.diagnostics import WARNINGS, Diagnostic, InvalidImportFile
from nodes.imports.files.tables import DecodedFile, Row, Table
from nodes.imports.files.workbook import ROWS_MAX
from nodes.imports.request_rows import DATES
from nodes.imports.requests import RequestImport, TermDetails, read_requests
from ops.web.api.endpoints import INTEGER_MAX, Input
from ops.web.api.problems import bad_field
from projections.rooms.domain.term_calendar import TermCalendar

CELL_CHARS_MAX: Final = 1_000

_FIELDS: Final = ("faculty", "program", "group", "seats", "hours", "weeks", "needs", "wishes")
_SKIPPED: Final = ("no_hours", "no_program")

_Cell = Annotated[str, Meta(max_length=CELL_CHARS_MAX)]
_Integer = Annotated[int, Meta(ge=0, le=INTEGER_MAX)]


class Section(Input):
    """A row of a section list. Text is read like a spreadsheet's cell; a row that cannot be read is UNCLEAR."""

    faculty: Annotated[_Integer | _Cell, Meta(description="The faculty's number or name.")]
    program: Annotated[_Cell, Meta(description="The course.")]
    hours: Annotated[_Cell | None, Meta(description="The weekly meetings, such as `Mo We 8-10`.")]
    id: Annotated[_Integer | _Cell | None, Meta(description="The caller's key for the row, returned unchanged.")] = None
    group: Annotated[_Integer | _Cell | None, Meta(description="The section.")] = None
    seats: Annotated[float | _Cell | None, Meta(description="The enrollment.")] = None
    weeks: Annotated[_Cell | None, Meta(description="Weeks of the term, such as `1-7, 9`.")] = None
    first: Annotated[date | None, Meta(description="The first day.")] = msgspec.field(default=None, name="from")
    until: Annotated[date | None, Meta(description="The last day.")] = None
    on: Annotated[date | None, Meta(description="The only date, as for an exam.")] = None
    needs: Annotated[_Cell | None, Meta(description="Required features, separated by commas.")] = None
    wishes: Annotated[_Cell | None, Meta(description="Preferred features, buildings or rooms.")] = None
    cross_list: Annotated[
        _Integer | _Cell | None, Meta(description="Rows with the same value and meeting times share one room.")
    ] = None


class SectionList(Input):
    sections: Annotated[list[Section], Meta(min_length=1, max_length=ROWS_MAX)]


class ParsedList(NamedTuple):
    """The requests of a section list. The mappings are by row index.

    - `request_of`: the index of a row's request in `parsed_file.requests`
    - `unclear`: why a row has no request
    - `notes`: warnings about a row
    """

    parsed_file: RequestImport
    request_of: Mapping[int, int]
    unclear: Mapping[int, str]
    notes: Mapping[int, Sequence[str]]


def cell_text(value: object) -> str:
    if isinstance(value, float) and value.is_integer():
        value = int(value)
    return "" if value is None else without_invisible(str(value))


def parse_list(rows: Sequence[Section], term: str, faculties: Mapping[int, str], details: TermDetails) -> ParsedList:
    """Read the rows like `request --file --columns … --cross-listed`."""
    try:
        parsed_file = _read(rows, term, faculties, details)
    except InvalidImportFile as error:
        # No row is usable, and the reader's message is about a file's columns.
        code = "no_program" if error.diagnostic.code == "nothing" else "no_hours_there"
        reasons = (_text(Diagnostic(code if _has_times(row) else "no_hours")) for row in rows)
        return ParsedList(RequestImport((), (), (), ()), {}, dict(enumerate(reasons)), {})
    request_of = {
        source.line - 1: index
        for index, request in enumerate(parsed_file.requests)
        for source in parsed_file.source_rows[request.transaction_id]
    }
    problems = {
        skipped_row.row.line - 1: "; ".join(map(_text, skipped_row.why)) for skipped_row in parsed_file.left_out
    }
    notes = defaultdict[int, list[str]](list)
    for note in parsed_file.notes:
        for line in note.lines:
            if note.code in _SKIPPED:
                problems[line - 1] = _text(note)
            elif note.code in WARNINGS:
                notes[line - 1].append(_text(note))
    for index in range(len(rows)):
        if index not in request_of:  # the reader lists only the first row of a section that it excludes as a whole
            problems.setdefault(index, _text(Diagnostic("unclear_group")))
    return ParsedList(parsed_file, request_of, problems, notes)


def _read(rows: Sequence[Section], term: str, faculties: Mapping[int, str], details: TermDetails) -> RequestImport:
    if not any(map(_has_times, rows)):
        raise InvalidImportFile(Diagnostic("no_hours"))  # a file without times would request rooms for the whole week
    titles, columns = [*_FIELDS, "cross list"], [*_FIELDS, "-"]
    cells = [[cell_text(getattr(row, field)) for field in (*_FIELDS, "cross_list")] for row in rows]
    if any(row.first or row.until or row.on for row in rows):
        titles, columns = [*titles, "first date", "last date"], [*columns, DATES, DATES]
        for index, row in enumerate(rows):
            cells[index] += _days(index, row, details.calendar)
    table = [Row(line, row_cells) for line, row_cells in enumerate([titles, *cells])]
    source = DecodedFile([Table(table, len(table))])
    parsed_file = read_requests(source, term, faculties, columns=",".join(columns), details=details)
    return parsed_file.with_combined(parsed_file.combinable)


def _days(index: int, row: Section, calendar: TermCalendar | None) -> tuple[str, str]:
    """Return the cells for a row's first and last day. An open end is the term's. Raises ApiError."""
    if not (row.first or row.until or row.on):
        return "", ""
    field = f"sections[{index}].{'on' if row.on else 'from' if row.first else 'until'}"
    if calendar is None:
        raise bad_field(field, "the term has no dates yet; set them first, or send weeks instead")
    if row.on and (row.first or row.until):
        raise bad_field(field, "cannot be combined with from or until")
    if row.weeks:
        raise bad_field(field, "cannot be combined with weeks")
    if row.first and row.until and row.until < row.first:
        raise bad_field(field, f"the last day, {row.until}, is before the first day, {row.first}")
    last = row.on or row.until or max(calendar.last, row.first or calendar.last)
    return str(row.on or row.first or min(calendar.first, last)), str(last)


def _has_times(row: Section) -> bool:
    return any(map(str.isdecimal, row.hours or ""))


def _text(diagnostic: Diagnostic) -> str:
    return str(diagnostic._replace(lines=())).removeprefix("skipped: ")
