"""Turn the rows of a table into records: normalize numbers, join merged rows and recognize totals."""

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Final

from ops.lists.files.tables import Row
from ops.lists.tables.cells import parse_whole_number
from ops.lists.tables.columns import DAYS, FACULTY, FROM, HOURS, LABELS, SEATS, UNTIL, Column, cell_at, column_cells
from ops.words import word_set, words_in

_ZERO_DECIMAL: Final = re.compile(r"\d+\.0")
_THOUSANDS: Final = re.compile(r"[1-9]\d?([,.' \u2019])\d{3}")
_DECIMAL: Final = re.compile(r"\d+[.,]\d+")
_VALUE_FIELDS: Final = (SEATS, FACULTY, DAYS, "classrooms", "labs", "weeks", "dates")
"""Fields whose numbers are values rather than names, so that their number format is irrelevant."""

_TOTALS: Final = word_set(
    "total totals totales totais totale totali totaux subtotal subtotals subtotales subtotale "
    "summe gesamt gesamtsumme gesamtergebnis zwischensumme insgesamt totaal totalt razem celkem ukupno osszesen toplam"
)
_SUMS: Final = word_set("sum suma soma somma")
"""Words for a total that may also be the name of a building."""

_TOTAL_MODIFIERS: Final = word_set("grand gran general geral generale complessivo sub sous")


def with_normalized_numbers(rows: Sequence[Row], columns: Sequence[Column]) -> Sequence[Row]:
    """Return the rows with names as a spreadsheet displays them, and with plain integers as seat counts."""
    for index, column in enumerate(columns):
        if column.field == SEATS:
            rows = _strip_thousands_separators(rows, index)
    return [_with_displayed_text(row, columns) if row.displayed_texts else row for row in rows]


def strip_zero_decimals(rows: Sequence[Row]) -> Sequence[Row]:
    """Strip `.0` from integer columns: some programs write `101.0` if any cell of the column is empty."""
    width = max((len(row.cells) for row in rows), default=0)
    float_columns = {index for index in range(width) if _has_only_zero_decimals(rows, index)}
    if not float_columns:
        return rows
    stripped_rows = []
    for row in rows:
        cells = [cell.strip()[:-2] if index in float_columns else cell for index, cell in enumerate(row.cells)]
        stripped_rows.append(row._replace(cells=cells))
    return stripped_rows


def _has_only_zero_decimals(rows: Sequence[Row], index: int) -> bool:
    if not any(column_cells(rows, index)):
        return False
    return all(_ZERO_DECIMAL.fullmatch(cell) for cell in column_cells(rows, index) if cell)


def with_replaced_cells(rows: Sequence[Row], index: int, replacements: Mapping[str, str]) -> list[Row]:
    """Return the rows with some texts of a column replaced."""
    new_rows = []
    for row in rows:
        text = replacements.get(cell_at(row, index))
        new_rows.append(row if text is None else with_cell(row, index, text))
    return new_rows


def _strip_thousands_separators(rows: Sequence[Row], index: int) -> Sequence[Row]:
    """Rewrite `1,200` and `1.200` as `1200`, unless the column suggests that they are decimals.

    It does if it has other decimals, or only numbers such as `5.000` and `40.000`.
    """
    texts = {cell_at(row, index) for row in rows if index not in row.displayed_texts}
    cells = {text for text in texts if text[:1].isdigit()}
    grouped = set(filter(_THOUSANDS.fullmatch, cells))
    has_decimals = any(_DECIMAL.fullmatch(cell) and parse_whole_number(cell) is None for cell in cells - grouped)
    is_padded = all(cell.endswith((".000", ",000")) for cell in cells) and cells != {"1,000"}
    if not grouped or has_decimals or is_padded:
        return rows
    return with_replaced_cells(rows, index, {cell: re.sub(r"\D", "", cell) for cell in grouped})


def _with_displayed_text(row: Row, columns: Sequence[Column]) -> Row:
    cells = list(row.cells)
    for index, text in row.displayed_texts.items():
        if index >= len(columns):
            continue
        _, field, label = columns[index]
        if field in (HOURS, FROM, UNTIL) or field.endswith("day"):
            is_name = "." in cells[index]  # 8.30 is a time, but 0.00 must remain the mark for "no"
        else:
            is_name = label is None if field == LABELS else field not in _VALUE_FIELDS
        if is_name:
            cells[index] = text
    return row._replace(cells=cells)


def with_cell(row: Row, index: int, text: str) -> Row:
    """Return a copy of the row with one cell replaced."""
    return row._replace(cells=[*row.cells[:index], text, *row.cells[index + 1 :]])


def join_merged_rows(
    rows: Sequence[Row], *, used: Collection[int], names: Collection[int], identifying: Collection[int]
) -> Iterator[Row]:
    """Join each row that only continues the row above, as in a printed timetable with two lines per course.

    A row continues another if all its `used` cells are merged with it. Its cells in the `names` columns may also be
    its own, provided that one of the `identifying` columns is merged; their text is then appended.
    """
    current: Row | None = None
    for row in rows:
        if current is not None and row.merged_columns and _is_merged_with(row, current):
            unmerged = [index for index in used if index not in row.merged_columns and cell_at(row, index)]
            is_identified = any(index in identifying and cell_at(row, index) for index in row.merged_columns)
            if not unmerged or (is_identified and all(index in names for index in unmerged)):
                for index in unmerged:
                    current = with_cell(current, index, f"{cell_at(current, index)} {cell_at(row, index)}".strip())
                marks = {index: cell_mark for index, cell_mark in row.cell_types.items() if index in unmerged} | dict(
                    current.cell_types
                )
                current = current._replace(cell_types=marks, continuation_lines=(*current.continuation_lines, row.line))
                continue
        if current is not None:
            yield current
        current = row
    if current is not None:
        yield current


def _is_merged_with(row: Row, previous_row: Row) -> bool:
    """Return whether `previous_row` has the row's merged cells. It may not if the rows between them are hidden."""
    return row.sheet == previous_row.sheet and all(
        cell_at(row, index) == cell_at(previous_row, index) for index in row.merged_columns
    )


def is_total_label(name: str, *, strict: bool = False) -> bool:
    """Return whether a name only says "total", as `Total:`, `Grand total` and `Total general` do.

    With `strict`, words that may be proper names do not count.
    """
    words = set(words_in(name))
    totals = _TOTALS if strict else _TOTALS | _SUMS
    return bool(words & totals) and words <= totals | _TOTAL_MODIFIERS


def total_row_subject(name: str) -> str | None:
    """Return the other words of a name that begins or ends with "total", or None if it does neither.

    Such a name may label a subtotal (`Engineering Total`) or be a course (`Total Quality Management`).
    """
    words = words_in(name)
    totals = _TOTALS | _SUMS
    if totals.isdisjoint(words[:1] + words[-1:]):
        return None
    return " ".join(word for word in words if word not in totals)
