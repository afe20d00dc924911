"""Report the free space of the disk on which a process stores its files. This module is internal."""

import os
from pathlib import Path
from typing import Any, Final

FREE_BYTES_MIN: Final = 1 << 20
"""A disk with less free space counts as full, because one upload or one extension of the log would not fit."""


def disk_status(directory: Path) -> dict[str, Any] | None:
    """Return the size and state of a directory's disk, or None if the directory is missing."""
    try:
        disk = os.statvfs(directory)
    except OSError:
        return None
    free_bytes = disk.f_bavail * disk.f_frsize
    # Some file systems have no fixed size or number of inodes, and report zero for both the total and the rest.
    lacks_space = disk.f_blocks > 0 and free_bytes < FREE_BYTES_MIN
    lacks_inodes = disk.f_files > 0 and disk.f_favail == 0
    return {
        "path": str(directory),
        "bytes": disk.f_blocks * disk.f_frsize,
        "free_bytes": free_bytes,
        "full": lacks_space or lacks_inodes,
        "read_only": bool(disk.f_flag & os.ST_RDONLY),
    }
