"""The response to a section list: each row's result, and the allocated sections that the list lacks."""

from collections import Counter
from collections.abc import Mapping, Sequence
from functools import cache
from typing import Annotated, Literal, cast

import msgspec
from msgspec import Meta

from nodes.rooms.wire import messages
from nodes.rooms.wire.messages import Res
from ops.services.imports.bulk_submit import BulkSubmission
from ops.services.imports.import_results import ImportReport, RowKind
from ops.services.imports.section_list_parser import ParsedList, Section
from ops.services.json_types import Receipt, to_api_receipt
from ops.text.amendments import summarize_meetings
from ops.text.import_plans import left_behind_in_words
from ops.text.translations import get_translations
from projections.rooms.commands import CANCELED
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requested_dates import week_numbering_calendar
from projections.rooms.domain.requirements import ANY
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.planning.preview_results import ListPreview, UnpairedBooking

_Status = Literal["ACCEPTED", "DENIED", "CANCELED", "INVALID", "UNCLEAR"]


class ChangedValue(msgspec.Struct):
    """A value in which a row differs from its booking, in words."""

    field: Annotated[
        str,
        Meta(
            description="`seats`, `times`, `rooms`, `room`, `needs`, `sections` (names), `faculty`, `list`, "
            "`accounts` or `details.NAME`."
        ),
    ]
    before: str
    after: str
    conflict: Annotated[bool, Meta(description="Whether the booking keeps its value.")]


class SectionResult(msgspec.Struct):
    """The result of one row. If its change is DENIED, the section keeps its rooms and earlier times."""

    id: int | str | None
    status: _Status
    transaction_id: str | None
    rooms: Annotated[list[str], Meta(description="The section's current rooms, beginning with its usual one.")]
    reason: str | None
    receipt: Receipt | None
    notes: Annotated[list[str], Meta(description="Warnings for people, such as a room that is too small.")]
    dates: Annotated[str | None, Meta(description="The section's meetings in words, if the term has dates.")] = None
    change: Annotated[RowKind, Meta(description="What the import does with the row.")] = RowKind.UNCLEAR
    changes: list[ChangedValue] = []
    meetings: Annotated[list[str], Meta(description="In words, the meetings that are removed, added or moved.")] = []
    name: Annotated[str, Meta(description="The course and section.")] = ""
    line: Annotated[int | None, Meta(description="In a file, the section's first line.")] = None
    unplaced: Annotated[
        list[str] | msgspec.UnsetType,
        Meta(description="Its coming meetings without a room, such as `2026-10-13 10:00-12:00`; only if it has any."),
    ] = msgspec.UNSET


class MissingSection(msgspec.Struct):
    """An allocated section of the list's faculties that the list lacks."""

    faculty_id: int
    transaction_id: str
    program: str
    group: str | None
    rooms: list[str]
    imported: Annotated[bool, Meta(description="Whether this list made it, so that `release_missing` releases it.")]
    released: bool


class MissingMember(msgspec.Struct):
    """A section that has left the list, while its cross-listed class goes on."""

    faculty_id: int
    name: str
    released: Annotated[bool, Meta(description="Whether the import removes it from its class.")]
    note: str


class ImportResult(msgspec.Struct):
    counts: Annotated[dict[str, int], Meta(description="The number of rows with each status that occurs.")]
    missing: list[MissingSection]
    sections: list[SectionResult]
    changes: Annotated[dict[str, int], Meta(description="The number of rows with each `change`, and of missing ones.")]
    import_id: Annotated[
        str | None, Meta(description="The id to undo it with; null if it sent nothing and is not `repeated`.")
    ] = None
    warning: Annotated[
        str | None, Meta(description="In a preview, why the import would be refused as unlike its list.")
    ] = None
    notes: Annotated[list[str], Meta(description="How the list was read, including warnings and skipped rows.")] = []
    missing_members: list[MissingMember] = []
    repeated: Annotated[
        bool, Meta(description="Whether it sent nothing, and `import_id` is that of a recent import of the same list.")
    ] = False
    department_rooms: Annotated[
        dict[str, int],
        Meta(description="How many classes that fit a room of their department are `in_own_room`, and `elsewhere`."),
    ] = {}


