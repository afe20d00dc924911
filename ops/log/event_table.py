"""Print events as a table, for `aulario log tail` and `aulario log show`."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, Final

from ops.log.event_summaries import COLUMNS, brief_row, row
from ops.log.reader import committed, opened
from ops.log.subprocess_reader import from_child
from ops.terminal.abbreviations import short_ids
from ops.terminal.grid import print_header, write_lines
from ops.terminal.listing import aligned_row, fit_row, print_listing
from ops.terminal.output import TABLE, cell_text, print_rows
from ops.terminal.time_zone import zone_name
from ops.terminal.wrapping import terminal_width
from projections.rooms.domain.transaction_ids import transaction_id_of

Event = Mapping[str, Any]

FOLLOW_WIDTHS: Final = {"seq": 5, "time": 8, "type": 17, "what": 0}
"""The columns of `--follow` in a terminal. Their widths are fixed, because the rows are not known in advance."""


def print_events(data_dir: Path, events: Sequence[Event]) -> None:
    """Print events of the log in `data_dir`: in a terminal one line each, and otherwise in full."""
    time_heading = f"time ({zone_name()})"
    if terminal_width() is None:
        print_rows(map(row, events), COLUMNS, TABLE, headings={"time": time_heading})
        return
    shown_ids = _transaction_ids(events)
    ids = from_child(data_dir, lambda: short_ids(shown_ids, _ids_in_log(data_dir))) if shown_ids else {}
    rows = [brief_row(event, ids) for event in events]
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
    for events in chunks:
        # Searching the whole log for every batch would be too slow. A prefix that is ambiguous is refused when used.
        ids = short_ids(_transaction_ids(events), ())
        for event in events:
            cells = brief_row(event, ids)
            cells["time"] = cells["time"].partition(" ")[2]
            fitted = fit_row([cell_text(cells[name]) for name in FOLLOW_WIDTHS], width)
            write_lines([aligned_row(fitted, widths, width)])


def _transaction_ids(events: Iterable[Event]) -> list[str]:
    bodies = (event["body"] for event in events)
    return [body["transaction_id"] for body in bodies if isinstance(body, dict) and "transaction_id" in body]


def _ids_in_log(data_dir: Path) -> Iterator[str]:
    with opened(data_dir) as log:
        for batch in committed(log):
            yield from (transaction_id_of(entry.request_id) for entry in batch.entries if entry.request_id)
