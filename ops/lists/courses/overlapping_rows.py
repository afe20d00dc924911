"""Merge the rows of a section whose times overlap, unless they may be parallel classes."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import chain

from ops.lists.ambiguous_columns import descriptive_columns
from ops.lists.courses.extra_columns import place_columns
from ops.lists.courses.sections import ImportedSection, are_similar_weeks, is_room_name, values_without_times
from ops.lists.files.diagnostics import Diagnostics
from ops.lists.files.tables import Row
from ops.lists.tables.cells import words_in
from ops.lists.tables.columns import cell_at
from ops.lists.tables.table_detection import DetectedTable
from ops.lists.times.meeting_rows import RowTimesParser
from projections.rooms.domain.meeting_times import Hours, are_valid_hours, hours_overlap, meetings, sorted_hours
from projections.rooms.domain.requirements import ANY
from projections.rooms.planning.row_dates import is_short_event


def merge_overlaps(
    table: DetectedTable, sections: Sequence[ImportedSection], times_parser: RowTimesParser, notes: Diagnostics
) -> tuple[Sequence[ImportedSection], Sequence[Row]]:
    """Return the sections with their overlapping parts merged, and the first row of each part that was merged.

    Parts that stay separate get a warning, unless their rows name different rooms.
    """
    places = _RowPlaces(table, times_parser)
    result = list[ImportedSection]()
    merged_rows = list[Row]()
    positions: dict[object, list[int]] = {}
    for section in sections:
        has_name = (section.parsed_row.requirements or ANY).group or section.crn
        earlier_positions = positions.setdefault(values_without_times(section), []) if has_name else []
        overlapping = [position for position in earlier_positions if _sections_overlap(result[position], section)]
        for position in overlapping:
            if places.have_same_room(result[position], section) and (merged := _merge(result[position], section)):
                result[position] = merged
                merged_rows.append(section.first_row)
                notes.add("merged_overlap", rows=[section.first_row])
                break
        else:
            if not all(places.have_different_rooms(result[position], section) for position in overlapping):
                notes.add("parallel_rows", rows=[section.first_row])
            earlier_positions.append(len(result))
            result.append(section)
    return result, merged_rows


def _sections_overlap(first: ImportedSection, second: ImportedSection) -> bool:
    one, other = first.parsed_row.requirements or ANY, second.parsed_row.requirements or ANY
    if one.weeks and other.weeks:
        share_weeks = bool(one.weeks & other.weeks)
    else:  # an exam may take place at the hours of its class, after the last week of classes
        share_weeks = not is_short_event(one) and not is_short_event(other)
    return share_weeks and hours_overlap(one.hours, other.hours)


def _merge(first: ImportedSection, second: ImportedSection) -> ImportedSection | None:
    """Return one section with the meetings of both, or None if one request cannot hold them."""
    one, other = first.parsed_row.requirements or ANY, second.parsed_row.requirements or ANY
    hours = join_hours(one.hours, other.hours)
    if not are_valid_hours(hours) or not are_similar_weeks(one.weeks, other.weeks):
        return None
    parsed_row = first.parsed_row._replace(requirements=one._replace(hours=hours, weeks=one.weeks | other.weeks))
    return first._replace(
        rows=first.rows + second.rows, parsed_row=parsed_row, times_text=f"{first.times_text}; {second.times_text}"
    )


def join_hours(one: Hours, other: Hours) -> Hours:
    """Return the meetings of both, with those that overlap joined. Consecutive meetings stay separate."""
    joined: list[tuple[int, int]] = []
    for start, end in sorted(chain(meetings(one), meetings(other))):
        if joined and start < joined[-1][1]:
            joined[-1] = joined[-1][0], max(end, joined[-1][1])
        else:
            joined.append((start, end))
    return sorted_hours(joined)


class _RowPlaces:
    """Compare where the overlapping rows of two sections take place."""

    def __init__(self, table: DetectedTable, times_parser: RowTimesParser) -> None:
        self._times_parser = times_parser
        self._room_columns, self._building_columns = place_columns(table)
        self._descriptive_columns = descriptive_columns(table)

    def have_same_room(self, first: ImportedSection, second: ImportedSection) -> bool:
        """Return whether the rows name the same room or, if they name none, agree in all cells but their times."""
        for one, other in self._overlapping_rows(first, second):
            room = self._room_key(one)
            if room != self._room_key(other):
                return False
            if not room and any(cell_at(one, index) != cell_at(other, index) for index in self._descriptive_columns):
                return False
        return True

    def have_different_rooms(self, first: ImportedSection, second: ImportedSection) -> bool:
        """Return whether the rows name different rooms."""
        pairs = ((self._room_key(one), self._room_key(other)) for one, other in self._overlapping_rows(first, second))
        return all(one and other and one != other for one, other in pairs)

    def _overlapping_rows(self, first: ImportedSection, second: ImportedSection) -> Iterator[tuple[Row, Row]]:
        for one in self._distinct_rows(first):
            for other in self._distinct_rows(second):
                if hours_overlap(self._times_parser.hours(one), self._times_parser.hours(other)):
                    yield one, other

    def _distinct_rows(self, section: ImportedSection) -> list[Row]:
        """Return one row for each combination of times and room, because a list may have a row for every date."""
        return list({(self._times_parser.hours(row), self._room_key(row)): row for row in section.rows}.values())

    def _room_key(self, row: Row) -> str:
        names = [cell for index in self._room_columns if is_room_name(cell := cell_at(row, index))]
        if not names:
            return ""
        return "".join(words_in(" ".join((*names, *(cell_at(row, index) for index in self._building_columns)))))
