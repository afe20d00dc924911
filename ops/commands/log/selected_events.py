"""Read the events that meet `EventCriteria`, as exported events or as readable rows."""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import closing
from itertools import batched, chain, islice
from typing import Any, Final, TypeAlias

from es.codec import Batch
from ops.commands.log.queries import print_note_if_renamed, warn_if_beyond_end
from ops.commands.log.replica_tailer import ReplicaTailer
from ops.commands.terminal.output import print_rows
from ops.config.time_zone import local_datetime, utc_datetime, zone_name
from ops.errors import USAGE, OperationError
from ops.log.event_criteria import EventCriteria
from ops.log.event_selection import EventSelection
from ops.log.local_log import empty_history
from ops.log.log_source import LogSource
from ops.log.reader import committed_batches, open_log_readonly, replay_committed_events
from ops.text.events import EventRow, build_event_row
from ops.text.formatting import format_timestamp
from ops.text.output_formats import TABLE, XLSX, get_event_json_encoder
from ops.text.translations import get_translations
from projections.rooms.history.export import EventExporter, Row
from projections.rooms.queries.event_log import EventLogReader

COLUMNS: Final = ("seq", "time", "type", "who", "what", "reason")
CHUNK_ROWS: Final = 1_000
SHEET_ROWS_MAX: Final = 1_048_575
"""The rows that fit below the header of a worksheet."""

ReadableRow: TypeAlias = dict[str, Any]
_Matches: TypeAlias = tuple[EventSelection, Sequence[int], Iterable[Batch]]
"""A selection, its next events in order, and all batches up to those events."""


def find_matches(source: LogSource, criteria: EventCriteria, limit: int | None, follow: bool) -> Iterator[_Matches]:
    """Yield the last `limit` matching events and then, with `follow`, those of each poll."""
    history = replay_committed_events(source.data_dir, empty_history(), source.replicated_seq)
    selection = EventSelection(history, criteria)
    if errors := selection.find_errors(get_translations("en")):
        raise OperationError(" ".join(errors.values()), USAGE)
    print_note_if_renamed(history, criteria.room, criteria.term)
    warn_if_beyond_end(source, criteria.until or criteria.since, start=criteria.until is None)
    with open_log_readonly(source.data_dir) as log:
        after = 0 if criteria.since is None else criteria.since.resolve_seq(log, history.seq, start=True)
        last = history.seq if criteria.until is None else criteria.until.resolve_seq(log, history.seq)
        if after > last:
            raise OperationError(f"--since (seq {after}) is later than --until (seq {last})", USAGE)
        seqs = sorted(islice(selection.newest_first(after, last), limit))
        yield selection, seqs, committed_batches(log, commit_seq=history.seq)
    if not follow:
        return
    with closing(ReplicaTailer(source.replicas or [source.data_dir], history.head)) as tailer:
        while True:
            after = history.seq
            batches = list(tailer.poll())
            for batch in batches:
                history.apply(batch)
            if batches:
                selection = EventSelection(history, criteria)
            yield selection, sorted(selection.newest_first(after, history.seq)) if batches else [], batches


def export_matches(matches: Iterable[_Matches]) -> Iterator[Sequence[Row] | None]:
    """Yield the events in chunks, and None after each poll."""
    exporter = EventExporter()
    encode = get_event_json_encoder()
    for _, seqs, batches in matches:
        wanted = set(seqs)
        for batch in batches:
            if wanted.isdisjoint(range(batch.first_seq, batch.last_seq + 1)):
                exporter.skip(batch)
            else:
                yield [row for row in exporter.rows(batch, encode) if row[0] in wanted]
        yield None


def describe_matches(matches: Iterable[_Matches]) -> Iterator[Sequence[ReadableRow] | None]:
    """Yield the readable rows of the events in chunks, and None after each poll."""
    for selection, seqs, _ in matches:
        yield from batched(_readable_rows(selection, seqs), CHUNK_ROWS)
        yield None


def _readable_rows(selection: EventSelection, seqs: Iterable[int]) -> Iterator[ReadableRow]:
    reader = EventLogReader(selection.history)
    translate = get_translations("en")
    for event in filter(None, map(reader.event, seqs)):
        row = build_event_row(event, selection.history, selection.subject, translate, as_logged=True)
        for text in _split_into_cells(row):
            yield dict(zip(COLUMNS, (event.seq, event.ts_us, event.type, row.actor, text, row.reason), strict=True))


def _split_into_cells(row: EventRow) -> Sequence[str]:
    """A correction or a room list may make thousands of changes, which would not fit in one cell."""
    match row.event.type:
        case "Corrected":
            return row.lines
        case "TermRelisted":
            return [f"{change} (term {row.event.body['term']})" for change in row.lines[1:]]
    return ["; ".join(row.lines)]


def print_readable_rows(chunks: Iterable[Sequence[ReadableRow]], output: str, follow: bool) -> None:
    rows = chain.from_iterable(chunks)
    if output == TABLE:
        for table in chunks if follow else [list(rows)]:
            _print_table(table)
    elif output == XLSX:
        sheet = [row | {"time": local_datetime(row["time"])} for row in islice(rows, SHEET_ROWS_MAX)]
        if next(rows, None):
            raise OperationError("too many rows for a spreadsheet; add a filter, or use --readable -o csv", USAGE)
        print_rows(sheet, COLUMNS, XLSX)
    else:
        print_rows((row | {"time": utc_datetime(row["time"]).isoformat()} for row in rows), COLUMNS, output)


def _print_table(rows: Iterable[ReadableRow]) -> None:
    cells = []
    for row in rows:
        text = f"{row['what']} (reason: {row['reason']})" if row["reason"] else row["what"]
        cells.append(row | {"time": format_timestamp(row["time"]), "what": text})
    print_rows(cells, ("seq", "time", "who", "what"), TABLE, headings={"time": f"time ({zone_name()})"})
