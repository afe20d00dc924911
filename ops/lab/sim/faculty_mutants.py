"""Deliberate bugs (mutants) in faculties, programs and the server frontend, which the simulator must detect.

See `es.testing.mutants` for how mutants are applied.
"""

from collections.abc import Collection, Mapping

from es.codec import Batch
from es.replication import progress
from es.replication.clock_reading import ClockReading
from es.replication.messages import Member
from es.testing.mutants import Mutant
from nodes.rooms.clients.program_client import RequestRetryState
from nodes.rooms.faculty.core import FacultyCore, _LastHeartbeat
from nodes.rooms.faculty.effects import Effect, SavePrograms
from nodes.rooms.faculty.transaction import Transaction
from nodes.rooms.server.frontend_core import FrontendCore
from nodes.rooms.wire.messages import ProgramRequest, Res
from projections.rooms.commands import DENIED, NOT_ENOUGH_ROOMS

_retry = FacultyCore._retry_due_transactions
_follow = FacultyCore._follow_active_server
_on_request = FacultyCore.on_request
_push_expiry = FrontendCore._notify_expiry


def _retry_under_a_new_id(self: FacultyCore, now: ClockReading) -> list[Effect]:
    for transaction_id, transaction in list(self._in_flight.items()):
        if now.boot_us >= transaction.retry_at_us:
            del self._in_flight[transaction_id]
            transaction.reserve = transaction.reserve._replace(transaction_id=self._generate_id())
            transaction.answer = None
            self._in_flight[transaction.reserve.transaction_id] = transaction
    return _retry(self, now)


def _fabricate_denial(self: FacultyCore, transaction_id: str, reason: str | None = None) -> Res:  # noqa: ARG001 - signature
    return Res(transaction_id, DENIED, NOT_ENOUGH_ROOMS, "no rooms were found in time")


def _follow_ignoring_epochs(self: FacultyCore, now: ClockReading) -> list[Effect]:
    heartbeats = self._last_heartbeat_by_server
    self._last_heartbeat_by_server = {
        name: _LastHeartbeat(heartbeat._replace(epoch=1), boot_us) for name, (heartbeat, boot_us) in heartbeats.items()
    }
    effects = _follow(self, now)
    self._last_heartbeat_by_server = heartbeats
    return effects


def _ignore_uncertain_attempts(self: FacultyCore, transaction: Transaction) -> bool:  # noqa: ARG001 - patched signature
    return transaction.attempts == transaction.refusals


def _save_programs_after_sending(
    self: FacultyCore, route: object, request: ProgramRequest, now: ClockReading
) -> list[Effect]:
    return sorted(_on_request(self, route, request, now), key=lambda effect: isinstance(effect, SavePrograms))


def _send_expiry_to_oldest_request(
    self: FrontendCore[bytes],
    batch: Batch,
    seq: int,
    request_id: str | bytes,  # noqa: ARG001 - patched signature
    faculty_id: int,
) -> None:
    oldest_key = next((key for key in self._expiry_recipients if key[0] == faculty_id), None)
    if oldest_key is not None:
        _push_expiry(self, batch, seq, oldest_key[1], faculty_id)


def _pass_refusal_unchecked(self: RequestRetryState, response: Res) -> Res:  # noqa: ARG001 - patched signature
    return response


def _count_out_of_sync_copies(
    me: Member,
    seq: int,
    required_members: Collection[Member],  # noqa: ARG001 - patched signature
    acked: Mapping[Member, int],
) -> int:
    return 1 + sum(1 for member, acknowledged in acked.items() if member != me and acknowledged >= seq)


FACULTY_MUTANTS: dict[str, Mutant] = {
    "new id at a retry": Mutant(
        "A10",
        "a faculty retries with a new transaction id",
        ((FacultyCore, "_retry_due_transactions", _retry_under_a_new_id),),
    ),
    "unknown told as denied": Mutant(
        "A10",
        "a faculty reports DENIED when the result is unknown",
        ((FacultyCore, "_unknown_result", _fabricate_denial),),
    ),
    "epoch of a beat ignored": Mutant(
        "A6",
        "a faculty follows any active server, whatever its epoch",
        ((FacultyCore, "_follow_active_server", _follow_ignoring_epochs),),
    ),
    "doubt forgotten": Mutant(
        "A10",
        "a retry after UNKNOWN may get UNAVAILABLE",
        ((FacultyCore, "_was_never_executed", _ignore_uncertain_attempts),),
    ),
    "programs saved last": Mutant(
        "A21",
        "a request is sent before its program's id is durable",
        ((FacultyCore, "on_request", _save_programs_after_sending),),
    ),
    "expiry pushed to the oldest": Mutant(
        "A9",
        "an expiry is pushed for the wrong hold of a faculty",
        ((FrontendCore, "_notify_expiry", _send_expiry_to_oldest_request),),
    ),
    "refusal of one attempt believed": Mutant(
        "A3",
        "a program trusts UNAVAILABLE although an earlier attempt may have succeeded",
        ((RequestRetryState, "_mark_unknown_after_retry", _pass_refusal_unchecked),),
    ),
    "replaced disk counted": Mutant(
        "R1",
        "a receipt counts the copy of a disk that was replaced",
        ((progress, "count_copies", _count_out_of_sync_copies),),
    ),
}
