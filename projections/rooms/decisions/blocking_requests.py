"""Find the pending request that keeps a section from getting a room."""

from collections import defaultdict
from collections.abc import Container
from typing import NamedTuple

from projections.rooms.commands import DetailedReason
from projections.rooms.decisions.scratch_occupancy import FreeRooms, section_name
from projections.rooms.domain.catalog import Catalog, positions_in
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import requested_times
from projections.rooms.policies.best_fit import catalog_index, rooms_suitable_for
from projections.rooms.state.holds import Hold
from projections.rooms.state.term import Term, TransactionKey
from projections.rooms.state.write_model import WriteModel


class HeldRoom(NamedTuple):
    """A room's id, and the number and displayed name of the pending request that holds it."""

    room: str
    request: int
    name: str

    def to_reason_values(self) -> dict[str, str | int]:
        return {"held_room": self.room, "request": self.request, "request_name": self.name}

    @classmethod
    def from_reason(cls, reason: str | None) -> HeldRoom | None:
        """Return the held room that a refusal for lack of rooms names, if any."""
        if not isinstance(reason, DetailedReason):
            return None
        match reason.values:
            case {"held_room": str(room), "request": int(request), "request_name": str(name)}:
                return cls(room, request, name)
        return None


class PendingRequests:
    """A term's pending requests, by the rooms that they hold."""

    def __init__(self, state: WriteModel, term: Term, ignored: Container[TransactionKey] = ()) -> None:
        self._state = state
        self._catalog = term.catalog
        self._requests_by_part = defaultdict[int, list[tuple[Hold, Times]]](list)
        for hold in state.holds.holds_in_term(term):
            if hold.is_request and (hold.reserved.faculty_id, hold.request_id) not in ignored:
                for part in positions_in(hold.rooms.mask):
                    self._requests_by_part[part].append((hold, requested_times(term.calendar, hold.rooms.hours)))

    def __bool__(self) -> bool:
        return bool(self._requests_by_part)

    def find_held_room(self, rooms: int, free_rooms: FreeRooms, times: Times, hours: Hours) -> HeldRoom | None:
        """Return one of `rooms` that only pending requests occupy at `times`, with the oldest of them.

        A room that is also booked or closed then is skipped, because rejecting its requests would not help.
        """
        wanted_times = free_rooms.effective_times(times, hours)
        for room in positions_in(rooms):
            parts, holds, other_times = self._catalog.bits[room], [], wanted_times
            for part in positions_in(parts):
                for hold, held_times in self._requests_by_part.get(part, ()):
                    if held_times.overlaps(wanted_times):
                        holds.append(hold)
                        other_times -= held_times
            if holds and not (other_times and parts & ~free_rooms.free_during(other_times, hours)):
                oldest = min(holds, key=lambda hold: hold.seq)
                name = section_name(self._state, (oldest.reserved.faculty_id, oldest.request_id))
                return HeldRoom(self._catalog.ids[room], oldest.seq, name)
        return None


def suitable_rooms(catalog: Catalog, faculty_id: int, requirements: Requirements, *, is_lab: bool) -> int:
    """Return the rooms, free or not, that a faculty could get. A classroom may serve as a lab, but not the reverse."""
    rooms = rooms_suitable_for(catalog, requirements) & catalog.rooms_open_to(faculty_id)
    return rooms if is_lab else rooms & ~catalog_index(catalog).labs