def build_import_result(
    rows: Sequence[Section],
    parsed_list: ParsedList,
    report: ImportReport,
    preview: ListPreview,
    receipts: Mapping[str, messages.Receipt],
    submission: BulkSubmission | None = None,
    warning: str | None = None,
) -> ImportResult:
    """Return an entry for each row, or each section of a file. `receipts` are those of the unsent requests."""
    unclear = {result.line - 1: result for result in report.unreadable_rows}
    describe = cache(_dates_in_words)
    parsed_file, entries = parsed_list.parsed_file, []
    row_ids, results, notes = [row.id for row in rows], [], []
    for index in range(len(rows)):
        request = parsed_list.request_index_by_row.get(index)
        results.append(unclear[index] if request is None else report.rows[request])
    if not rows:  # a file
        results = [*report.rows, *report.unreadable_rows]
        row_ids = [*(each.row_id or None for each in parsed_file.requests), *(None for _ in report.unreadable_rows)]
        notes = list(map(str, (*parsed_file.notes, *parsed_file.answer_notes)))
    for index, result in enumerate(results):
        receipt = result.result.receipt if isinstance(result.result, Res) else None
        receipt = receipt or receipts.get(result.transaction_id or "")
        calendar = week_numbering_calendar((result.request and result.request.fit) or ANY, report.calendar)
        dates = describe(result.times, calendar) if result.times and calendar else None
        entries.append(
            SectionResult(
                row_ids[index],
                cast(_Status, result.status),
                result.transaction_id,
                list(result.rooms),
                result.reason or None,
                to_api_receipt(receipt) if result.kind != RowKind.CONFLICTING and result.status != CANCELED else None,
                [*parsed_list.notes.get(index, ()), *result.all_notes],
                dates,
                result.kind,
                [ChangedValue(**change.to_json_fields()) for change in result.changes],
                list(result.meetings),
                result.name,
                None if rows else result.line,
                result.unplaced_texts or msgspec.UNSET,
            )
        )
    missing = [
        _build_missing_section(booking, is_imported=True, is_released=result.status == CANCELED)
        for booking, result in zip(preview.missing, report.missing_bookings, strict=True)
        if not booking.is_denied
    ]
    changes = dict.fromkeys(map(str, RowKind), 0) | Counter(str(entry.change) for entry in entries)
    members = [
        MissingMember(member.faculty_id, member.name, result.status == CANCELED, result.notes[0])
        for member, result in zip(preview.missing_members, report.missing_members, strict=True)
    ]
    changes[RowKind.MISSING] = len(missing) + len(members)
    missing += [_build_missing_section(booking, is_imported=False, is_released=False) for booking in preview.unlisted]
    if left_behind := left_behind_in_words(preview, get_translations("en")):
        notes.append(left_behind)
    counts: dict[str, int] = dict(Counter(entry.status for entry in entries))
    import_id = (submission.undoable_id or submission.repeated_import_id) if submission else ""
    is_repeated = bool(submission and submission.repeated_import_id)
    department_counts = preview.department_counts._asdict() if any(preview.department_counts) else {}
    return ImportResult(
        counts, missing, entries, changes, import_id or None, warning, notes, members, is_repeated, department_counts
    )


def _dates_in_words(times: Hours, calendar: TermCalendar) -> str:
    return summarize_meetings(DatedTimes(Times.of(times), times, calendar), get_translations("en"))


def _build_missing_section(booking: UnpairedBooking, *, is_imported: bool, is_released: bool) -> MissingSection:
    return MissingSection(
        booking.faculty_id,
        booking.transaction_id,
        booking.program,
        booking.fit.group or None,
        list(booking.rooms),
        is_imported,
        is_released,
    )
