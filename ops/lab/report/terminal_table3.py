"""Lay out Table 3 for a terminal. Its row labels are whole sentences, so they wrap beside the figures."""

import textwrap
from collections.abc import Sequence
from itertools import batched, zip_longest
from typing import Final

from ops.lab.report.tables import ReportTable

LABEL_WIDTH_MIN: Final = 24
GAP: Final = "  "


def format_latency_table(table: ReportTable, width: int) -> list[str]:
    """Return the table's lines. If the workloads do not fit side by side, they are split over several tables."""
    labels = [table.labels[0], *(row[0] for row in table.rows)]
    columns = []
    for index in range(1, len(table.labels)):
        columns.append([_split_cell_into_lines(row[index]) for row in (table.labels, *table.rows)])
    column_width = max(len(line) for column in columns for cell in column for line in cell)
    per_table = len(columns)
    while per_table > 1 and per_table * (column_width + len(GAP)) > width - LABEL_WIDTH_MIN:
        per_table = (per_table + 1) // 2  # halving keeps each messaging pattern's workloads together
    label_width = max(width - per_table * (column_width + len(GAP)), LABEL_WIDTH_MIN)
    label_width = min(label_width, max(map(len, labels)))

    lines = []
    for table_columns in batched(columns, per_table):
        rows = zip(labels, *table_columns, strict=True)
        heading, *body = (_format_row_lines(label, cells, label_width, column_width) for label, *cells in rows)
        lines += ["", *heading, "─" * len(heading[0])]
        for row in body:
            lines += row
    return lines


def _split_cell_into_lines(cell: str) -> list[str]:
    """Make a cell narrow: put a total in parentheses on its own line, and remove the spaces around slashes."""
    return cell.replace(" / ", "/").replace(" (", "\n(").splitlines()


def _format_row_lines(label: str, cells: Sequence[Sequence[str]], label_width: int, column_width: int) -> list[str]:
    label_lines = textwrap.wrap(label, label_width, subsequent_indent="  ")
    lines = []
    for text, *figures in zip_longest(label_lines, *cells, fillvalue=""):
        line = text.ljust(label_width) + "".join(GAP + figure.rjust(column_width) for figure in figures)
        lines.append(line.rstrip())
    return lines
