"""The layout of a directory written by `aulario backup`.

    log/           the committed log; `log/heads` has signed checkpoints of it
    aulario.toml   the configuration
    rooms.csv      the configured room list, if there is one
    keys/          allowed public keys, except those that `aulario restore` generates
    signers/       the servers' public keys, to verify the checkpoints
    programs/ID    the program ids that a faculty has assigned
    web.json       the calendar feeds, the names of the API tokens and the revoked grants; older backups lack it
    time           the log has every event before this time, in µs since the Unix epoch; older backups lack it
    complete       the last event that was copied and verified; written last
    before-restore-ID/   the backup of cluster ID, which a restored cluster has replaced; its `complete` is
                   named `complete.moving` until all other files have been moved there

A backup contains no secret keys.
"""

import json
import os
from pathlib import Path
from typing import Final, NamedTuple

from es.log.base import EventLog
from es.log.lmdb_log import log_damaged_error
from ops.errors import REFUSED, OperationError

LOG: Final = "log"
ROOMS: Final = "rooms.csv"
SIGNERS: Final = "signers"
PROGRAMS: Final = "programs"
WEB: Final = "web.json"
TIME: Final = "time"
COMPLETE: Final = "complete"
MOVING: Final = "complete.moving"
ARCHIVE_PREFIX: Final = "before-restore-"
CONTENTS: Final = (LOG, "aulario.toml", ROOMS, "keys", SIGNERS, PROGRAMS, WEB, TIME, COMPLETE)


class BackupCompletionMarker(NamedTuple):
    """The file `complete`, which marks a finished backup: its last verified event and that event's batch hash."""

    cluster_id: str
    seq: int
    hash: str


def is_backup(directory: Path) -> bool:
    return all(os.path.isfile(directory / name) for name in (COMPLETE, "aulario.toml"))  # false if unreadable


def find_backup_of_log(data_dir: Path) -> Path | None:
    """Return the backup directory whose log is in `data_dir`, or None for any other data directory."""
    path = Path(os.path.realpath(data_dir))
    return path.parent if path.name == LOG and is_backup(path.parent) else None


def read_completion_marker(backup: Path) -> BackupCompletionMarker:
    """Read a backup's completion marker. Raise OperationError if no backup to this directory has finished."""
    try:
        return BackupCompletionMarker(**json.loads((backup / COMPLETE).read_text(encoding="utf-8")))
    except FileNotFoundError, ValueError, TypeError:
        raise OperationError(f"{backup} has no complete backup; run aulario backup again", REFUSED) from None


def read_backup_time(data_dir: Path) -> int | None:
    """Return the time in µs up to which a backup's log is complete. Return None for other logs and older backups."""
    if (backup := find_backup_of_log(data_dir)) is None:
        return None
    try:
        return int((backup / TIME).read_bytes())
    except FileNotFoundError, ValueError:
        return None


def check_backup_is_complete(data_dir: Path, log: EventLog) -> None:
    """Raise LogDamaged if the log belongs to a backup and lacks the last event that was backed up."""
    if (backup := find_backup_of_log(data_dir)) is None:
        return
    marker = read_completion_marker(backup)
    batch_stamp = log.stamp_at(marker.seq)
    if marker.hash != ("" if batch_stamp is None else batch_stamp.hash.hex()):
        raise log_damaged_error(
            data_dir, f"the event at seq {marker.seq} is missing, or is not the one that was backed up"
        )
