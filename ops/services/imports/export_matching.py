"""Internal: find the bookings that the rows of an exported file describe, and which rows were edited."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from datetime import date
from typing import Final, NamedTuple

from ops.config.time_zone import today
from ops.lists.files.tables import Row, SourceRow, Table
from ops.lists.files.workbook import HEADER_ROWS_MAX
from ops.lists.tables.columns import cell_at
from ops.services.export_rows import COLUMNS, HEADS
from ops.services.timetable import APPENDED_COLUMNS, timetable_row
from ops.text.output_formats import value_to_text
from ops.text.placements import schedule_in_words
from ops.text.translations import LANGUAGES, get_translations
from projections.rooms.history.booking import Booking
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.allocations import Allocation, AllocationHistory
from projections.rooms.queries.request_schedules import schedule_of_booking
from projections.rooms.queries.timetable import weekly_timetable

_ALLOCATION_TITLES: Final = frozenset(("transaction_id", "classrooms", "labs", "mobile"))
_TIMETABLE_TITLES: Final = frozenset(("Shown as", "Se muestra como"))
_COMPARED_FIELDS: Final = ("faculty", "program", "group", "classrooms", "labs", "mobile", "hours", "weeks", "state")
_IGNORED_FIELDS: Final = frozenset((
    "term", "faculty_id", "program_id", "transaction_id", "confirmed", "epoch", "seq", "hash", "ended_by", "reason",
    "asked_as", "corrected", "moved_from", "moved_to", "past", "person", "ended_by_person", "display_name",
))  # fmt: skip
"""An import does not read these columns, and spreadsheets round some of them."""


class ExportRow(NamedTuple):
    """A row with its cells by field. `language` is that of a timetable, and empty in an export of allocations."""

    position: SourceRow
    row: Row
    cells: Mapping[str, str]
    language: str

    @property
    def section(self) -> tuple[str, ...]:
        return tuple(self.cells.get(field, "") for field in ("faculty", "program", "group"))

    def has_values(self, values: Mapping[str, object]) -> bool:
        """Return whether the row is an export of `values`. Text in an added column counts as an edit."""
        fields = self.cells.keys() - _IGNORED_FIELDS
        return all(self.cells[field].split() == value_to_text(values.get(field) or "").split() for field in fields)


class ExportMatch(NamedTuple):
    booking: Booking
    is_unchanged: bool


def read_export_rows(table: Table) -> Iterator[ExportRow]:
    """Yield the rows of a table that has the header of `aulario allocations` or of a downloaded timetable."""
    for index, header in enumerate(table.rows[:HEADER_ROWS_MAX]):
        language, fields = _timetable_fields(header.cells)
        if language or _ALLOCATION_TITLES.issubset(header.cells):
            for row in table.rows[index + 1 :]:
                cells = {fields.get(title, title): cell_at(row, column) for column, title in enumerate(header.cells)}
                yield ExportRow(SourceRow(table.sheet, row.line), row, cells, language)
            return


def _timetable_fields(titles: Sequence[str]) -> tuple[str, Mapping[str, str]]:
    """Return the language of a timetable's header and the field of each title. Both are empty for other rows."""
    # Loading translations would slow down every import, so only a likely header is translated.
    for language in LANGUAGES if _TIMETABLE_TITLES.intersection(titles) else ():
        translate = get_translations(language)
        fields = dict(zip(map(translate, HEADS), COLUMNS, strict=True))
        fields[translate("placements.display_name")] = "display_name"
        if fields.keys() <= set(titles):
            return language, fields | {translate(f"placements.{field}"): field for field in APPENDED_COLUMNS}
    return "", {}


def match_allocations(history: RequestHistory, term: str, rows: Sequence[ExportRow]) -> dict[SourceRow, ExportMatch]:
    """Match rows with the term's bookings by their transaction ids."""
    rows_by_id = defaultdict[str, list[ExportRow]](list)
    for row in rows:
        if row.cells.get("term", term) == term:
            rows_by_id[row.cells.get("transaction_id", "")].append(row)
    matches: dict[SourceRow, ExportMatch] = {}
    for day in (today(), None):  # None is for an export with --whole-term
        for allocation in AllocationHistory(history, day).allocations_in(term):
            booking = history.booking_by_number(allocation.request)
            for row in rows_by_id.get(allocation.transaction_id, ()):
                # Faculties may use the same id, so an exact match is final.
                if row.position not in matches or not matches[row.position].is_unchanged:
                    matches[row.position] = ExportMatch(
                        booking, row.has_values(_export_values(allocation, booking, day))
                    )
    return matches


def _export_values(allocation: Allocation, booking: Booking, day: date | None) -> dict[str, object]:
    requirements = booking.requirements
    values = {field: getattr(allocation, field) for field in _COMPARED_FIELDS}
    values |= {f"detail:{name}": text for name, text in requirements.details}
    if allocation.placements or allocation.weeks or requirements.schedule:
        values["dates"] = schedule_in_words(schedule_of_booking(booking, day), get_translations("en"))
    return values | {"also": "; ".join(allocation.also), "enrollment": requirements.seats}


def match_timetable(history: RequestHistory, term: str, rows: Sequence[ExportRow]) -> dict[SourceRow, ExportMatch]:
    """Match rows with the term's meetings by their values, because a timetable has no ids."""
    rows_by_section = defaultdict[tuple[str, ...], list[ExportRow]](list)
    for row in rows:
        rows_by_section[row.section].append(row)
    matches = dict[SourceRow, ExportMatch]()
    incomplete = set[tuple[int, str]]()
    for meeting in weekly_timetable(history, term, today=today()):
        values = timetable_row(history, meeting, get_translations(rows[0].language))
        namesakes = rows_by_section[meeting.faculty, meeting.program, meeting.group]
        positions = [row.position for row in namesakes if row.has_values(values)]
        matches |= dict.fromkeys(positions, ExportMatch(history.booking_by_number(meeting.request), is_unchanged=True))
        if not positions:
            incomplete.add((meeting.request, meeting.room.id))
    # A download has all of a class's meetings in a room, so the user has deleted or edited the absent ones.
    for row in rows:
        if (match := matches.get(row.position)) and (match.booking.number, row.cells["room"]) in incomplete:
            matches[row.position] = match._replace(is_unchanged=False)
    return matches
