"""Find out why a booking did not get a certain room, as of its decision."""

from collections.abc import Iterator, Sequence
from itertools import chain
from typing import NamedTuple

from projections.rooms.domain.catalog import LAB
from projections.rooms.domain.name_matching import distinct_names
from projections.rooms.domain.requirements import Requirements, allocation_requirements
from projections.rooms.events import OVER_CAPACITY
from projections.rooms.history.booking import Booking
from projections.rooms.history.store import RequestHistory
from projections.rooms.policies.base import PLANNED
from projections.rooms.policies.best_fit import rooms_suitable_for
from projections.rooms.policies.departments import own_department_rooms, preferred_department_rooms
from projections.rooms.queries.explanations import BlockingRequest, find_blocking_requests
from projections.rooms.queries.occupancy import Occupancy


class RoomReason(NamedTuple):
    """One reason. docs/use/rules.md lists the codes.

    - `names`: the features, faculties, departments, terms, building or list concerned
    - `seq`: the event of a closure, choice or move
    - `blockers`: the bookings that had the room
    """

    code: str
    names: Sequence[str] = ()
    seq: int | None = None
    blockers: Sequence[BlockingRequest] = ()


def find_room_reasons(history: RequestHistory, number: int, room: str) -> list[RoomReason]:
    """Return what ruled out a room or else ranked it lower, then who named a room, then later moves to or from it."""
    booking = history.booking_by_number(number, at=number)
    position = booking.term.position_of(room)
    catalog = booking.term.catalog_at(number)
    if position is None:
        return [RoomReason("not_listed")]
    if position >= len(catalog.rooms) or position in catalog.missing:
        reasons = [RoomReason("not_listed")]
    else:
        reasons = _Decision(history, booking, position).reasons()
    latest = booking.at(history.seq)
    for step in map(latest.step_at, latest.correction_seqs):
        if any(move.to == position for move in step.moves):
            reasons.append(RoomReason("moved_in", seq=step.seq))
        elif any(move.room == position for move in step.moves):
            reasons.append(RoomReason("moved_out", seq=step.seq))
    return reasons


