"""Read and write the snapshots in a server's data directory: one file per projection, in `snapshots/`."""

import os
import time
from pathlib import Path
from typing import Final, NamedTuple

from es.file_descriptors import open_with_spare_descriptor
from es.log.base import EventLog
from es.log.snapshot import (
    Projection,
    RestoreFailed,
    Snapshot,
    SnapshotUnusable,
    decode,
    encode,
    restore,
    restore_and_check_round_trip,
)

DIRECTORY: Final = "snapshots"

PIECE_BYTES: Final = 1 << 20
PAUSE_S: Final = 1 / 8
"""The pause after each written chunk. It limits writing to 8 MiB/s, so that log flushes are not delayed."""


class SnapshotFiles(NamedTuple):
    """The snapshot files in the data directory `data`.

    `public_keys` are the server's signing keys. If there are none, signatures are not checked.
    """

    data: Path
    public_keys: tuple[bytes, ...]

    def read(self, projection: Projection) -> Snapshot:
        """Read and verify the snapshot of a projection. Raises SnapshotUnusable."""
        try:
            encoded_bytes = self.path(projection).read_bytes()
        except FileNotFoundError:
            raise SnapshotUnusable("there is no snapshot") from None
        except OSError as error:
            raise SnapshotUnusable(f"could not read the snapshot: {error.strerror}") from None
        return decode(encoded_bytes, projection.layout, self.public_keys)

    def restore(self, projection: Projection, log: EventLog, *, compare: bool = False) -> None:
        """Load the snapshot into an empty projection, checking that it belongs to `log`.

        With `compare`, also check that the application restored everything that it had saved. Raises SnapshotUnusable,
        or RestoreFailed, after which the projection must be discarded.
        """
        snapshot = self.read(projection)
        if not snapshot.belongs_to(log):
            raise SnapshotUnusable("the snapshot belongs to another log")
        if not compare:
            restore(projection, snapshot)
            return
        try:
            restore_and_check_round_trip(projection, snapshot)
        except SnapshotUnusable as error:
            raise RestoreFailed(str(error)) from None

    def write(self, projection: Projection, log: EventLog, seed: bytes | None, fresh: Projection | None = None) -> None:
        """Replace the snapshot of a projection that has applied committed batches of `log`.

        `seed` is the signing key. If `fresh`, an empty projection, is given, the snapshot is test-restored into it.
        Raises OSError or SnapshotUnusable, and then leaves the previous snapshot in place.
        """
        self.replace(projection, encode(projection, log, seed, fresh))

    def replace(self, projection: Projection, encoded: bytes) -> None:
        """Replace the file of a projection's snapshot. Raises OSError, and then leaves the previous one in place."""
        path = self.path(projection)
        path.parent.mkdir(mode=0o700, exist_ok=True)
        partial = path.with_suffix(".new")
        unwritten = memoryview(encoded)
        fd = open_with_spare_descriptor(partial, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_CLOEXEC, 0o600)
        try:
            while unwritten:
                unwritten = unwritten[os.write(fd, unwritten[:PIECE_BYTES]) :]
                os.fdatasync(fd)
                time.sleep(PAUSE_S)
            partial.replace(path)
        finally:
            os.close(fd)
            partial.unlink(missing_ok=True)

    def total_bytes(self) -> int:
        """Return the size of all snapshots, or 0 if they cannot be listed."""
        try:
            return sum(path.stat().st_size for path in (self.data / DIRECTORY).iterdir())
        except OSError:
            return 0

    def path(self, projection: Projection) -> Path:
        """Return the path of a projection's snapshot, whether or not it exists."""
        return self.data / DIRECTORY / projection.name
