"""Print events as a table, for `aulario log tail` and `aulario log show`."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, Final

from ops.commands.log.event_summaries import (
    COLUMNS,
    brief_event_row,
    event_row,
)
from ops.commands.terminal.abbreviations import abbreviate_ids
from ops.commands.terminal.grid import align_row_lines, line_width, print_header, write_lines
from ops.commands.terminal.listing import COLUMN_WIDTH_MIN, print_compact_table, wrap_and_truncate_cell
from ops.commands.terminal.output import cell_text, print_rows
from ops.commands.terminal.wrapping import terminal_width
from ops.config.time_zone import zone_name
from ops.log.reader import committed_batches, open_log_readonly
from ops.log.subprocess_reader import call_in_child_process
from ops.text.output_formats import TABLE
from projections.rooms.domain.transaction_ids import transaction_id_of
from projections.rooms.events import TYPES

Event = Mapping[str, Any]

FOLLOW_WIDTHS: Final = {"seq": 4, "time": 8, "type": max(map(len, TYPES))}
"""The initial widths of the columns of `--follow` before "what", because the rows are not known in advance."""


def print_events(data_dir: Path, events: Sequence[Event]) -> None:
    """Print events of the log in `data_dir`: summarized in a terminal, and otherwise in full."""
    time_heading = f"time ({zone_name()})"
    if terminal_width() is None:
        print_rows(map(event_row, events), COLUMNS, TABLE, headings={"time": time_heading})
        return
    shown_ids = _transaction_ids(events)
    ids = (
        call_in_child_process(data_dir, lambda: abbreviate_ids(shown_ids, _read_transaction_ids(data_dir)))
        if shown_ids
        else {}
    )
    rows = [brief_event_row(event, ids) for event in events]
    for cells in rows:
        cells[time_heading] = cells["time"]
    columns = [time_heading if name == "time" else name for name in COLUMNS]
    print_compact_table(rows, columns, keep=("seq", time_heading, "type", "what"), optional=("actor", "epoch"))


def print_events_as_they_arrive(data_dir: Path, chunks: Iterable[Sequence[Event]]) -> None:
    """Print each chunk of events as it arrives. A terminal gets another header only if the columns change."""
    width = terminal_width()
    if width is None:
        for events in chunks:
            print_events(data_dir, events)
        return
    columns: dict[str, int] = {}
    for events in chunks:
        needed_columns = _follow_mode_column_widths(columns or FOLLOW_WIDTHS, events, width)
        if needed_columns != columns:
            columns = needed_columns
            widths = list(needed_columns.values())
            print_header(align_row_lines([[name] for name in columns], widths), width)
        # Searching the whole log for every batch would be too slow. A prefix that is ambiguous is refused when used.
        ids = abbreviate_ids(_transaction_ids(events), ())
        for event in events:
            cells = brief_event_row(event, ids)
            cells["time"] = cells["time"].partition(" ")[2]
            wrapped_cells = [wrap_and_truncate_cell(cell_text(cells[name]), columns[name])[0] for name in columns]
            write_lines(align_row_lines(wrapped_cells, widths))


def _follow_mode_column_widths(current: Mapping[str, int], events: Sequence[Event], width: int) -> dict[str, int]:
    """Return the width of each column of `--follow`, widened so that no event's number or type is broken."""
    columns = {name: current[name] for name in FOLLOW_WIDTHS}
    for event in events:
        for name in ("seq", "type"):
            columns[name] = max(columns[name], len(str(event[name])))
    remaining_width = width - line_width([*columns.values(), 0])
    return columns | {"what": max(remaining_width, COLUMN_WIDTH_MIN)}


def _transaction_ids(events: Iterable[Event]) -> list[str]:
    return [event["step"][0] for event in events if "step" in event]


def _read_transaction_ids(data_dir: Path) -> Iterator[str]:
    with open_log_readonly(data_dir) as log:
        for batch in committed_batches(log):
            yield from (transaction_id_of(entry.request_id) for entry in batch.entries if entry.request_id)
