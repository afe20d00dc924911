"""Write snapshots from a server's memory, in the forked child that has just hashed its state.

That saves starting an interpreter and rebuilding the state from the log. The child cannot use LMDB, so it updates the
read models from a buffer of recent batches.
"""

from collections import deque
from collections.abc import Iterable, Sequence
from typing import Final

from es.codec import GENESIS_HASH, Batch, decode_batch
from es.log.snapshot import Projection, Snapshot, SnapshotUnusable, encode_snapshot, encode_state, restore
from nodes.replication.snapshots.files import SnapshotFiles

BUFFER_BYTES_MAX: Final = 32 << 20
"""More than a server commits between two snapshots at its highest rate."""


class BatchBuffer:
    """The encoded batches that have committed since the last snapshot. The oldest are dropped if there are too many."""

    def __init__(self) -> None:
        self._batches: deque[tuple[int, bytes]] = deque()
        """Each batch's first sequence number and bytes."""
        self._size_bytes = 0

    def extend(self, batches: Iterable[Batch]) -> None:
        for batch in batches:
            self._batches.append((batch.first_seq, batch.data))
            self._size_bytes += len(batch.data)
        while self._size_bytes > BUFFER_BYTES_MAX:
            self._drop_oldest()

    def discard_through(self, seq: int) -> None:
        while self._batches and self._batches[0][0] <= seq:
            self._drop_oldest()

    def continues_from(self, seq: int) -> bool:
        """Return whether no batch after event `seq` has been dropped, or was committed before the server started."""
        return bool(self._batches) and self._batches[0][0] <= seq + 1

    def chain_with(self, unreleased: Iterable[Batch]) -> Iterable[Batch]:
        """Yield the buffered batches, and then the given ones, which may overlap them."""
        for _, data in self._batches:
            yield decode_batch(data)
        for batch in unreleased:
            yield decode_batch(batch.data)  # the hash chain covers only the bytes, not the fields in memory

    def _drop_oldest(self) -> None:
        _, data = self._batches.popleft()
        self._size_bytes -= len(data)


def update_read_model(files: SnapshotFiles, model: Projection, batches: Iterable[Batch], state: Snapshot) -> Snapshot:
    """Return a read model's snapshot at the same batch as `state`, from its previous snapshot and the later batches.

    Raises SnapshotUnusable unless the batches form a hash chain from one snapshot to the other, so that a corrupted
    buffer is never saved.
    """
    last_hash = GENESIS_HASH
    if files.path(model).exists():
        previous = files.read(model)
        restore(model, previous)
        last_hash = previous.hash
    for batch in batches:
        if batch.prev_hash == last_hash and batch.last_seq <= state.seq:
            model.apply(batch)
            last_hash = batch.hash
    if last_hash != state.hash:
        raise SnapshotUnusable("the recent batches do not lead from the previous snapshot to the current state")
    return Snapshot(state.seq, state.hash, encode_state(model))


def write_snapshots_from_memory(
    files: SnapshotFiles,
    projections: Sequence[Projection],
    state: Snapshot,
    buffer: BatchBuffer,
    unreleased: Sequence[Batch],
    seed: bytes | None,
) -> None:
    """Write the snapshots of the empty `projections`: the state, which is already encoded, and the read models."""
    fold, *read_models = projections
    files.replace(fold, encode_snapshot(state, fold.layout, seed))
    for model in read_models:
        snapshot = update_read_model(files, model, buffer.chain_with(unreleased), state)
        files.replace(model, encode_snapshot(snapshot, model.layout, seed))
