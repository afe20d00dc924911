"""Print a listing: a table that takes exactly one line per row in a terminal.

Space is saved in this order:

1. Empty columns are dropped. A value or a date that is the same in every row moves to a heading above the table.
2. Optional columns are hidden.
3. An unusually long cell takes the padding of the other cells in its row.
4. A row that still does not fit is truncated, starting with its optional cells.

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

TYPICAL_SHARE: Final = 0.9
"""The share of a column's cells that must fit into its width. The other cells may push their neighbors aside."""
COLUMN_WIDTH_MIN: Final = 8

_TIMESTAMP: Final = re.compile(r"\d{4}-\d\d-\d\d \d\d:[\d:.]+")
_DATE_CHARS: Final = len("2026-08-03")


class _Column:
    def __init__(self, name: str, cells: list[str]) -> None:
        self.name = name
        self.cells = cells
        self._widths = sorted(map(width_of, cells)) or [0]
        self.width = max(width_of(name), self._widths[-1])
        self.typical_width = max(width_of(name), self._widths[int(TYPICAL_SHARE * len(self._widths))])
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
    rows = list(rows)
    heading, varying = _split_heading(rows, columns, keep)
    shown = _columns_that_fit(varying, optional, width)
    names = [column.name for column in shown]
    cells = list(zip(*(column.cells for column in shown), strict=True))
    if heading:
        echo(", ".join(heading))
    if line_width([column.minimum_width for column in shown]) > width:
        print_records(names, cells)
        truncated_rows = 0
    else:
        expendable = [names.index(name) for name in reversed(optional) if name in names]
        fitted = [fit_row(row, width, expendable) for row in cells]
        truncated_rows = sum(row != original for row, original in zip(fitted, cells, strict=True))
        widths = _narrowed(shown, width)
        print_header([aligned_row(names, widths, width)], line_width(widths))
        write_lines(aligned_row(row, widths, width) for row in fitted)
    _print_omissions([column.name for column in varying if column not in shown], truncated_rows)


def _split_heading(
    rows: Sequence[Mapping[str, Any]], names: Sequence[str], keep: Collection[str]
) -> tuple[list[str], list[_Column]]:
    """Return the phrases of the heading, and the columns that remain in the table."""
    if not rows:
        return [], [_Column(name, []) for name in names if name in keep]
    heading, columns = [], []
    for name in names:
        cells = [cell_text(row.get(name)) or EMPTY_CELL for row in rows]
        values = set(cells)
        if values == {EMPTY_CELL}:
            continue
        if len(values) == 1 and name not in keep:
            heading.append(f"{name} {cells[0]}")
            continue
        if date := _common_date(values - {EMPTY_CELL}):
            heading.append(f"{name} on {date}")
            cells = [cell.removeprefix(f"{date} ") for cell in cells]
        columns.append(_Column(name, cells))
    return heading, columns


def _common_date(values: Collection[str]) -> str | None:
    """Return the date if all values are timestamps of the same day."""
    if not all(map(_TIMESTAMP.fullmatch, values)):
        return None
    dates = {value[:_DATE_CHARS] for value in values}
    return dates.pop() if len(dates) == 1 else None


def _columns_that_fit(columns: Sequence[_Column], optional: Sequence[str], width: int) -> list[_Column]:
    by_name = {column.name: column for column in columns}
    chosen = [column for column in columns if column.name not in optional]
    for name in optional:
        if name in by_name and line_width([one.typical_width for one in (*chosen, by_name[name])]) <= width:
            chosen.append(by_name[name])
    return [column for column in columns if column in chosen]


def _narrowed(columns: Sequence[_Column], width: int) -> list[int]:
    """Narrow the columns until they fit, so that as few cells as possible overflow. Return their widths."""
    while line_width([column.width for column in columns]) > width:
        shrinkable = [column for column in columns if column.width > column.minimum_width]
        min(shrinkable, key=lambda column: (column.cells_at_full_width(), -column.width)).width -= 1
    return [column.width for column in columns]


def fit_row(row: Sequence[str], width: int, expendable: Iterable[int] = ()) -> Sequence[str]:
    """Truncate a row that is wider than `width`: first the cells at the `expendable` indexes, then the longest."""
    widths = list(map(width_of, row))
    excess = line_width(widths) - width
    if excess <= 0:
        return row
    for index in expendable:
        removed = min(excess, widths[index] - 1)
        widths[index] -= removed
        excess -= removed
    while excess > 0 and max(widths) > 1:
        widths[widths.index(max(widths))] -= 1
        excess -= 1
    return tuple(map(truncated, row, widths))


def aligned_row(row: Sequence[str], widths: Sequence[int], width: int) -> str:
    """Join cells into a line of at most `width` columns, with each cell as close to its column's start as possible."""
    cell_widths = list(map(width_of, row))
    remaining = line_width(cell_widths)
    line, line_end, column_start = "", 0, 0
    for index, cell in enumerate(row):
        earliest = line_end + GAP if index else 0
        start = max(earliest, min(column_start, width - remaining))
        line += " " * (start - line_end) + cell
        line_end = start + cell_widths[index]
        column_start += widths[index] + GAP
        remaining -= cell_widths[index] + GAP
    return line


def _print_omissions(hidden: Sequence[str], truncated_rows: int) -> None:
    omissions = [f"not shown: {', '.join(hidden)}"] if hidden else []
    if truncated_rows:
        omissions.append(f"{count(truncated_rows, 'row')} truncated")
    if omissions:
        echo(f"({'; '.join(omissions)}; pipe to `less -S` to see everything)")
