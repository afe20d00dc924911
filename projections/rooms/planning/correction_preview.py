"""Preview a correction by deciding it on a copy of the servers' state."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from es.machine import Accepted
from projections.rooms.commands import Correct, CorrectPlacements, Result, TermChangeResult
from projections.rooms.correction_results import allocations_after
from projections.rooms.decisions.scratch_occupancy import section_name
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.placements import unplaced_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.transaction_ids import transaction_id_of
from projections.rooms.events import Corrected
from projections.rooms.machine import RoomsMachine


class PreviewedMove(NamedTuple):
    """A move from `room` to `to`. Either is None if the section has no room then."""

    room: str | None
    to: str | None
    when: DatedTimes


class PreviewedSection(NamedTuple):
    """The effect of a correction on one section. `fit`, `unplaced` and `over_capacity` describe it afterwards."""

    faculty_id: int
    transaction_id: str
    name: str
    fit: Requirements
    moves: Sequence[PreviewedMove]
    unplaced: DatedTimes | None
    over_capacity: Sequence[str]


class CorrectionPreview(NamedTuple):
    """The reply that a correction would get: a `Result` if it is refused. Sections that lack a room come first."""

    answer: TermChangeResult | Result
    sections: Sequence[PreviewedSection] = ()


def preview_correction(machine: RoomsMachine, command: Correct | CorrectPlacements) -> CorrectionPreview:
    """Decide a correction without changing `machine`."""
    decision, state = machine.decide(command, now_us=0), machine.inventory
    if not isinstance(decision, Accepted):
        return CorrectionPreview(decision.answer)
    [event] = decision.events
    term, sections = state.terms[command.term], []
    names: dict[int | None, str] = dict(enumerate(term.catalog.ids))
    for key, (requirements, placements, moves) in allocations_after(Corrected(*event.body), state.placements).items():
        unplaced = DatedTimes(unplaced_times(placements, requirements.times), requirements.times, term.calendar)
        previewed_moves = [
            PreviewedMove(names.get(room), names.get(to), unplaced._replace(stored=times))
            for room, to, times, _ in moves
        ]
        rooms = [term.catalog.rooms[placement.room] for placement in placements]
        sections.append(
            PreviewedSection(
                faculty_id=key[0],
                transaction_id=transaction_id_of(key[1]),
                name=section_name(state, key),
                fit=requirements,
                moves=[move for move in previewed_moves if move.when.times],
                unplaced=unplaced if unplaced.times else None,
                over_capacity=[room.id for room in rooms if 0 < room.seats < requirements.seats],
            )
        )
    return CorrectionPreview(decision.answer, sorted(sections, key=lambda section: section.unplaced is None))
