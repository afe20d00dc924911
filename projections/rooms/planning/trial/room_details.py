"""Find the rooms that a row's program already has, and the rooms that are too small for their classes."""

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from projections.rooms.commands import ACCEPTED
from projections.rooms.decisions.booking_states import booking_from_state
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.periods import Times, union
from projections.rooms.domain.requested_dates import seats_during
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.planning.preview_results import (
    RowsByIndex,
)
from projections.rooms.planning.term_bookings import ImportHistory, Outcomes
from projections.rooms.planning.trial.dry_run import DryRun
from projections.rooms.state.outcomes import CONFIRMED
from projections.rooms.state.term import Term, TransactionKey


class AllocatedRoomCounts(NamedTuple):
    """The numbers of allocated and held rooms. A program's key is its faculty id and program id."""

    by_program: Counter[tuple[int, int]]
    by_transaction: Mapping[TransactionKey, int]


def count_allocated_rooms(dry_run: DryRun, term: Term, outcomes: Outcomes) -> AllocatedRoomCounts:
    """Count the allocated and held rooms of each program, and of each transaction."""
    by_program = Counter[tuple[int, int]]()
    by_transaction = {}
    for key, outcome in outcomes:
        if not outcome.released_seq:
            by_transaction[key] = len(outcome.positions)
            by_program[key[0], outcome.program_id] += by_transaction[key]
    for hold in dry_run.state.holds.holds_in_term(term):
        reserved = hold.reserved
        room_count = len(reserved.classrooms + reserved.labs + reserved.mobile)
        by_transaction[reserved.faculty_id, hold.request_id] = room_count
        by_program[reserved.faculty_id, reserved.program_id] += room_count
    return AllocatedRoomCounts(by_program, by_transaction)


def rows_with_room_details(dry_run: DryRun, term: Term, rows: RowsByIndex, before: AllocatedRoomCounts) -> RowsByIndex:
    """Return the rows that get `had`, `too_small`, `unseated` or `times`, given the counts from before the import."""
    rooms_by_program = before.by_program.copy()
    updated = {}
    for index, row in rows.items():
        request, result = row.wish, row.result
        program = request.faculty_id, dry_run.program_id(request.faculty_id, request.program)
        key = request.faculty_id, request_id_of(request.transaction_id)
        own_room_count = before.by_transaction.get(key, 0)
        # A room is too small only after a correction, or if a row without meeting times has grown.
        may_be_too_small = result.now or (row.is_known and not request.requirements.hours)
        too_small = _rooms_too_small(dry_run, key, term, request.fit) if may_be_too_small else ()
        outcome = dry_run.outcome(request) if result.now is not None else None
        had = rooms_by_program[program] - own_room_count
        if had or too_small or outcome:
            updated[index] = row._replace(had=had, too_small=tuple(too_small), times=outcome.hours if outcome else ())
        if too_small and (unseated := _unseated_people(dry_run, key, term)):
            updated[index] = updated[index]._replace(unseated=max(unseated))
        if result.status == ACCEPTED and not row.is_known and not row.is_amended:
            rooms_by_program[program] += sum(map(len, (result.classrooms, result.labs, result.mobile)))
    return updated


def count_crowded(dry_run: DryRun, term: Term) -> int:
    """Count the term's bookings that have a room with too few seats."""
    rooms = term.catalog.rooms
    count = 0
    for key, outcome in dry_run.state.confirmed_outcomes(term):
        # This test ignores dates, but spares most bookings the exact one.
        has_small_room = any(rooms[room].seats < outcome.fit.seats for room in outcome.positions)
        if (has_small_room or outcome.fit.headcount) and _rooms_too_small(dry_run, key, term):
            count += 1
    return count


def count_crowded_rows(dry_run: DryRun, term: Term, rows: RowsByIndex, history: ImportHistory) -> int:
    """Count the rows' bookings that have too few seats. The rows of a cross-listed class share one."""
    crowded = {row.request.key for row in rows.values() if row.too_small or row.is_over_capacity}
    # An unchanged row has no note if an earlier import knowingly kept its small room.
    accepted = {(faculty_id, transaction_id) for faculty_id, transaction_id, _ in history.over_capacity}
    for faculty_id, transaction_id in accepted.intersection(row.request.key for row in rows.values()):
        if _rooms_too_small(dry_run, (faculty_id, request_id_of(transaction_id)), term):
            crowded.add((faculty_id, transaction_id))
    return len(crowded)


def _unseated_people(dry_run: DryRun, key: TransactionKey, term: Term) -> dict[int, Times]:
    remaining = date_scope(term.calendar, dry_run.since).times
    return booking_from_state(dry_run.state, key).unseated_during(remaining)


def _rooms_too_small(
    dry_run: DryRun, key: TransactionKey, term: Term, listed: Requirements | None = None
) -> Sequence[str]:
    """Return the rooms that are too small for the current enrollment on the dates when the request has them."""
    outcome = dry_run.state.find_outcome(*key)
    if outcome is None or outcome.ending != CONFIRMED or outcome.released_seq:
        return []
    requirements, placements = dry_run.state.placements(key)
    if not requirements.hours and listed is not None and outcome.now is None:
        requirements = listed  # a row without meeting times is never amended, so only the list has its new size
    rooms = term.catalog.rooms
    remaining = date_scope(term.calendar, dry_run.since).times
    if requirements.headcount and (lacking := union(_unseated_people(dry_run, key, term).values())):
        return [rooms[room].id for room, times, _ in placements if times.overlaps(lacking)]
    return [
        rooms[room].id
        for room, times, _ in placements
        if 0 < rooms[room].seats < requirements.seats
        and times.overlaps(remaining)
        and rooms[room].seats < seats_during(requirements, times & remaining, term.calendar)
    ]
