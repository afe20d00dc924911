"""Import an export into its own term.

An export lacks facts such as each cross-listed section's enrollment, so reading it as a list would change bookings.
An unchanged row therefore only identifies its booking. An edited row is read as usual if it can describe its booking
completely, and is left out otherwise.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date
from functools import partial
from typing import Final, NamedTuple

from ops.config.time_zone import today
from ops.diagnostic import Diagnostic
from ops.lists.courses.sections import SkippedRow
from ops.lists.export_tables import ALLOCATION_TITLES, TIMETABLE_TITLES
from ops.lists.files.tables import Row, SourceRow, Table
from ops.lists.files.workbook import HEADER_ROWS_MAX
from ops.lists.request_import import RequestImport
from ops.lists.tables.columns import cell_at
from ops.services.export_rows import COLUMNS, HEADS
from ops.services.timetable import APPENDED_COLUMNS, timetable_row
from ops.text.output_formats import value_to_text
from ops.text.placements import allocation_dates_in_words
from ops.text.translations import LANGUAGES, get_translations
from projections.rooms.domain.booking_kinds import is_short_event
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED
from projections.rooms.history.store import RequestHistory
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.queries.allocations import Allocation, AllocationHistory
from projections.rooms.queries.request_schedules import schedule_of_booking
from projections.rooms.queries.timetable import weekly_timetable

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


@dataclass
class OwnExport:
    """The rows of an export by their treatment. `kept_keys` is as in `ListContext.exported`."""

    unchanged: list[ImportedRequest] = field(default_factory=list)
    skipped: list[SkippedRow] = field(default_factory=list)
    rows_to_read: set[SourceRow] = field(default_factory=set)
    kept_keys: set[tuple[int, str]] = field(default_factory=set)

    def to_import(self, read: Callable[[], RequestImport]) -> RequestImport:
        """Return the file's import. `read` reads all rows, because the edited ones may not show what columns mean."""
        parsed = read() if self.rows_to_read else RequestImport((), (), (), ())
        ids = {key for key, positions in parsed.source_rows.items() if not self.rows_to_read.isdisjoint(positions)}
        requests = [*self.unchanged, *(request for request in parsed.requests if request.transaction_id in ids)]
        # A row names its sheet only if several sheets are read.
        lines = {*self.rows_to_read, *((None, line) for _, line in self.rows_to_read)}
        skipped = [*self.skipped, *(each for each in parsed.skipped_rows if (each.row.sheet, each.row.line) in lines)]

        def about_read_rows(diagnostics: Sequence[Diagnostic]) -> list[Diagnostic]:
            relevant = []
            for each in diagnostics:
                read_lines = tuple(line for line in each.lines if (each.sheet, line) in lines)
                if read_lines or not each.lines:
                    relevant.append(each._replace(lines=read_lines))
            return relevant

        combinable = []
        for group in parsed.combinable_listings:
            if all(member.transaction_id in ids for member in group.members):
                combinable.append(group)
        timed_ids = [request.transaction_id for request in self.unchanged if request.fit and request.fit.hours]
        return replace(
            parsed,
            requests=sorted(requests, key=lambda request: request.line),
            skipped_rows=sorted(skipped, key=lambda each: each.row.line),
            notes=about_read_rows(parsed.notes),
            problems=about_read_rows(parsed.problems),
            times_texts={**dict.fromkeys(timed_ids, ""), **parsed.times_texts},
            combined_listings=[group for group in parsed.combined_listings if group.request.transaction_id in ids],
            combinable_listings=combinable,
            read_by_room=parsed.read_by_room and partial(self.to_import, parsed.read_by_room),
            read_as_booked=parsed.read_as_booked and partial(self.to_import, parsed.read_as_booked),
            read_with_all_rooms=parsed.read_with_all_rooms and partial(self.to_import, parsed.read_with_all_rooms),
            exported=frozenset(self.kept_keys),
        )


def read_export_rows(table: Table) -> Iterator[ExportRow]:
    """Yield the rows of a table that has the header of `aulario allocations` or of a downloaded timetable."""
    for index, header in enumerate(table.rows[:HEADER_ROWS_MAX]):
        language, fields = _timetable_fields(header.cells)
        if language or set(header.cells).issuperset(ALLOCATION_TITLES):
            for row in table.rows[index + 1 :]:
                cells = {fields.get(title, title): cell_at(row, column) for column, title in enumerate(header.cells)}
                yield ExportRow(SourceRow(table.sheet, row.line), row, cells, language)
            return


def _timetable_fields(titles: Sequence[str]) -> tuple[str, Mapping[str, str]]:
    """Return the language of a timetable's header and the field of each title. Both are empty for other rows."""
    # Loading translations would slow down every import, so only a likely header is translated.
    for language in LANGUAGES if TIMETABLE_TITLES.intersection(titles) else ():
        translate = get_translations(language)
        fields = dict(zip(map(translate, HEADS), COLUMNS, strict=True))
        fields[translate("placements.display_name")] = "display_name"
        if fields.keys() <= set(titles):
            return language, fields | {translate(f"placements.{field}"): field for field in APPENDED_COLUMNS}
    return "", {}


