"""Write and check the rewritten copy of one server's log.

The functions open a log, so call them in a child process (`ops.log.subprocess_reader`).
"""

import gc
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, closing
from hashlib import blake2b
from itertools import chain
from pathlib import Path
from typing import Final, NamedTuple, TypeAlias

from es.codec import Batch
from es.errors import LogContradicted
from es.log import signed_checkpoint
from es.log.base import LogWrite
from es.log.chain_rules import head_of
from es.log.lmdb_log import LmdbLog, find_structural_damage, log_damaged_error
from es.log.signed_checkpoint import SignedCheckpoint, find_contradiction
from es.replication.fold import Fold
from ops.errors import INTEGRITY, REFUSED, OperationError
from ops.log.reader import group_into_chunks, open_log_readonly
from ops.services.erasure.rewrite import LogRewriter
from projections.rooms.directory.erasure import ORDER_MARKER, find_erasure_orders
from projections.rooms.directory.events import ErasureOrdered, RolesAssigned
from projections.rooms.directory.state import Directory
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine
from projections.rooms.replay import BatchVerifier
from projections.rooms.upcast import record_of

Progress: TypeAlias = Callable[[str], AbstractContextManager[Callable[[int, int], None]]]
"""Takes the label of a step, and provides a function to call with the amount done and the total."""

_ERASED_PREFIX: Final = "erased/"
"""With an order's number, it names a record that marks a log as rewritten here. A refilled log has no such record.

The latest one holds a checkpoint of the rewritten log, the only one until the server starts. The next order needs it.
"""


class LogStatus(NamedTuple):
    """A log's orders up to the requested one, without cancelled ones. Only an empty log has none."""

    orders: dict[int, ErasureOrdered]
    was_erased_here: bool = False


class RewriteResult(NamedTuple):
    """`effects` has a digest of the allocations after each event that was changed, from the original log."""

    effects: dict[int, bytes]
    own_texts: set[str]


def inspect_log(data: Path, order_seq: int) -> LogStatus:
    """Read a stopped server's orders. Raises LogDamaged, or OperationError if `order_seq` cannot be carried out."""
    if problems := find_structural_damage(data):
        raise log_damaged_error(data, problems[0])
    with open_log_readonly(data) as log:
        if not log.head().seq:
            return LogStatus({})
        orders = find_erasure_orders(log.find_batches_containing(ORDER_MARKER, log.head().seq))
        if order_seq not in orders:
            raise _missing_order_error(data, log, order_seq)
        pending_seqs = _list_pending_orders(
            log, min((seq for seq in orders if not orders[seq].is_done), default=order_seq)
        )
        orders = {
            seq: order for seq, order in orders.items() if seq <= order_seq and (order.is_done or seq in pending_seqs)
        }
        if order_seq not in orders:
            raise OperationError(
                f"order {order_seq} was cancelled or replaced in the log in {data}; start the cluster without any "
                "server that was erased already, and see `aulario status`. Empty such a server only once another one "
                "is the primary",
                REFUSED,
            )
        return LogStatus(orders, log.record(f"{_ERASED_PREFIX}{order_seq}") is not None)


def _missing_order_error(data: Path, log: LmdbLog, order_seq: int) -> OperationError:
    if order_seq <= log.commit_seq():
        return OperationError(
            f"event {order_seq} is not an erasure order; check the number in `aulario status`", REFUSED
        )
    return OperationError(
        f"the log in {data} lacks order {order_seq}; check the number. If this server was down, start the cluster "
        f"without it. Only once `aulario status` shows a primary, start this server to let it catch up or, if the "
        f"primary was erased already, move {data} away, run `aulario init --only {log.identity.node}`, and repeat this "
        "command",
        REFUSED,
    )


def _list_pending_orders(log: LmdbLog, from_seq: int) -> list[int]:
    directory = Directory()
    for batch in log.batches(from_seq):
        for seq, entry in enumerate(batch.entries, batch.first_seq):
            if entry.type in (ErasureOrdered.__name__, RolesAssigned.__name__):
                directory.apply(record_of(entry), seq, batch.ts_us)  # type: ignore[arg-type]
    return directory.list_pending_erasures()


def read_chunks(log: LmdbLog, progress: Progress, label: str) -> Iterator[Sequence[Batch]]:
    """Yield all batches, including uncommitted ones, which clients may have been told about. Raises LogDamaged."""
    gc.disable()  # the read models only grow, so collections would rescan them for nothing
    end_seq = log.head().seq
    with progress(label) as report:
        for batches in group_into_chunks(log.batches()):
            if batches:
                yield batches
                report(batches[-1].last_seq, end_seq)


