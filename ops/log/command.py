"""`aulario log`: read the event log in the data directory of a running or stopped node."""

from __future__ import annotations

import sys
import time
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import closing
from functools import partial
from itertools import chain, islice
from pathlib import Path
from typing import TypeAlias, TypeVar

import click

from es.codec import Batch
from ops.log import event_summaries
from ops.log.event_table import follow_events, print_events
from ops.log.follow import LogTailer
from ops.log.reader import LOG_DIRECTORY, committed, opened
from ops.log.subprocess_reader import all_from_child
from ops.log.verify_command import checkpoint, verify
from ops.terminal.exit_codes import USAGE, CommandExit
from ops.terminal.output import CSV, JSON, TABLE, csv_text, json_encoder, output_option, print_rows
from ops.terminal.streams import rest
from projections.rooms.history.export import EventExporter, Row

COLUMNS = ("seq", "epoch", "ts", "actor", "type", "hash", "body")
TAIL_EVENTS_MAX = 100_000
FOLLOW_POLL_S = 0.2
PORTION_EVENTS = 1_000
"""The number of events that the child process sends per message."""

_Event = TypeVar("_Event")
_Convert: TypeAlias = Callable[[EventExporter, Batch], Iterator[_Event]]
_Chunk = TypeVar("_Chunk")

data_dir_argument = click.argument("data_dir", type=LOG_DIRECTORY)


@click.group()
def log() -> None:
    """Read a node's event log.

    \b
    Examples:
      aulario log tail cluster/server-a
      aulario log export cluster/server-a -o json
      aulario log verify cluster/server-b
      aulario log checkpoint cluster/server-b
    """


@log.command()
@data_dir_argument
@click.option("-n", "--lines", type=click.IntRange(0, TAIL_EVENTS_MAX), default=10, show_default=True,
              help="The number of events to print.")  # fmt: skip
@click.option("-f", "--follow", is_flag=True, help="Keep printing events as they are committed, until Ctrl-C.")
@output_option(TABLE, JSON, CSV)
def tail(data_dir: Path, lines: int, follow: bool, output: str) -> None:
    """Print the last committed events.

    If the log is replaced during --follow, for example because its server is rebuilt, a notice goes to stderr and
    output resumes after the last printed event once the new log has caught up.

    Exit status 4 if the new log belongs to another cluster or server or has a different history, or if the log is
    missing for a minute.

    \b
    Examples:
      aulario log tail cluster/server-a -n 20
      aulario log tail cluster/server-a --follow -o json
    """
    read = partial(_tail, data_dir, lines, follow)
    if output == TABLE:
        chunks = _while_stdout_open(all_from_child(data_dir, partial(read, event_summaries.with_calendars)))
        if follow:
            follow_events(data_dir, chunks)
        else:
            print_events(data_dir, list(chain.from_iterable(chunks)))
    else:
        _print_text(data_dir, partial(read, _rows), output)


@log.command()
@data_dir_argument
@click.argument("seq", type=click.IntRange(1))
@click.argument("last_seq", type=click.IntRange(1), required=False)
@output_option(JSON, TABLE, CSV)
def show(data_dir: Path, seq: int, last_seq: int | None, output: str) -> None:
    """Print the committed event SEQ, or the events from SEQ to LAST_SEQ.

    \b
    Examples:
      aulario log show cluster/server-a 12
      aulario log show cluster/server-a 12 20 -o table
    """
    end = seq if last_seq is None else last_seq
    if end < seq:
        raise click.UsageError(f"LAST_SEQ {end} is before SEQ {seq}")
    read = partial(_between, data_dir, seq, end)
    if output == TABLE:
        chunks = all_from_child(data_dir, partial(read, event_summaries.with_calendars))
        print_events(data_dir, list(chain.from_iterable(chunks)))
    else:
        _print_text(data_dir, partial(read, _rows), output)


