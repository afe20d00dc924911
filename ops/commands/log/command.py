"""`aulario log`: read the event log of a running or stopped cluster, a data directory or a backup."""

import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import closing, contextmanager
from functools import cache, partial, update_wrapper
from itertools import batched, chain, islice
from pathlib import Path
from typing import Any

import click

from es.codec import Batch
from es.log.base import EMPTY
from es.log.chain_rules import head_of
from ops.commands.log import event_summaries
from ops.commands.log.event_table import print_events, print_events_as_they_arrive
from ops.commands.log.options import LOG_DIRECTORY, criteria_options, log_options, log_options_without_argument
from ops.commands.log.queries import open_log_source
from ops.commands.log.replica_tailer import ReplicaTailer
from ops.commands.log.verify import checkpoint, verify
from ops.commands.terminal.output import output_option, print_rows
from ops.commands.terminal.streams import sleep_while_stdout_open
from ops.commands.terminal.wrapping import echo, terminal_width
from ops.config.cluster_options import ClusterOptions
from ops.errors import USAGE, OperationError
from ops.log.event_criteria import ALL_EVENTS, EventCriteria
from ops.log.local_log import empty_history
from ops.log.log_source import LogSource
from ops.log.reader import (
    committed_batches,
    is_standalone_log,
    last_seq_to_read,
    open_log_readonly,
    replay_committed_events,
)
from ops.log.subprocess_reader import iterate_in_child_process
from ops.text.output_formats import CSV, JSON, TABLE, XLSX, format_csv, get_event_json_encoder, get_stdout_json_encoder
from projections.rooms.history.export import EventExporter, Row
lazy from ops.commands.log import selected_events
lazy from ops.commands.log.step_exporter import StepExporter

COLUMNS = ("seq", "epoch", "ts", "actor", "type", "hash", "body")
TAIL_EVENTS_MAX = 100_000
PORTION_EVENTS = 1_000
"""The number of events that the child process sends per message."""

type _Convert[Event] = Callable[[EventExporter, Batch], Iterator[Event]]

_readable_option = click.option(
    "--readable", is_flag=True, help="Describe events as the Log page does. Implied by xlsx and by a filtered table."
)


@click.group()
def log() -> None:
    """Read a node's event log.

    DATA_DIR is a server's data directory, a copy of one, or a backup. Without it, the cluster's longest log on this
    machine is read.

    \b
    Examples:
      aulario log tail
      aulario log export --dir cluster -o json
      aulario log verify cluster/server-b
      aulario log checkpoint cluster/server-b
    """


@log.command()
@log_options
@click.option(
    "-n",
    "--lines",
    type=click.IntRange(0, TAIL_EVENTS_MAX),
    default=10,
    show_default=True,
    help="The number of events to print.",
)
@click.option("-f", "--follow", is_flag=True, help="Keep printing events as they are committed, until Ctrl-C.")
@criteria_options
@_readable_option
@output_option(TABLE, JSON, CSV, XLSX)
def tail(
    cluster: ClusterOptions, lines: int, follow: bool, criteria: EventCriteria, readable: bool, output: str
) -> None:
    """Print the last committed events that match all the filters.

    Without DATA_DIR, --follow reads all of the cluster's logs on this machine, so it continues after a failover.

    If a log is replaced during --follow, for example because its server is rebuilt, a notice goes to stderr and
    output resumes after the last printed event once the new log has caught up.

    Exit status 4 if the new log belongs to another cluster or server or has a different history, or if the log is
    missing for a minute.

    \b
    Examples:
      aulario log tail -n 20
      aulario log tail cluster/server-a --follow -o json
      aulario log tail --room A-101 --kind corrected
    """
    if follow and (output == XLSX or criteria.until is not None):
        raise click.UsageError("--follow never ends, so it cannot be combined with --until or -o xlsx")
    with _choose_log_and_warn(cluster) as source:
        if criteria != ALL_EVENTS or readable or output == XLSX:
            _print_selected_events(source, criteria, output, readable=readable, limit=lines, follow=follow)
            return
        read = partial(_read_latest_events, source, lines, follow)
        if output != TABLE:
            _print_as_json_or_csv(source.data_dir, partial(read, _export_batch_rows), output)
            return
        chunks = _yield_while_stdout_open(
            iterate_in_child_process(source.data_dir, partial(read, event_summaries.export_events_with_calendars))
        )
        if follow:
            print_events_as_they_arrive(source.data_dir, chunks)
        else:
            print_events(source.data_dir, list(chain.from_iterable(chunks)))


