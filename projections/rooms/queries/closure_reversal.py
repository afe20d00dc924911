"""Compute what the undo of a correction does to closures. It leaves those of other events alone."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import NamedTuple, TypeAlias

from projections.rooms.commands import ClosurePart, CorrectPlacements
from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.periods import ALWAYS, NEVER, Times, union
from projections.rooms.history.records import TermRoomHistory
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.closures_in_force import closures_in_force, records_closure_links

ClosureScopes: TypeAlias = Mapping[int, tuple[bool, Times]]
"""For each room, whether undo closes or reopens it, and at which times."""

_Parts: TypeAlias = dict[int, dict[int, Times]]
"""Times of closures, by room and then by the event that recorded them."""


class ClosureReversal(NamedTuple):
    """`conflict` is a later event and the room in which it changed one of the same closures, if there is one."""

    scopes: ClosureScopes
    lifts: _Parts
    restores: _Parts
    conflict: tuple[int, int] | None = None

    def add_links(self, command: CorrectPlacements, catalog: Catalog, scopes: ClosureScopes) -> CorrectPlacements:
        """Return the command with the closures that it lifts, and those that it restores within `scopes`."""
        restores = {}
        for room, closures in self.restores.items():
            restores[room] = {seq: times & scopes[room][1] for seq, times in closures.items()}
        return command._replace(lifts=_command_parts(catalog, self.lifts), restores=_command_parts(catalog, restores))


def closure_parts(seq: int, rooms: Sequence[str], times: Times) -> list[ClosurePart]:
    """Return the links with which a correction names a closure at these times."""
    if times == ALWAYS:
        return [ClosurePart(seq, tuple(rooms))]
    return [ClosurePart(seq, tuple(rooms), *period) for period in times.periods()]


def reverse_closures(history: RequestHistory, term: TermRoomHistory, seq: int) -> ClosureReversal:
    if not term.changes_closures(seq):
        return ClosureReversal({}, {}, {})
    before = closures_in_force(term, seq - 1)
    after = closures_in_force(term, seq)
    current = closures_in_force(term, history.seq)
    added = _subtract(after, before)
    removed = _subtract(before, after)
    has_links = records_closure_links(history)
    scopes = {}
    changed_rooms = list(_subtract(added, current))
    remaining = _subtract(current, added)
    for room, closures in added.items():
        scopes[room] = False, union(closures.values()) - union(remaining.get(room, {}).values())
    still_lifted = _subtract(removed, current)
    for room, closures in removed.items():
        times = union(closures.values())
        scopes[room] = True, times
        # Without links, an earlier undo has recorded a closure of its own.
        is_restored = still_lifted.get(room) != closures if has_links else not times - _closed_times(current, room)
        if is_restored:
            changed_rooms.append(room)
    later_records = (each for each in term.closure_records if each.seq > seq and each.room in changed_rooms)
    conflict = max(((each.seq, each.room) for each in later_records), default=None)
    return ClosureReversal(scopes, added, removed, conflict) if has_links else ClosureReversal(scopes, {}, {}, conflict)


def _closed_times(parts: _Parts, room: int) -> Times:
    return union(parts.get(room, {}).values())


def _subtract(parts: _Parts, others: _Parts) -> _Parts:
    difference = defaultdict[int, dict[int, Times]](dict)
    for room, closures in parts.items():
        for seq, times in closures.items():
            if remaining_times := times - others.get(room, {}).get(seq, NEVER):
                difference[room][seq] = remaining_times
    return dict(difference)


def _command_parts(catalog: Catalog, parts: _Parts) -> tuple[ClosurePart, ...]:
    rooms_by_part = defaultdict[tuple[int, Times], list[str]](list)
    for room, closures in parts.items():
        for seq, times in closures.items():
            if times:
                rooms_by_part[seq, times].append(catalog.ids[room])
    return tuple(part for (seq, times), rooms in rooms_by_part.items() for part in closure_parts(seq, rooms, times))
