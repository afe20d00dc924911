"""The rows whose weeks may not be those of the term.

They are read as weeks of the term, so that an unchanged row still finds its booking. Only a comparison with the term's
bookings shows which of them are new or changed, and must be left out.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from ops.diagnostic import Diagnostic
from ops.lists.courses.sections import ImportedSection, SkippedRow
from ops.lists.files.tables import SourceRow
from ops.lists.tables.columns import SEATS
from ops.lists.tables.table_detection import DetectedTable
from ops.lists.times.week_column import WeekColumn


class DoubtfulRows(NamedTuple):
    """`rows` have doubtful weeks. `as_skipped` says how each row of the list is reported if it is left out."""

    rows: frozenset[SourceRow]
    as_skipped: Mapping[SourceRow, SkippedRow]


def find_doubtful_rows(
    table: DetectedTable, sections: Sequence[ImportedSection], column: WeekColumn
) -> DoubtfulRows | None:
    """Return None unless the column of weeks is doubtful."""
    if column.doubt is None:
        return None
    doubtful = set()
    as_skipped = {}
    for section in sections:
        parsed = section.parsed_row
        for row in section.rows:
            position = table.source_rows(row)[0]
            reason = Diagnostic("unclear_group")
            if column.is_doubtful(row):
                doubtful.add(position)
                reason = Diagnostic("unclear_week_numbers")
            reasons = [reason._replace(lines=(row.line,), sheet=row.sheet)]
            group = section.requirements.group
            seats = table.cell(row, SEATS)
            as_skipped[position] = SkippedRow(
                row, parsed.program, group, seats, section.times_text, reasons, parsed.faculty_id
            )
    return DoubtfulRows(frozenset(doubtful), as_skipped)
