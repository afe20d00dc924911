"""Determine what a correction does to each section: beforehand by a dry run, or afterwards from the servers' reply."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from es.machine import Accepted
from es.replication.fold import Fold
from ops.rooms.services.corrections import SectionKey, sections_in
from projections.rooms.commands import Change, CorrectPlacements, PlacementChange, Result, TermChangeResult
from projections.rooms.decisions.scratch_occupancy import FreeRooms
from projections.rooms.domain.catalog import LAB, Catalog, Room, positions_in
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.periods import NEVER, Times
from projections.rooms.domain.placements import Move, Placement, move_during, moved, rescheduled, unplaced_times
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import NAME, RoomsMachine
from projections.rooms.planning.correction_preview import PreviewedMove, PreviewedSection
from projections.rooms.queries.placements import PlacedSection

ALTERNATIVES_MAX: Final = 8


class DryRun(NamedTuple):
    """The reply that a correction would get, and the rooms that are free whenever a section would still have none.

    The servers did not choose those rooms because they are too small or lack a feature, but a user may accept one.
    """

    answer: TermChangeResult | Result
    alternatives: Mapping[SectionKey, Sequence[Room]]


def dry_run(state: Fold, command: CorrectPlacements) -> DryRun:
    """Apply a correction to `state`, which must be a copy that the caller has rebuilt from the log."""
    machine = state.machines[NAME]
    assert isinstance(machine, RoomsMachine)
    decision = machine.decide(command, now_us=0)
    if isinstance(decision, Accepted):
        machine.evolve(decision.events[0], state.seq + 1, 0)
    if not isinstance(decision.answer, TermChangeResult):
        return DryRun(decision.answer, {})
    term, alternatives = machine.inventory.terms[command.term], {}
    scratch, catalog = FreeRooms(term), term.catalog
    for faculty_id, transaction_id in {change[:2] for change in command.changes}:
        requirements, placements = machine.inventory.placements((faculty_id, request_id_of(transaction_id)))
        if missing := scratch.in_effect(unplaced_times(placements, requirements.times), requirements.times):
            free = scratch.free_during(missing, requirements.times) & catalog.open_to(faculty_id)
            allows_labs = bool(placements) and all(placement.as_lab for placement in placements)
            rooms = (catalog.rooms[position] for position in positions_in(free))
            usable = sorted((room for room in rooms if allows_labs or room.kind != LAB), key=lambda room: -room.seats)
            alternatives[faculty_id, transaction_id] = usable[:ALTERNATIVES_MAX]
    return DryRun(decision.answer, alternatives)


def as_previewed(command: CorrectPlacements, answer: TermChangeResult) -> CorrectPlacements:
    """Return the correction with the rooms of its dry run, so that the servers apply exactly that or nothing."""
    if command.exact:
        return command
    return command._replace(changes=answer.changes, allow_unplaced=False, exact=bool(command.amendments))


def with_alternative(command: CorrectPlacements, section: PreviewedSection, room: str) -> CorrectPlacements:
    """Give a room to a section at the times at which a previewed correction would leave it without one."""
    assert section.unplaced is not None
    key, changes = (section.faculty_id, section.transaction_id), list(command.changes)
    if any(change[:2] == key and change.to == "" for change in changes):
        changes = [change._replace(to=room) if change[:2] == key and change.to == "" else change for change in changes]
    else:
        changes += [PlacementChange(*key, "", room, *period) for period in section.unplaced.periods]
    return command._replace(changes=tuple(changes))


class AffectedSections(NamedTuple):
    """The sections that a correction names, as they were before it, with their term's catalog and calendar."""

    sections: Mapping[SectionKey, PlacedSection]
    catalog: Catalog
    calendar: TermCalendar | None

    @staticmethod
    def of(history: RequestHistory, command: CorrectPlacements) -> AffectedSections | None:
        """Look up the sections now. Return None if the term is unknown."""
        if (term := history.terms.get(command.term)) is None:
            return None
        return AffectedSections(sections_in(history, command), term.catalog, term.calendar_at(history.seq))

    def after(self, command: CorrectPlacements, changes: Sequence[Change | PlacementChange]) -> list[PreviewedSection]:
        """Describe each section after the changes in the servers' reply. Those that lack a room come first."""
        by_section: dict[SectionKey, list[PlacementChange]] = {key: [] for key in self.sections}
        for change in changes:
            by_section.get((change.faculty_id, change.transaction_id), []).append(PlacementChange(*change))
        sections = (self._section(command, key, section_changes) for key, section_changes in by_section.items())
        return sorted(sections, key=lambda section: (section.unplaced is None, section.name))

    def _section(
        self, command: CorrectPlacements, key: SectionKey, changes: Iterable[PlacementChange]
    ) -> PreviewedSection:
        section, ids = self.sections[key], self.catalog.ids
        amended = next((amendment._asdict() for amendment in command.amendments if amendment[:2] == key), {})
        values = {name: amended[name] for name in ("seats", "hours", "weeks") if amended.get(name) is not None}
        requirements = section.fit._replace(**values)
        stored = tuple(Placement(ids.index(room), when.stored) for room, when in section.placements)
        before, moves = rescheduled(stored, section.fit.times, requirements.times), []
        for change in changes:
            room, to = (ids.index(name) if name else None for name in (change.room, change.to))
            scope = Times.during([change[4:]] if change.hours or change.weeks else command.at)
            moves.append(move_during(before, requirements.times, room, to, scope))
        # After a retry, the log may already contain the correction, and its moves then have no times.
        after = moved(before, [move for move in moves if move.times])
        unplaced = DatedTimes(unplaced_times(after, requirements.times), requirements.times, self.calendar)
        rooms = [self.catalog.rooms[placement.room] for placement in after]
        return PreviewedSection(
            *key, " / ".join(section.names), requirements, list(self._merged(moves, unplaced)),
            unplaced if unplaced.times else None, [room.id for room in rooms if 0 < room.seats < requirements.seats],
        )  # fmt: skip

    def _merged(self, moves: Iterable[Move], template: DatedTimes) -> Iterator[PreviewedMove]:
        merged: dict[tuple[int | None, int | None], Times] = {}
        for room, to, times, _ in moves:
            merged[room, to] = merged.get((room, to), NEVER) | times
        for positions, times in merged.items():
            room_id, to_id = (None if position is None else self.catalog.ids[position] for position in positions)
            if (when := template._replace(stored=times)).times:
                yield PreviewedMove(room_id, to_id, when)
