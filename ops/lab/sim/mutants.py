"""Deliberate bugs (mutants) in the rooms application, and the registry of all mutants.

See `es.testing.mutants` for how mutants are applied.
"""

from typing import Any

from es.codec import BatchBuilder
from es.limits import DUE_EVENTS_PER_BATCH
from es.machine import Decision, Event, ReadResult
from es.replication.clock_reading import ClockReading
from es.replication.log_clock import LogClock
from es.replication.primary import PrimaryRole
from es.testing import mutants as kernel
from es.testing.mutants import Mutant
from es.testing.mutants.bootstrap import BOOTSTRAP_MUTANTS
from es.testing.mutants.early_takeover import TAKEOVER_MUTANTS
from es.testing.mutants.log_matching import CHAIN_MUTANTS
from es.testing.mutants.reserve import RESERVE_MUTANTS
from es.testing.mutants.shutdown import LEAVING_MUTANTS
from es.testing.mutants.stuck_primary import STUCK_PRIMARY_MUTANTS
from es.testing.mutants.timeouts import SILENCE_MUTANTS
from es.testing.mutants.witness_replacement import REPLACEMENT_MUTANTS
from ops.lab.sim.faculty_mutants import FACULTY_MUTANTS
from projections.rooms.commands import Reserve
from projections.rooms.decisions import corrections, reserve
from projections.rooms.decisions.results import result_of
from projections.rooms.decisions.scratch_occupancy import FreeRooms
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.transaction_ids import admin_command_key, request_id_of
from projections.rooms.machine import RoomsMachine
from projections.rooms.state import write_model
from projections.rooms.state.holds import Holds
from projections.rooms.state.outcomes import TermCommandOutcome, TransactionOutcome, pack_admin_outcome
from projections.rooms.state.term import RoomSet, Term
from projections.rooms.state.timetable import Timetable
from projections.rooms.state.write_model import WriteModel

_decide = RoomsMachine.decide


def _expire_without_logging(self: PrimaryRole, batch: BatchBuilder, _now_us: int) -> None:
    fold = self.node.fold
    for machine in fold.machines.values():
        for event in machine.due(batch.ts_us, DUE_EVENTS_PER_BATCH):
            machine.evolve(event, fold.seq, batch.ts_us)


def _decide_retry_as_new(self: RoomsMachine, command: Any, now_us: int) -> Decision:
    if isinstance(command, Reserve) and command.term not in self.inventory.closed_terms:
        return reserve._propose_or_deny(
            self.inventory, self.settings, command, request_id_of(command.transaction_id), now_us
        )
    return _decide(self, command, now_us)


def _wall_clock_timestamp(self: LogClock, now: ClockReading) -> int:  # noqa: ARG001 - patched signature
    return now.wall_us


def _omit_mobile_labs(
    term: Term, classrooms: tuple[int, ...], labs: tuple[int, ...], mobile_labs: tuple[int, ...], hours: Hours
) -> RoomSet:
    return RoomSet(term.catalog.mask(classrooms + labs), len(classrooms), len(labs), len(mobile_labs), hours)


def _reserve_only_first_parts(
    term: Term, classrooms: tuple[int, ...], labs: tuple[int, ...], mobile_labs: tuple[int, ...], hours: Hours
) -> RoomSet:
    bits = (term.catalog.bits[position] for position in classrooms + labs + mobile_labs)
    rooms = sum(rooms & -rooms for rooms in bits)
    return RoomSet(rooms, len(classrooms) + len(mobile_labs), len(labs), len(mobile_labs), hours)


def _treat_all_rooms_as_free(*arguments: object) -> None:
    """Inject a bug: treat every room as free."""


def _ignore_hours_of_shared_rooms(self: Timetable, hours: Hours) -> int:  # noqa: ARG001 - patched signature
    return self.rooms


