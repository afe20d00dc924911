"""Build chains of batches."""

from es.codec import GENESIS_HASH, Batch, BatchBuilder


def make_batch(first_seq: int, prev_hash: bytes, events: int = 1, epoch: int = 1, size: int = 0) -> Batch:
    builder = BatchBuilder(epoch, first_seq, prev_hash, first_seq)
    for _ in range(events):
        builder.add("ledger", ("Credited", 1, "client", "", bytes(size)))
    return builder.seal()


def grow(count: int, after: Batch | None = None, events: int = 3, epoch: int = 1, size: int = 0) -> list[Batch]:
    """Return `count` chained batches of `events` events each."""
    batches: list[Batch] = []
    for _ in range(count):
        previous_batch = batches[-1] if batches else after
        batches.append(
            make_batch(
                previous_batch.last_seq + 1 if previous_batch else 1,
                previous_batch.hash if previous_batch else GENESIS_HASH,
                events,
                epoch,
                size,
            )
        )
    return batches


BATCHES = grow(4)
"""The batches end at seqs 3, 6, 9 and 12."""
