"""Make files durable even if the file system aborts its journal during a flush.

When ext4 hits an error, it aborts its journal but only starts rejecting writes milliseconds later. In between, a flush
can report success for data that was discarded: the transaction that recorded the file's new size is closed without
being written, and fdatasync finds nothing to wait for. Calling fallocate first does not help, because marking the
blocks as written also goes through the journal. Neither does checking statvfs.

Two guarantees remain. Creating a file needs a working journal, so a creation that succeeds after a flush
proves that the flush was real. And overwriting bytes that are already durable needs no journal at all.
"""

import errno
import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Final

from es.file_descriptors import open_with_spare_descriptor

PROBE_FILE = ".probe"
"""Name prefix of the file that tests the journal, on file systems that do not support unnamed files."""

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
    try:
        fd = open_with_spare_descriptor(directory, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
    except PermissionError:
        os.sync()  # the only way to flush a directory that this user may write but not read
    else:
        try:
            os.fsync(fd)
        finally:
            os.close(fd)
    with suppress(PermissionError):  # the probe needs a writable directory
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
    try:
        # An unnamed file cannot collide with another probe, appear in a listing or remain after a crash.
        os.close(open_with_spare_descriptor(directory, os.O_WRONLY | os.O_TMPFILE, 0o600))
    except OSError:  # unsupported, as on NFS; any other error recurs below
        probe = directory / f"{PROBE_FILE}-{os.urandom(8).hex()}"
        os.close(open_with_spare_descriptor(probe, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600))
        probe.unlink()
