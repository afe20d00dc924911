"""Build the records with which an import puts its left-out rows under *Today*, or removes them."""

import json
from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence

from es.name_validation import TEXT_CHARS_MAX, clean_text
from ops.lists.request_import import RequestImport
from ops.services.imports.import_preview import unreadable_row_section
from projections.rooms.commands import INVALID
from projections.rooms.directory.events import RowsLeftOut
from projections.rooms.directory.format_levels import SEVENTH_LEVEL
from projections.rooms.directory.left_out_rows import (
    LEFT_OUT_BYTES_MAX,
    LEFT_OUT_ROWS_MAX,
    REMARK_VALUES_MAX,
    REMARKS_MAX,
    LeftOutRow,
    Remark,
)
from projections.rooms.domain.requirements import NO_SUCH_ROOM
from projections.rooms.history.store import RequestHistory
from projections.rooms.planning.matching.row_changes import LIST
from projections.rooms.planning.preview_results import ListPreview, PreviewRow
from projections.rooms.planning.trial.questions import cause_of
from projections.rooms.queries.left_out_rows import current_left_out_rows, list_key


def changed_left_out_records(
    history: RequestHistory, term: str, parsed_file: RequestImport, preview: ListPreview, allowed_ids: Collection[int]
) -> list[RowsLeftOut]:
    """Return the records that differ from the log's. The sender may import for the faculties in `allowed_ids`."""
    # A list without meeting times is another list than the timetable of the same name, and has no unclear rows.
    if history.directory.format_level < SEVENTH_LEVEL or not parsed_file.has_hours:
        return []
    rows = list(dict.fromkeys((*_unclear_rows(parsed_file, preview), *_rows_without_question(parsed_file, preview))))
    faculty_ids = _requesting_faculties(parsed_file) or {row.faculty_id for row in rows}
    faculty_ids = faculty_ids.intersection(allowed_ids)
    if not faculty_ids:
        return []
    rows_by_faculty = defaultdict[int, list[LeftOutRow]](list)
    for row in rows:
        # If a faculty has only unclear rows, the next version of the file may lack it, but must still remove them.
        holder_id = row.faculty_id if row.faculty_id in faculty_ids else min(faculty_ids)
        if row.faculty_id not in allowed_ids:
            row = row._replace(faculty_id=holder_id if len(faculty_ids) == 1 else 0)
        rows_by_faculty[holder_id].append(row)
    former_names = {change.before for row in preview.rows for change in row.changes if change.field == LIST}
    records = []
    for faculty_id in sorted(faculty_ids):
        empty = RowsLeftOut(term, faculty_id, preview.options.list_name, is_own_export=parsed_file.exported is not None)
        records.append(_with_rows(empty, rows_by_faculty[faculty_id]))
        records += [empty._replace(list_name=name) for name in sorted(former_names)]  # the list is getting a name
    logged = current_left_out_rows(history, term)
    return [record for record in records if logged.get(list_key(record)) != (record if record.rows else None)]


def is_problem_without_question(row: PreviewRow) -> bool:
    """Return whether a row is not applied, and has no booking to hold a question. *Today* lists denials itself."""
    is_invalid = row.result.status == INVALID and row.result.code != NO_SUCH_ROOM  # that is logged as a denial
    return (row.conflict is not None or row.is_refused or is_invalid) and row.question is None


def _requesting_faculties(parsed_file: RequestImport) -> set[int]:
    faculty_ids = {request.faculty_id for request in parsed_file.requests}
    return faculty_ids.union(*(dict(request.members) for request in parsed_file.requests))


def _unclear_rows(parsed_file: RequestImport, preview: ListPreview) -> Iterator[LeftOutRow]:
    booked_sections = {section for section, booking in preview.unclear if booking.rooms}
    for row in parsed_file.skipped_rows:
        remarks = [
            Remark(reason.code, tuple(map(_cell_text, reason.values[:REMARK_VALUES_MAX])))
            for reason in row.reasons[:REMARKS_MAX]
        ]
        yield LeftOutRow(
            faculty_id=row.faculty_id or 0,
            name=_cell_text(f"{row.program} {row.group}"),
            times=_cell_text(row.times_text),
            has_booking=unreadable_row_section(row) in booked_sections,
            remarks=tuple(remarks),
        )


def _rows_without_question(parsed_file: RequestImport, preview: ListPreview) -> Iterator[LeftOutRow]:
    for request, row in zip(parsed_file.requests, preview.rows, strict=False):
        if not is_problem_without_question(row):
            continue
        left_out = LeftOutRow(
            faculty_id=request.faculty_id,
            name=_cell_text(" / ".join(request.names)),
            times=_cell_text(parsed_file.times_texts.get(request.transaction_id, "")),
            has_booking=any(booking.rooms for booking in row.former),
        )
        if row.conflict is None and row.result.status == INVALID:
            yield left_out._replace(remarks=(Remark("refused_row", (_cell_text(row.result.reason or INVALID),)),))
        else:
            yield left_out._replace(cause=cause_of(row))


def _cell_text(text: object) -> str:
    return clean_text(str(text))[:TEXT_CHARS_MAX]


def _with_rows(record: RowsLeftOut, rows: Sequence[LeftOutRow]) -> RowsLeftOut:
    """Keep as many rows as fit in an event. They are sorted, so that a list in another order logs nothing."""
    kept = sorted(rows)[:LEFT_OUT_ROWS_MAX]
    while len(json.dumps(kept)) > LEFT_OUT_BYTES_MAX:
        kept.pop()
    return record._replace(rows=tuple(kept), omitted_count=len(rows) - len(kept))
