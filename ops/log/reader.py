"""Read a server's log from another process, whether or not the server is running.

A damaged log can kill its reader, so commands and pages call these functions in a child process
(`ops.log.subprocess_reader`).
"""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any, TypeVar

import click

from es.codec import Batch
from es.errors import LogDamaged, LogMissing
from es.log.lmdb_log import DATA_FILE, LmdbLog, has_log
from es.log.snapshot import Projection, Snapshot, SnapshotUnusable, restore
from nodes.config.cluster import ClusterConfig, ConfigError, ServerConfig
from nodes.replication.snapshots.files import SnapshotFiles
from ops.config.directory import config_in_force, config_path
from ops.config.local_servers import remote_host_of_unused_copy
from ops.log.backup_directory import LOG, check_backup_is_complete, find_backup_of_log, is_backup
from ops.log.commit_points import CommittedEvent, commit_points
from ops.log.log_point import LogPoint
from ops.terminal.exit_codes import UNREACHABLE, CommandExit
from ops.terminal.time_zone import display_zone, set_display_zone

_Projection = TypeVar("_Projection", bound=Projection)


class LogDirectory(click.Path):
    """A click parameter that accepts a data directory or a backup, and converts it to the log's directory.

    A directory without a log is a usage error, unless it belongs to a server or a backup. In that case the log was
    lost, and LogMissing is raised.
    """

    def __init__(self) -> None:
        super().__init__(exists=True, file_okay=False, path_type=Path)

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        try:
            path = Path(os.fsdecode(super().convert(value, param, ctx)))
        except click.BadParameter:
            if value:
                _raise_if_log_lost(Path(os.fsdecode(value)))
            raise
        if is_backup(path):
            path /= LOG
        if not has_log(path):
            _raise_if_log_lost(path)
            servers = ", ".join(sorted(str(file.parent) for file in path.glob(f"*/{DATA_FILE}")))
            self.fail(
                f"there is no log in {path}{f'; name one of its data directories: {servers}' if servers else ''}",
                param,
                ctx,
            )
        with suppress(ConfigError):  # a log can be read without a configuration
            set_display_zone(config.time_zone if (config := load_parent_config(path)) else None)
        return path


def _raise_if_log_lost(path: Path) -> None:
    """Raise LogMissing if `path`, which contains no log, is the data directory of a server or a backup."""
    if find_backup_of_log(path) is not None:
        raise LogMissing(f"there is no log in {path}: the backup is incomplete")
    if server_of_data_dir(path, load_parent_config(path)) is not None:
        raise LogMissing(f"there is no log in {path}: the log of this server was lost or never created")


LOG_DIRECTORY = LogDirectory()


def is_standalone_log(directory: Path) -> bool:
    """Return whether a directory is a backup or a single data directory, rather than a cluster's directory."""
    return is_backup(directory) or (os.path.exists(directory / DATA_FILE) and not config_path(directory).exists())


def standalone_log_directory(directory: Path, config_file: Path | None) -> Path | None:
    """Return the log's directory if `--dir` or `--config` names a backup or a data directory, otherwise None."""
    path = directory if config_file is None else config_file.parent
    is_log = is_standalone_log(path) if config_file is None else is_backup(path)
    return LOG_DIRECTORY.convert(path, None, None) if is_log else None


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


def replay_committed_events(
    data_dir: Path, projection: _Projection, held: int = 0, at: LogPoint | None = None
) -> _Projection:
    """Replay a log into an empty read model (projection) up to the event chosen by `last_seq_to_read`, and return it.

    Start from the server's snapshot unless it is newer than that. Signatures are not checked.
    """
    apply_updates(projection, read_updates(data_dir, projection, held, at))
    return projection


def read_updates(
    data_dir: Path, projection: Projection, held: int = 0, at: LogPoint | None = None
) -> Iterator[Snapshot | Batch]:
    """Yield the batches that a read model lacks, preceded by the server's snapshot if the read model is empty."""
    with open_log_readonly(data_dir) as log:
        check_backup_is_complete(data_dir, log)
        seq, end_seq = projection.seq, last_seq_to_read(log, held, at)
        if not seq:
            with suppress(SnapshotUnusable):
                snapshot = SnapshotFiles(data_dir, ()).read(projection)
                if snapshot.seq <= end_seq and snapshot.belongs_to(log):
                    seq = snapshot.seq
                    yield snapshot
        yield from read_batches_until(log, seq + 1, end_seq)


def apply_updates(projection: Projection, updates: Iterable[Snapshot | Batch]) -> None:
    if hasattr(projection, "zone"):  # the request history, which is slow to import
        projection.zone = display_zone()
    for update in updates:
        if isinstance(update, Snapshot):
            restore(projection, update)
        else:
            projection.apply(update)


def last_seq_to_read(log: LmdbLog, held: int = 0, log_point: LogPoint | None = None) -> int:
    """Return the sequence number of the last event to read: the one at `log_point`, or else the last committed one.

    `held` is the result of `commit_points` for this log, if it was called.
    """
    commit_seq = max(held, log.commit_seq())
    return commit_seq if log_point is None else log_point.resolve_seq(log, commit_seq)


def read_batches_until(log: LmdbLog, from_seq: int, end_seq: int) -> Iterator[Batch]:
    """Yield the batches from the one that starts at `from_seq` up to exactly the event `end_seq`.

    If that event is inside a batch, the batch is cut after it but keeps its hash. Later batches are not decoded, so a
    damaged log can be read up to the damage. Raise LogDamaged.
    """
    if from_seq > end_seq:
        return
    for batch in log.batches(from_seq):
        if batch.last_seq >= end_seq:
            yield batch._replace(entries=batch.entries[: end_seq - batch.first_seq + 1], last_seq=end_seq)
            return
        from_seq = batch.last_seq + 1
        yield batch
    raise LogDamaged(f"the log is damaged: the event at seq {from_seq} is missing")


def committed_batches(log: LmdbLog, from_seq: int = 1, commit_seq: int | None = None) -> Iterator[Batch]:
    """Yield the batches from the one containing `from_seq` up to `commit_seq` (default: the log's commit point)."""
    if commit_seq is None:
        commit_seq = log.commit_seq()
    for batch in log.batches(from_seq):
        if batch.last_seq > commit_seq:
            return
        yield batch


def local_log_directories(config: ClusterConfig) -> list[Path]:
    """Return the data directories of the server logs on this machine. Raise CommandExit if there are none."""
    return _require_logs([server.data for server in config.servers if has_log(server.data)])


def exclude_unused_log_copies(config: ClusterConfig, local_logs: Sequence[Path]) -> list[Path]:
    """Return the logs in `local_logs`, except copies made before their server first ran on another machine.

    Raise LogError, PermissionError, or CommandExit if none remains.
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
        raise CommandExit("no log of this cluster is on this machine: run this command on a server", UNREACHABLE)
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
