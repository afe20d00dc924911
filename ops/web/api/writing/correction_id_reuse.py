"""Tell a repeated correction from another one that reuses its id.

The servers return the first reply to both, because commands compute their changes again for a retry. A caller that
chooses its own ids would then take a correction that was never applied for a success.
"""

from __future__ import annotations

from collections.abc import Sequence

from ops.rooms.services.corrections import sections_in
from projections.rooms.commands import Change, CorrectPlacements, PlacementChange
from projections.rooms.domain.catalog import positions_in
from projections.rooms.domain.periods import NEVER, Times
from projections.rooms.events import Corrected
from projections.rooms.history.store import RequestHistory


def is_same_correction(
    history: RequestHistory, seq: int, command: CorrectPlacements, applied: Sequence[Change | PlacementChange], *,
    moves: bool,
) -> bool:  # fmt: skip
    """Return whether event `seq`, which `applied` these changes, did what the command asks and nothing else.

    With `moves`, the command's changes are derived from current occupancy, so the event's may differ.
    """
    note = history.note(seq)
    if note is None or note.type != Corrected.__name__:
        return False
    logged = dict(note.body)
    if (logged["term"], logged["reason"]) != (command.term, command.reason):
        return False
    counts = {"closed": command.closes, "reopened": command.reopens, "amended": command.amendments}
    named_sections = {entry[:2] for entry in command.changes} | {entry[:2] for entry in command.amendments}
    explicit_moves = {entry[:4] for entry in command.changes if entry.to not in (None, entry.room)}
    return (
        Times.during(logged.get("at")) == Times.during(command.at)
        and all(logged.get(name, 0) <= len(requested) for name, requested in counts.items())
        and (moves or {entry[:2] for entry in applied} <= named_sections)
        and explicit_moves <= {entry[:4] for entry in applied}
        and _has_closures(history, seq, command)
        and _has_amendments(history, seq, command)
    )


def _has_closures(history: RequestHistory, seq: int, command: CorrectPlacements) -> bool:
    term, scope = history.terms[command.term], Times.during(command.at)
    catalog, closures = term.catalog_at(seq), term.closures_at(seq)
    if not {*command.closes, *command.reopens} <= set(catalog.ids):
        return False

    def closed_times(rooms: Sequence[str]) -> list[Times]:
        return [closures.get(part, NEVER) for part in positions_in(catalog.mask(map(catalog.ids.index, rooms)))]

    is_closed = not any(scope - times for times in closed_times(command.closes))
    return is_closed and not any(scope & times for times in closed_times(command.reopens))


def _has_amendments(history: RequestHistory, seq: int, command: CorrectPlacements) -> bool:
    sections = sections_in(history, command, seq) if command.amendments else {}
    for faculty_id, transaction_id, *values in command.amendments:
        if (section := sections.get((faculty_id, transaction_id))) is None:
            return False
        logged = section.fit.seats, section.fit.hours, section.fit.weeks
        if any(value not in (None, now) for value, now in zip(values, logged, strict=True)):
            return False
    return True
