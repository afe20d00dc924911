"""Decide which sections of a list of JSON rows get a request for each room that their rows name.

A section is divided as in a file with kept rooms, unless it is booked whole and its rows name no new room. JSON rows
override changes by hand, so dividing such a section would let an unchanged list reverse a move.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterator, Mapping, Sequence
from typing import NamedTuple, TypeAlias

from ops.services.imports.term_for_import import read_import_history
from projections.rooms.domain.booking_kinds import is_short_event
from projections.rooms.domain.limits import LABELS_ASKED_MAX
from projections.rooms.domain.meeting_times import restrict_to_weeks
from projections.rooms.domain.name_matching import name_key
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED, DENIED, RELEASED
from projections.rooms.history.store import RequestHistory
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.queries.room_lookup import find_former_names

RoomsByLine: TypeAlias = dict[int, tuple[str, ...]]


class RowPlace(NamedTuple):
    """When and where a row meets. `section` and `times` are only compared with those of other rows."""

    line: int
    section: Hashable
    times: Hashable
    rooms: Sequence[str]


class BookedSection(NamedTuple):
    """A booking's meetings as last imported, and the rooms that its rows named, or None if those are unknown."""

    times: Times
    is_short_event: bool
    named_rooms: frozenset[str] | None


BookedSections: TypeAlias = Mapping[Hashable, Sequence[BookedSection]]


def find_room_division(rows: Sequence[RowPlace]) -> RoomsByLine:
    """Return the rooms by which the rows of one request can be divided, or nothing if they must stay together."""
    # Of several cross-listed sections, often only one names the room.
    rooms_by_times = defaultdict[Hashable, set[str]](set)
    for row in rows:
        rooms_by_times[row.times].update(row.rooms)
    division = {row.line: tuple(sorted(rooms_by_times[row.times])) for row in rows}
    parts = set(division.values())
    parts_by_section = defaultdict[Hashable, set[tuple[str, ...]]](set)
    for row in rows:
        parts_by_section[row.section].add(division[row.line])
    # Cross-listed sections whose parts differ would no longer be combined.
    are_divided_alike = all(own_parts == parts for own_parts in parts_by_section.values())
    return division if len(parts) > 1 and are_divided_alike else {}


def should_divide(request: ImportedRequest, division: RoomsByLine, booked_sections: BookedSections) -> bool:
    """Return whether to divide a request, given the term's bookings."""
    requirements = request.requirements
    listed = Origin(requirements, members=request.members, row_id=request.stored_row_id)
    bookings = set[BookedSection]()
    for key in _lookup_keys(request.faculty_id, request.names, listed):
        bookings.update(booked_sections.get(key, ()))
    times = _times_in_whole_weeks(requirements)
    booked_parts = {booking.times for booking in bookings if not booking.times - times}
    if len(booked_parts) > 1 and times not in booked_parts:
        return True  # it is divided already
    named_parts = set(division.values()) - {()}
    if len(named_parts) == 1:
        return False  # the rows without a room share that of the others
    named_rooms = set[str]().union(*named_parts)
    return not any(_is_booked_whole(requirements, named_rooms, booking) for booking in bookings)


def _is_booked_whole(requirements: Requirements, named_rooms: set[str], booking: BookedSection) -> bool:
    """Return whether a booking may have been made from rows that named all these rooms."""
    if booking.named_rooms is not None:
        return named_rooms <= booking.named_rooms
    is_same_activity = booking.is_short_event == is_short_event(requirements)
    return is_same_activity and booking.times.overlaps(_times_in_whole_weeks(requirements))


def read_booked_sections(history: RequestHistory, term: str) -> BookedSections:
    """Return a term's bookings with meeting times, for `should_divide`."""
    sections = defaultdict[Hashable, list[BookedSection]](list)
    renamed_rooms = find_former_names(history, term)
    for booking in _current_requests(history, term):
        if not booking.requirements.hours:
            continue
        origin = booking.origin or Origin.of(booking.requirements)
        times = _times_in_whole_weeks(origin.times)
        section = BookedSection(times, is_short_event(origin.times), _named_rooms(booking, origin, renamed_rooms))
        name, *further_names = booking.registered_names
        for key in _lookup_keys(booking.faculty_id, (origin.name or name, *further_names), origin):
            sections[key].append(section)
    return sections


def _current_requests(history: RequestHistory, term: str) -> list[Booking]:
    """Include those that were denied or released by hand, so that an unchanged list requests nothing for them."""
    bookings = list(history.bookings(term, (CONFIRMED, DENIED, RELEASED)))
    imports = read_import_history(history, term)
    superseded = {*imports.withdrawn, *imports.undone}
    for booking in bookings:
        superseded.update(replaced.answered_seq for replaced in booking.replaced_bookings)
    return [booking for booking in bookings if booking.state == CONFIRMED or booking.answered_seq not in superseded]


def _named_rooms(booking: Booking, origin: Origin, renamed_rooms: Mapping[str, str]) -> frozenset[str] | None:
    if origin.room:
        return frozenset([renamed_rooms.get(origin.room, origin.room)])
    # Several rooms are recorded only as the first request's preferences, of which it has a limited number.
    preferences = [renamed_rooms.get(label, label) for label in booking.requirements.wishes]
    if not booking.requirements.has_list_row or len(preferences) == LABELS_ASKED_MAX:
        return None
    # If it has none, an earlier list may still have named rooms. That doubt matters only if there is a move to lose.
    is_moved = booking.rooms != booking.proposed_rooms
    if is_moved and set(preferences).isdisjoint(booking.term.catalog.ids):
        return None
    return frozenset(preferences)


def _lookup_keys(faculty_id: int, names: Sequence[str], origin: Origin) -> Iterator[Hashable]:
    faculty_ids = [member_faculty_id for member_faculty_id, _ in origin.members] or [faculty_id]
    yield from zip(faculty_ids, map(name_key, names), strict=False)
    if origin.row_id:  # it finds a section that was renamed, or has passed to another faculty
        yield origin.row_id, origin.times.hours


def _times_in_whole_weeks(requirements: Requirements) -> Times:
    return Times.of(restrict_to_weeks(requirements.hours, requirements.weeks))
