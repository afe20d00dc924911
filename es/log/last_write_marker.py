"""A counter of durable writes, kept in a separate file to detect an LMDB rollback.

LMDB keeps two root pages and uses the newer readable one. If that page is corrupted or replaced by an old copy, LMDB
silently falls back to the older root. The log is then consistent but one write short, just as after an interrupted
write. The counter distinguishes the two cases because it is updated only after a write is durable.

The file is never flushed, so after a power failure it may be too low or missing. That is not treated as an error. Only
a value higher than the log's own count is, because it proves that the log has lost a durable write.
"""

import os
import struct
from contextlib import suppress
from hashlib import sha256
from pathlib import Path

LAST_WRITE_FILE = "last_write"

_counter_format = struct.Struct(">Q")
_CHECKSUM_BYTES = 32


class LastWriteMarker:
    """Update a log's write counter file. Only the log's writer uses this class."""

    def __init__(self, path: Path) -> None:
        """Open the file in the log directory `path`, creating it if necessary. Raise `OSError` on failure."""
        self._fd = os.open(path / LAST_WRITE_FILE, os.O_WRONLY | os.O_CREAT | os.O_CLOEXEC, 0o600)

    def save_write_count(self, number: int) -> None:
        """Record that the log has completed `number` durable writes.

        Errors are ignored: an outdated counter can miss a lost write, but never reports an intact log as damaged.
        """
        with suppress(OSError):
            os.pwrite(self._fd, _with_checksum(number), 0)

    def close(self) -> None:
        """Close the file. Call this only once."""
        os.close(self._fd)


def read_write_count(path: Path) -> int:
    """Return the write counter stored in the log directory `path`, or 0 if it is missing or invalid."""
    try:
        content = (path / LAST_WRITE_FILE).read_bytes()
    except OSError:
        return 0
    if len(content) != _CHECKSUM_BYTES + _counter_format.size:
        return 0
    (number,) = _counter_format.unpack(content[_CHECKSUM_BYTES:])
    return int(number) if _with_checksum(number) == content else 0


def _with_checksum(number: int) -> bytes:
    value = _counter_format.pack(number)
    return sha256(b"last write\0" + value).digest() + value
