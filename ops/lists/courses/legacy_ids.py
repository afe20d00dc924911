"""Keep the transaction ids of sections whose rows earlier releases read differently.

Those releases booked cancelled and online rows, kept overlapping rows apart, skipped a start at `Noon`, and missed some
columns of weekdays. Without a log to compare it with, only its id stops such a section from being booked again when its
list is sent again.
"""

from collections.abc import Sequence

from ops.lists.courses.sections import ImportedSection
from ops.lists.files.tables import Row
from ops.lists.request_builder import RequestBuilder
from ops.lists.request_rows import RequestRowParser
from ops.lists.tables.table_detection import DetectedTable
from ops.lists.times.meeting_rows import RowTimesParser


def rows_of_older_releases(
    table: DetectedTable,
    used_rows: Sequence[Row],
    merged_rows: Sequence[Row],
    times_parser: RowTimesParser,
    row_parser: RequestRowParser,
) -> Sequence[Row]:
    """Return the rows that earlier releases used, for the courses of which a row is now read differently."""
    used = set(map(id, used_rows))
    courses = set(map(row_parser.program, merged_rows))
    legacy_rows = []
    for row in table.rows:
        is_noon = times_parser.has_only_noon(row)
        if is_noon or id(row) not in used or table.legacy_fields:
            courses.add(row_parser.program(row))
        if not is_noon:
            legacy_rows.append(row)
    return [row for row in legacy_rows if row_parser.program(row) in courses] if courses else ()


def table_of_older_releases(table: DetectedTable) -> DetectedTable:
    """Return the table with the columns that earlier releases recognized."""
    for index, field in table.legacy_fields.items():
        table = table.with_field(index, field)
    return table


def with_older_release_ids(
    sections: Sequence[ImportedSection], legacy_sections: Sequence[ImportedSection], builder: RequestBuilder
) -> Sequence[ImportedSection]:
    """Give each section the id of a legacy section with which it shares a row, preferably an equal one."""
    ids = [builder.next_id(section.rows, section.parsed_row) for section in legacy_sections]
    position_of = {id(row): position for position, section in enumerate(legacy_sections) for row in section.rows}
    result = []
    taken = set[int]()
    for section in sections:
        positions = sorted({position_of[id(row)] for row in section.rows if id(row) in position_of} - taken)
        equal_positions = [
            position for position in positions if legacy_sections[position].parsed_row == section.parsed_row
        ]
        for position in (equal_positions or positions)[:1]:
            taken.add(position)
            section = section._replace(transaction_id=ids[position])
        result.append(section)
    return result
