"""Determine which rooms the correction form offers, and what it says about each."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

from ops.services.bookings.corrections import CorrectionBuilder
from ops.text.placements import append_date_limits
from ops.text.translations import Translations
from ops.web.actions.commands import CLOSE, MOVE, REOPEN
from ops.web.views.room_map import RoomMap, RoomMapBuilder
from projections.rooms.decisions.blocking_requests import suitable_rooms
from projections.rooms.domain.catalog import LAB, Catalog, Room, positions_in
from projections.rooms.domain.periods import ALWAYS, union
from projections.rooms.queries.placements import Occupant
from projections.rooms.queries.room_status import CLOSED, FREE, SHARED, TAKEN


class RoomChoices(NamedTuple):
    """The rooms that can be selected. Each field is keyed by room id.

    - `descriptions`: for a swap, the programs in the room; otherwise ""
    - `closures`: when a room is closed, if that is only part of the term
    - `capacity_warnings`: a warning, if the move or swap would leave a section with too few seats
    - `sections`: for a closure, the request numbers of the sections with meeting times in the room
    - `unsuitable`: for a move, the rooms that lack seats or a feature, are of the wrong kind, or are kept for others
    """

    descriptions: Mapping[str, str]
    closures: Mapping[str, str]
    capacity_warnings: Mapping[str, str]
    sections: Mapping[str, Sequence[int]]
    unsuitable: Collection[str] = ()


def room_choices(
    action: str,
    current_map: RoomMap,
    map_builder: RoomMapBuilder,
    builder: CorrectionBuilder,
    departing_occupants: Sequence[Occupant],
    translate: Translations,
) -> RoomChoices:
    """Return the choices for a kind of correction. `departing_occupants` are in the room to move or swap."""
    closures = builder.query.closures() if builder.query else []
    dates = {
        closure.room: append_date_limits(translate("correct.closed"), closure.when, translate)
        for closure in closures
        if not closure.when.covers_all_times
    }
    for closure in current_map.other_closures:
        text = append_date_limits(translate("correct.closed"), closure.when, translate)
        dates[closure.room] = "; ".join(filter(None, (dates.get(closure.room), text)))
    if action == REOPEN:
        scope = builder.date_scope.times
        offered = {closure.room: "" for closure in closures if closure.when.times.overlaps(scope)}
        offered |= {closure.room: "" for closure in current_map.other_closures}
        return RoomChoices(offered, dates, {}, {})
    rooms = {cell.room.id: cell.room for cell in current_map.cells}
    if action == MOVE:
        free_rooms = _free_rooms(current_map, map_builder, departing_occupants)
        capacity_warnings = {}
        for room in free_rooms:
            if warning := _capacity_warning(departing_occupants, rooms[room], translate):
                capacity_warnings[room] = warning
        unsuitable = free_rooms - _suitable_room_ids(map_builder.catalog(current_map.term), departing_occupants)
        return RoomChoices(dict.fromkeys(free_rooms, ""), dates, capacity_warnings, {}, unsuitable)
    if action == CLOSE:
        # A room that is closed for the rest of the term can still be closed beyond it.
        states = (FREE, TAKEN, SHARED, CLOSED) if current_map.calendar else (FREE, TAKEN, SHARED)
        offered = {cell.room.id: "" for cell in current_map.cells if cell.state in states}
        return RoomChoices(offered, dates, {}, _requests_with_hours_by_room(builder, rooms))
    offered, capacity_warnings = _swap_choices(builder, rooms, departing_occupants, translate)
    return RoomChoices(offered, dates, capacity_warnings, {})


def _occupants_by_room(builder: CorrectionBuilder, rooms: Mapping[str, Room]) -> dict[str, list[Occupant]]:
    occupants: defaultdict[str, list[Occupant]] = defaultdict(list)
    for occupant in builder.occupants(rooms):
        for part in builder.parts_of(occupant.room):
            occupants[part].append(occupant)
    return occupants


def _requests_with_hours_by_room(builder: CorrectionBuilder, rooms: Mapping[str, Room]) -> dict[str, list[int]]:
    requests = {}
    for room, occupants in _occupants_by_room(builder, rooms).items():
        if numbers := [occupant.section.request for occupant in occupants if occupant.when.hours]:
            requests[room] = numbers
    return requests


def _swap_choices(
    builder: CorrectionBuilder,
    rooms: Mapping[str, Room],
    departing_occupants: Sequence[Occupant],
    translate: Translations,
) -> tuple[dict[str, str], dict[str, str]]:
    """Return the programs in each room of the same kind that has other sections, and the capacity warnings."""
    if not departing_occupants:
        return {}, {}
    current_room = rooms[min(builder.parts_of(departing_occupants[0].room))]
    offered = {}
    capacity_warnings = {}
    for room, room_occupants in _occupants_by_room(builder, rooms).items():
        if rooms[room].kind == current_room.kind and _occupant_names(room_occupants) != _occupant_names(
            departing_occupants
        ):
            names = (section.fit.name or section.program for section, _, _ in room_occupants)
            offered[room] = ", ".join(dict.fromkeys(names))
            warnings = (
                _capacity_warning(departing_occupants, rooms[room], translate),
                _capacity_warning(room_occupants, current_room, translate),
            )
            if any(warnings):
                capacity_warnings[room] = "; ".join(filter(None, warnings))
    return offered, capacity_warnings


def _occupant_names(occupants: Iterable[Occupant]) -> set[str]:
    return {occupant.section.names[0] for occupant in occupants}


def _free_rooms(current_map: RoomMap, map_builder: RoomMapBuilder, departing_occupants: Sequence[Occupant]) -> set[str]:
    """Return the rooms that are free at all the meetings that would move."""
    if not departing_occupants:
        return set()
    needs_all_week = any(occupant.when.stored == ALWAYS for occupant in departing_occupants)
    periods = union(occupant.when.times for occupant in departing_occupants).periods()
    maps = (
        [current_map]
        if needs_all_week
        else [map_builder.get_room_map(current_map.term, hours=period.times) for period in periods] or [current_map]
    )
    return set.intersection(*map(_free_room_ids, maps))


def _suitable_room_ids(catalog: Catalog, occupants: Sequence[Occupant]) -> set[str]:
    rooms = catalog.every
    for section, room_id, _ in occupants:
        is_lab = catalog.rooms[catalog.ids.index(room_id)].kind == LAB
        rooms &= suitable_rooms(catalog, section.faculty_id, section.fit, is_lab=is_lab)
    return {catalog.ids[position] for position in positions_in(rooms)}


def _free_room_ids(room_map: RoomMap) -> set[str]:
    return {cell.room.id for cell in room_map.cells if cell.state == FREE}


def _capacity_warning(occupants: Sequence[Occupant], room: Room, translate: Translations) -> str:
    """Return a warning such as `B02-C05: 25 students, 4 seats`, or "" if the room is large enough for each section."""
    students = max((occupant.section.fit.seats for occupant in occupants), default=0)
    if students <= room.seats:
        return ""
    return f"{room.id}: {translate('correct.students', count=students)}, {translate('reason.seats', count=room.seats)}"
