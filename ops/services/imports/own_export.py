"""Internal: import an export into its own term.

An export lacks facts such as each cross-listed section's enrollment, so reading it as a list would change bookings.
An unchanged row therefore only identifies its booking. An edited row is read as usual if it can describe its booking
completely, and is left out otherwise.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from functools import partial

from ops.config.time_zone import today
from ops.lists.courses.sections import SkippedRow
from ops.lists.files.diagnostics import Diagnostic
from ops.lists.files.tables import SourceRow
from ops.lists.requests import ImportedRequest, RequestImport
from ops.services.imports.export_matching import ExportRow, match_allocations, match_timetable
from projections.rooms.history.booking import Booking
from projections.rooms.history.store import CONFIRMED, RequestHistory
from projections.rooms.planning.row_dates import is_short_event
from projections.rooms.queries.request_schedules import schedule_of_booking
from projections.rooms.queries.timetable import weekly_timetable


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

        timed_ids = [request.transaction_id for request in self.unchanged if request.fit and request.fit.hours]
        return replace(
            parsed,
            requests=sorted(requests, key=lambda request: request.line),
            skipped_rows=sorted(skipped, key=lambda each: each.row.line),
            notes=about_read_rows(parsed.notes),
            problems=about_read_rows(parsed.problems),
            times_texts={**dict.fromkeys(timed_ids, ""), **parsed.times_texts},
            combined_listings=[group for group in parsed.combined_listings if group.request.transaction_id in ids],
            combinable_listings=[
                group for group in parsed.combinable_listings if {each.transaction_id for each in group.members} <= ids
            ],
            read_by_room=parsed.read_by_room and partial(self.to_import, parsed.read_by_room),
            read_as_booked=parsed.read_as_booked and partial(self.to_import, parsed.read_as_booked),
            exported=frozenset(self.kept_keys),
        )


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
        if match and match.is_unchanged and not (has_answers and is_editable(match.booking)):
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
    if booking.owner or not requirements.hours or (origin and (origin.name or origin.list_name not in ("", list_name))):
        return False  # the row would become a second booking
    if requirements.also or requirements.cancelled or booking.headcount:
        return False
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
