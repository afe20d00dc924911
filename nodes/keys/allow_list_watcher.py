"""A process's allow-list, reloaded when it changes on disk and shared by all principals in the process."""

import time
from pathlib import Path
from threading import Lock
from typing import Final

from nodes.keys.allow_list import AllowList
from nodes.keys.public_keys import allowed_directory
from nodes.process.logs import logger

CHECK_US: Final = 250_000
"""Interval between checks of the key directory. A connection survives the revocation of its key about this long."""

WHOLE_CHECK_S: Final = 2.0
"""Interval between checks of every file while the directory itself is unchanged."""

RECHECK_S: Final = 0.1
"""Delay before all files are rechecked after a change.

Changes made within a few milliseconds of each other can get the same timestamp from the kernel.
"""


class AllowListWatcher:
    """Keep an allow-list up to date with the files on disk.

    `changes` counts the changes to the allowed keys. `revocations` lists the kinds of principal that lost a key, oldest
    first.

    `aulario keys` modifies the directory itself, so the next `refresh` detects its changes. A file overwritten in place
    or a change of permissions is detected within WHOLE_CHECK_S, because checking every file is more expensive.
    """

    def __init__(self, directory: Path) -> None:
        self.allow_list = AllowList(directory)
        self.changes = 0
        self.revocations: list[str] = []
        self._allowed_dir = allowed_directory(directory)
        self._directory_state: tuple[int, ...] | None = None
        self._next_check_s = 0.0
        self._problems: tuple[str, ...] = ()
        self._lock = Lock()
        self._log_problems()

    def refresh(self) -> None:
        """Reload the allow-list if it has changed on disk. Any thread may call this."""
        with self._lock:
            self._reload_if_changed()

    def _reload_if_changed(self) -> None:
        now_s = time.monotonic()
        previous_state = self._directory_state
        self._directory_state = _directory_version(self._allowed_dir)
        is_unchanged = self._directory_state == previous_state
        if is_unchanged and not self._problems and now_s < self._next_check_s:
            return
        if self.allow_list.refresh():
            self.changes += 1
            self.revocations += self.allow_list.revoked
            logger().info("keys changed", allowed=len(self.allow_list.all()))
        self._log_problems()
        self._next_check_s = now_s + (WHOLE_CHECK_S if is_unchanged else RECHECK_S)

    def _log_problems(self) -> None:
        """Log each problem with the allow-list's files when it appears and when it is gone."""
        for problem in self.allow_list.problems:
            if problem not in self._problems:
                logger().warning("problem in the allow-list", why=problem)
        for problem in self._problems:
            if problem not in self.allow_list.problems:
                logger().info("problem in the allow-list resolved", was=problem)
        self._problems = self.allow_list.problems


def _directory_version(directory: Path) -> tuple[int, ...] | None:
    try:
        status = directory.stat()
    except OSError:
        return None
    return status.st_ino, status.st_mtime_ns, status.st_ctime_ns
