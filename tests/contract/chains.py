"""Deterministic chains of batches for storage tests."""

from collections.abc import Sequence

from es.codec import Batch, LogEntry, encode_batch
from es.log.base import EMPTY, LogHead, NodeIdentity
from es.log.chain_rules import head_of

IDENTITY = NodeIdentity(cluster_id="campus", node="a", incarnation="7f3e")


def chain(count: int, after: LogHead = EMPTY, *, events: int = 3, body_bytes: int = 40, epoch: int = 1) -> list[Batch]:
    """Return `count` batches that follow `after`, one millisecond apart, with `events` events each."""
    batches: list[Batch] = []
    for _ in range(count):
        entries = [
            LogEntry(offset, "rooms", "Reserved", 1, "faculty:3", "", (after.seq + offset, bytes([epoch]) * body_bytes))
            for offset in range(events)
        ]
        batch = encode_batch(max(epoch, after.epoch), after.seq + 1, after.hash, after.ts_us + 1_000, entries)
        batches.append(batch)
        after = head_of(batch)
    return batches


def datas(batches: Sequence[Batch]) -> list[bytes]:
    """Return the encoded bytes of each batch."""
    return [batch.data for batch in batches]