def write_rewritten_log(
    data: Path, target: Path, orders: dict[int, ErasureOrdered], seed: bytes | None, progress: Progress
) -> RewriteResult:
    """Create the rewritten log in `target`, with the identity, commit point and records of the original.

    `seed` is the server's signing key.
    """
    rewriter = LogRewriter(orders)
    effects = {}
    with open_log_readonly(data) as log, closing(LmdbLog.create(target, log.identity)) as new_log:
        for batches in read_chunks(log, progress, f"rewriting {data.name}"):
            new_batches = []
            for batch in batches:
                new_batches.append(rewriter.rewrite(batch))
                for entry, new_entry in zip(batch.entries, new_batches[-1].entries, strict=True):
                    if new_entry != entry:
                        seq = batch.first_seq + entry.offset
                        effects[seq] = _digest_effect(rewriter.history, seq)
            new_log.write(LogWrite(new_batches))
        if new_log.head().seq != log.head().seq:
            raise log_damaged_error(data, f"the chain ends at seq {new_log.head().seq}, before seq {log.head().seq}")
        # An earlier erasure's checkpoint has a hash of the old log, which would confirm a guessed address.
        records = {name: b"" if name.startswith(_ERASED_PREFIX) else value for name, value in log.records().items()}
        records |= {f"{_ERASED_PREFIX}{seq}": b"" for seq in orders}
        records[f"{_ERASED_PREFIX}{max(orders)}"] = _sign_checkpoint(new_log, log.commit_seq(), seed)
        new_log.write(LogWrite(commit_seq=log.commit_seq(), records=list(records.items())))
    return RewriteResult(effects, rewriter.own_texts)


def _sign_checkpoint(log: LmdbLog, seq: int, seed: bytes | None) -> bytes:
    if seed is None or (batch := log.batch_at(seq)) is None:
        return b""
    checkpoint = signed_checkpoint.checkpoint_at(log.identity, head_of(batch))
    return signed_checkpoint.encode(signed_checkpoint.sign(seed, checkpoint))


def read_erasure_checkpoints(data: Path) -> list[SignedCheckpoint]:
    """Return the checkpoint that the last erasure signed, if any, without verifying its signature."""
    with open_log_readonly(data) as log:
        values = [value for name, value in log.records().items() if name.startswith(_ERASED_PREFIX)]
    return [signed_checkpoint.decode(value) for value in values if value]


def check_signatures(data: Path, target: Path, checkpoints: Sequence[SignedCheckpoint]) -> bool:
    """Return whether any checkpoint covers the log. Raises LogContradicted, because a rewrite would hide a forgery."""
    is_covered = False
    with open_log_readonly(data) as log, open_log_readonly(target) as new_log:
        for checkpoint, _signature in checkpoints:
            if (
                checkpoint.node != log.identity.node
                and checkpoint.seq > log.commit_seq()
                and checkpoint.epoch > log.head().epoch
            ):
                continue  # a later primary may have replaced the uncommitted events
            # A server that was erased and started before this one has signed the rewritten history.
            if (problem := find_contradiction(log, checkpoint)) and find_contradiction(new_log, checkpoint):
                raise LogContradicted(
                    f"the log in {data} is not what was signed: {problem}; keep every data directory as it is. If an "
                    "erasure was begun, finish it on every machine, with the same release and the highest order that a "
                    "server carried out. Otherwise run `aulario log verify` on each machine"
                )
            is_covered |= checkpoint.seq <= log.head().seq
    return is_covered


def audit_rewritten_log(data: Path, target: Path) -> None:
    """Raise OperationError if the log breaks a rule."""
    verifier = BatchVerifier()
    with open_log_readonly(target) as log:
        for batches in group_into_chunks(log.batches()):
            if violation := verifier.verify(batches).violation:
                raise OperationError(
                    f"the rewritten copy of {data} breaks a rule at seq {violation.seq}: {violation.rule}: "
                    f"{violation.sentence}; check the original with `aulario audit check`",
                    INTEGRITY,
                )


def replay_rewritten_log(data: Path, target: Path, progress: Progress) -> None:
    """Apply the log as a server will, because the original is gone by then."""
    state = Fold([RoomsMachine(default_catalog())])
    with open_log_readonly(target) as log:
        for batch in chain.from_iterable(read_chunks(log, progress, f"replaying {data.name}")):
            state.apply(batch)


def compare_allocations(data: Path, target: Path, original: RewriteResult, progress: Progress) -> None:
    """Raise OperationError unless each rewritten event has the same effect on allocations as the original."""
    history = RequestHistory()
    with open_log_readonly(target) as log:
        for batch in chain.from_iterable(read_chunks(log, progress, f"comparing {data.name}")):
            history.apply(batch)
            for seq in range(batch.first_seq, batch.last_seq + 1):
                if seq in original.effects and original.effects[seq] != _digest_effect(history, seq):
                    raise OperationError(
                        f"the rewritten copy of {data} has different allocations at seq {seq}; report this bug",
                        INTEGRITY,
                    )


def _digest_effect(history: RequestHistory, seq: int) -> bytes:
    bookings = [step.after for step in history.steps_at(seq)]
    allocations = [(booking.key, booking.state, booking.hours, booking.placements) for booking in bookings]
    return blake2b(repr(allocations).encode(), digest_size=8).digest()


def confirms_checkpoints(data: Path, checkpoints: Sequence[SignedCheckpoint]) -> bool:
    with open_log_readonly(data) as log:
        end_seq = log.head().seq
        return all(each.seq <= end_seq and not find_contradiction(log, each) for each, _signature in checkpoints)
