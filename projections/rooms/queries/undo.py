"""Compute the correction that reverses an earlier one."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple

from projections.rooms.commands import Amendment, Change, CorrectPlacements, PlacementChange, RoomPeriod
from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.periods import ALWAYS, NEVER, Times
from projections.rooms.domain.placements import (
    Move,
    Placement,
    Placements,
    apply_moves,
    meeting_periods,
    reschedule_placements,
)
from projections.rooms.domain.requested_dates import seats_during
from projections.rooms.domain.requirements import ANY, Requirements, display_name
from projections.rooms.domain.term_calendar import is_weekly, times_within_term
from projections.rooms.domain.tuple_compatibility import all_fields
from projections.rooms.events import Amended, Corrected
from projections.rooms.history.records import TermRoomHistory
from projections.rooms.history.store import RequestHistory


class UndoRefused(ValueError):
    """Raised if a correction cannot be undone. `conflict` is the later event that prevents it, if there is one."""

    def __init__(self, message: str, conflict: int | None = None) -> None:
        super().__init__(message)
        self.conflict = conflict


class _Reversal(NamedTuple):
    """What undo does to one allocation, and the times and placements that it has afterwards."""

    amendment: Amendment | None
    moves: list[Move]
    hours: Hours
    placements: Placements


def last_correction(history: RequestHistory, actor: str | None = None) -> int | None:
    """Return the latest `Corrected` event, optionally only of one actor such as `operator:ana`."""
    notes = ((seq, history.event_summary(seq)) for seq in range(history.seq, 0, -1))
    return next(
        (seq for seq, note in notes if note and note.type == Corrected.__name__ and actor in (None, note.actor)), None
    )


def inverse_of(history: RequestHistory, seq: int, transaction_id: str, actor: str, reason: str) -> CorrectPlacements:
    """Return the command that reverses the `Corrected` event `seq`, with explicit rooms. Raises UndoRefused."""
    note = history.event_summary(seq) if 0 < seq <= history.seq else None
    if note is None or note.type != Corrected.__name__:
        raise UndoRefused(f"event {seq} is not a correction")
    term = history.terms[dict(note.body)["term"]]
    if term.closed_seq is not None:
        raise UndoRefused(f"term {term.name} was closed by event {term.closed_seq}", term.closed_seq)
    rows = [row for row, versions in history.versions.items() if any(version.seq == seq for version in versions)]
    reversals = {row: _build_reversal(history, seq, row) for row in rows}
    current_closures, scopes = term.closures_at(history.seq), _closure_reversal(term, seq, history.seq)
    closures = {
        room: current_closures.get(room, NEVER) | scope if is_closing else current_closures.get(room, NEVER) - scope
        for room, (is_closing, scope) in scopes.items()
    }
    _check_room_positions_unchanged(term, seq, closures)
    _check_rooms(history, term, seq, reversals, closures)
    changes = tuple(
        change
        for row, reversal in reversals.items()
        for change in _reversal_changes(history, term.catalog, row, reversal)
    )
    amendments = tuple(reversal.amendment for reversal in reversals.values() if reversal.amendment is not None)
    closes, reopens, room_periods = _closure_fields(term.catalog, scopes)
    command = CorrectPlacements(
        transaction_id,
        term.name,
        actor,
        reason,
        closes=closes,
        reopens=reopens,
        changes=changes,
        amendments=amendments,
        exact=bool(amendments),
        closures=room_periods,
    )
    _check_week_numbers(history, term, seq, command)
    return command


def _closure_fields(
    catalog: Catalog, scopes: Mapping[int, tuple[bool, Times]]
) -> tuple[tuple[str, ...], tuple[str, ...], tuple[RoomPeriod, ...]]:
    """Return the rooms to close and to reopen for the whole term, and the periods for all other rooms."""
    closes, reopens, room_periods = [], [], []
    for position, (is_closing, scope) in scopes.items():
        room = catalog.ids[position]
        if scope != ALWAYS:
            room_periods += [RoomPeriod(room, is_closing, *period) for period in scope.periods()]
        elif is_closing:
            closes.append(room)
        else:
            reopens.append(room)
    return tuple(closes), tuple(reopens), tuple(room_periods)


def _check_week_numbers(history: RequestHistory, term: TermRoomHistory, seq: int, command: CorrectPlacements) -> None:
    """Raise UndoRefused if the command names weeks, and their numbers have meant other dates since event `seq`."""
    old_calendar, calendar = term.calendar_at(seq), term.calendar_at(history.seq)
    has_weeks = any(getattr(entry, "weeks", 0) for entry in (*command.changes, *command.amendments, *command.closures))
    has_weeks = has_weeks or any(amendment.schedule for amendment in command.amendments)
    if has_weeks and old_calendar and calendar and old_calendar.week_one_start != calendar.week_one_start:
        raise _conflict_error(seq, term.date_change_seqs[-1], "moved week 1 of the term")


def build_reversal_to_event(
    history: RequestHistory, row: int, seq: int
) -> tuple[Amendment | None, tuple[Change | PlacementChange, ...]]:
    """Return the amendment and changes of an exact correction that returns a request to its state after event `seq`."""
    old_requirements, requirements = history.parameters_at(row, seq).fit or ANY, history.parameters_of(row).fit or ANY
    old_placements = history.placements(row, seq)
    placements = reschedule_placements(history.placements(row, history.seq), requirements.times, old_requirements.times)
    moves = list(
        _pair_into_moves(
            _subtract_placements(placements, old_placements), _subtract_placements(old_placements, placements)
        )
    )
    amendment = _amendment_between(history, row, requirements, old_requirements)
    catalog = history.terms[history.term_of(row)].catalog
    reversal = _Reversal(amendment, moves, old_requirements.times, old_placements)
    return amendment, tuple(_reversal_changes(history, catalog, row, reversal))


def _amendment_between(
    history: RequestHistory, row: int, current: Requirements, wanted: Requirements
) -> Amendment | None:
    if current == wanted:
        return None
    ids = history.requester_of(row).faculty_id, history.transaction_id(row)
    _, _, seats, hours, weeks, other_fields = all_fields(Amended.from_difference(ids, current, wanted))
    return Amendment(*ids, seats=seats, hours=hours, weeks=weeks, **dict(other_fields))


def _check_room_positions_unchanged(term: TermRoomHistory, seq: int, rooms: Iterable[int]) -> None:
    """Raise UndoRefused if a new room list has other rooms at these positions, as it may in a term without requests."""
    for room in rooms:
        name = term.catalog_at(seq).ids[room]
        if term.catalog.ids[room : room + 1] != (name,) and term.former.get(name) != room:
            raise _conflict_error(seq, term.catalog_change_seqs[-1], "replaced the list of rooms")


def _conflict_error(seq: int, conflict_seq: int, description: str) -> UndoRefused:
    return UndoRefused(f"event {seq} cannot be undone: event {conflict_seq} {description}", conflict_seq)


def _section_name(history: RequestHistory, row: int) -> str:
    return display_name(history.program_of(row), history.parameters_of(row).fit)


def _times_in_room(placements: Placements, room: int) -> Times:
    return next((placement.times for placement in placements if placement.room == room), NEVER)


def _subtract_placements(placements: Placements, excluded_placements: Placements) -> list[Placement]:
    differences = (
        placement._replace(times=placement.times - _times_in_room(excluded_placements, placement.room))
        for placement in placements
    )
    return [placement for placement in differences if placement.times]


def _build_reversal(history: RequestHistory, seq: int, row: int) -> _Reversal:
    if ended_seq := history.ended[row]:
        raise _conflict_error(seq, ended_seq, f"released {_section_name(history, row)}")
    moments = seq - 1, seq, history.seq
    old_requirements, new_requirements, current_requirements = (
        history.parameters_at(row, moment).fit or ANY for moment in moments
    )
    old_placements, new_placements, current_placements = (history.placements(row, moment) for moment in moments)
    conflict = _conflict_error(seq, history.versions[row][-1].seq, f"changed {_section_name(history, row)} again")
    if (
        current_requirements.times != new_requirements.times
        or (old_requirements != new_requirements and current_requirements != new_requirements)
        or (old_requirements.times != new_requirements.times and current_placements != new_placements)
    ):
        raise conflict
    new_placements, current_placements = (
        reschedule_placements(placements, new_requirements.times, old_requirements.times)
        for placements in (new_placements, current_placements)
    )
    gained_placements, lost_placements = (
        _subtract_placements(new_placements, old_placements),
        _subtract_placements(old_placements, new_placements),
    )
    if _subtract_placements(tuple(gained_placements), current_placements):
        raise conflict
    moves = list(_pair_into_moves(gained_placements, lost_placements))
    for room, destination, times, _ in moves:
        is_refilled = room is None and any(
            placement.times.overlaps(times) for placement in _subtract_placements(current_placements, new_placements)
        )
        if is_refilled or (destination is not None and _times_in_room(current_placements, destination).overlaps(times)):
            raise conflict
    amendment = _amendment_between(history, row, new_requirements, old_requirements)
    _check_capacity(history, seq, row, moves)
    return _Reversal(amendment, moves, old_requirements.times, apply_moves(current_placements, moves))


def _check_capacity(history: RequestHistory, seq: int, row: int, moves: Iterable[Move]) -> None:
    """Raise UndoRefused if a section has outgrown a room that it would return to since event `seq`."""
    old_requirements, now = (history.parameters_at(row, moment).fit or ANY for moment in (seq, history.seq))
    term = history.terms[history.term_of(row)]
    calendar = term.calendar_at(history.seq)
    for _, destination, times, _ in moves:
        needed_seats = seats_during(now, times, calendar)
        if destination is not None and 0 < (
            room := term.catalog.rooms[destination]
        ).seats < needed_seats > seats_during(old_requirements, times, calendar):
            changes = (
                version.seq
                for version in reversed(history.versions[row])
                if seats_during(history.parameters_at(row, version.seq - 1).fit or ANY, times, calendar) != needed_seats
            )
            description = (
                f"raised the enrollment of {_section_name(history, row)} to {needed_seats}; "
                f"room {room.id} has {room.seats} seats"
            )
            raise _conflict_error(seq, next(changes), description)


def _pair_into_moves(departures: list[Placement], arriving: list[Placement]) -> Iterator[Move]:
    """Yield the moves out of some placements and into others, as direct moves where their times coincide."""
    unpaired_times = {placement.room: placement.times for placement in arriving}
    for room, times, as_lab in departures:
        remaining_times = times
        for destination, _, serves_as_lab in arriving:
            if serves_as_lab == as_lab and (common_times := remaining_times & unpaired_times[destination]):
                yield Move(room, destination, common_times, as_lab)
                remaining_times, unpaired_times[destination] = (
                    remaining_times - common_times,
                    unpaired_times[destination] - common_times,
                )
        if remaining_times:
            yield Move(room, None, remaining_times, as_lab)
    yield from (
        Move(None, destination, unpaired_times[destination], as_lab)
        for destination, _, as_lab in arriving
        if unpaired_times[destination]
    )


def _closure_reversal(term: TermRoomHistory, seq: int, now_seq: int) -> dict[int, tuple[bool, Times]]:
    """Return, for each room that the event closed or reopened, whether undo closes it and at which times."""
    old_closures, current_closures, reversed_closures = term.closures_at(seq - 1), term.closures_at(now_seq), {}
    for _, room, times, _, is_closing in (change for change in term.closure_changes if change.seq == seq):
        scope = times - old_closures.get(room, NEVER) if is_closing else old_closures[room] - times
        for later_change in reversed(term.closure_changes):
            if (
                current_closures.get(room, NEVER) != times
                and later_change.seq > seq
                and later_change.room == room
                and later_change.scope.overlaps(scope)
            ):
                raise _conflict_error(seq, later_change.seq, f"changed the closure of room {term.catalog.ids[room]}")
        reversed_closures[room] = not is_closing, scope
    return reversed_closures


def _check_rooms(
    history: RequestHistory,
    term: TermRoomHistory,
    seq: int,
    reversals: Mapping[int, _Reversal],
    closures: Mapping[int, Times],
) -> None:
    """Raise UndoRefused if a room that undo needs has since been removed, closed or given to another request."""
    catalog, calendar = term.catalog, term.calendar_at(history.seq)
    needed_rooms: list[tuple[int, Times, Hours | None]] = [
        (room, times, None) for room, times in closures.items() if times
    ]
    for reversal in reversals.values():
        needed_rooms += [(move.to, move.times, reversal.hours) for move in reversal.moves if move.to is not None]
        if reversal.amendment is not None:
            needed_rooms += [(room, times, reversal.hours) for room, times, _ in reversal.placements]
    holders = sorted(history.room_occupants(term, history.seq))
    closed_times = {**term.closures_at(history.seq), **closures}
    for room, stored_times, hours in needed_rooms:
        name, times = catalog.ids[room], times_within_term(calendar, stored_times, is_weekly(hours or ()))
        if not catalog.has_unchanged_room(room, term.catalog_at(seq)):
            raise _conflict_error(seq, term.catalog_change_seqs[-1], f"removed or changed room {name}")
        for position, row, _, _ in holders:
            if catalog.bits[position] & catalog.bits[room] and row not in reversals:
                other = history.placed_times(row, position, history.seq)
                if times_within_term(calendar, other, is_weekly(history.hours(row))).overlaps(times):
                    conflict_seq = _last_assignment_seq(history, row, position)
                    raise _conflict_error(seq, conflict_seq, f"gave room {name} to {_section_name(history, row)}")
        if hours is not None:
            for later_change in reversed(term.closure_changes):
                is_part = catalog.bits[room] >> later_change.room & 1
                if (
                    is_part
                    and later_change.closes
                    and (closed_times.get(later_change.room, NEVER) & later_change.scope).overlaps(times)
                ):
                    raise _conflict_error(seq, later_change.seq, f"closed room {name}")


def _last_assignment_seq(history: RequestHistory, row: int, room: int) -> int:
    """Return the last event that gave a request a room, or more times in it."""
    seqs = (version.seq for version in reversed(history.versions.get(row, ())[1:]))
    gains = (seq for seq in seqs if history.placed_times(row, room, seq) - history.placed_times(row, room, seq - 1))
    return next(gains, history.decided[row])


def _reversal_changes(
    history: RequestHistory, catalog: Catalog, row: int, reversal: _Reversal
) -> Iterator[Change | PlacementChange]:
    ids = history.requester_of(row).faculty_id, history.transaction_id(row)
    for room, destination, times, _ in reversal.moves:
        old_room, new_room = ("" if position is None else catalog.ids[position] for position in (room, destination))
        change = PlacementChange(*ids, old_room, new_room)
        if times == Times.of(reversal.hours):
            yield change.as_simple_change()
        else:
            periods = meeting_periods(reversal.hours, times)
            yield from (change._replace(hours=hours, weeks=weeks) for hours, weeks in periods)
