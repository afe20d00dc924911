"""Validate the links from a correction to single closures."""

from collections.abc import Iterable

from projections.rooms.commands import BAD_FIELD, ClosurePart, CorrectPlacements
from projections.rooms.decisions.requested_changes import CorrectionRefused, position_of
from projections.rooms.directory.format_levels import SEVENTH_LEVEL
from projections.rooms.domain.catalog import Catalog, positions_in
from projections.rooms.domain.periods import Period
from projections.rooms.events import ClosureNamed, Corrected
from projections.rooms.state.write_model import WriteModel


def with_closure_links(state: WriteModel, catalog: Catalog, command: CorrectPlacements, event: Corrected) -> Corrected:
    """Return the event with the command's links. Raises CorrectionRefused."""
    if state.directory.format_level < SEVENTH_LEVEL:
        if command.has_closure_links:
            raise CorrectionRefused(BAD_FIELD, "links to closures need format level 7; run `aulario upgrade finish`")
        return event
    if not command.concerns_closures:
        return event
    closed_rooms = (*event.closed, *(closure.room for closure in event.closures if closure.closes))
    return event._replace(
        vacates=_single_rooms(catalog, (*command.vacates, *catalog.names(closed_rooms))),
        lifts=tuple(_stored_part(catalog, ClosurePart(*part)) for part in command.lifts),
        restores=tuple(_stored_part(catalog, ClosurePart(*part)) for part in command.restores),
        refills=_single_rooms(catalog, command.refills),
    )


def _stored_part(catalog: Catalog, part: ClosurePart) -> ClosureNamed:
    if (part.hours or part.weeks) and not Period(part.hours, part.weeks).is_valid:
        raise CorrectionRefused(BAD_FIELD, f"closure {part.seq} needs valid hours (horario) and weeks (semanas)")
    return ClosureNamed(part.seq, _single_rooms(catalog, part.rooms), part.hours, part.weeks)


def _single_rooms(catalog: Catalog, rooms: Iterable[str]) -> tuple[int, ...]:
    return tuple(positions_in(catalog.mask(position_of(catalog, room) for room in rooms)))
