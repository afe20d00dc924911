"""Print events as a table, for `aulario log tail` and `aulario log show`."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, Final

from ops.log.event_summaries import COLUMNS, Transaction, brief_row, courses_in, row, transactions_of
from ops.log.reader import committed, opened
from ops.log.subprocess_reader import from_child
from ops.terminal.abbreviations import short_ids
from ops.terminal.grid import print_header, write_lines
from ops.terminal.listing import aligned_row, fit_row, print_listing
from ops.terminal.output import TABLE, cell_text, print_rows
from ops.terminal.time_zone import zone_name
from ops.terminal.wrapping import terminal_width
from projections.rooms.domain.transaction_ids import request_id_of, transaction_id_of
from projections.rooms.history.export import EventExporter

Event = Mapping[str, Any]

FOLLOW_WIDTHS: Final = {"seq": 5, "time": 8, "type": 17, "what": 0}
"""The columns of `--follow` in a terminal. Their widths are fixed, because the rows are not known in advance."""
FOLLOW_COURSES_MAX: Final = 10_000
"""`--follow` remembers the courses of this many requests, to name them in later events."""


def print_events(data_dir: Path, events: Sequence[Event]) -> None:
    """Print events of the log in `data_dir`: in a terminal one line each, and otherwise in full."""
    time_heading = f"time ({zone_name()})"
    if terminal_width() is None:
        print_rows(map(row, events), COLUMNS, TABLE, headings={"time": time_heading})
        return
    shown_ids = _transaction_ids(events)
    ids = from_child(data_dir, lambda: short_ids(shown_ids, _ids_in_log(data_dir))) if shown_ids else {}
    courses = _courses(data_dir, events)
    rows = [brief_row(event, ids, courses) for event in events]
    for cells in rows:
        cells[time_heading] = cells["time"]
    columns = [time_heading if name == "time" else name for name in COLUMNS]
    print_listing(rows, columns, keep=("seq", time_heading, "type", "what"), optional=("actor", "epoch"))


def follow_events(data_dir: Path, chunks: Iterable[Sequence[Event]]) -> None:
    """Print each chunk of events as it arrives. A terminal gets a single header."""
    width = terminal_width()
    if width is None:
        for events in chunks:
            print_events(data_dir, events)
        return
    widths = list(FOLLOW_WIDTHS.values())
    print_header([aligned_row(list(FOLLOW_WIDTHS), widths, width)], width)
    courses: OrderedDict[Transaction, str] = OrderedDict()
    for events in chunks:
        # Searching the whole log for every batch would be too slow. A prefix that is ambiguous is refused when used.
        ids = short_ids(_transaction_ids(events), ())
        courses.update(courses_in(events))
        for event in events:
            cells = brief_row(event, ids, courses)
            cells["time"] = cells["time"].partition(" ")[2]
            fitted = fit_row([cell_text(cells[name]) for name in FOLLOW_WIDTHS], width)
            write_lines([aligned_row(fitted, widths, width)])
        while len(courses) > FOLLOW_COURSES_MAX:
            courses.popitem(last=False)


def _transaction_ids(events: Iterable[Event]) -> list[str]:
    return [transaction_id for event in events for _, transaction_id in transactions_of(event)]


def _courses(data_dir: Path, events: Sequence[Event]) -> dict[Transaction, str]:
    """Return the course of each transaction in `events`. Earlier requests are looked up in the log."""
    courses = courses_in(events)
    missing_transactions = {transaction for event in events for transaction in transactions_of(event)} - courses.keys()
    if not missing_transactions:
        return courses
    return (
        from_child(data_dir, lambda: courses_in(_events_of(data_dir, missing_transactions, events[0]["seq"]))) | courses
    )


def _events_of(data_dir: Path, transactions: Iterable[Transaction], before_seq: int) -> Iterator[Event]:
    """Yield the events of those batches before `before_seq` that contain any of the transactions."""
    request_ids = {request_id_of(transaction_id) for _, transaction_id in transactions}
    exporter = EventExporter()
    with opened(data_dir) as log:
        for batch in committed(log):
            if batch.first_seq >= before_seq:
                return
            if any(entry.request_id in request_ids for entry in batch.entries):
                yield from exporter.feed(batch)
            else:
                exporter.skip(batch)


def _ids_in_log(data_dir: Path) -> Iterator[str]:
    with opened(data_dir) as log:
        for batch in committed(log):
            yield from (transaction_id_of(entry.request_id) for entry in batch.entries if entry.request_id)
