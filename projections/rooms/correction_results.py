"""Compute the placements and closures that result from a `Corrected` event, for the write side and the read side."""

from collections.abc import Callable
from typing import NamedTuple, TypeAlias

from projections.rooms.domain.catalog import Catalog, positions_in
from projections.rooms.domain.periods import NEVER, Times
from projections.rooms.domain.placements import Move, Placements, apply_moves, move_during, reschedule_placements
from projections.rooms.domain.requirements import Requirements
from projections.rooms.events import Amended, Corrected, PlacementMoved

_Key: TypeAlias = tuple[int, str | bytes]


class CorrectedAllocation(NamedTuple):
    """The requirements and placements of an allocation after a correction, and the moves that led to them."""

    fit: Requirements
    placements: Placements
    moves: tuple[Move, ...]


def allocations_after(
    event: Corrected, current: Callable[[_Key], tuple[Requirements, Placements]]
) -> dict[_Key, CorrectedAllocation]:
    """Return the allocations that an event changes, by faculty id and request id. Amendments apply before moves."""
    changes: dict[_Key, list[PlacementMoved]] = {}
    for fields in event.changes:
        changes.setdefault((fields[0], fields[1]), []).append(PlacementMoved(*fields))
    amendments = {(fields[0], fields[1]): Amended(*fields) for fields in event.amendments}
    scope = Times.during(event.at)
    allocations = {}
    for key in (*changes, *(key for key in amendments if key not in changes)):
        old_requirements, placements = current(key)
        requirements = old_requirements
        if (amendment := amendments.get(key)) is not None:
            requirements = amendment.applied_to(old_requirements)
            placements = reschedule_placements(placements, old_requirements.times, requirements.times)
        moves = []
        for _, _, room, destination, hours, weeks, as_lab in changes.get(key, ()):
            times = Times.during([(hours, weeks)]) if hours or weeks else scope
            move = move_during(placements, requirements.times, room, destination, times)
            moves.append(move._replace(as_lab=as_lab) if room is None else move)
        allocations[key] = CorrectedAllocation(requirements, apply_moves(placements, moves), tuple(moves))
    return allocations


def closure_scopes(event: Corrected, catalog: Catalog) -> dict[int, Times]:
    """Return the times at which an event closes or reopens each single room. It never does both to one room."""
    if not (event.closed or event.reopened or event.closures):
        return {}
    scopes = dict.fromkeys(positions_in(catalog.mask((*event.closed, *event.reopened))), Times.during(event.at))
    for position, _, hours, weeks in event.closures:
        for room in positions_in(catalog.bits[position]):
            scopes[room] = scopes.get(room, NEVER) | Times.during([(hours, weeks)])
    return scopes


def closures_after(event: Corrected, catalog: Catalog, current: Callable[[int], Times]) -> dict[int, Times]:
    """Return the times at which each single room that an event closes or reopens is closed afterwards."""
    closing_rooms = catalog.mask((*event.closed, *(room for room, is_closing, _, _ in event.closures if is_closing)))
    return {
        room: current(room) | scope if closing_rooms >> room & 1 else current(room) - scope
        for room, scope in closure_scopes(event, catalog).items()
    }


def rooms_with_covered_closure(event: Corrected, catalog: Catalog, current: Callable[[int], Times]) -> int:
    """Return the single rooms in which an event records a closure although they are closed at all its times already.

    The closed parts of a joined room count only if all its parts are closed, because older logs recorded no others.
    """
    scope = Times.during(event.at)
    return catalog.mask(
        room for room in event.closed if not any(scope - current(part) for part in positions_in(catalog.bits[room]))
    )