@log.command()
@data_dir_argument
@output_option(JSON, CSV)
def export(data_dir: Path, output: str) -> None:
    """Print every committed event, as one JSON object per line or as CSV.

    Each event has seq, epoch, ts (µs), actor, type, hash (of its batch) and body.

    In Reserved and Denied events, program is the program's registered name. If the request used a different name, it is
    in asked_as.

    \b
    Examples:
      aulario log export cluster/server-a -o json > events.jsonl
      aulario log export cluster/server-b -o csv > events.csv
    """
    _print_text(data_dir, partial(_between, data_dir, 1, None, _rows), output)


log.add_command(verify)
log.add_command(checkpoint)


def _tail(data_dir: Path, lines: int, follow: bool, convert: _Convert[_Event]) -> Iterator[Sequence[_Event] | None]:
    """Yield the log's most recent committed events in chunks.

    With `follow`, keep yielding new events as they are committed. None is yielded at every poll, so that the caller can
    check whether stdout is still open.
    """
    exporter = EventExporter()
    with closing(LogTailer(data_dir, partial(click.echo, err=True))) as log:
        first_seq = log.commit_seq() - lines + 1
        yield tuple(deque(_events(exporter, log.news(), first_seq, convert), maxlen=lines))
        while follow:
            time.sleep(FOLLOW_POLL_S)
            yield None
            for batch in log.news():
                yield tuple(convert(exporter, batch))


def _while_stdout_open(chunks: Iterable[_Chunk | None]) -> Iterator[_Chunk]:
    """Pass on chunks of output. At each None, raise StdoutWriteFailed if stdout's reader has closed it."""
    for chunk in chunks:
        if chunk is None:
            rest(0)
        else:
            yield chunk


def _between(
    data_dir: Path, first_seq: int, last_seq: int | None, convert: _Convert[_Event]
) -> Iterator[Sequence[_Event]]:
    """Yield the committed events from `first_seq` to `last_seq` (None for the end) in chunks.

    The log is read from the start, because room names come from earlier events. Raise CommandExit if `last_seq` is
    beyond the commit point.
    """
    with opened(data_dir) as log:
        commit_seq = log.commit_seq()
        if last_seq is not None and last_seq > commit_seq:
            raise CommandExit(
                f"there is no event {last_seq}: the log in {data_dir} is committed up to seq {commit_seq}", USAGE
            )
        number = None if last_seq is None else last_seq - first_seq + 1
        events = islice(_events(EventExporter(), committed(log), first_seq, convert), number)
        while chunk := tuple(islice(events, PORTION_EVENTS)):
            yield chunk


def _events(
    exporter: EventExporter, batches: Iterable[Batch], first_seq: int, convert: _Convert[_Event]
) -> Iterator[_Event]:
    """Yield the events from `first_seq` on, converted by `convert`."""
    for batch in batches:
        if batch.last_seq < first_seq:
            exporter.skip(batch)
        else:
            yield from islice(convert(exporter, batch), max(0, first_seq - batch.first_seq), None)


def _print_text(data_dir: Path, read: Callable[[], Iterator[Sequence[Row] | None]], output: str) -> None:
    """Print the events that `read` yields as JSON or CSV. Both reading and formatting run in a child process."""

    def texts() -> Iterator[str | None]:
        text_of = csv_text if output == CSV else _json_lines
        return (None if rows is None else text_of(rows) for rows in read())

    print_rows((), COLUMNS, output)  # prints only the CSV header
    sys.stdout.writelines(_while_stdout_open(all_from_child(data_dir, texts)))
    sys.stdout.flush()


def _rows(exporter: EventExporter, batch: Batch) -> Iterator[Row]:
    return exporter.rows(batch, json_encoder())


def _json_lines(rows: Iterable[Row]) -> str:
    encode = json_encoder()
    return "".join(
        f'{{"seq": {seq}, "epoch": {epoch}, "ts": {ts_us}, "actor": {encode(actor)}, "type": {encode(type_)}, '
        f'"hash": "{digest}", "body": {body}}}\n'
        for seq, epoch, ts_us, actor, type_, digest, body in rows
    )
