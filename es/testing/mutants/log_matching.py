"""Deliberate bugs (mutants) in the log matching rules: acknowledgement, hash comparison and truncation.

See `es.testing.mutants` for how mutants are applied.
"""

from es.codec import Batch
from es.replication.backup import BackupRole
from es.replication.batch_chain import BatchChain
from es.replication.clock_reading import ClockReading
from es.replication.data_node import DataNode
from es.replication.fold import Fold
from es.replication.messages import Ack, Beacon, Fetch, Member, Mismatch
from es.replication.primary import PrimaryRole
from es.replication.progress import PeerProgress, ProgressTracker
from es.replication.replica import Replica
from es.testing.mutants import Mutant

_on_beacon = BackupRole.on_beacon
_on_mismatch = BackupRole.on_mismatch
_record_ack = ProgressTracker.record_ack
_append_batches = BackupRole._append_batches
_on_fetch = PrimaryRole.on_fetch


def _follow_any_epoch(
    self: Replica,
    epoch: int,  # noqa: ARG001 - matches the patched signature
    sender: str,  # noqa: ARG001 - matches the patched signature
) -> BackupRole | None:
    return self.following if self.following is not None and self.following.primary is not None else None


def _accept_any_beacon(self: Replica, beacon: Beacon, sender: str, now: ClockReading) -> None:
    self._on_register(beacon.register, now)
    if (backup_role := self._backup_role_for(beacon.register.epoch, sender)) is not None:
        backup_role.on_beacon(beacon, now.boot_us)


def _count_acks_of_any_epoch(self: Replica, epoch: int) -> PrimaryRole | None:  # noqa: ARG001 - matches the patched signature
    return self.leading


def _match_by_seq_only(self: BackupRole, beacon: Beacon, now_us: int) -> None:
    head = self.node.chain.head
    _on_beacon(self, beacon._replace(head_hash=head.hash) if beacon.head_seq == head.seq else beacon, now_us)


def _count_ack_by_seq_only(
    self: ProgressTracker, member: Member, peer: PeerProgress, durable_seq: int, hash_: bytes
) -> bool:
    return _record_ack(self, member, peer, durable_seq, self._node.chain.hash_at(durable_seq) or hash_)


def _take_late_mismatch(self: BackupRole, answer: Mismatch, now_us: int) -> None:
    _on_mismatch(self, answer._replace(asked_hash=self._fetch_position.hash), now_us)


def _find_batch_ignoring_truncation(self: BatchChain, seq: int) -> Batch | None:
    batch = self._recent_by_last_seq.get(seq) or self.log.batch_at(seq)
    return batch if batch is not None and batch.last_seq == seq else None


def _truncate_chain_only(self: DataNode, seq: int) -> None:
    self.chain.truncate_after(seq)


def _acknowledge_early(self: BackupRole, batches: list[Batch], now_us: int, truncate_after: int | None = None) -> None:
    _append_batches(self, batches, now_us, truncate_after)
    assert self.primary is not None
    node = self.node
    node.send_to_peer(
        self.primary, Ack(node.cluster_id, node.epoch, node.me, node.chain.head.seq, node.chain.head.hash)
    )


def _position_ignoring_durability(self: BackupRole) -> tuple[int, bytes]:
    end = self.matched
    return (end.seq, end.hash) if end is not None else (0, self.node.chain.hash_at(0) or b"")


def _repair_silently(self: PrimaryRole, fetch: Fetch) -> None:
    self.tracker.highest_acked_seq.pop(fetch.member, None)
    _on_fetch(self, fetch)


def _apply_all_but_last_event(self: Fold, batch: Batch) -> None:
    for entry in batch.entries[:-1] or batch.entries:
        self.evolve(entry, batch.ts_us)
    self.seq = batch.last_seq


CHAIN_MUTANTS: dict[str, Mutant] = {
    "acknowledgement before fsync": Mutant(
        "R2",
        "a backup acknowledges batches before they are durable",
        (
            (BackupRole, "_append_batches", _acknowledge_early),
            (BackupRole, "_acknowledgeable_position", _position_ignoring_durability),
        ),
    ),
    "no epoch fence": Mutant(
        "R2",
        "frames and beacons from an older epoch are accepted",
        ((Replica, "_backup_role_for", _follow_any_epoch), (Replica, "_on_beacon", _accept_any_beacon)),
    ),
    "hash not checked": Mutant(
        "R2",
        "chains are compared by sequence number alone",
        ((BackupRole, "on_beacon", _match_by_seq_only), (ProgressTracker, "record_ack", _count_ack_by_seq_only)),
    ),
    "forgetful disk mended": Mutant(
        "R2",
        "a backup that lost acknowledged batches is silently repaired and stays in sync",
        ((PrimaryRole, "on_fetch", _repair_silently),),
    ),
    "acknowledgement of any epoch": Mutant(
        "R1",
        "acknowledgements are matched by sequence number alone, regardless of their epoch",
        (
            (Replica, "_primary_role_for", _count_acks_of_any_epoch),
            (ProgressTracker, "record_ack", _count_ack_by_seq_only),
        ),
    ),
    "late repair answer": Mutant(
        "R8",
        "a reply to an earlier fetch is accepted for the current one",
        ((BackupRole, "on_mismatch", _take_late_mismatch),),
    ),
    "cut batch read from the log": Mutant(
        "R8",
        "truncated batches remain visible until the truncation is durable",
        ((BatchChain, "_batch_ending_at", _find_batch_ignoring_truncation),),
    ),
    "write counted beyond a cut": Mutant(
        "R8",
        "a write issued before a truncation marks positions after it as durable",
        ((DataNode, "truncate_after", _truncate_chain_only),),
    ),
    "partial batch applied": Mutant(
        "R2", "the last event of a batch is not applied", ((Fold, "apply", _apply_all_but_last_event),)
    ),
}
"""The log-chain mutants, by name."""
