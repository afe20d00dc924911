"""Read a server's log from another process, whether or not the server is running.

A damaged log can kill its reader, so commands and pages call these functions in a child process
(`ops.log.subprocess_reader`).
"""

import os
from collections.abc import Iterable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Final

from es.codec import Batch
from es.errors import LogDamaged, LogMissing
from es.log.lmdb_log import DATA_FILE, LmdbLog, has_log
from es.log.snapshot import Projection, Snapshot, SnapshotUnusable, restore
from nodes.config.cluster import ClusterConfig, ConfigError, ServerConfig
from nodes.replication.snapshots.files import SnapshotFiles
from ops.config.directory import config_in_force, config_path
from ops.config.local_servers import remote_host_of_unused_copy
from ops.config.time_zone import set_display_zone
from ops.errors import UNREACHABLE, USAGE, OperationError
from ops.log.backup_directory import LOG, check_backup_is_complete, find_backup_of_log, is_backup
from ops.log.commit_points import CommittedEvent, commit_points
from ops.log.log_point import LogPoint

CHUNK_EVENTS: Final = 1_000
"""A replay is faster if each model applies this many events in turn, because it stays in the processor's caches."""


def resolve_log_directory(path: Path) -> Path:
    """Return the log's directory in a data directory or a backup, and display times in its cluster's zone.

    Raise LogMissing if the directory belongs to a server or a backup but its log was lost, or else OperationError.
    """
    if os.path.isdir(path) and not os.access(path, os.R_OK):
        raise OperationError(f"directory {path} is not readable", USAGE)
    if os.path.isdir(path) and is_backup(path):
        path /= LOG
    if not os.path.isdir(path) or not has_log(path):
        _raise_if_log_lost(path)
        if not os.path.isdir(path):
            problem = "is a file, not a directory" if os.path.exists(path) else "does not exist"
            raise OperationError(f"{path} {problem}", USAGE)
        servers = ", ".join(sorted(str(file.parent) for file in path.glob(f"*/{DATA_FILE}")))
        hint = f"; name one of its data directories: {servers}" if servers else ""
        raise OperationError(f"there is no log in {path}{hint}", USAGE)
    with suppress(ConfigError):  # a log can be read without a configuration
        set_display_zone(config.time_zone if (config := load_parent_config(path)) else None)
    return path


def _raise_if_log_lost(path: Path) -> None:
    """Raise LogMissing if `path`, which contains no log, is the data directory of a server or a backup."""
    if find_backup_of_log(path) is not None:
        raise LogMissing(f"there is no log in {path}: the backup is incomplete")
    if server_of_data_dir(path, load_parent_config(path)) is not None:
        raise LogMissing(f"there is no log in {path}: the log of this server was lost or never created")


def is_standalone_log(directory: Path) -> bool:
    """Return whether a directory is a backup or a single data directory, rather than a cluster's directory."""
    return is_backup(directory) or (os.path.exists(directory / DATA_FILE) and not config_path(directory).exists())


def load_parent_config(data_dir: Path) -> ClusterConfig | None:
    """Return the configuration in the parent of a data directory, or None. Raise ConfigError."""
    directory = data_dir.absolute().parent
    return config_in_force(directory) if config_path(directory).exists() else None


def server_of_data_dir(data_dir: Path, config: ClusterConfig | None) -> ServerConfig | None:
    """Return the configured server that uses this data directory, or None."""
    servers = () if config is None else config.servers
    return next((server for server in servers if server.data.resolve() == data_dir.resolve()), None)


@contextmanager
def open_log_readonly(path: Path) -> Iterator[LmdbLog]:
    """Open the log in a data directory for reading. Its server may be running."""
    log = LmdbLog.open(path, readonly=True)
    try:
        yield log
    finally:
        log.close()


def replay_committed_events[ProjectionT: Projection](
    data_dir: Path, projection: ProjectionT, held: int = 0, at: LogPoint | None = None
) -> ProjectionT:
    """Replay a log into an empty read model (projection) up to the event chosen by `last_seq_to_read`, and return it.

    Start from the server's snapshot unless it is newer than that. Signatures are not checked.
    """
    with open_log_readonly(data_dir) as log:
        check_backup_is_complete(data_dir, log)
        end_seq = last_seq_to_read(log, held, at)
        if snapshot := find_snapshot(data_dir, log, projection, end_seq):
            restore(projection, snapshot)
        for batch in read_batches_until(log, projection.seq + 1, end_seq):
            projection.apply(batch)
    return projection


