"""Read a log for a command, and print which log was read and whether it may be outdated or incomplete."""

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path

import click

from ops.commands.log.command_log import local_log
from ops.commands.terminal.wrapping import echo, terminal_width
from ops.config.cluster_options import ClusterOptions
from ops.config.time_zone import zone_name
from ops.log.log_coverage import incomplete_log_warning, is_in_future
from ops.log.log_point import LogPoint, TimePoint
from ops.log.log_source import LogSource
from ops.log.subprocess_reader import call_in_child_process
from ops.text.formatting import format_timestamp, printable_text
lazy from ops.text.former_names import rename_in_words
lazy from ops.text.translations import get_translations
lazy from projections.rooms.history.store import RequestHistory


@contextmanager
def open_log_source(cluster: ClusterOptions) -> Iterator[LogSource]:
    """Choose the log as `LocalLog.select` does, and warn if it may be outdated."""
    with local_log(cluster).select() as source:
        warn_if_outdated(source)
        yield source


def longest_history(cluster: ClusterOptions) -> RequestHistory:
    """Return the history, and only warn if it may be outdated."""
    return local_log(cluster).longest(warn_if_outdated)[0]


def listed_history(
    cluster: ClusterOptions, at: LogPoint | None = None, meeting_day: TimePoint | None = None
) -> RequestHistory:
    """Return the history up to `at`, and print which log was read.

    Warn if it may be outdated, or ends before `at` or before the end of a `meeting_day` that has begun.
    """
    history, source = local_log(cluster).longest(warn_if_outdated, at)
    print_log_source(source, history.seq, history.ts_us(history.seq) if history.seq else None)
    if at is None and meeting_day is not None and not is_in_future(meeting_day):
        at = meeting_day
    if isinstance(at, TimePoint):
        call_in_child_process(source.data_dir, partial(warn_if_beyond_end, source, at))
    return history


def print_log_source(source: LogSource, seq: int, ts_us: int | None) -> None:
    """Print which log was read, and up to which event."""
    position = "before its first event" if ts_us is None else f"up to {format_log_position(seq, ts_us)}"
    path = source.data_dir
    if terminal_width(err=True) is not None:
        with suppress(ValueError, OSError):  # the log is outside the working directory
            path = path.relative_to(Path.cwd())
    echo(f"from the log in {path}, {position}{'; ' if source.note else ''}{source.note}", err=True)


def print_note_if_renamed(history: RequestHistory, room: str | None, term: str | None = None) -> None:
    if room is not None and (note := rename_in_words(history, room, term, get_translations("en"))):
        echo(f"note: {printable_text(note)}", err=True)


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
