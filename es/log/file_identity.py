"""Internal: detect that an open file is no longer at its path. Writes to it still succeed, but a restart loses them."""

from __future__ import annotations

import os
from pathlib import Path

from es.errors import LogWriteFailed


class FileLost(LogWriteFailed):
    """A file was deleted, moved, replaced or hidden by a mount while it was open."""


class FileIdentity:
    """The device and inode of a file. The caller keeps the file open, so that its inode cannot be reused."""

    def __init__(self, path: Path) -> None:
        self._path = path.absolute()
        self._status = os.stat(path)

    def verify(self) -> None:
        """Raise `FileLost` unless the path still leads to the same file."""
        try:
            status = os.stat(self._path)
        except OSError as error:
            raise FileLost(f"{self._path} disappeared while in use ({error.strerror})") from error
        if not os.path.samestat(status, self._status):
            raise FileLost(f"{self._path} was replaced while in use")
