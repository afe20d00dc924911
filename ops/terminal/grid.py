"""Print rows of text cells as a grid: at full width for a pipe, or wrapped to fit a terminal."""

from __future__ import annotations

import sys
from collections.abc import Iterable, Sequence
from itertools import chain, zip_longest
from operator import itemgetter
from typing import Final

import click

from ops.terminal.wrapping import echo, padded, width_of, wrapped_cell

Cells = Sequence[Sequence[str]]

GAP: Final = 2
WORD_WIDTH_MAX: Final = 24
"""Addresses, dates and most names fit into this width. Longer cells are wrapped first, and longer words are split."""


def print_unlimited(columns: Sequence[str], cells: Cells) -> None:
    """Print every cell in full, one row per line."""
    widths = natural_widths(columns, cells)
    total = sum(widths) + 3 * len(columns) + 1

    def line_of(row: Sequence[str]) -> str:
        text = "   ".join(map(str.ljust, row, widths))
        if not text.isascii():  # then a character may take more or less than one column
            text = "   ".join(map(padded, row, widths))
        return f"  {text}  "

    lines = map(line_of, chain((columns,), cells))
    edge = " " * total
    write_lines(chain((edge, next(lines), f" {rule(total - 2)} "), lines, (edge,)))


def print_wrapped(columns: Sequence[str], cells: Cells, width: int) -> None:
    """Print every cell in full within `width` columns, wrapping the widest columns if necessary."""
    widths = natural_widths(columns, cells)
    minimums = [longest_word_width(column) for column in zip(columns, *cells, strict=True)]
    is_long = [natural > WORD_WIDTH_MAX for natural in widths]
    comfortable = [minimums[index] if is_long[index] else natural for index, natural in enumerate(widths)]
    gap = GAP if line_width(comfortable) <= width else 1
    if line_width(minimums, gap) > width:
        print_records(columns, cells)
        return
    while line_width(widths, gap) > width:
        shrinkable = [index for index, minimum in enumerate(minimums) if widths[index] > minimum]
        widths[max(shrinkable, key=lambda index: (is_long[index], widths[index]))] -= 1

    def lines_of(row: Sequence[str]) -> list[str]:
        return aligned_lines(map(wrapped_cell, row, widths), widths, gap)

    print_header(lines_of(columns), line_width(widths, gap))
    write_lines(chain.from_iterable(map(lines_of, cells)))


def aligned_lines(wrapped_cells: Iterable[Sequence[str]], widths: Sequence[int], gap: int = GAP) -> list[str]:
    """Return the lines of one row, given the lines of each of its cells."""
    lines = zip_longest(*wrapped_cells, fillvalue="")
    return [(" " * gap).join(map(padded, line, widths)).rstrip() for line in lines]


def longest_word_width(cells: Iterable[str]) -> int:
    """Return the width that a column needs to wrap only between words, up to WORD_WIDTH_MAX."""
    longest = max((width_of(word) for cell in set(cells) for word in cell.split()), default=1)
    return min(longest, WORD_WIDTH_MAX)


def print_records(columns: Sequence[str], cells: Cells) -> None:
    """Print each row as a block with one line per column, for a terminal that is too narrow for a grid."""
    width = max(map(width_of, columns))
    for row in cells:
        click.echo()
        for column, cell in zip(columns, row, strict=True):
            echo(f"{padded(column, width)}  {cell}")


def print_header(lines: Iterable[str], width: int) -> None:
    write_lines((*(click.style(line, bold=True) for line in lines), rule(width)))


def natural_widths(columns: Sequence[str], cells: Cells) -> list[int]:
    """Return the width of the widest cell or header in each column."""
    widths = []
    for index, name in enumerate(columns):
        texts = {name, *map(itemgetter(index), cells)}
        widths.append(max(map(len if all(map(str.isascii, texts)) else width_of, texts)))
    return widths


def line_width(widths: Sequence[int], gap: int = GAP) -> int:
    return sum(widths) + gap * (len(widths) - 1)


def rule(width: int) -> str:
    is_unicode = sys.stdout.encoding.lower().startswith("utf")
    return ("\N{BOX DRAWINGS LIGHT HORIZONTAL}" if is_unicode else "-") * width


def write_lines(lines: Iterable[str]) -> None:
    sys.stdout.writelines(f"{line}\n" for line in lines)
    sys.stdout.flush()
