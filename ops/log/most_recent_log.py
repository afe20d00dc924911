"""Choose and read a command's input log: the one the user named, or the cluster's longest on this machine."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from functools import partial, update_wrapper
from pathlib import Path
from typing import Any, TypeVar, cast

import click
from click.core import ParameterSource

from es.errors import LogError
from es.log.snapshot import Projection
from nodes.config.cluster import ClusterConfig, ConfigError
from nodes.process.preloading import freezing_new_objects
from ops.config.directory import config_in_force
from ops.log.log_coverage import describe_backup_time, is_in_future
from ops.log.log_point import LogPoint, TimePoint
from ops.log.log_source import (
    LogSource,
    choose_current_log,
    choose_longest_log,
)
from ops.log.reader import (
    LOG_DIRECTORY,
    local_log_directories,
    open_log_readonly,
    path_for_crash_message,
    replay_committed_events,
    standalone_log_directory,
)
from ops.log.subprocess_reader import call_in_child_process
from ops.terminal.options import ClusterOptions, Command, cluster_options
from ops.terminal.wrapping import echo

_Result = TypeVar("_Result")
_Projection = TypeVar("_Projection", bound=Projection)
_ChooseLog = Callable[[ClusterConfig, Sequence[Path]], LogSource]


def log_options(command: Command) -> Command:
    """Add the argument DATA_DIR and the options `--dir` and `--config`, passed together as the parameter `cluster`."""
    return click.argument("data_dir", type=LOG_DIRECTORY, required=False)(log_options_without_argument(command))


def log_options_without_argument(command: Command) -> Command:
    """Like `log_options`, for a command that parses DATA_DIR itself and passes it as `data_dir`."""

    def call_with_cluster(*arguments: Any, cluster: ClusterOptions, **options: Any) -> Any:
        source = click.get_current_context().get_parameter_source("directory")
        has_config = cluster.config_file is not None or source is not ParameterSource.DEFAULT
        if cluster.data_dir is None and (
            standalone := standalone_log_directory(cluster.directory, cluster.config_file)
        ):
            cluster, has_config = cluster._replace(data_dir=standalone), cluster.config_file is not None
        if cluster.data_dir is not None:
            if not has_config:
                cluster = cluster._replace(directory=_find_cluster_directory(cluster.data_dir, cluster.directory))
            with suppress(ConfigError):  # sets the time zone; a log can be read without a configuration
                cluster.load_configuration()
        return command(*arguments, cluster=cluster, **options)

    wrapper: Any = cluster_options(update_wrapper(call_with_cluster, command))
    return wrapper  # type: ignore[no-any-return]


def _find_cluster_directory(data_dir: Path, default: Path) -> Path:
    """Return the cluster directory whose configuration matches the log in `data_dir`, or `data_dir` if none does."""

    def read_cluster_id() -> str:
        with open_log_readonly(data_dir) as log:
            return log.identity.cluster_id

    try:
        cluster_id = call_in_child_process(data_dir, read_cluster_id)
    except LogError:  # the command reports it, and `log verify` names the damage more precisely
        return data_dir
    for directory in (default, data_dir.resolve().parent):
        with suppress(ConfigError):
            if config_in_force(directory.absolute()).cluster_id == cluster_id:
                return directory
    return data_dir


@contextmanager
def select_log_source(
    cluster: ClusterOptions, *, quiet: bool = False, choose: _ChooseLog = choose_current_log
) -> Iterator[LogSource]:
    """Choose the log in DATA_DIR or, without one, the cluster's longest log on this machine.

    Unless `quiet`, warn if it may be outdated. If the log cannot be read inside the block, the error also names the
    other servers' logs. Raise CommandExit if there is no log.
    """
    if cluster.data_dir is not None:
        note = describe_backup_time(cluster.data_dir) or "a server's log on another machine may go further"
        yield LogSource(cluster.data_dir, note)
        return
    config = cluster.load_configuration()
    local_logs = local_log_directories(config)
    try:
        source = call_in_child_process(path_for_crash_message(local_logs), partial(choose, config, local_logs))
        if not quiet:
            source.warn_if_outdated()
        yield source
    except (LogError, PermissionError) as error:
        hint = (
            f": to read another server's log, name its directory ({', '.join(map(str, local_logs))})"
            if local_logs[1:]
            else ""
        )
        if isinstance(error, PermissionError):
            raise PermissionError(error.errno, f"{error.strerror}{hint}", error.filename) from None
        raise type(error)(f"{error}{hint}") from None


def query_longest_log(
    cluster: ClusterOptions,
    projection: _Projection,
    read: Callable[[_Projection], _Result],
    *,
    quiet: bool = False,
    at: LogPoint | None = None,
    meeting_day: TimePoint | None = None,
    show: Callable[[_Projection], None] | None = None,
    choose: _ChooseLog = choose_current_log,
) -> _Result:
    """Replay the log chosen by `select_log_source` into an empty read model (projection), and return
    `read(projection)`.

    With `at`, stop at that point. Both steps run in a child process. Unless `quiet`, report the log and the last event
    read on stderr, and warn if the log ends before `at`, or before the end of a `meeting_day` that has begun.
    `show(projection)` then prints in the child, which saves sending a whole read model to its parent.
    """

    def read_log() -> _Result:
        with freezing_new_objects():  # the read model lives as long as this process
            replay_committed_events(source.data_dir, projection, source.replicated_seq, at)
        result = read(projection)
        if not quiet:
            with open_log_readonly(source.data_dir) as log:
                last_batch = log.batch_at(projection.seq)
            echo(source.describe(projection.seq, None if last_batch is None else last_batch.ts_us), err=True)
            if at is not None:
                source.warn_if_beyond_end(at)
            elif meeting_day is not None and not is_in_future(meeting_day):
                source.warn_if_beyond_end(meeting_day)
        if show is not None:
            show(projection)
            sys.stdout.flush()
        return result

    with select_log_source(cluster, quiet=quiet, choose=choose) as source:
        # A command that changes something queries the request history several times: to plan, and for the effects.
        if quiet and at is None and show is None and hasattr(projection, "zone"):
            from ops.log.kept_history import load_history  # slow to import

            return call_in_child_process(source.data_dir, partial(read, cast(_Projection, load_history(source))))
        return call_in_child_process(source.data_dir, read_log)


def query_current_log(
    cluster: ClusterOptions, projection: _Projection, read: Callable[[_Projection], _Result]
) -> _Result:
    """Like a quiet `query_longest_log`, to plan a change. Raise LogOutdated if the log may lack confirmed events."""

    def choose_or_fail(config: ClusterConfig, local_logs: Sequence[Path]) -> LogSource:
        source = choose_current_log(config, local_logs)
        source.require_current()
        return source

    return query_longest_log(cluster, projection, read, quiet=True, choose=choose_or_fail)


def query_local_log(
    cluster: ClusterOptions, projection: _Projection, read: Callable[[_Projection], _Result]
) -> _Result:
    """Like a quiet `query_longest_log`, for settings and hints. It does not ask the primary, so it never waits."""
    return query_longest_log(cluster, projection, read, quiet=True, choose=choose_longest_log)
