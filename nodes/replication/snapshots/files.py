"""The snapshots in a server's data directory: one file for each projection, in `snapshots`."""

from __future__ import annotations

import os
import time
from pathlib import Path
from typing import Final, NamedTuple

from es.descriptors import open_file
from es.log.base import EventLog
from es.log.snapshot import Projection, Snapshot, SnapshotUnusable, decode, encode, restore

DIRECTORY: Final = "snapshots"

PIECE_BYTES: Final = 1 << 20
PAUSE_S: Final = 1 / 8
"""A snapshot is written at 8 MiB/s, because the disk has to flush the log meanwhile."""


class SnapshotFiles(NamedTuple):
    """Those in the data directory `data`. `public_keys` are its server's. Without any, signatures are not checked."""

    data: Path
    public_keys: tuple[bytes, ...]

    def read(self, projection: Projection) -> Snapshot:
        """The snapshot of a projection. Raises SnapshotUnusable."""
        try:
            encoded = self.path(projection).read_bytes()
        except FileNotFoundError:
            raise SnapshotUnusable("there is none") from None
        except OSError as error:
            raise SnapshotUnusable(f"it cannot be read: {error.strerror}") from None
        return decode(encoded, projection.layout, self.public_keys)

    def restore(self, projection: Projection, log: EventLog) -> None:
        """Bring a new projection of `log` to where its snapshot was taken. Raises SnapshotUnusable."""
        snapshot = self.read(projection)
        if not snapshot.is_of(log):
            raise SnapshotUnusable("it is of another log")
        restore(projection, snapshot)

    def write(self, projection: Projection, log: EventLog, seed: bytes | None, fresh: Projection | None = None) -> None:
        """Replace the snapshot of a projection that has applied committed batches of `log`.

        `seed` and `fresh` are as in `es.log.snapshot.encode`. Raises OSError or SnapshotUnusable, and then leaves the
        previous snapshot in place.
        """
        path = self.path(projection)
        path.parent.mkdir(mode=0o700, exist_ok=True)
        partial = path.with_suffix(".new")
        left = memoryview(encode(projection, log, seed, fresh))
        fd = open_file(partial, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_CLOEXEC, 0o600)
        try:
            while left:
                left = left[os.write(fd, left[:PIECE_BYTES]) :]
                os.fdatasync(fd)
                time.sleep(PAUSE_S)
            partial.replace(path)
        finally:
            os.close(fd)
            partial.unlink(missing_ok=True)

    def path(self, projection: Projection) -> Path:
        """Where the snapshot of a projection is, if there is one."""
        return self.data / DIRECTORY / projection.name
