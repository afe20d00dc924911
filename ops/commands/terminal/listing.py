"""Print a listing: a table that takes one line per row in a terminal, except for unusually long rows.

Space is saved in this order:

1. Empty columns are dropped. A value or a date that is the same in every row moves to a heading above the table.
2. Optional columns are truncated or hidden.
3. The longest cells of required columns are wrapped within their column, and truncated after a few lines.

A note below the table reports hidden columns and truncated rows. A pipe gets every column in full.
"""

import re
from bisect import bisect_left
from collections.abc import Collection, Iterable, Mapping, Sequence
from functools import cached_property
from typing import Any, Final

from ops.commands.terminal.grid import (
    GAP,
    align_row_lines,
    line_width,
    longest_word_width,
    print_header,
    print_rows_as_blocks,
    write_lines,
)
from ops.commands.terminal.output import EMPTY_CELL, cell_text, print_table
from ops.commands.terminal.wrapping import display_width, echo, terminal_width, truncate_to_width, wrap_cell
from ops.text.formatting import format_count

OPTIONAL_WIDTH_MIN: Final = 20
"""An optional column is hidden rather than truncated to less than this width."""
COLUMN_WIDTH_MIN: Final = 8
CELL_LINES_MAX: Final = 3

_TIMESTAMP: Final = re.compile(r"\d{4}-\d\d-\d\d \d\d:[\d:.]+")


class _ListingColumn:
    def __init__(self, name: str, cells: list[str]) -> None:
        self.name = name
        self.cells = cells
        self.lines_max = CELL_LINES_MAX
        self._cell_widths = sorted(map(display_width, cells)) or [0]
        self.width = max(display_width(name), self._cell_widths[-1])
        self.minimum_width = max(display_width(name), min(self.width, COLUMN_WIDTH_MIN))

    @cached_property
    def _longest_word_width(self) -> int:
        return longest_word_width(self.cells)

    def narrowing_cost(self) -> tuple[bool, int, int]:
        """Return a sort key that prefers to keep words whole, then to wrap few cells, then to narrow a wide column."""
        splits_word = self.width <= self._longest_word_width
        wrapped_cells = len(self._cell_widths) - bisect_left(self._cell_widths, self.width)
        return splits_word, wrapped_cells, -self.width


def print_compact_table(
    rows: Iterable[Mapping[str, Any]], columns: Sequence[str], *, keep: Collection[str], optional: Sequence[str] = ()
) -> None:
    """Print a table that fits the terminal with as few lines as possible.

    The columns in `keep` never move to the heading. Those in `optional`, most important first, may be hidden.
    """
    width = terminal_width()
    if width is None:
        print_table(rows, columns)
        return
    heading, varying = _extract_heading_columns(list(rows), columns, keep)
    visible_columns = _columns_that_fit(varying, optional, width)
    if heading:
        echo(", ".join(heading))
    truncated_rows = 0
    if line_width([column.minimum_width for column in visible_columns]) > width:
        print_rows_as_blocks(
            [column.name for column in visible_columns],
            list(zip(*(column.cells for column in visible_columns), strict=True)),
        )
    else:
        truncated_rows = _print_header_and_rows(visible_columns, width)
    _print_truncation_notice([column.name for column in varying if column not in visible_columns], truncated_rows)


def _extract_heading_columns(
    rows: Sequence[Mapping[str, Any]], names: Sequence[str], keep: Collection[str]
) -> tuple[list[str], list[_ListingColumn]]:
    """Return the phrases of the heading, and the columns that remain in the table."""
    if not rows:
        return [], [_ListingColumn(name, []) for name in names if name in keep]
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
    return heading, [_ListingColumn(name, cells) for name, cells in varying.items()]


def _columns_that_fit(
    columns: Sequence[_ListingColumn], optional_columns: Sequence[str], width: int
) -> list[_ListingColumn]:
    """Return the required columns and the optional ones that fit. The last to fit may be narrowed."""
    by_name = {column.name: column for column in columns}
    chosen_columns = [column for column in columns if column.name not in optional_columns]
    for column in (by_name[name] for name in optional_columns if name in by_name):
        available_width = width - line_width([shown_column.width for shown_column in chosen_columns]) - GAP
        if available_width >= min(column.width, OPTIONAL_WIDTH_MIN):
            column.width = min(column.width, available_width)
            column.lines_max = 1
            chosen_columns.append(column)
    return [column for column in columns if column in chosen_columns]


def _print_header_and_rows(columns: Sequence[_ListingColumn], width: int) -> int:
    """Print the header and the rows. Return the number of truncated rows."""
    while line_width([column.width for column in columns]) > width:
        shrinkable = [column for column in columns if column.width > column.minimum_width]
        min(shrinkable, key=_ListingColumn.narrowing_cost).width -= 1
    widths = [column.width for column in columns]
    print_header(align_row_lines([[column.name] for column in columns], widths), line_width(widths))
    lines, truncated_rows = [], 0
    for row in zip(*(column.cells for column in columns), strict=True):
        wrapped_cells, is_truncated = [], False
        for cell, column in zip(row, columns, strict=True):
            cell_lines, is_complete = wrap_and_truncate_cell(cell, column.width, column.lines_max)
            wrapped_cells.append(cell_lines)
            is_truncated |= not is_complete
        truncated_rows += is_truncated
        lines += align_row_lines(wrapped_cells, widths)
    write_lines(lines)
    return truncated_rows


def wrap_and_truncate_cell(text: str, width: int, lines_max: int = CELL_LINES_MAX) -> tuple[list[str], bool]:
    """Wrap text into at most `lines_max` lines of `width` columns. Also return whether all of it fits."""
    lines = wrap_cell(text, width)
    if len(lines) <= lines_max:
        return lines, True
    rest = text
    for line in lines[: lines_max - 1]:
        rest = rest.lstrip().removeprefix(line.lstrip())
    return [*lines[: lines_max - 1], truncate_to_width(rest.lstrip(), width)], False


def _print_truncation_notice(hidden: Sequence[str], truncated_rows: int) -> None:
    omissions = [f"not shown: {', '.join(hidden)}"] if hidden else []
    if truncated_rows:
        omissions.append(f"{format_count(truncated_rows, 'row')} truncated")
    if omissions:
        echo(f"({'; '.join(omissions)}; pipe to `less -S` to see all)")
