"""The rows that have two readings. See `row_doubts`.

They get the reading of earlier imports, so that an unchanged row still finds its booking. Only a comparison with the
term's bookings shows which of them are new or changed, and must be left out.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from es.name_validation import clean_text
from ops.diagnostic import Diagnostic
from ops.lists.courses.row_doubts import Doubt
from ops.lists.courses.sections import ImportedSection, SkippedRow
from ops.lists.files.tables import Row, SourceRow
from ops.lists.request_rows import GROUP, RequestRowParser
from ops.lists.tables.columns import SEATS
from ops.lists.tables.table_detection import DetectedTable


class DoubtfulRows(NamedTuple):
    """`rows` have two readings. `as_skipped` says how each row of the list is reported if it is left out."""

    rows: frozenset[SourceRow]
    as_skipped: Mapping[SourceRow, SkippedRow]
    has_doubtful_weeks: bool


def find_doubtful_rows(
    table: DetectedTable, sections: Sequence[ImportedSection], doubts: Sequence[Doubt]
) -> DoubtfulRows | None:
    """Return None if there are no doubts."""
    if not doubts:
        return None
    reasons_by_row = _reasons_by_row(table, doubts)
    as_skipped = {}
    for section in sections:
        parsed = section.parsed_row
        for row in section.rows:
            position = table.source_rows(row)[0]
            reasons = reasons_by_row.get(position) or [Diagnostic("unclear_group", (), (row.line,), row.sheet)]
            group = section.requirements.group
            seats = table.cell(row, SEATS)
            as_skipped[position] = SkippedRow(
                row, parsed.program, group, seats, section.times_text, reasons, parsed.faculty_id
            )
    has_doubtful_weeks = any(doubt.reason.code == "unclear_week_numbers" for doubt in doubts)
    return DoubtfulRows(frozenset(reasons_by_row), as_skipped, has_doubtful_weeks)


def find_rows_with_hidden_meetings(
    table: DetectedTable, read_rows: Sequence[Row], doubts: Sequence[Doubt], row_parser: RequestRowParser
) -> Iterator[SkippedRow]:
    """Yield the rows that make a request only in their other reading. They have no booking, so they are unclear."""
    doubts = [doubt for doubt in doubts if doubt.hides_meetings]
    if not doubts:
        return
    reasons_by_row = _reasons_by_row(table, doubts)
    read_positions = {table.source_rows(row)[0] for row in read_rows}
    for row in table.rows:
        position = table.source_rows(row)[0]
        if position in reasons_by_row and position not in read_positions:
            program = row_parser.program(row)
            group = clean_text(table.cell(row, GROUP))
            seats = table.cell(row, SEATS)
            yield SkippedRow(row, program, group, seats, "", reasons_by_row[position], row_parser.faculty_id(row))


def _reasons_by_row(table: DetectedTable, doubts: Sequence[Doubt]) -> Mapping[SourceRow, Sequence[Diagnostic]]:
    reasons_by_row = defaultdict[SourceRow, list[Diagnostic]](list)
    for doubt in doubts:
        for row in doubt.rows:
            reasons = reasons_by_row[table.source_rows(row)[0]]
            reason = doubt.reason._replace(lines=(row.line,), sheet=row.sheet)
            if reason not in reasons:
                reasons.append(reason)
    return dict(reasons_by_row)
