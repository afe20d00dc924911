"""Warn about columns that name a part of the term, such as `FIRST-HALF`, whose dates the list does not give."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Collection, Sequence
from typing import Final

from nodes.imports.files.diagnostics import Diagnostics
from nodes.imports.files.tables import Row
from nodes.imports.request_rows import NOTE
from nodes.imports.tables.cells import words_in
from nodes.imports.tables.columns import IGNORED, cell_at, truncate_for_message
from nodes.imports.tables.table_detection import DetectedTable

_TITLE: Final = re.compile(
    r"ptrm|pot|part (?:of )?term(?: code)?|(?:term|semester) (?:part|half|length|session)|sub ?term|session code|"
    r"parte (?:del? )?(?:periodo|semestre)|bimestre"
)
_ORDINAL: Final = r"(?:first|second|third|last|1st|2nd|3rd|primer[ao]?|primeir[ao]|segund[ao]|erste|zweite)"
_LENGTH: Final = r"(?:\d\d?|four|five|six|seven|eight|ten) ?(?:weeks?|wks?|semanas)"
_PART: Final = re.compile(
    rf"\b{_ORDINAL} ?(?:half|mitad|metade|halfte|bimestre|{_LENGTH})\b(?! hour)|\bhalf (?:term|semester|[12])\b|"
    rf"\b{_LENGTH} (?:session|[12]|ii?)\b|^\d\d?w[12]$"
)
_WHOLE_TERM: Final = re.compile(r"\b(?:full|whole|regular|complet[oa])\b")
_CELL_CHARS_MAX: Final = 40
"""A longer text is a title or a description, which may mention a half of something else."""


def warn_of_term_parts(table: DetectedTable, weekly_rows: Sequence[Row], notes: Diagnostics) -> None:
    """Add a warning for the rows that are booked for every week although they seem to name a part of the term."""
    for index in table.column_indexes(IGNORED):
        if table.extra_fields.get(index, NOTE) == NOTE and (parts := _term_part_cells(table, index)):
            rows = [row for row in weekly_rows if cell_at(row, index) in parts]
            if rows:
                notes.add("term_part", table.title(index), truncate_for_message(cell_at(rows[0], index)), rows=rows)


def _term_part_cells(table: DetectedTable, index: int) -> Collection[str]:
    """Return the cells of a column that seem to name a part of the term."""
    words = {cell: " ".join(words_in(cell)) for cell in table.distinct_cells(index) if len(cell) <= _CELL_CHARS_MAX}
    parts = {cell for cell in words if _PART.search(words[cell])}
    if words and _TITLE.fullmatch(" ".join(words_in(table.columns[index].title))):
        whole_term = {cell for cell in words if _WHOLE_TERM.search(words[cell])}
        if not whole_term:  # each university has its own codes, but most sections last the whole term
            whole_term = {Counter(cell_at(row, index) for row in table.rows).most_common(1)[0][0]}
        parts |= words.keys() - whole_term
    return parts
