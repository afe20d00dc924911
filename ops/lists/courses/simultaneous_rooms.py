"""Give a section a request for each room in which its rows put it at the same time.

Rows that differ only in their rooms arrive as duplicates of one meeting. If rooms are kept, they are separated before
any rows are merged, so that each room collects its own meetings, and a new row leaves the other bookings alone.

Releases up to 0.10.0 made one booking for such rows, which prefers all their rooms and records none as its own. Its
section is read as before until its rooms or times change, or the user asks for all rooms, so that an upgrade books
nothing by itself.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from itertools import combinations

from ops.lists.courses.overlapping_rows import room_keys_by_class
from ops.lists.courses.section_dates import RowSchedule
from ops.lists.courses.sections import ImportedSection
from ops.lists.files.diagnostics import Diagnostics
from ops.lists.files.tables import Row
from ops.lists.list_options import BookedRooms, ListOptions
from ops.lists.request_builder import RequestBuilder
from projections.rooms.domain.limits import LABELS_ASKED_MAX
from projections.rooms.domain.meeting_times import hours_overlap, restrict_to_weeks
from projections.rooms.domain.requirements import Requirements

_Meeting = tuple[Requirements, frozenset[str]]
"""The times of a row, and the rooms that one class has at those times."""


class SimultaneousRooms:
    """Separate the rows of the sections that are in several rooms at once."""

    def __init__(self, builder: RequestBuilder, schedule_of: Callable[[Row], RowSchedule], notes: Diagnostics) -> None:
        self._builder = builder
        self._schedule_of = schedule_of
        self._notes = notes

    def separate(self, rows: list[ImportedSection], options: ListOptions) -> list[ImportedSection]:
        """Return the rows with one room each, or with `lacks_rooms` if their section keeps its single booking."""
        meetings_by_section = defaultdict[tuple[int, str], list[_Meeting]](list)
        for row in rows:
            for rooms in self._rooms_at_once(row):
                meetings_by_section[row.key].append((row.requirements, rooms))
        if not meetings_by_section:
            return rows

        further_rooms = {}
        unchanged_sections = set()
        for section, meetings in meetings_by_section.items():
            bookings = options.details.booked_rooms.get(section, ())
            has_single_booking = all(_is_booked_once(meeting, bookings) for meeting in meetings)
            if has_single_booking and not options.books_all_rooms:
                unchanged_sections.add(section)
            elif options.keeps_rooms(section) or _has_rooms_at_once(bookings):
                further_rooms[section] = _further_rooms(meetings)

        result = list[ImportedSection]()
        for row in rows:
            if row.key in further_rooms:
                result += self._parts(row, further_rooms[row.key])
            else:
                result.append(row._replace(lacks_rooms=row.key in unchanged_sections and options.keeps_rooms(row.key)))
        if not further_rooms:
            return result
        self._notes.discard(("equal",), [row.first_row for row in result])
        return _in_file_order(result)

    def _rooms_at_once(self, row: ImportedSection) -> list[frozenset[str]]:
        """Return each class's rooms, if it has several. Parallel classes get their rooms without this module."""
        named_rooms = self._separable_rooms(row)
        if not named_rooms:
            return []
        classes = [keys & named_rooms for keys in room_keys_by_class(row, self._builder, self._schedule_of)]
        return [rooms for rooms in classes if len(rooms) > 1]

    def _separable_rooms(self, row: ImportedSection) -> frozenset[str]:
        """Return the rooms that a row and its duplicates name, unless one row already stands for several rooms."""
        if len(row.rows) == 1 or row.parsed_row.classrooms + row.parsed_row.labs != 1:
            return frozenset()
        rooms_by_row = list(map(self._builder.known_rooms, row.rows))
        rooms = frozenset[str]().union(*rooms_by_row)
        has_one_room_per_row = all(len(own_rooms) <= 1 for own_rooms in rooms_by_row)
        return rooms if has_one_room_per_row and len(rooms) > 1 else frozenset()

    def _parts(self, row: ImportedSection, further_rooms: set[str]) -> Iterator[ImportedSection]:
        separable_rooms = self._separable_rooms(row)
        if not separable_rooms:
            rooms = tuple(sorted(set[str]().union(*map(self._builder.known_rooms, row.rows))))
            yield row._replace(rooms=rooms, is_parallel=not further_rooms.isdisjoint(rooms))
            return
        rows_by_room = defaultdict[str, list[Row]](list)
        for duplicate in row.rows:
            # A row that names none of the term's rooms is still a duplicate, and needs no room of its own.
            rows_by_room[min(self._builder.known_rooms(duplicate) or separable_rooms)].append(duplicate)
        for room, own_rows in rows_by_room.items():
            yield row._replace(rows=tuple(own_rows), rooms=(room,), is_parallel=room in further_rooms)


def _further_rooms(meetings: Sequence[_Meeting]) -> set[str]:
    """Return all but one of each meeting's rooms. They are chosen by name, so that the order of rows is irrelevant."""
    further_rooms = set[str]()
    for _, rooms in meetings:
        further_rooms.update(sorted(rooms)[1:])
    return further_rooms


def _is_booked_once(meeting: _Meeting, bookings: Sequence[BookedRooms]) -> bool:
    """Return whether one booking was made for all of a meeting's rooms, and none of them has got its own since."""
    times, rooms = meeting
    overlapping = [booking for booking in bookings if _times_overlap(booking.times, times)]
    if any(booking.named_room in rooms for booking in overlapping):
        return False
    # A request stores only its first preferences.
    return any(rooms <= each.preferences or len(each.preferences) == LABELS_ASKED_MAX for each in overlapping)


def _has_rooms_at_once(bookings: Sequence[BookedRooms]) -> bool:
    """Return whether a section was booked in two named rooms at once. It keeps both without the option."""
    kept = [booking for booking in bookings if booking.named_room]
    return any(_times_overlap(one.times, other.times) for one, other in combinations(kept, 2))


def _times_overlap(one: Requirements, other: Requirements) -> bool:
    return hours_overlap(restrict_to_weeks(one.hours, one.weeks), restrict_to_weeks(other.hours, other.weeks))


def _in_file_order(rows: Sequence[ImportedSection]) -> list[ImportedSection]:
    """Sort rows by their own lines, because the earlier of two rows that name a room gets it."""
    sheets = list(dict.fromkeys(row.first_row.sheet for row in rows))
    return sorted(rows, key=lambda row: (sheets.index(row.first_row.sheet), row.first_row.line))
