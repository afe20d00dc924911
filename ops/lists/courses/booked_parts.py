"""Keep a section's rows apart as its bookings are, if the list lacks the column that divided them.

A lecture and a lab would otherwise become one request as soon as a list does not say which is which.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence

from ops.lists.courses.sections import ImportedSection
from ops.lists.list_options import BookedPart
from projections.rooms.domain.periods import Times, union
from projections.rooms.domain.requirements import ANY, section_name
from projections.rooms.planning.unstated_fields import WITHDRAWN


def divide_like_bookings(
    rows: list[ImportedSection], parts: Mapping[tuple[int, str], Sequence[BookedPart]], stated: Collection[str]
) -> list[ImportedSection]:
    """Give each row of a section with several bookings the values of its own booking that are not `stated`."""
    positions_by_section = defaultdict[tuple[int, str], list[int]](list)
    for position, row in enumerate(rows if parts else ()):
        faculty_id, program, _, _, requirements = row.parsed_row
        if (section := (faculty_id, section_name(program, (requirements or ANY).group))) in parts:
            positions_by_section[section].append(position)
    for section, positions in positions_by_section.items():
        times = [Times.of((rows[position].parsed_row.requirements or ANY).hours) for position in positions]
        for position, part in zip(positions, _match_parts(times, parts[section]), strict=True):
            values = (value for name, value in part.values if name not in stated and WITHDRAWN + name not in stated)
            rows[position] = rows[position]._replace(kept_values=tuple(values))
    return rows


def _match_parts(row_times: Sequence[Times], parts: Sequence[BookedPart]) -> list[BookedPart]:
    """Return the part at each row's times. A row at new times joins a part that has lost a meeting, if there is one."""
    matches = [next((part for part in parts if part.times.overlaps(times)), None) for times in row_times]
    listed_times = union(row_times)
    # A part without meanings and without rows may come from a separate file, such as one of labs.
    vacated = [part for part in parts if part.times - listed_times and (part in matches or part.has_meanings)]
    fallback = [*vacated, *filter(None, matches), *parts][0]
    return [part or fallback for part in matches]
