"""Give the files that root writes into a backup to the backup's owner, who must be able to update them."""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from stat import S_ISDIR, S_ISREG

from es.durable_files import attach_path_to_errors, flush_directory
from ops.log.backup_directory import ARCHIVE_PREFIX, CONTENTS


@contextmanager
def keep_owner_of(target: Path) -> Iterator[None]:
    """After the block, even if it fails, give root's files in the backup to the owner of `target`. Raises OSError."""
    try:
        yield
    finally:
        if os.geteuid() == 0 and target.is_dir() and target.stat().st_uid != 0:
            with attach_path_to_errors(target):
                _transfer_backup(target)


def _transfer_backup(target: Path) -> None:
    directory = os.open(target, os.O_RDONLY | os.O_DIRECTORY)
    try:
        owner = os.fstat(directory)
        for name in os.listdir(directory):
            if name in CONTENTS or name.startswith(ARCHIVE_PREFIX):  # a mount point also has root's lost+found
                _transfer(name, directory, owner)
    finally:
        os.close(directory)
    flush_directory(target)


def _transfer(name: str, directory: int, owner: os.stat_result) -> None:
    # The owner can put links here, also during this call. They must not give away a file outside the backup.
    mode = os.lstat(name, dir_fd=directory).st_mode
    if not S_ISDIR(mode) and not S_ISREG(mode):
        return
    descriptor = os.open(name, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK, dir_fd=directory)
    try:
        status = os.fstat(descriptor)
        is_directory = S_ISDIR(status.st_mode)
        if is_directory:
            for child in os.listdir(descriptor):
                _transfer(child, descriptor, owner)
        if status.st_uid == 0 and (is_directory or status.st_nlink == 1):
            os.fchown(descriptor, owner.st_uid, owner.st_gid)
    finally:
        os.close(descriptor)