def find_snapshot(data_dir: Path, log: LmdbLog, projection: Projection, end_seq: int) -> Snapshot | None:
    """Return the server's snapshot of this kind of read model, unless it is unusable or newer than `end_seq`."""
    with suppress(SnapshotUnusable):
        snapshot = SnapshotFiles(data_dir, ()).read(projection)
        if snapshot.seq <= end_seq and snapshot.belongs_to(log):
            return snapshot
    return None


def last_seq_to_read(log: LmdbLog, held: int = 0, log_point: LogPoint | None = None) -> int:
    """Return the sequence number of the last event to read: the one at `log_point`, or else the last committed one.

    `held` is the result of `commit_points` for this log, if it was called.
    """
    commit_seq = max(held, log.commit_seq())
    return commit_seq if log_point is None else log_point.resolve_seq(log, commit_seq)


def read_batches_until(log: LmdbLog, from_seq: int, end_seq: int) -> Iterator[Batch]:
    return limit_batches(log.batches(from_seq), from_seq, end_seq)


def limit_batches(batches: Iterable[Batch], from_seq: int, end_seq: int) -> Iterator[Batch]:
    """Yield the batches, of which the first starts at `from_seq`, up to exactly the event `end_seq`.

    If that event is inside a batch, the batch is cut after it but keeps its hash. Later batches are not decoded, so a
    damaged log can be read up to the damage. Raise LogDamaged.
    """
    if from_seq > end_seq:
        return
    for batch in batches:
        if batch.last_seq >= end_seq:
            yield batch._replace(entries=batch.entries[: end_seq - batch.first_seq + 1], last_seq=end_seq)
            return
        from_seq = batch.last_seq + 1
        yield batch
    raise LogDamaged(f"the log is damaged: the event at seq {from_seq} is missing")


def group_into_chunks(batches: Iterable[Batch]) -> Iterator[Sequence[Batch]]:
    """Group batches into chunks of about CHUNK_EVENTS events. The batches before any damage are still yielded."""
    chunk: list[Batch] = []
    try:
        for batch in batches:
            chunk.append(batch)
            if batch.last_seq - chunk[0].first_seq >= CHUNK_EVENTS:
                yield chunk
                chunk = []
    except LogDamaged:
        yield chunk
        raise
    yield chunk


def committed_batches(log: LmdbLog, from_seq: int = 1, commit_seq: int | None = None) -> Iterator[Batch]:
    """Yield the batches from the one containing `from_seq` up to `commit_seq` (default: the log's commit point)."""
    if commit_seq is None:
        commit_seq = log.commit_seq()
    for batch in log.batches(from_seq):
        if batch.last_seq > commit_seq:
            return
        yield batch


def local_log_directories(config: ClusterConfig) -> list[Path]:
    """Return the data directories of the server logs on this machine. Raise OperationError if there are none."""
    return _require_logs([server.data for server in config.servers if has_log(server.data)])


def exclude_unused_log_copies(config: ClusterConfig, local_logs: Sequence[Path]) -> list[Path]:
    """Return the logs in `local_logs`, except copies made before their server first ran on another machine.

    Raise LogError, PermissionError, or OperationError if none remains.
    """
    return _require_logs(
        [
            server.data
            for server in config.servers
            if server.data in local_logs and remote_host_of_unused_copy(server) is None
        ]
    )


def _require_logs(logs: list[Path]) -> list[Path]:
    if not logs:
        raise OperationError("no log of this cluster is on this machine: run this command on a server", UNREACHABLE)
    return logs


def path_for_crash_message(data_dirs: Sequence[Path]) -> Path:
    """Return the path to name in the error if reading these logs crashes: the data directory, or the cluster's."""
    return data_dirs[0] if len(data_dirs) == 1 else data_dirs[0].parent


def read_commit_points(
    data_dirs: Sequence[Path], receipts: Sequence[CommittedEvent] = (), *, has_every_log: bool = False
) -> dict[Path, int]:
    """Return the `commit_points` of the logs in these directories. Raise LogError or PermissionError."""
    with ExitStack() as stack:
        logs = [stack.enter_context(open_log_readonly(path)) for path in data_dirs]
        return dict(zip(data_dirs, commit_points(logs, receipts, has_every_log=has_every_log), strict=True))
