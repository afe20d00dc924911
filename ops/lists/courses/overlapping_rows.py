"""Decide whether the rows of a section whose times overlap need one room or several.

`merge_overlaps` joins rows in the same room: `Mo 8-10` and `Mo 9-11` become `Mo 8-11`. `separate_parallel_classes`
divides rows that were merged although both their rooms and their instructors differ.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from datetime import date
from functools import reduce
from itertools import chain, combinations, product
from operator import or_
from typing import NamedTuple

from ops.lists.ambiguous_columns import descriptive_columns
from ops.lists.courses.extra_columns import place_columns
from ops.lists.courses.named_instructors import NamedInstructors
from ops.lists.courses.section_dates import RowSchedule
from ops.lists.courses.sections import (
    ImportedSection,
    are_similar_weeks,
    room_names,
    values_without_times,
)
from ops.lists.files.diagnostics import Diagnostics
from ops.lists.files.tables import Row
from ops.lists.request_builder import RequestBuilder
from ops.lists.tables.columns import cell_at, cells_at
from ops.lists.tables.table_detection import DetectedTable
from ops.lists.times.meeting_rows import RowTimesParser
from ops.words import words_in
from projections.rooms.domain.booking_kinds import is_short_event
from projections.rooms.domain.meeting_times import (
    Hours,
    are_valid_hours,
    are_valid_weeks,
    hours_overlap,
    meetings,
    restrict_to_weeks,
    sorted_hours,
)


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
        earlier_positions = positions.setdefault(values_without_times(section), []) if section.is_identified else []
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
    one, other = first.requirements, second.requirements
    if one.weeks and other.weeks:
        share_weeks = bool(one.weeks & other.weeks)
    else:  # an exam may take place at the hours of its class, after the last week of classes
        share_weeks = not is_short_event(one) and not is_short_event(other)
    return share_weeks and hours_overlap(one.hours, other.hours)


def _merge(first: ImportedSection, second: ImportedSection) -> ImportedSection | None:
    """Return one section with the meetings of both, or None if one request cannot hold them."""
    one, other = first.requirements, second.requirements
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
        names = room_names(row, self._room_columns)
        if not names:
            return ""
        buildings = cells_at(row, self._building_columns)
        return "".join(words_in(" ".join(names + buildings)))


class _RowSeries(NamedTuple):
    """A section's rows with the same rooms and instructors."""

    rooms: frozenset[str]
    instructors: NamedInstructors
    rows: dict[RowSchedule, list[Row]]

    def overlaps(self, other: _RowSeries) -> bool:
        return any(_schedules_overlap(*pair) for pair in product(self.rows, other.rows))

    def overlaps_in_other_room(self, other: _RowSeries) -> bool:
        return bool(self.rooms and other.rooms) and self.rooms.isdisjoint(other.rooms) and self.overlaps(other)

    def is_parallel_to(self, other: _RowSeries) -> bool:
        return self.instructors.differ_from(other.instructors) and self.overlaps_in_other_room(other)


def separate_parallel_classes(
    sections: Sequence[ImportedSection],
    builder: RequestBuilder,
    schedule_of: Callable[[Row], RowSchedule],
    times_parser: RowTimesParser,
    notes: Diagnostics,
) -> Sequence[ImportedSection]:
    """Return the sections with a request for each parallel class. Warn of rows in other rooms that count once."""
    classes_by_position = {}
    warned_rows = list[Row]()
    for position, section in enumerate(sections):
        if len(section.rows) == 1 or len(builder.room_keys(section.rows)) < 2:
            continue
        classes = _group_into_classes(_find_series(section, builder, schedule_of), by_room=bool(section.rooms))
        for members in classes:
            if rows := _rows_in_unbooked_rooms(section, members):
                notes.add("room_not_booked" if section.lacks_rooms else "room_differs", rows=rows)
                warned_rows += rows
        if len(classes) > 1:
            classes_by_position[position] = classes
    notes.discard(("equal",), warned_rows)  # the warning already says that they count once
    if not classes_by_position and not any(section.is_parallel for section in sections):
        return sections
    result = []
    separated_rows = list[Row]()
    for position, section in enumerate(sections):
        # Ids count equal rows. Further classes get theirs last, so that they never take that of an existing booking.
        transaction_id = section.transaction_id
        if not transaction_id and not section.is_parallel:
            transaction_id = builder.next_id(section.rows, section.parsed_row)
        classes = classes_by_position.get(position, [])
        first, *others = [_build_class(section, members, times_parser) for members in classes] or [section]
        result.append(first._replace(transaction_id=transaction_id))
        result += [other._replace(transaction_id="", is_parallel=True) for other in others]
        if others:
            # The first row of each meeting now gets a room, so it is no longer reported as a duplicate.
            for part in (first, *others):
                first_rows = {schedule_of(row): row for row in reversed(part.rows)}
                separated_rows += first_rows.values()
    notes.discard(("equal", "merged_overlap"), separated_rows)
    return result


