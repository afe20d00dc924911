"""Internal: find the rows of a list whose lines have separate bookings, as after an import with `--apart`.

The log does not record that option, and each section may have been imported with or without it. So the list is read
both ways, and each row gets the reading that fits its bookings better.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import NamedTuple

from ops.lists.files.tables import SourceRow
from ops.lists.requests import RequestImport
from ops.services.imports.row_matching import HoursMatch, TermRequests
from projections.rooms.planning.preview import ImportedRequest


class RowWithLines(NamedTuple):
    row: ImportedRequest
    lines: Sequence[SourceRow]


def choose_readings(
    combined: RequestImport, read_apart: Callable[[], RequestImport], requests: TermRequests
) -> list[RowWithLines]:
    """Return the rows of `combined`, and the parts of a row in its place if they have their own bookings."""
    rows = [RowWithLines(row, combined.source_rows[row.transaction_id]) for row in combined.requests]
    if not combined.skipped_rows and all(len(lines) == 1 for _, lines in rows):
        return rows
    parts = _parts_of(read_apart())
    part_by_first_line = {part.lines[0]: part for part in parts}
    matches = requests.match_by_hours(combined.requests)
    taken = {match.key for match in matches.values()}
    matches |= requests.match_by_hours([part.row for part in parts])

    def matches_of(group: Sequence[RowWithLines]) -> list[HoursMatch]:
        return [matches[row.transaction_id] for row, _ in group if row.transaction_id in matches]

    divided = []
    for whole in rows:
        own_parts = [part_by_first_line.pop(line) for line in whole.lines if line in part_by_first_line]
        has_same_lines = {line for part in own_parts for line in part.lines} == set(whole.lines)
        together = matches_of([whole])
        own_keys = {match.key for match in together}
        # A part must not claim the booking of another row, such as a parallel class.
        separate = [match for match in matches_of(own_parts) if match.key in own_keys or match.key not in taken]
        if has_same_lines and _score(separate) > _score(together):
            divided += own_parts
        else:
            divided.append(whole)
    # An invalid line excludes its section's other lines, unless they were imported apart.
    return divided + [part for part in part_by_first_line.values() if matches_of([part])]


def _parts_of(apart: RequestImport) -> list[RowWithLines]:
    """Return the rows under new ids, because the two readings may give different rows the same one."""
    parts = []
    for row in apart.requests:
        part = row._replace(transaction_id=f"part {row.transaction_id}")
        parts.append(RowWithLines(part, apart.source_rows[row.transaction_id]))
    return parts


def _score(matches: Sequence[HoursMatch]) -> tuple[int, int]:
    """Count the bookings that have their rows' hours, and those that also have their dates."""
    return len({match.key for match in matches}), len({match.key for match in matches if match.has_same_dates})
