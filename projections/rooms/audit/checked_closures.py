"""The checker's model of a term's single closures, and of the links from corrections to them.

It shares no code with the decisions or the history. Sets of times are those of `checked_calendar`.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping

from projections.rooms import events
from projections.rooms.audit.checked_calendar import EVERYTHING, times_of, times_of_periods
from projections.rooms.audit.checked_catalog import CheckedCatalog


class CheckedClosures:
    """Track each closure by the event that recorded it."""

    def __init__(self) -> None:
        self._in_force = defaultdict[str, dict[int, int]](dict)
        self._recorded = defaultdict[str, dict[int, int]](dict)
        """The times that each closure had at first, by single room and event."""

    def replace_catalog(self, names: Mapping[str, str], catalog: CheckedCatalog) -> None:
        """Follow renamed rooms. A removed room loses its closures, but an undo may restore one if it returns."""
        self._recorded = defaultdict(dict, {names.get(room, room): each for room, each in self._recorded.items()})
        renamed = {names.get(room, room): each for room, each in self._in_force.items()}
        self._in_force = defaultdict(dict, {room: each for room, each in renamed.items() if room in catalog.kinds})

    def correct(self, seq: int, correction: events.Corrected, catalog: CheckedCatalog, term_days: int) -> list[str]:
        """Apply event `seq`, and return the text of each violation."""
        problems = []
        scope = EVERYTHING if correction.at is None else times_of_periods(correction.at)
        closed = defaultdict[str, int](int)
        for position in correction.closed:
            parts = _single_rooms(catalog, [position])
            # A joined room that was closed in part records a closure only for its other parts.
            open_parts = [part for part in parts if scope & ~self._closed_times(part)]
            closed.update(dict.fromkeys(open_parts or parts, scope))
        opened = defaultdict(int, dict.fromkeys(_single_rooms(catalog, correction.reopened), scope))
        for position, is_closing, hours, weeks in correction.closures:
            for room in _single_rooms(catalog, [position]):
                (closed if is_closing else opened)[room] |= times_of(hours, weeks)

        for room, closure_seq, times in _parts(catalog, correction.lifts):
            if times & ~self._in_force[room].get(closure_seq, 0):
                problems.append(f"closure {closure_seq} of room {room} is lifted at times when it is not in force")
            else:
                self._in_force[room][closure_seq] &= ~times
            if times & ~self._closed_times(room) & ~opened.get(room, 0) & term_days:
                problems.append(f"room {room} stays closed although closure {closure_seq} is lifted")
        for room, times in opened.items():
            for closure_seq, needed_times in self._in_force[room].items():
                if correction.lifts and needed_times & times & term_days:
                    problems.append(f"room {room} is reopened although closure {closure_seq} still needs it")
                self._in_force[room][closure_seq] &= ~times

        restored_rooms = set()
        for room, closure_seq, times in _parts(catalog, correction.restores):
            restored_rooms.add(room)
            if times & ~self._recorded[room].get(closure_seq, 0):
                problems.append(f"closure {closure_seq} of room {room} is restored at times that it never had")
            if times & ~self._closed_times(room) & ~closed.get(room, 0):
                problems.append(f"room {room} stays open although closure {closure_seq} is restored")
            self._in_force[room][closure_seq] = self._in_force[room].get(closure_seq, 0) | times
        for room, times in closed.items():
            if room not in restored_rooms:
                self._in_force[room][seq] = self._recorded[room][seq] = times
        if not closed:
            problems += _find_unrelated_moves(correction, catalog)
        elif correction.vacates and not closed.keys() <= set(_single_rooms(catalog, correction.vacates)):
            problems.append("a room is closed but not vacated")
        return problems

    def _closed_times(self, room: str) -> int:
        closed_times = 0
        for times in self._in_force[room].values():
            closed_times |= times
        return closed_times


def _find_unrelated_moves(correction: events.Corrected, catalog: CheckedCatalog) -> Iterator[str]:
    """Check that an event which claims to empty or to refill rooms moves some section out of them or into them."""
    left = _single_rooms(catalog, (change[2] for change in correction.changes if change[2] is not None))
    entered = _single_rooms(catalog, (change[3] for change in correction.changes if change[3] is not None))
    if correction.vacates and set(left).isdisjoint(_single_rooms(catalog, correction.vacates)):
        yield "no section leaves the rooms that are vacated for a closure"
    if correction.refills and set(entered).isdisjoint(_single_rooms(catalog, correction.refills)):
        yield "no section enters the rooms that are refilled after a closure"


def _parts(catalog: CheckedCatalog, parts: Iterable[events.ClosureNamed]) -> list[tuple[str, int, int]]:
    """Return the single room, the closure's event and the times of each link."""
    result = []
    for closure_seq, positions, hours, weeks in parts:
        result += [(room, closure_seq, times_of(hours, weeks)) for room in _single_rooms(catalog, positions)]
    return result


def _single_rooms(catalog: CheckedCatalog, positions: Iterable[int]) -> list[str]:
    rooms = (catalog.order[position] for position in positions)
    return [part for room in rooms for part in catalog.parts.get(room, (room,))]
