"""A scratch copy of a term's occupancy, on which a correction is tried."""

from collections import defaultdict
from copy import copy

from projections.rooms.domain.meeting_times import Hours, is_weekly
from projections.rooms.domain.periods import ALWAYS, Times
from projections.rooms.domain.requirements import ANY, Requirements, display_name, shown_program
from projections.rooms.domain.term_calendar import times_within_term
from projections.rooms.events import recorded_requirements_of
from projections.rooms.state.outcomes import TransactionOutcome
from projections.rooms.state.term import Term, TransactionKey
from projections.rooms.state.write_model import CurrentAllocation, WriteModel, unsplit_rooms


class FreeRooms:
    """A scratch copy of a term's free rooms, used to validate a correction.

    `left` maps each transaction to the rooms that it vacates. Methods that take `times` also take the `hours` of the
    request that they belong to, which decide whether breaks count; a closure has no hours.
    """

    def __init__(self, term: Term) -> None:
        self.free = term.free
        self.left: defaultdict[TransactionKey, int] = defaultdict(int)
        self.timetable = term.timetable.copy()
        self._term = term

    def copy(self) -> FreeRooms:
        duplicate = copy(self)
        duplicate.left = self.left.copy()
        duplicate.timetable = self.timetable.copy()
        return duplicate

    def free_at(self, hours: Hours) -> int:
        """Return the rooms that are free at the given times, or all week if `hours` is empty."""
        free_mask = self.free | self.timetable.free_at(hours) if hours else self.free
        return free_mask & ~self.taken_by_other_terms(Times.of(hours), hours) if self._term.neighbors else free_mask

    def taken_by_other_terms(self, times: Times, hours: Hours) -> int:
        """Return the rooms that terms with overlapping dates use at these times."""
        return self._term.taken_by_other_terms(self.effective_times(times, hours)) if self._term.neighbors else 0

    def vacate_rooms(self, taker: TransactionKey, rooms: int, hours: Hours) -> None:
        """Mark rooms as vacated by the transaction `taker`."""
        self.free |= self.timetable.vacate_rooms(rooms, hours) if hours else rooms
        self.left[taker] |= rooms

    def take(self, rooms: int, hours: Hours) -> None:
        """Mark rooms as occupied."""
        if hours:
            self.timetable.take(rooms, hours)
        self.free &= ~rooms

    def effective_times(self, times: Times, hours: Hours) -> Times:
        """Return the part of `times` that falls on days on which the request meets."""
        return times_within_term(self._term.calendar, times, is_weekly(hours))

    def free_during(self, times: Times, hours: Hours) -> int:
        return self.free_in_term(times, hours) & ~self.taken_by_other_terms(times, hours)

    def free_in_term(self, times: Times, hours: Hours) -> int:
        """Return the rooms that this term does not use at these times, whatever other terms do."""
        if not hours and times == ALWAYS:
            return self.free
        return self.free | self.timetable.free_during(self.effective_times(times, hours))

    def take_during(self, rooms: int, times: Times, hours: Hours) -> None:
        """Mark rooms as occupied. They must be free at these times."""
        if hours or times != ALWAYS:
            self.timetable.take_unchecked(rooms, self.effective_times(times, hours))
        self.free &= ~rooms

    def vacate_during(self, rooms: int, times: Times, hours: Hours) -> None:
        """Reverse `take_during`."""
        is_whole = times == ALWAYS and not hours
        self.free |= rooms if is_whole else self.timetable.vacate_during(rooms, self.effective_times(times, hours))

    def vacate(self, state: WriteModel, taker: TransactionKey, outcome: TransactionOutcome | None = None) -> None:
        """Free all rooms of a confirmed allocation. Pass its `outcome` if that is at hand."""
        outcome = outcome or state.find_outcome(*taker)
        assert outcome is not None
        self.vacate_rooms(taker, unsplit_rooms(self._term, taker, outcome).mask, outcome.hours)
        if (split := self._term.split.get(taker)) is not None:
            for rooms, times in self._term.occupied_by(split):
                self.free |= self.timetable.vacate_during(rooms, times)

    def reopen(self, room: int) -> None:
        """Remove any closure of a single room."""
        if times := self._term.closed_times(room):
            self.vacate_during(1 << room, times, ())


def section_name(state: WriteModel, taker: TransactionKey) -> str:
    """Return the displayed name of an allocation or proposal, such as `CHEM 3400 A`."""
    return display_name(*_program_and_requirements(state, taker))


def program_or_title(state: WriteModel, key: TransactionKey) -> str:
    """Return a transaction's own name if it has one, and otherwise that of its program."""
    program, requirements = _program_and_requirements(state, key)
    return requirements.name or program


def _program_and_requirements(state: WriteModel, key: TransactionKey) -> tuple[str, Requirements]:
    if (hold := state.holds.find(*key)) is not None:
        return state.programs[key[0], hold.reserved.program_id], recorded_requirements_of(hold.reserved) or ANY
    outcome = state.find_outcome(*key)
    assert outcome is not None
    return shown_program(state.programs[key[0], outcome.program_id], outcome.fit), outcome.fit


def describe_occupant(state: WriteModel, allocation: CurrentAllocation) -> tuple[str, dict[str, str | int]]:
    """Return the text and values with which a refusal names the occupant of a room."""
    key = allocation.faculty_id, allocation.request_id
    name = program_or_title(state, key)
    hold = state.holds.find(*key)
    if hold is not None and hold.is_request:
        return f"it is held for pending request {hold.seq}, {name}", {"program": name, "request": hold.seq}
    return f"{allocation.occupancy_phrase} {name}", {"program": name}