def _add_event_range_arguments[Command: Callable[..., Any]](command: Command) -> Command:
    """Add the arguments [DATA_DIR] SEQ [LAST_SEQ], which click cannot parse because the first is optional."""

    def call_with_event_range(*, arguments: tuple[str, ...], **options: Any) -> Any:
        first, *others = arguments
        has_data_dir = not first.isdecimal() or (bool(others) and is_standalone_log(Path(first)))
        numbers = others if has_data_dir else arguments
        seqs = [int(number) if number.isdecimal() else 0 for number in numbers]
        if len(seqs) not in (1, 2) or 0 in seqs:
            raise click.UsageError("expected one or two event numbers from 1 on, as in: aulario log show 12 20")
        data_dir = LOG_DIRECTORY.convert(first, None, click.get_current_context()) if has_data_dir else None
        return command(data_dir=data_dir, seq=seqs[0], last_seq=seqs[-1], **options)

    wrapper: Any = update_wrapper(call_with_event_range, command)
    argument = click.argument("arguments", nargs=-1, required=True, metavar="[DATA_DIR] SEQ [LAST_SEQ]")
    return argument(wrapper)  # type: ignore[no-any-return]


@log.command()
@_add_event_range_arguments
@log_options_without_argument
@output_option(JSON, TABLE, CSV)
def show(cluster: ClusterOptions, seq: int, last_seq: int, output: str) -> None:
    """Print the committed event SEQ, or the events from SEQ to LAST_SEQ.

    \b
    Examples:
      aulario log show 12
      aulario log show cluster/server-a 12 20 -o table
    """
    if last_seq < seq:
        raise click.UsageError(f"LAST_SEQ {last_seq} is before SEQ {seq}")
    with _choose_log_and_warn(cluster) as source:
        read = partial(_read_event_range, source, seq, last_seq)
        if output == TABLE:
            chunks = iterate_in_child_process(
                source.data_dir, partial(read, event_summaries.export_events_with_calendars)
            )
            print_events(source.data_dir, list(chain.from_iterable(chunks)))
        else:
            _print_as_json_or_csv(source.data_dir, partial(read, _export_batch_rows), output)


@log.command()
@log_options
@criteria_options
@_readable_option
@output_option(JSON, CSV, TABLE, XLSX)
def export(cluster: ClusterOptions, criteria: EventCriteria, readable: bool, output: str) -> None:
    """Print every committed event that matches all the filters.

    In JSON and CSV, each event has seq, epoch, ts (µs), actor, type, hash (of its batch) and body. Readable rows have
    seq, time, type, who, what and reason; a correction or a room list has one for each change.

    In Reserved and Denied events, program is the program's registered name. If the request used a different name, it is
    in asked_as.

    \b
    Examples:
      aulario log export -o json > events.jsonl
      aulario log export cluster/server-b -o csv > events.csv
      aulario log export --person olga --since 2026-10-01 -o xlsx > olga.xlsx
    """
    with _choose_log_and_warn(cluster) as source:
        if criteria != ALL_EVENTS or readable or output in (TABLE, XLSX):
            _print_selected_events(source, criteria, output, readable=readable)
            return
        _print_as_json_or_csv(source.data_dir, partial(_read_event_range, source, 1, None, _export_batch_rows), output)


log.add_command(verify)
log.add_command(checkpoint)


@contextmanager
def _choose_log_and_warn(cluster: ClusterOptions) -> Iterator[LogSource]:
    """Choose the log as `open_log_source` does.

    Warn if the user asked for the cluster's log and it may be incomplete.
    """
    with open_log_source(cluster) as source:
        if cluster.data_dir is None and source.note:
            echo(f"from the log in {source.data_dir}; {source.note}", err=True)
        yield source


def _print_selected_events(
    source: LogSource,
    criteria: EventCriteria,
    output: str,
    *,
    readable: bool,
    limit: int | None = None,
    follow: bool = False,
) -> None:
    matches = selected_events.find_matches(source, criteria, limit, follow)  # a generator, which runs in the child
    if readable or output in (TABLE, XLSX):
        chunks = iterate_in_child_process(source.data_dir, partial(selected_events.describe_matches, matches))
        selected_events.print_readable_rows(_yield_while_stdout_open(chunks), output, follow)
    else:
        _print_as_json_or_csv(source.data_dir, partial(selected_events.export_matches, matches), output)


