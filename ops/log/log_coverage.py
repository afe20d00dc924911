"""Warn when a command is asked about a time that its log does not cover."""

import time
from collections.abc import Sequence
from pathlib import Path

from es.log.directory_lock import lock_holder_pid
from ops.config.time_zone import zone_name
from ops.log.backup_directory import find_backup_of_log, read_backup_time
from ops.log.log_point import TimePoint
from ops.log.reader import last_seq_to_read, open_log_readonly
from ops.text.formatting import format_timestamp


def describe_backup_time(data_dir: Path) -> str | None:
    """Return the phrase that states when a backup was made, or None if `data_dir` has no recorded backup time."""
    backup_us = read_backup_time(data_dir)
    return None if backup_us is None else f"the backup was made at {format_timestamp(backup_us)} {zone_name()}"


def is_in_future(point: TimePoint) -> bool:
    """Return whether a day, minute or second has yet to begin, by the real clock that stamps events."""
    return point.boundary_us(start=True) > time.time_ns() // 1_000


def incomplete_log_warning(
    data_dir: Path, held: int, replicas: Sequence[Path], point: TimePoint, *, start: bool = False
) -> str | None:
    """Return a warning if the log may lack events up to the end of `point` (with `start`, its beginning), else None.

    `replicas` are the logs that are known to be no longer than this one. If a server is running on any of them, the
    absence of later events means that the cluster has been idle.
    """
    with open_log_readonly(data_dir) as log:
        commit_seq = last_seq_to_read(log, held)
        if point.resolve_seq(log, commit_seq, start=start) < commit_seq:
            return None
    if is_in_future(point):
        return "that time is in the future, so later changes are missing"
    if any(lock_holder_pid(path) is not None for path in (data_dir, *replicas)):
        return None
    if find_backup_of_log(data_dir) is None:
        return "the log ends before that time and no server is running on it; if it is a copy, it lacks later changes"
    backup_us = read_backup_time(data_dir)
    if backup_us is not None and point.boundary_us(start=start) <= backup_us:
        return None
    return "the backup ends before that time, so it lacks later changes; read a newer backup or the cluster's log"
