"""Print rows of text cells as a grid: at full width for a pipe, or wrapped to fit a terminal."""

import sys
from collections.abc import Iterable, Sequence
from itertools import chain, zip_longest
from operator import itemgetter
from typing import Final

import click

from ops.commands.terminal.wrapping import display_width, echo, pad_to_width, wrap_cell

Cells = Sequence[Sequence[str]]

GAP: Final = 2
WORD_WIDTH_MAX: Final = 24
"""Addresses, dates and most names fit into this width. Longer cells are wrapped first, and longer words are split."""


def print_unwrapped_grid(columns: Sequence[str], cells: Cells) -> None:
    """Print every cell in full, one row per line."""
    widths = natural_column_widths(columns, cells)
    total = sum(widths) + 3 * len(columns) + 1

    def format_row(row: Sequence[str]) -> str:
        text = "   ".join(map(str.ljust, row, widths))
        if not text.isascii():  # then a character may take more or less than one column
            text = "   ".join(map(pad_to_width, row, widths))
        return f"  {text}  "

    lines = map(format_row, chain((columns,), cells))
    edge = " " * total
    write_lines(chain((edge, next(lines), f" {horizontal_rule(total - 2)} "), lines, (edge,)))


def print_wrapped_grid(columns: Sequence[str], cells: Cells, width: int) -> None:
    """Print every cell in full within `width` columns, wrapping the widest columns if necessary."""
    widths = natural_column_widths(columns, cells)
    minimums = [longest_word_width(column) for column in zip(columns, *cells, strict=True)]
    is_long = [natural > WORD_WIDTH_MAX for natural in widths]
    comfortable = [minimums[index] if is_long[index] else natural for index, natural in enumerate(widths)]
    gap = GAP if line_width(comfortable) <= width else 1
    if line_width(minimums, gap) > width:
        print_rows_as_blocks(columns, cells)
        return
    while line_width(widths, gap) > width:
        shrinkable = [index for index, minimum in enumerate(minimums) if widths[index] > minimum]
        widths[max(shrinkable, key=lambda index: (is_long[index], widths[index]))] -= 1

    def wrap_row(row: Sequence[str]) -> list[str]:
        return align_row_lines(map(wrap_cell, row, widths), widths, gap)

    print_header(wrap_row(columns), line_width(widths, gap))
    write_lines(chain.from_iterable(map(wrap_row, cells)))


def align_row_lines(wrapped_cells: Iterable[Sequence[str]], widths: Sequence[int], gap: int = GAP) -> list[str]:
    """Return the lines of one row, given the lines of each of its cells."""
    lines = zip_longest(*wrapped_cells, fillvalue="")
    return [(" " * gap).join(map(pad_to_width, line, widths)).rstrip() for line in lines]


def longest_word_width(cells: Iterable[str]) -> int:
    """Return the width that a column needs to wrap only between words, up to WORD_WIDTH_MAX."""
    longest = max((display_width(word) for cell in set(cells) for word in cell.split()), default=1)
    return min(longest, WORD_WIDTH_MAX)


def print_rows_as_blocks(columns: Sequence[str], cells: Cells) -> None:
    """Print each row as a block with one line per column, for a terminal that is too narrow for a grid."""
    width = max(map(display_width, columns))
    for row in cells:
        click.echo()
        for column, cell in zip(columns, row, strict=True):
            echo(f"{pad_to_width(column, width)}  {cell}")


def print_header(lines: Iterable[str], width: int) -> None:
    write_lines((*(click.style(line, bold=True) for line in lines), horizontal_rule(width)))


def natural_column_widths(columns: Sequence[str], cells: Cells) -> list[int]:
    """Return the width of the widest cell or header in each column."""
    widths = []
    for index, name in enumerate(columns):
        texts = {name, *map(itemgetter(index), cells)}
        widths.append(max(map(len if all(map(str.isascii, texts)) else display_width, texts)))
    return widths


def line_width(widths: Sequence[int], gap: int = GAP) -> int:
    return sum(widths) + gap * (len(widths) - 1)


def horizontal_rule(width: int) -> str:
    is_unicode = sys.stdout.encoding.lower().startswith("utf")
    return ("\N{BOX DRAWINGS LIGHT HORIZONTAL}" if is_unicode else "-") * width


def write_lines(lines: Iterable[str]) -> None:
    sys.stdout.writelines(f"{line}\n" for line in lines)
    sys.stdout.flush()
