"""Deliberate bugs (mutants) in faculties, programs and the server frontend, which the simulator must detect.

See `es.testing.mutants` for how mutants are applied.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping

from es.codec import Batch
from es.replication import primary
from es.replication.clock_reading import ClockReading
from es.replication.messages import Member
from es.testing.mutants import Mutant
from nodes.rooms.clients.program_client import RequestRetryState
from nodes.rooms.faculty.core import FacultyCore, _LastHeartbeat
from nodes.rooms.faculty.effects import Effect, SavePrograms
from nodes.rooms.faculty.transaction import Transaction
from nodes.rooms.server.frontend_core import FrontendCore
from nodes.rooms.wire.schema import ProgramRequest, Res
from projections.rooms.commands import DENIED, NOT_ENOUGH_ROOMS

_retry = FacultyCore._retry
_follow = FacultyCore._follow_active_server
_on_request = FacultyCore.on_request
_push_expiry = FrontendCore._push_expiry


def _retry_under_a_new_id(self: FacultyCore, now: ClockReading) -> list[Effect]:
    for transaction_id, transaction in list(self._in_flight.items()):
        if now.boot_us >= transaction.retry_at_us:
            del self._in_flight[transaction_id]
            transaction.reserve = transaction.reserve._replace(transaction_id=self._generate_id())
            transaction.answer = None
            self._in_flight[transaction.reserve.transaction_id] = transaction
    return _retry(self, now)


def _invent_result(self: FacultyCore, transaction_id: str, reason: str | None = None) -> Res:  # noqa: ARG001 - signature
    return Res(transaction_id, DENIED, NOT_ENOUGH_ROOMS, "no rooms were found in time")


def _follow_any_active(self: FacultyCore, now: ClockReading) -> list[Effect]:
    heartbeats = self._heartbeats
    self._heartbeats = {
        name: _LastHeartbeat(heartbeat._replace(epoch=1), boot_us) for name, (heartbeat, boot_us) in heartbeats.items()
    }
    effects = _follow(self, now)
    self._heartbeats = heartbeats
    return effects


def _forget_doubt(self: FacultyCore, transaction: Transaction) -> bool:  # noqa: ARG001 - patched signature
    return transaction.attempts == transaction.refusals


def _save_programs_last(self: FacultyCore, route: object, request: ProgramRequest, now: ClockReading) -> list[Effect]:
    return sorted(_on_request(self, route, request, now), key=lambda effect: isinstance(effect, SavePrograms))


def _push_to_the_oldest(
    self: FrontendCore[bytes],
    batch: Batch,
    seq: int,
    request_id: str | bytes,  # noqa: ARG001 - patched signature
    faculty_id: int,
) -> None:
    oldest_key = next((key for key in self._expiry_recipients if key[0] == faculty_id), None)
    if oldest_key is not None:
        _push_expiry(self, batch, seq, oldest_key[1], faculty_id)


def _trust_refusal(self: RequestRetryState, response: Res) -> Res:  # noqa: ARG001 - patched signature
    return response


def _copies_of_all(
    me: Member,
    seq: int,
    required_members: Collection[Member],  # noqa: ARG001 - patched signature
    acked: Mapping[Member, int],
) -> int:
    return 1 + sum(1 for member, acknowledged in acked.items() if member != me and acknowledged >= seq)


FACULTY_MUTANTS: dict[str, Mutant] = {
    "new id at a retry": Mutant(
        "A10", "a faculty retries with a new transaction id",
        ((FacultyCore, "_retry", _retry_under_a_new_id),),
    ),
    "unknown told as denied": Mutant(
        "A10", "a faculty reports DENIED when the result is unknown",
        ((FacultyCore, "_unknown_result", _invent_result),),
    ),
    "epoch of a beat ignored": Mutant(
        "A6", "a faculty follows any active server, whatever its epoch",
        ((FacultyCore, "_follow_active_server", _follow_any_active),),
    ),
    "doubt forgotten": Mutant(
        "A10", "a retry after UNKNOWN may get UNAVAILABLE", ((FacultyCore, "_was_never_executed", _forget_doubt),)
    ),
    "programs saved last": Mutant(
        "A21", "a request is sent before its program's id is durable",
        ((FacultyCore, "on_request", _save_programs_last),),
    ),
    "expiry pushed to the oldest": Mutant(
        "A9", "an expiry is pushed for the wrong hold of a faculty",
        ((FrontendCore, "_push_expiry", _push_to_the_oldest),),
    ),
    "refusal of one attempt believed": Mutant(
        "A3", "a program trusts UNAVAILABLE although an earlier attempt may have succeeded",
        ((RequestRetryState, "_mark_unknown_after_retry", _trust_refusal),)
    ),
    "replaced disk counted": Mutant(
        "R1", "a receipt counts the copy of a disk that was replaced", ((primary, "count_copies", _copies_of_all),)
    ),
}  # fmt: skip