def _release_room_at_all_hours(self: Timetable, room_mask: int, hours: Hours) -> int:  # noqa: ARG001 - patched signature
    for by_interval in self._rooms_by_week.values():
        by_interval.update({interval: rooms & ~room_mask for interval, rooms in by_interval.items()})
    self.rooms &= ~room_mask
    return room_mask


def _treat_shared_rooms_as_free(self: FreeRooms, *_: object) -> int:
    return self.free | self.timetable.rooms


def _ignore_earlier_results(self: WriteModel, actor: str, request_id: str | bytes) -> None:
    """Inject a bug: never find the earlier result of a retried request."""


def _remember_newest(self: WriteModel, event: Event, outcome: TermCommandOutcome) -> None:
    key = admin_command_key(event.actor, event.request_id)
    if self.sessions.get(key) is None:
        self.sessions.add(outcome.term, key, pack_admin_outcome(outcome))


def _skip_deadline_extension(self: Holds, by_us: int) -> None:
    """Inject a bug: leave the deadlines unchanged after an outage."""


def _repeat_result_unchecked(state: WriteModel, command: Reserve, outcome: TransactionOutcome) -> Decision:
    return ReadResult(result_of(state, command.transaction_id, command.faculty_id, outcome), outcome.seq)


ROOMS_MUTANTS: dict[str, Mutant] = {
    "expiry not logged": Mutant(
        "A9",
        "a hold ends on the primary without an event",
        ((PrimaryRole, "_record_timer_events", _expire_without_logging),),
    ),
    "no duplicate table": Mutant("A10", "a retry is decided again", ((RoomsMachine, "decide", _decide_retry_as_new),)),
    "conflict taken for a repetition": Mutant(
        "A10",
        "a different request with a known id gets the original request's result",
        ((reserve, "answer_retry_of_finished", _repeat_result_unchecked),),
    ),
    "mobile lab counted twice": Mutant(
        "A14",
        "a classroom lent as a lab stays free as a classroom",
        ((write_model, "build_room_set", _omit_mobile_labs),),
    ),
    "part of a joined room granted": Mutant(
        "A14",
        "allocating a joined room takes only one of its parts",
        ((write_model, "build_room_set", _reserve_only_first_parts),),
    ),
    "taken room closed": Mutant(
        "A14",
        "a correction closes or assigns an occupied room",
        ((corrections._CorrectionAttempt, "_check_free", _treat_all_rooms_as_free),),
    ),
    "taken hours not looked at": Mutant(
        "A14", "a shared room is free at every hour", ((Timetable, "free_at", _ignore_hours_of_shared_rooms),)
    ),
    "shared room freed for all": Mutant(
        "A14",
        "releasing a shared room also releases other programs' meeting times",
        ((Timetable, "vacate_rooms", _release_room_at_all_hours),),
    ),
    "moved at whatever hour": Mutant(
        "A14",
        "a correction assigns a shared room at times when it is occupied",
        ((FreeRooms, "free_during", _treat_shared_rooms_as_free),),
    ),
    "repeated change done twice": Mutant(
        "A10",
        "a correction that is sent again is carried out again",
        (
            (WriteModel, "find_admin_outcome", _ignore_earlier_results),
            (WriteModel, "_store_admin_outcome", _remember_newest),
        ),
    ),
    "deadline by wall clock": Mutant(
        "R13", "log time follows the wall clock", ((LogClock, "ts_us", _wall_clock_timestamp),)
    ),
    "deadlines not extended": Mutant(
        "R13", "holds expire during an outage", ((Holds, "extend", _skip_deadline_extension),)
    ),
}

MUTANTS: dict[str, Mutant] = (
    kernel.MUTANTS
    | CHAIN_MUTANTS
    | SILENCE_MUTANTS
    | TAKEOVER_MUTANTS
    | STUCK_PRIMARY_MUTANTS
    | LEAVING_MUTANTS
    | BOOTSTRAP_MUTANTS
    | REPLACEMENT_MUTANTS
    | RESERVE_MUTANTS
    | ROOMS_MUTANTS
    | FACULTY_MUTANTS
)
"""All mutants, by name."""
