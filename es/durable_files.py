"""Make files durable even if the file system aborts its journal during a flush.

When ext4 hits an error, it aborts its journal but only starts rejecting writes milliseconds later. In between, a flush
can report success for data that was discarded: the transaction that recorded the file's new size is closed without
being written, and fdatasync finds nothing to wait for. Calling fallocate first does not help, because marking the
blocks as written also goes through the journal. Neither does checking statvfs.

Two guarantees remain. Modifying a directory needs a working journal, so a modification that succeeds after a flush
proves that the flush was real. And overwriting bytes that are already durable needs no journal at all.
"""

from __future__ import annotations

import errno
import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from es.file_descriptors import open_with_spare_descriptor

PROBE_FILE = ".probe"
"""Created and removed to test the journal. A crash in between leaves an empty file until the next probe."""

ZEROS = bytes(1 << 18)

DISK_REFUSES: Final = frozenset({errno.ENOSPC, errno.EDQUOT, errno.EROFS, errno.EFBIG, errno.EIO})
"""Error numbers that indicate a full, read-only or failing disk rather than an invalid request."""


@contextmanager
def attach_path_to_errors(path: Path) -> Iterator[None]:
    """Attach `path` to any `OSError` raised in the block. Write and flush errors carry no file name by themselves."""
    try:
        yield
    except OSError as error:
        raise OSError(error.errno, error.strerror, str(path)) from None


def flush_directory(directory: Path) -> None:
    """Flush a directory's entries and confirm that earlier flushes on its file system took effect.

    Raise `OSError` if either step fails.
    """
    fd = open_with_spare_descriptor(directory, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
    try:
        os.fsync(fd)
    finally:
        os.close(fd)
    _probe_journal(directory)


def preallocate(path: Path, size_bytes: int) -> None:
    """Extend a file with zeros to at least `size_bytes` and make all of it durable.

    Raise `OSError` on failure, in which case the file may have been partly extended.
    """
    fd = open_with_spare_descriptor(path, os.O_WRONLY | os.O_CLOEXEC)
    try:
        end = os.fstat(fd).st_size
        while end < size_bytes:
            end += os.pwrite(fd, ZEROS[: size_bytes - end], end)
        os.fsync(fd)
    finally:
        os.close(fd)
    _probe_journal(path.parent)


def _probe_journal(directory: Path) -> None:
    probe = directory / PROBE_FILE
    os.close(open_with_spare_descriptor(probe, os.O_WRONLY | os.O_CREAT | os.O_CLOEXEC, 0o600))
    probe.unlink()