def _read_latest_events[Event](
    source: LogSource, lines: int, follow: bool, convert: _Convert[Event]
) -> Iterator[Sequence[Event] | None]:
    """Yield the log's most recent committed events in chunks.

    With `follow`, keep yielding new events as they are committed. None is yielded at every poll, so that the caller can
    check whether stdout is still open.
    """
    exporter = _build_exporter(source, convert)
    with open_log_readonly(source.data_dir) as log:
        commit_seq = last_seq_to_read(log, source.replicated_seq)
        batches = committed_batches(log, commit_seq=commit_seq)
        events = tuple(_convert_events(exporter, batches, commit_seq - lines + 1, convert))
        last_batch = log.batch_at(commit_seq)
    if not follow:
        yield events
        return
    head = EMPTY if last_batch is None else head_of(last_batch)
    with closing(ReplicaTailer(source.replicas or [source.data_dir], head)) as tailer:
        yield events
        while True:
            yield None
            for batch in tailer.poll():
                yield tuple(convert(exporter, batch))


def _yield_while_stdout_open[Chunk](chunks: Iterable[Chunk | None]) -> Iterator[Chunk]:
    """Pass on chunks of output. At each None, raise StdoutWriteFailed if stdout's reader has closed it."""
    for chunk in chunks:
        if chunk is None:
            sleep_while_stdout_open(0)
        else:
            yield chunk


def _read_event_range[Event](
    source: LogSource, first_seq: int, last_seq: int | None, convert: _Convert[Event]
) -> Iterator[Sequence[Event]]:
    """Yield the committed events from `first_seq` to `last_seq` (None for the end) in chunks.

    The log is read from the start, because room names come from earlier events. Raise OperationError if `last_seq` is
    beyond the commit point.
    """
    data_dir = source.data_dir
    exporter = _build_exporter(source, convert)
    with open_log_readonly(data_dir) as log:
        commit_seq = last_seq_to_read(log, source.replicated_seq)
        if last_seq is not None and last_seq > commit_seq:
            raise OperationError(
                f"there is no event {last_seq}: the log in {data_dir} is committed up to seq {commit_seq}", USAGE
            )
        number = None if last_seq is None else last_seq - first_seq + 1
        events = islice(
            _convert_events(exporter, committed_batches(log, commit_seq=commit_seq), first_seq, convert), number
        )
        yield from batched(events, PORTION_EVENTS)


def _build_exporter[Event](source: LogSource, convert: _Convert[Event]) -> EventExporter:
    """Only a terminal's table describes bookings, so other output does not pay for loading their history."""
    if convert is _export_batch_rows or terminal_width() is None:
        return EventExporter()
    return StepExporter(replay_committed_events(source.data_dir, empty_history(), source.replicated_seq))


def _convert_events[Event](
    exporter: EventExporter, batches: Iterable[Batch], first_seq: int, convert: _Convert[Event]
) -> Iterator[Event]:
    """Yield the events from `first_seq` on, converted by `convert`."""
    for batch in batches:
        if batch.last_seq < first_seq:
            exporter.skip(batch)
        else:
            yield from islice(convert(exporter, batch), max(0, first_seq - batch.first_seq), None)


def _print_as_json_or_csv(data_dir: Path, read: Callable[[], Iterator[Sequence[Row] | None]], output: str) -> None:
    """Print the events that `read` yields as JSON or CSV. Both reading and formatting run in a child process."""

    def formatted_chunks() -> Iterator[str | None]:
        text_of = format_csv if output == CSV else _format_json_lines
        return (None if rows is None else text_of(rows) for rows in read())

    print_rows((), COLUMNS, output)  # prints only the CSV header
    sys.stdout.writelines(_yield_while_stdout_open(iterate_in_child_process(data_dir, formatted_chunks)))
    sys.stdout.flush()


def _export_batch_rows(exporter: EventExporter, batch: Batch) -> Iterator[Row]:
    return exporter.rows(batch, get_event_json_encoder())


def _format_json_lines(rows: Iterable[Row]) -> str:
    encode = cache(get_stdout_json_encoder())  # there are few distinct actors and types
    return "".join(
        f'{{"seq": {seq}, "epoch": {epoch}, "ts": {ts_us}, "actor": {encode(actor)}, "type": {encode(type_)}, '
        f'"hash": "{digest}", "body": {body}}}\n'
        for seq, epoch, ts_us, actor, type_, digest, body in rows
    )
