"""Keep a section's rows apart as its bookings are."""

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence

from ops.lists.courses.sections import ImportedSection, merge_rows
from ops.lists.files.tables import Row
from ops.lists.list_options import BookedPart, ListedBooking, ListOptions
from projections.rooms.domain.booking_kinds import is_short_event
from projections.rooms.domain.periods import Times, union
from projections.rooms.planning.matching.unstated_fields import WITHDRAWN


def divide_like_bookings(
    rows: list[ImportedSection], parts: Mapping[tuple[int, str], Sequence[BookedPart]], stated: Collection[str]
) -> list[ImportedSection]:
    """Give each row of a section with several bookings the values of its own booking that are not `stated`.

    A lecture and a lab would otherwise become one request as soon as a list does not say which is which.
    """
    for section, positions in _positions_by_section(rows, parts).items():
        times = [Times.of(rows[position].requirements.hours) for position in positions]
        for position, part in zip(positions, _match_parts(times, parts[section]), strict=True):
            values = (value for name, value in part.values if name not in stated and WITHDRAWN + name not in stated)
            rows[position] = rows[position]._replace(kept_values=tuple(values))
    return rows


def divide_by_room(
    rows: list[ImportedSection], rooms_of: Callable[[Sequence[Row]], Sequence[str]], options: ListOptions
) -> list[ImportedSection]:
    """Give the rows their named rooms: all rows with `by_room`, and otherwise those of sections booked by room."""
    if options.dividing_rooms:  # the caller has chosen the sections
        return [row._replace(rooms=_given_rooms(row.rows, options.dividing_rooms)) for row in rows]
    if options.by_room:
        rows = [row._replace(rooms=rooms_of(row.rows)) if options.is_divided_by_room(row.key) else row for row in rows]
    bookings = options.details.listed_bookings
    for section, positions in _positions_by_section(rows, bookings).items():
        whole = [rows[position] for position in positions]
        if len(whole) == 1 or options.is_divided_by_room(section):
            continue
        divided = [row._replace(rooms=rooms_of(row.rows)) for row in whole]
        has_several_rooms = len({row.rooms for row in divided}) > 1 or len(divided[0].rooms) > 1
        if has_several_rooms and _is_booked_by_room(whole, divided, bookings[section]):
            for position, row in zip(positions, divided, strict=True):
                rows[position] = row
    return rows


def _given_rooms(rows: Sequence[Row], rooms_by_line: Mapping[int, Sequence[str]]) -> tuple[str, ...]:
    return tuple(sorted({room for row in rows for room in rooms_by_line.get(row.line, ())}))


def _is_booked_by_room(
    whole_rows: Sequence[ImportedSection], divided_rows: Sequence[ImportedSection], bookings: Sequence[ListedBooking]
) -> bool:
    """Return whether a section's bookings were made with a request for each of its rooms."""
    whole = [part.requirements for part in merge_rows(whole_rows)]
    divided = [part.requirements for part in merge_rows(divided_rows)]
    # A section's exams or labs may come from another file with the same list name, but with other options.
    kinds = set(map(is_short_event, (*whole, *divided)))
    bookings = [booking for booking in bookings if booking.is_short_event in kinds]
    booked_hours = Counter(booking.hours for booking in bookings)
    if len(divided) > len(whole) and Counter(part.hours for part in divided) == booked_hours:
        return True  # releases up to 0.7.0 also divided sections without recording a room
    # One booking for `Mo We 8-10` that keeps no room stays whole, although the two rows name different rooms.
    if {part.hours for part in whole} <= {booking.hours for booking in bookings if not booking.has_kept_rooms}:
        return False
    return any(booking.has_kept_rooms for booking in bookings)


def _positions_by_section(
    rows: Sequence[ImportedSection], sections: Collection[tuple[int, str]]
) -> Mapping[tuple[int, str], Sequence[int]]:
    positions = defaultdict[tuple[int, str], list[int]](list)
    for position, row in enumerate(rows if sections else ()):
        if (section := row.key) in sections:
            positions[section].append(position)
    return positions


def _match_parts(row_times: Sequence[Times], parts: Sequence[BookedPart]) -> list[BookedPart]:
    """Return the part at each row's times. A row at new times joins a part that has lost a meeting, if there is one."""
    matches = [_find_overlapping_part(parts, times) for times in row_times]
    listed_times = union(row_times)
    # A part without meanings and without rows may come from a separate file, such as one of labs.
    vacated = [part for part in parts if part.times - listed_times and (part in matches or part.has_meanings)]
    fallback = [*vacated, *filter(None, matches), *parts][0]
    return [part or fallback for part in matches]


def _find_overlapping_part(parts: Sequence[BookedPart], times: Times) -> BookedPart | None:
    return next((part for part in parts if part.times.overlaps(times)), None)