def find_own_export(
    history: RequestHistory, term: str, list_name: str, rows: Sequence[ExportRow], *, has_answers: bool
) -> OwnExport | None:
    """Return None unless the rows were exported from this term. With `has_answers`, any cell may have a new meaning."""
    is_timetable = bool(rows[0].language)
    match_rows = match_timetable if is_timetable else match_allocations
    if term not in history.terms or not (matches := match_rows(history, term, rows)):
        return None
    by_section = defaultdict[tuple[str, ...], list[Booking]](list)
    for booking in history.bookings(term, [CONFIRMED]):
        by_section[_section_of(booking)].append(booking)

    def is_editable(booking: Booking) -> bool:
        return _fits_in_one_row(booking, by_section[_section_of(booking)], list_name)

    export = OwnExport()
    edited_numbers = set[int]()
    unchanged = list[tuple[ExportRow, Booking]]()
    for row in rows:
        match = matches.get(row.position)
        if row.cells.get("ended"):  # from --all; such a row requests nothing
            continue
        if match and match.is_unchanged:
            may_have_new_meaning = has_answers and is_editable(match.booking)
            if not may_have_new_meaning:
                unchanged.append((row, match.booking))
                continue
        bookings = [match.booking] if match else []
        if not match or row.section != _section_of(match.booking):
            bookings += by_section[row.section]
        if row.cells.get("term") in history.terms.keys() - {term}:
            export.skipped.append(_skipped_row(row, Diagnostic("export_other_term", (row.cells["term"],)), ()))
        elif all(map(is_editable, bookings)):
            export.rows_to_read.add(row.position)
            edited_numbers.update(booking.number for booking in bookings)
        else:
            export.skipped.append(_skipped_row(row, Diagnostic("export_edited"), bookings))
    for row, booking in unchanged:
        if booking.number in edited_numbers:  # another row changes or adds one of its meetings
            export.rows_to_read.add(row.position)
        elif booking.key not in export.kept_keys:
            export.kept_keys.add(booking.key)
            export.unchanged.append(_request_for(booking, row.row.line))
    if is_timetable:  # it cannot list a class that has lost its room
        listed = edited_numbers.union(meeting.request for meeting in weekly_timetable(history, term, today=today()))
        export.kept_keys.update(each.key for each in history.bookings(term, [CONFIRMED]) if each.number not in listed)
    return export


def _section_of(booking: Booking) -> tuple[str, ...]:
    return booking.faculty, booking.program, booking.requirements.group


def _fits_in_one_row(booking: Booking, namesakes: Sequence[Booking], list_name: str) -> bool:
    """Return whether an import can find a booking by its exported row, and apply an edit without changing more."""
    requirements, origin = booking.requirements, booking.origin
    has_other_listed_name = origin and origin.name
    is_from_other_list = origin and origin.list_name not in ("", list_name)
    if booking.owner or not requirements.hours or has_other_listed_name or is_from_other_list:
        return False  # the row would become a second booking
    if requirements.also or requirements.cancelled or booking.headcount:
        return False  # a row cannot describe cross-listed sections, cancelled meetings or a spread booking
    if booking.revision_seqs and len(schedule_of_booking(booking, today()).placements) > booking.room_count:
        return False  # the room of a moved meeting would be requested for all meetings
    # The rows of a divided section would be merged. Its lab and its exam are read separately.
    return not any(other.number != booking.number and _kind_of(other) == _kind_of(booking) for other in namesakes)


def _kind_of(booking: Booking) -> tuple[bool, bool]:
    return booking.listed_room_counts[0] > 0, is_short_event(booking.requirements)


def _request_for(booking: Booking, line: int) -> ImportedRequest:
    """Return the request that stands for a booking in the results. It is never sent."""
    fit = booking.requirements._replace(origin=(), accounts=(), assignments=())
    counts = booking.parameters.classrooms, booking.parameters.labs
    return ImportedRequest(line, booking.transaction_id, booking.faculty_id, booking.program, *counts, fit).as_listed()


def _skipped_row(row: ExportRow, reason: Diagnostic, bookings: Sequence[Booking]) -> SkippedRow:
    # The bookings' listed names keep them from being missing, even if the row has another name.
    keys = [(each.faculty_id, (each.origin and each.origin.name) or each.registered_names[0]) for each in bookings]
    _, program, group = row.section
    seats = row.cells.get("enrollment", "")
    hours = row.cells.get("hours", "")
    reasons = [reason._replace(lines=(row.row.line,))]
    faculty_id = bookings[0].faculty_id if bookings else None
    # A child process returns the result, and a row's read-only mappings cannot be pickled.
    plain_row = row.row._replace(cell_types={}, displayed_texts={}, file_columns={})
    return SkippedRow(plain_row, program, group, seats, hours, reasons, faculty_id, keys)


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
        schedule = schedule_of_booking(booking, day)
        values["dates"] = allocation_dates_in_words(schedule, requirements.hours, get_translations("en"))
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
