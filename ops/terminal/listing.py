"""Print a listing: a table that takes exactly one line per row in a terminal.

Space is saved in this order:

1. Empty columns are dropped. A value or a date that is the same in every row moves to a heading above the table.
2. Optional columns are truncated or hidden.
3. An unusually long cell takes the padding of the other cells in its row.
4. A row that still does not fit is truncated.

A note below the table reports hidden columns and truncated rows. A pipe gets every column in full.
"""

from __future__ import annotations

import re
from bisect import bisect_left
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any, Final

from ops.terminal.grid import GAP, line_width, print_header, print_records, write_lines
from ops.terminal.output import EMPTY_CELL, cell_text, count, print_table
from ops.terminal.wrapping import echo, terminal_width, truncated, width_of

OPTIONAL_WIDTH_MIN: Final = 20
"""An optional column is hidden rather than truncated to less than this width."""
COLUMN_WIDTH_MIN: Final = 8

_TIMESTAMP: Final = re.compile(r"\d{4}-\d\d-\d\d \d\d:[\d:.]+")


class _Column:
    def __init__(self, name: str, cells: list[str]) -> None:
        self.name = name
        self.cells = cells
        self.is_clipped = False
        """Whether a cell that is wider than the column is truncated, instead of pushing its neighbors aside."""
        self._widths = sorted(map(width_of, cells)) or [0]
        self.width = max(width_of(name), self._widths[-1])
        self.minimum_width = max(width_of(name), min(self.width, COLUMN_WIDTH_MIN))

    def cells_at_full_width(self) -> int:
        """Return the number of cells that would overflow if the column were any narrower."""
        return len(self._widths) - bisect_left(self._widths, self.width)


def print_listing(
    rows: Iterable[Mapping[str, Any]], columns: Sequence[str], *, keep: Collection[str], optional: Sequence[str] = ()
) -> None:
    """Print a table with one line per row.

    The columns in `keep` never move to the heading. Those in `optional`, most important first, may be hidden.
    """
    width = terminal_width()
    if width is None:
        print_table(rows, columns)
        return
    heading, varying = _split_heading(list(rows), columns, keep)
    visible_columns = _columns_that_fit(varying, optional, width)
    if heading:
        echo(", ".join(heading))
    truncated_rows = 0
    if line_width([column.minimum_width for column in visible_columns]) > width:
        print_records(
            [column.name for column in visible_columns],
            list(zip(*(column.cells for column in visible_columns), strict=True)),
        )
    else:
        truncated_rows = _print_lines(visible_columns, width)
    _print_omissions([column.name for column in varying if column not in visible_columns], truncated_rows)


def _split_heading(
    rows: Sequence[Mapping[str, Any]], names: Sequence[str], keep: Collection[str]
) -> tuple[list[str], list[_Column]]:
    """Return the phrases of the heading, and the columns that remain in the table."""
    if not rows:
        return [], [_Column(name, []) for name in names if name in keep]
    heading, varying = [], {}
    for name in names:
        cells = [cell_text(row.get(name)) or EMPTY_CELL for row in rows]
        values = set(cells)
        if values == {EMPTY_CELL}:
            continue
        # Rows often share a second by chance, which must not change the layout.
        is_shared_time = len(cells) > 1 and _TIMESTAMP.fullmatch(cells[0])
        if len(values) == 1 and name not in keep and not is_shared_time:
            heading.append(f"{name} {cells[0]}")
        else:
            varying[name] = cells
    timestamps = [name for name, cells in varying.items() if all(map(_TIMESTAMP.fullmatch, set(cells) - {EMPTY_CELL}))]
    dates = {cell.split()[0] for name in timestamps for cell in varying[name]} - {EMPTY_CELL}
    if len(dates) == 1:
        heading.append(f"date {dates.pop()}")
        for name in timestamps:
            varying[name] = [cell.split()[-1] for cell in varying[name]]
    return heading, [_Column(name, cells) for name, cells in varying.items()]


def _columns_that_fit(columns: Sequence[_Column], optional_columns: Sequence[str], width: int) -> list[_Column]:
    """Return the required columns and the optional ones that fit. The last to fit may be narrowed."""
    by_name = {column.name: column for column in columns}
    chosen_columns = [column for column in columns if column.name not in optional_columns]
    for column in (by_name[name] for name in optional_columns if name in by_name):
        available_width = width - line_width([shown_column.width for shown_column in chosen_columns]) - GAP
        if available_width >= min(column.width, OPTIONAL_WIDTH_MIN):
            column.width = min(column.width, available_width)
            column.is_clipped = True
            chosen_columns.append(column)
    return [column for column in columns if column in chosen_columns]


def _print_lines(columns: Sequence[_Column], width: int) -> int:
    """Print the header and the rows. Return the number of truncated rows."""
    # Narrow the columns in which the fewest cells then overflow, so that most rows stay aligned.
    while line_width([column.width for column in columns]) > width:
        shrinkable = [column for column in columns if column.width > column.minimum_width]
        min(shrinkable, key=lambda column: (column.cells_at_full_width(), -column.width)).width -= 1
    widths = [column.width for column in columns]
    print_header([aligned_row([column.name for column in columns], widths, width)], line_width(widths))
    lines, truncated_rows = [], 0
    for row in zip(*(column.cells for column in columns), strict=True):
        clipped = [
            truncated(cell, column.width) if column.is_clipped else cell
            for cell, column in zip(row, columns, strict=True)
        ]
        fitted = fit_row(clipped, width)
        truncated_rows += fitted != row
        lines.append(aligned_row(fitted, widths, width))
    write_lines(lines)
    return truncated_rows


def fit_row(row: Sequence[str], width: int) -> tuple[str, ...]:
    """Truncate the longest cells of a row until it fits into `width` columns."""
    widths = list(map(width_of, row))
    while line_width(widths) > width and max(widths) > 1:
        widths[widths.index(max(widths))] -= 1
    return tuple(map(truncated, row, widths))


def aligned_row(row: Sequence[str], widths: Sequence[int], width: int) -> str:
    """Join cells into a line of at most `width` columns, with each cell as close to its column's start as possible."""
    cell_widths = list(map(width_of, row))
    remaining_width = line_width(cell_widths)
    line, line_end, column_start = "", 0, 0
    for index, cell in enumerate(row):
        earliest = line_end + GAP if index else 0
        start = max(earliest, min(column_start, width - remaining_width))
        line += " " * (start - line_end) + cell
        line_end = start + cell_widths[index]
        column_start += widths[index] + GAP
        remaining_width -= cell_widths[index] + GAP
    return line


def _print_omissions(hidden: Sequence[str], truncated_rows: int) -> None:
    omissions = [f"not shown: {', '.join(hidden)}"] if hidden else []
    if truncated_rows:
        omissions.append(f"{count(truncated_rows, 'row')} truncated")
    if omissions:
        echo(f"({'; '.join(omissions)}; pipe to `less -S` to see all)")
