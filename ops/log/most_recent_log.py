"""Choose and read a log: the one the user named, or the cluster's longest on this machine."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import TypeVar, cast

from es.errors import LogError
from es.log.snapshot import Projection
from nodes.config.cluster import ClusterConfig
from nodes.process.preloading import freezing_new_objects
from ops.config.cluster_options import ClusterOptions
from ops.log.log_coverage import describe_backup_time
from ops.log.log_source import (
    LogSource,
    choose_current_log,
    choose_longest_log,
)
from ops.log.reader import local_log_directories, path_for_crash_message, replay_committed_events
from ops.log.subprocess_reader import call_in_child_process

_Result = TypeVar("_Result")
_Projection = TypeVar("_Projection", bound=Projection)
_ChooseLog = Callable[[ClusterConfig, Sequence[Path]], LogSource]


@contextmanager
def select_log_source(cluster: ClusterOptions, choose: _ChooseLog = choose_current_log) -> Iterator[LogSource]:
    """Choose the log in DATA_DIR or, without one, the cluster's longest log on this machine.

    The source says whether it may be outdated. If the log cannot be read inside the block, the error also names the
    other servers' logs. Raise OperationError if there is no log.
    """
    if cluster.data_dir is not None:
        note = describe_backup_time(cluster.data_dir) or "a server's log on another machine may go further"
        yield LogSource(cluster.data_dir, note)
        return
    config = cluster.load_configuration()
    local_logs = local_log_directories(config)
    try:
        yield call_in_child_process(path_for_crash_message(local_logs), partial(choose, config, local_logs))
    except (LogError, PermissionError) as error:
        hint = (
            f": to read another server's log, name its directory ({', '.join(map(str, local_logs))})"
            if local_logs[1:]
            else ""
        )
        if isinstance(error, PermissionError):
            raise PermissionError(error.errno, f"{error.strerror}{hint}", error.filename) from None
        raise type(error)(f"{error}{hint}") from None


def query_log(
    cluster: ClusterOptions, source: LogSource, projection: _Projection, read: Callable[[_Projection], _Result]
) -> _Result:
    """Replay a log into an empty read model (projection), and return `read(projection)` from a child process."""

    def read_log() -> _Result:
        with freezing_new_objects():  # the read model lives as long as this process
            replay_committed_events(source.data_dir, projection, source.replicated_seq)
        return read(projection)

    # A change queries the request history several times: to plan, and for the effects.
    if hasattr(projection, "zone"):
        from ops.log.kept_history import load_history  # slow to import

        history = load_history(source, {} if cluster.cache is None else cluster.cache)
        return call_in_child_process(source.data_dir, partial(read, cast(_Projection, history)))
    return call_in_child_process(source.data_dir, read_log)


def query_current_log(
    cluster: ClusterOptions, projection: _Projection, read: Callable[[_Projection], _Result]
) -> _Result:
    """Query the log to plan a change. Raise LogOutdated if it may lack confirmed events."""
    with select_log_source(cluster) as source:
        source.require_current()
        return query_log(cluster, source, projection, read)


def query_local_log(
    cluster: ClusterOptions, projection: _Projection, read: Callable[[_Projection], _Result]
) -> _Result:
    """Query the log for settings and hints. This does not ask the primary, so it never waits."""
    with select_log_source(cluster, choose_longest_log) as source:
        return query_log(cluster, source, projection, read)
