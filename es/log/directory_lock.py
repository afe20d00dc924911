"""A lock that allows only one process to write to a data directory. LMDB itself would allow several."""

import fcntl
import os
import time
from contextlib import suppress
from pathlib import Path

from es.errors import LogInUse

LOCK_FILE = "holder.lock"
TRY_AGAIN_S = 0.02


class DirectoryLock:
    """An exclusive lock on a directory, held until `release` or process exit (even by SIGKILL).

    The lock file contains the holder's process id.
    """

    def __init__(self, path: Path) -> None:
        """Acquire the lock without waiting. Raise `LogInUse`, naming the holder's process id, if it is taken."""
        self._fd = os.open(path / LOCK_FILE, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
        if not try_lock(self._fd, 0.0):
            holder = os.pread(self._fd, 32, 0).decode(errors="replace").strip() or "unknown"
            self.release()
            raise LogInUse(f"{path} is in use by process {holder}") from None
        with suppress(OSError):  # the lock is held even if a full disk rejects the pid, so the log stays readable
            os.ftruncate(self._fd, os.pwrite(self._fd, b"%d\n" % os.getpid(), 0))

    def release(self) -> None:
        """Release the lock. Safe to call more than once."""
        if self._fd >= 0:
            os.close(self._fd)
            self._fd = -1


def try_lock(descriptor: int, within_s: float) -> bool:
    """Try for up to `within_s` seconds to lock an open file or directory exclusively. Return True on success."""
    deadline_s = time.monotonic() + within_s
    while True:
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            if time.monotonic() >= deadline_s:
                return False
            time.sleep(TRY_AGAIN_S)
        else:
            return True


def lock_holder_pid(path: Path) -> int | None:
    """Return the id of the process that holds a directory's lock.

    Return None if there is no holder, or if it belongs to another user and cannot be inspected. The id in the lock file
    may be stale and reused by an unrelated process, so /proc is checked to confirm that the process has the file open.
    Testing the lock by acquiring it would be simpler, but could make a server that is just starting fail.
    """
    with suppress(OSError, ValueError):
        file = path / LOCK_FILE
        status = file.stat()
        pid = int(file.read_bytes())
        for descriptor in Path(f"/proc/{pid}/fd").iterdir():
            with suppress(OSError):
                if os.path.samestat(descriptor.stat(), status):
                    return pid
    return None


def is_unlocked(path: Path) -> bool:
    """Return True only if no process holds a directory's lock.

    Return False if the lock file names another user's process, which cannot be inspected.
    """
    try:
        pid = int((path / LOCK_FILE).read_bytes())
        os.listdir(f"/proc/{pid}/fd")
    except PermissionError:
        return False
    except OSError, ValueError:
        return True
    return lock_holder_pid(path) is None
