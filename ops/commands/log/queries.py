"""Read a log for a command, and print which log was read and whether it may be outdated or incomplete."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple, TypeVar

import click

from es.log.snapshot import Projection
from nodes.process.preloading import freezing_new_objects
from ops.commands.terminal.wrapping import echo, terminal_width
from ops.config.cluster_options import ClusterOptions
from ops.config.time_zone import zone_name
from ops.log.log_coverage import incomplete_log_warning, is_in_future
from ops.log.log_point import LogPoint, TimePoint
from ops.log.log_source import LogSource
from ops.log.most_recent_log import query_log, select_log_source
from ops.log.reader import open_log_readonly, replay_committed_events
from ops.log.subprocess_reader import call_in_child_process
from ops.text.formatting import format_timestamp

if TYPE_CHECKING:
    from projections.rooms.history.store import RequestHistory

_Result = TypeVar("_Result")
_Projection = TypeVar("_Projection", bound=Projection)


@contextmanager
def open_log_source(cluster: ClusterOptions) -> Iterator[LogSource]:
    """Choose the log as `select_log_source` does, and warn if it may be outdated."""
    with select_log_source(cluster) as source:
        warn_if_outdated(source)
        yield source


def query_longest_log(
    cluster: ClusterOptions,
    projection: _Projection,
    read: Callable[[_Projection], _Result],
    *,
    quiet: bool = False,
    at: LogPoint | None = None,
    meeting_day: TimePoint | None = None,
    show: Callable[[_Projection], None] | None = None,
) -> _Result:
    """Replay the log of `open_log_source` into an empty read model (projection), and return `read(projection)`.

    With `at`, stop at that point. Both steps run in a child process. Warn if the log ends before `at`, or before the
    end of a `meeting_day` that has begun. `quiet` omits only the line that names the log and its last event.
    `show(projection)` then prints in the child, which saves sending a whole read model to its parent.
    """

    def read_log() -> _Result:
        with freezing_new_objects():  # the read model lives as long as this process
            replay_committed_events(source.data_dir, projection, source.replicated_seq, at)
        result = read(projection)
        if not quiet:
            with open_log_readonly(source.data_dir) as log:
                last_batch = log.batch_at(projection.seq)
            print_log_source(source, projection.seq, None if last_batch is None else last_batch.ts_us)
        if at is not None:
            warn_if_beyond_end(source, at)
        elif meeting_day is not None and not is_in_future(meeting_day):
            warn_if_beyond_end(source, meeting_day)
        if show is not None:
            show(projection)
            sys.stdout.flush()
        return result

    with open_log_source(cluster) as source:
        if quiet and at is None and meeting_day is None and show is None:
            return query_log(cluster, source, projection, read)
        return call_in_child_process(source.data_dir, read_log)


class LongestHistory(NamedTuple):
    """A `HistorySource` for changes that must work on a machine whose log is outdated. A query then only warns."""

    cluster: ClusterOptions

    def query(self, read: Callable[[RequestHistory], _Result]) -> _Result:
        from projections.rooms.history.store import RequestHistory  # slow to import

        return query_longest_log(self.cluster, RequestHistory(), read, quiet=True)


def print_log_source(source: LogSource, seq: int, ts_us: int | None) -> None:
    """Print which log was read, and up to which event."""
    position = "before its first event" if ts_us is None else f"up to {format_log_position(seq, ts_us)}"
    path = source.data_dir
    if terminal_width(err=True) is not None:
        with suppress(ValueError, OSError):  # the log is outside the working directory
            path = path.relative_to(Path.cwd())
    echo(f"from the log in {path}, {position}{'; ' if source.note else ''}{source.note}", err=True)


def format_log_position(seq: int, ts_us: int) -> str:
    return f"seq {seq}, {format_timestamp(ts_us)} {zone_name()}"


def warn_if_outdated(source: LogSource) -> None:
    """Warn that a log may be outdated, once for each command."""
    context = click.get_current_context(silent=True)
    warned = {} if context is None else context.meta
    if source.why_outdated and not warned.get(__name__):
        warned[__name__] = True
        echo(f"warning: the log on this machine may be outdated: {source.why_outdated}", err=True)


def warn_if_beyond_end(source: LogSource, point: LogPoint | None, *, start: bool = False) -> None:
    """Warn if `point` is a time for which the log may lack events. Call this in a child process."""
    if not isinstance(point, TimePoint) or source.why_outdated:  # an outdated log has its own warning
        return
    if warning := incomplete_log_warning(source.data_dir, source.replicated_seq, source.replicas, point, start=start):
        echo(f"warning: {warning}", err=True)
