"""Detect that an open file is no longer at its path. Writes to it still succeed, but a restart loses them."""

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
        self.access_error: str | None = None
        """Why the last `verify` could not check the path, or None if it could."""

    def verify(self) -> None:
        """Raise `FileLost` if the path leads to no file or to another file."""
        try:
            status = os.stat(self._path)
        except (FileNotFoundError, NotADirectoryError) as error:
            raise FileLost(f"{self._path} disappeared while in use ({error.strerror})") from error
        except OSError as error:  # after a mistaken chmod, for example, the file is intact and still writable
            self.access_error = str(error)
            return
        self.access_error = None
        if not os.path.samestat(status, self._status):
            raise FileLost(f"{self._path} was replaced while in use")
