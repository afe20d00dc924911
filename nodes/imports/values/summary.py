"""Internal: count the values that an import ignores, takes as mere marks, or cannot read."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from typing import Final, NamedTuple

from nodes.imports.files.diagnostics import Diagnostic
from nodes.imports.request_rows import CODE, CRN, GROUP, NOTE, PROGRAM, WEEKDAYS
from nodes.imports.tables.columns import FROM, HOURS, IGNORED, LABELS, ROOM
from nodes.imports.tables.table_detection import DetectedTable
from nodes.imports.times.time_parser import mentions_time
from nodes.imports.values.column_meanings import value_key
from nodes.imports.values.meanings import COLUMN_RANGE, NOTHING, OTHER_VALUES, UNDECIDED, AppliedMeanings

UNCLEAR, ANSWERED, MARKS, UNUSED = _ROLES = "unclear", "defined", "marks", "unused"
"""Why a column is shown, the most urgent reason first."""

SHOWN_MAX: Final = 12
SAMPLES: Final = 3
LISTED_MAX: Final = 200
"""The number of a column's values that a user can ask to see."""


class CountedValue(NamedTuple):
    text: str
    cell_count: int
    meaning: str
    is_unclear: bool


class ColumnValues(NamedTuple):
    """The first of a column's `distinct_count` values, and the meaning of `*` if it has one."""

    name: str
    role: str
    values: Sequence[CountedValue]
    distinct_count: int
    other_meaning: str

    @property
    def shown_values(self) -> Sequence[CountedValue]:
        has_only_samples = self.distinct_count > SHOWN_MAX and self.role == UNUSED
        return self.values[: SAMPLES if has_only_samples else SHOWN_MAX]


def summarize_values(
    table: DetectedTable, errors: Iterable[Diagnostic], unknown_rooms: Collection[str]
) -> Sequence[ColumnValues]:
    """Return the columns whose values the user should see, the most urgent first."""
    meanings = table.meanings
    assert meanings is not None
    quoted = {value_key(value.strip("'")) for error in errors for value in error.values}
    weekdays = table.column_indexes(*WEEKDAYS)
    groups: list[Sequence[int]] = [[index] for index in range(len(meanings.names))]
    if weekdays and weekdays[-1] - weekdays[0] == len(weekdays) - 1:
        groups[weekdays[0] : weekdays[-1] + 1] = [weekdays]
    columns = filter(None, (_summarize_columns(table, meanings, indexes, quoted, unknown_rooms) for indexes in groups))
    return sorted(columns, key=lambda column: (_ROLES.index(column.role), column.distinct_count > SHOWN_MAX))


def _summarize_columns(
    table: DetectedTable,
    meanings: AppliedMeanings,
    indexes: Sequence[int],
    quoted: Collection[str],
    unknown_rooms: Collection[str],
) -> ColumnValues | None:
    """Summarize a column, or the columns of all weekdays as one. `quoted` are the values that errors name."""
    column = table.columns[indexes[0]]
    is_answered = not meanings.by_column.keys().isdisjoint(indexes)
    has_unknown_rooms = bool(unknown_rooms) and table.extra_fields.get(indexes[0]) == ROOM
    is_unused = has_unknown_rooms or (column.field == IGNORED and table.extra_fields.get(indexes[0], NOTE) == NOTE)
    has_marks = column.field in WEEKDAYS or (column.field == LABELS and column.label is not None)
    may_be_unclear = bool(quoted) and column.field not in (IGNORED, PROGRAM, CODE, GROUP, CRN)
    if not (is_answered or is_unused or has_marks or may_be_unclear):
        return None
    holds_times = column.field in WEEKDAYS and not table.column_indexes(HOURS, FROM)
    values: dict[tuple[str, str], CountedValue] = {}
    omitted_count = 0
    for index in indexes:
        counts = meanings.count_values([index]).most_common()
        if has_unknown_rooms and not is_answered:
            counts = [(text, count) for text, count in counts if text in unknown_rooms]
        if is_unused and not is_answered:  # a column of ids has a value for every row
            counts, omitted_count = counts[:LISTED_MAX], len(counts[LISTED_MAX:])
        for text, count in counts:
            key, meaning = value_key(text), meanings.meaning_of(index, text)
            is_unclear = meaning == UNDECIDED or (may_be_unclear and key in quoted)
            is_understood = has_marks and (not text or (holds_times and mentions_time(text)))
            if is_unclear or meaning != NOTHING or not is_understood:
                value = values.get((key, meaning), CountedValue(text, 0, meaning, is_unclear))
                values[key, meaning] = value._replace(cell_count=value.cell_count + count)
    if any(value.is_unclear for value in values.values()):
        role = UNCLEAR
    elif is_answered:
        role = ANSWERED
    elif has_marks and values:
        role = MARKS
    elif is_unused and len(values) > (0 if has_unknown_rooms else 1):
        role = UNUSED
    else:
        return None
    other_meaning = meanings.by_column.get(indexes[0], {}).get(OTHER_VALUES, UNDECIDED)

    def sort_key(value: CountedValue) -> tuple[bool, bool, bool, int]:
        # Among marks, a remark must not be hidden behind dozens of room numbers.
        is_numbered = has_marks and any(map(str.isdigit, value.text))
        return is_numbered, not value.is_unclear, value.meaning in (NOTHING, other_meaning), -value.cell_count

    name = COLUMN_RANGE.join(meanings.names[index] for index in sorted({indexes[0], indexes[-1]}))
    listed = sorted(values.values(), key=sort_key)[:LISTED_MAX]
    return ColumnValues(name, role, listed, len(values) + omitted_count, other_meaning)