class _Decision:
    """The decision of a booking, with regard to the room at `position`."""

    def __init__(self, history: RequestHistory, booking: Booking, position: int) -> None:
        self._history = history
        self._booking = booking
        self._position = position
        self._catalog = booking.term.catalog_at(booking.number)
        self._room, self._space = self._catalog.rooms[position], self._catalog.bits[position]
        self._given = list(chain.from_iterable(booking.proposed_rooms))
        self._is_preselected = booking.parameters.policy in (PLANNED, OVER_CAPACITY)

    def reasons(self) -> list[RoomReason]:
        choice = self._named_choice()
        if self._position in self._given:
            taken_dates = self._unavailability() if self._booking.completion_seq else ()
            return [RoomReason("given"), *taken_dates, *choice]
        if self._booking.times_in(self._position):
            return [RoomReason("given")]  # as a substitute
        obstacles = [*self._unsuitability(), *self._unavailability()]
        if obstacles or choice:
            return obstacles + choice
        if not self._given:
            return [RoomReason("not_enough")]
        if self._is_preselected and (blockers := self._later_sections_of_import()):
            return [RoomReason("planned_for", blockers=blockers)]
        return [self._ranking_rule()]

    def _unsuitability(self) -> Iterator[RoomReason]:
        booking, room = self._booking, self._room
        if room.seats < booking.requirements.seats:
            yield RoomReason("too_small" if room.seats else "unknown_size")
        if missing := self._missing_labels(self._position, booking.requirements.needs):
            yield RoomReason("missing_feature", missing)
        if room.kind == LAB and not booking.parameters.labs:
            yield RoomReason("is_lab")
        if room.parts and allocation_requirements(booking.parameters.fit) is None and not self._is_preselected:
            yield RoomReason("joined")
        if reserved := self._space & ~self._catalog.rooms_open_to(booking.faculty_id):
            yield RoomReason("reserved", self._catalog.owning_faculties(reserved))

    def _unavailability(self) -> Iterator[RoomReason]:
        booking, term, seq = self._booking, self._booking.term, self._booking.number - 1
        if term.closed_rooms_during(seq, booking.hours) & self._space:
            yield RoomReason("closed", seq=self._closing_seq())
        occupancy = Occupancy(self._history, term, seq)
        uses = [use for use in occupancy.conflicting_uses(booking.hours) if use.rooms & self._space]
        if terms := {use.term for use in uses if use.holder is None}:
            yield RoomReason("closed_in_term", sorted(terms))
        occupants = list(occupancy.conflicting_occupants(booking.hours, self._space))
        groups, _ = find_blocking_requests(
            self._history, self._catalog, occupants, booking.parameters, 1 << self._position, seq=seq, other_uses=uses
        )
        if groups and groups[0].by:
            yield RoomReason("taken", blockers=groups[0].by)

    def _closing_seq(self) -> int:
        """Return the event since which the room had been closed at some of the booking's times."""
        booking, term = self._booking, self._booking.term
        seqs = [
            change.seq
            for change in term.closure_changes
            if change.seq < booking.number and self._space >> change.room & 1
        ]
        for seq in reversed(seqs):
            if not term.closed_rooms_during(seq - 1, booking.hours) & self._space:
                return seq
        return seqs[0]

    def _named_choice(self) -> list[RoomReason]:
        """Return who named the booking's room, or nothing if a policy or an import's plan chose it."""
        booking, origin = self._booking, self._booking.origin
        if not self._is_preselected:
            return []
        if origin is None or origin.room_counts:  # a request made by hand for a denied row only inherits its origin
            return [RoomReason("named_by_person", seq=booking.number)]
        if origin.room == self._catalog.ids[self._given[0]]:
            return [RoomReason("named_by_list", [origin.list_name] if origin.list_name else (), booking.number)]
        return []

    def _later_sections_of_import(self) -> Sequence[BlockingRequest]:
        """Return the conflicting sections to which the same plan gave the room, although they were logged later."""
        history, booking = self._history, self._booking
        import_id = booking.step_at(booking.number).import_id
        blockers = []
        for position, space in enumerate(self._catalog.bits):
            if import_id is None or not space & self._space:
                continue
            for seq, holder in history.room_assignments(booking.term, position):
                other = history.booking(holder.row, seq)
                is_of_plan = seq > booking.number and other.step_at(seq).import_id == import_id
                if is_of_plan and history.is_occupying(holder, seq, booking.hours):
                    blockers.append(BlockingRequest(other.number, other.program, other.requirements.group, other.hours))
        return blockers

    def _ranking_rule(self) -> RoomReason:
        """Return the first rule by which this free and suitable room ranks below the worst room that was given."""
        catalog, room, requirements = self._catalog, self._room, self._booking.requirements
        if len(self._given) > 1 and catalog.mask(self._given) & self._space:
            return RoomReason("overlaps")
        if not self._booking.room_count:
            return RoomReason("fewest_rooms")
        rivals = [position for position in self._given if catalog.rooms[position].kind == room.kind]
        if not rivals:
            return RoomReason("plan" if room.kind == LAB else "labs_first")
        rank = self._rank(self._position)
        rival_rank = max(map(self._rank, rivals))
        if rank[0] > rival_rank[0]:
            return RoomReason("preferences", self._missing_labels(self._position, requirements.wishes))
        if rank != rival_rank:
            return RoomReason("joined" if rank > rival_rank else "plan")
        if (reason := self._department_reason(rivals)) is not None:
            return reason
        buildings = {catalog.rooms[position].building for position in self._given}
        if len(buildings) == 1 and room.building not in buildings:
            if len(self._given) > 1:
                return RoomReason("one_building", list(buildings))
            if self._is_preselected and self._buildings_of_course() & {room.building, *buildings} == buildings:
                return RoomReason("course_building", list(buildings))
        if requirements.seats and all(room.seats > catalog.rooms[position].seats for position in rivals):
            return RoomReason("larger")
        return RoomReason("plan" if self._is_preselected else "list_order")

    def _department_reason(self, rivals: Sequence[int]) -> RoomReason | None:
        """Return a reason if departments rank this room apart from the otherwise equal `rivals` that were given."""
        booking, catalog = self._booking, self._catalog
        course, requirements = booking.course_names, booking.requirements
        if allocation_requirements(booking.parameters.fit) is None and not self._is_preselected:
            return None  # its policy takes the first free rooms
        preferred = preferred_department_rooms(catalog, course, requirements)
        has_preferred_rooms = all(preferred >> position & 1 for position in rivals)
        is_preferred = bool(preferred >> self._position & 1)
        if is_preferred and not has_preferred_rooms:
            return RoomReason("plan")
        is_own = own_department_rooms(catalog, course, requirements) >> self._position & 1
        if is_own and not is_preferred and all(catalog.rooms[each].seats < self._room.seats for each in rivals):
            return RoomReason("department_too_large")
        if has_preferred_rooms and not is_preferred:
            names = (department for position in rivals for department in catalog.rooms[position].departments)
            return RoomReason("department", distinct_names(names))
        return None

    def _buildings_of_course(self) -> set[str]:
        """Return the buildings of the course's other sections, as the import's plan saw them."""
        booking = self._booking
        buildings = set[str]()
        import_id = booking.step_at(booking.number).import_id
        program = booking.faculty_id, booking.program_id
        for other in self._history.search(
            lambda each: (each.faculty_id, each.program_id) == program, booking.term.name
        ):
            other = other.at(max(other.number, booking.number))
            was_known = other.number < booking.number or other.step_at(other.number).import_id == import_id
            if was_known and other.number != booking.number and not other.ended_seq:
                buildings.update(booking.term.catalog.rooms[placement.room].building for placement in other.placements)
        return buildings

    def _rank(self, position: int) -> tuple[int, bool]:
        """Return the number of unmet preferences, and whether the room is joined. Lower is better."""
        unmet = self._missing_labels(position, self._booking.requirements.wishes)
        return len(unmet), bool(self._catalog.rooms[position].parts)

    def _missing_labels(self, position: int, labels: Sequence[str]) -> list[str]:
        missing = []
        for label in labels:
            if not rooms_suitable_for(self._catalog, Requirements(needs=(label,))) >> position & 1:
                missing.append(label)
        return missing
