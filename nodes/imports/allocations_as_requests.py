"""Read the output of `aulario allocations` as requests, so that one term can be copied to the next."""

from __future__ import annotations

import re
from dataclasses import replace
from typing import Final

from nodes.imports.columns import cell_at
from nodes.imports.files.diagnostics import Diagnostics
from nodes.imports.request_rows import CLASSROOMS, LABS, WEEKS
from nodes.imports.row_cleanup import with_cell
from nodes.imports.table_detection import DetectedTable

_TITLES: Final = ("transaction_id", "classrooms", "labs", "mobile")


def replace_room_names_with_counts(table: DetectedTable) -> DetectedTable:
    """Replace the room names of an allocation export by their number. Other tables are returned unchanged."""
    indexes = {column.title: index for index, column in enumerate(table.columns)}
    if not indexes.keys() >= set(_TITLES):
        return table
    notes, rows = Diagnostics(table.notes), []
    for row in table.rows:
        cells = [cell_at(row, indexes[title]) for title in _TITLES[1:]]
        if "ended" in indexes and cell_at(row, indexes["ended"]):
            cells = ["", "", ""]
        classrooms, labs, mobile_count = counts = list(map(_count_rooms, cells))
        if any(count == 1 and " " in cell for count, cell in zip(counts, cells, strict=True)):
            notes.add("one_room", rows=[row])
        row = with_cell(row, indexes["classrooms"], str(classrooms))
        row = with_cell(row, indexes["labs"], str(labs + mobile_count))
        if "weeks" in indexes:
            row = with_cell(row, indexes["weeks"], re.sub(r"(?<=\d) (?=\d)", ",", cell_at(row, indexes["weeks"])))
        rows.append(row)
    table = replace(table, rows=rows, notes=notes.all())
    table = table.with_field(indexes["classrooms"], CLASSROOMS).with_field(indexes["labs"], LABS)
    has_weeks = "weeks" in indexes and any(cell_at(row, indexes["weeks"]) for row in rows)
    return table.with_field(indexes["weeks"], WEEKS) if has_weeks else table


def _count_rooms(cell: str) -> int:
    """Count the names in a cell, which are separated by semicolons if any has a space, and otherwise by spaces.

    Without semicolons, words count as separate rooms if they are numbered alike: `A101 B7`, but not `Lab 1`.
    """
    if ";" in cell:
        return cell.count(";") + 1
    shapes = {re.sub(r"[^\W\d]+", "a", re.sub(r"\d+", "9", word)).rstrip("a") for word in cell.split()}
    return len(cell.split()) if len(shapes) == 1 and "9" in min(shapes) else int(bool(cell))
