"""A lock that serializes key changes. Concurrent changes could leave an allowed key without its secret key."""

import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Final

from es.log.directory_lock import try_lock
from nodes.keys.file_permissions import check_directory_trusted, trusted_owners
from nodes.keys.key_file import KeysError, chown_like_directory, make_directory

LOCK_FILE: Final = ".lock"
LOCK_WITHIN_S: Final = 5.0
"""Lock timeout. A change takes milliseconds; creating all keys of a large cluster takes a second or two."""


@contextmanager
def lock_key_directory(directory: Path, within_s: float = LOCK_WITHIN_S) -> Iterator[None]:
    """Hold the write lock of the key directory, creating the directory if necessary. Readers need no lock.

    Raises KeysError if the lock is not free within `within_s` or if other users can modify the directory. May also
    raise OSError.
    """
    if not directory.exists():
        make_directory(directory, 0o755)
    check_directory_trusted(directory, trusted_owners(directory))
    descriptor = os.open(directory / LOCK_FILE, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC | os.O_NOFOLLOW, 0o600)
    try:
        chown_like_directory(directory, descriptor)
        if not try_lock(descriptor, within_s):
            holder = os.pread(descriptor, 32, 0).decode(errors="replace").strip() or "unknown"
            raise KeysError(f"the keys in {directory} are being changed by process {holder}: try again when it is done")
        with suppress(OSError):  # the lock is held even if the disk is too full to record the pid
            os.ftruncate(descriptor, os.pwrite(descriptor, b"%d\n" % os.getpid(), 0))
        yield
    finally:
        os.close(descriptor)