def _rows_in_unbooked_rooms(section: ImportedSection, members: Sequence[_RowSeries]) -> list[Row]:
    """Return the rows of a class that name more rooms at once than it requests."""
    rows = list[Row]()
    for index, series in enumerate(members):
        earlier_rooms = {each.rooms for each in members[:index] if series.overlaps_in_other_room(each)}
        if len(earlier_rooms) >= section.parsed_row.classrooms + section.parsed_row.labs:
            rows += chain.from_iterable(series.rows.values())
    return rows


def room_keys_by_class(
    section: ImportedSection, builder: RequestBuilder, schedule_of: Callable[[Row], RowSchedule]
) -> Iterator[frozenset[str]]:
    """Yield the rooms of each parallel class that a section's rows make if their rooms are kept."""
    for members in _group_into_classes(_find_series(section, builder, schedule_of), by_room=True):
        yield frozenset[str]().union(*(series.rooms for series in members))


def _find_series(
    section: ImportedSection, builder: RequestBuilder, schedule_of: Callable[[Row], RowSchedule]
) -> list[_RowSeries]:
    rows_by_meeting = defaultdict[tuple[frozenset[str], RowSchedule], list[Row]](list)
    for row in section.rows:  # each co-teacher may have a row
        rows_by_meeting[builder.room_keys([row]), schedule_of(row)].append(row)
    series: dict[object, _RowSeries] = {}
    for (rooms, schedule), rows in rows_by_meeting.items():
        instructors = NamedInstructors.of(*builder.instructor_cells(rows))
        series.setdefault((rooms, instructors), _RowSeries(rooms, instructors, {})).rows[schedule] = rows
    return list(series.values())


def _schedules_overlap(one: RowSchedule, other: RowSchedule) -> bool:
    # A class may get another room and instructor in the middle of a week.
    ends_before = (one.last or date.max) < (other.first or date.min)
    starts_after = (other.last or date.max) < (one.first or date.min)
    if ends_before or starts_after:
        return False
    return hours_overlap(restrict_to_weeks(one.hours, one.weeks), restrict_to_weeks(other.hours, other.weeks))


def _group_into_classes(all_series: list[_RowSeries], *, by_room: bool) -> list[list[_RowSeries]]:
    """Add each series to a class that is not parallel to it, preferably one with its instructors or its room."""
    if not any(one.is_parallel_to(other) for one, other in combinations(all_series, 2)):
        return [all_series]
    classes: list[list[_RowSeries]] = []
    for series in all_series:
        likeness = {}
        for index, members in enumerate(classes):
            has_room = any(member.rooms == series.rooms for member in members)
            # If rooms are kept, `We 8-10` in B2 cannot join `Mo 8-10` in A1. A row at the same time counts once.
            fits = not by_room or has_room or any(map(series.overlaps, members))
            if fits and not any(map(series.is_parallel_to, members)):
                has_instructors = any(member.instructors == series.instructors for member in members)
                likeness[index] = has_instructors, has_room
        if likeness:
            classes[max(likeness, key=likeness.__getitem__)].append(series)
        else:
            classes.append([series])
    return classes


def _build_class(
    section: ImportedSection, members: Sequence[_RowSeries], times_parser: RowTimesParser
) -> ImportedSection:
    schedules = [schedule for series in members for schedule in series.rows]
    rows = tuple(row for series in members for meeting in series.rows.values() for row in meeting)
    hours = reduce(join_hours, (schedule.hours for schedule in schedules))
    weeks = reduce(or_, (schedule.weeks for schedule in schedules))
    requirements = section.requirements
    if are_valid_hours(hours) and are_valid_weeks(weeks):  # a subset of the weeks may have too many ranges
        requirements = requirements._replace(hours=hours, weeks=weeks)
    times_text = "; ".join(dict.fromkeys(map(times_parser.times_text, rows)))
    parsed_row = section.parsed_row._replace(requirements=requirements)
    return section._replace(rows=rows, parsed_row=parsed_row, times_text=times_text)
