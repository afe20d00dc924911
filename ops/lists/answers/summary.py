"""The table of a file's columns, with the values that an import ignores, takes as marks, or cannot read."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from itertools import islice
from typing import Final, NamedTuple

from ops.diagnostic import Diagnostic
from ops.lists.answers.meanings import COLUMN_RANGE, NOTHING, OTHER_VALUES, UNDECIDED, AppliedMeanings
from ops.lists.files.diagnostics import UNUSED_COLUMN_WARNINGS
from ops.lists.files.tables import DecodedFile
from ops.lists.request_rows import CODE, CRN, GROUP, NOTE, PROGRAM, SKIP_FLAG, STATUS, WEEKDAYS
from ops.lists.tables.cells import value_key
from ops.lists.tables.columns import BUILDING, FROM, HOURS, IGNORED, LABELS, ROOM, TYPE
from ops.lists.tables.table_detection import DetectedTable
from ops.times.time_parser import mentions_time
from ops.words import words_in

UNCLEAR, ANSWERED, MARKS, TYPES, UNUSED = "unclear", "defined", "marks", "types", "unused"
"""Why a column's values are shown."""

SHOWN_MAX: Final = 12
_CATEGORIES_MAX: Final = 24
SAMPLES: Final = 3
LISTED_MAX: Final = 200
"""The number of a column's values that a user can ask to see."""

# A column's priority in a preview, the most urgent first.
_UNCLEAR, _NOTED, _INTERPRETED, _TITLED_CATEGORIES, _CATEGORIES, _USED, _OTHER = range(7)


class CountedValue(NamedTuple):
    text: str
    cell_count: int
    meaning: str
    is_unclear: bool


class ColumnValues(NamedTuple):
    """The first of a column's `distinct_count` values, and the meaning of `*` if it has one."""

    name: str
    status: str
    values: Sequence[CountedValue]
    distinct_count: int
    other_meaning: str

    @property
    def shown_values(self) -> Sequence[CountedValue]:
        """The values that a summary lists. For an unused column with many values, the samples suffice."""
        return () if self.distinct_count > _CATEGORIES_MAX and self.status == UNUSED else self.values[:SHOWN_MAX]


class ColumnSummary(NamedTuple):
    """A row of the table of columns.

    note: Why an unused column may matter.
    needs_choice: Whether the column cannot be read until the user chooses its role, even if it is `role`.
    is_doubtful: Whether some rows have two readings until the user chooses its role.
    """

    name: str
    role: str
    samples: Sequence[str]
    values: ColumnValues | None
    note: Diagnostic | None
    priority: int
    needs_choice: bool = False
    is_doubtful: bool = False

    @property
    def may_matter(self) -> bool:
        """Whether an answer about the column could change a booking or name its instructors."""
        return self.priority < _USED


class ColumnTable(NamedTuple):
    """A file's columns, all its sheets, and those of them that were read."""

    columns: Sequence[ColumnSummary] = ()
    sheets: Sequence[str] = ()
    selected_sheets: Sequence[str] = ()

    @staticmethod
    def of(columns: Sequence[ColumnSummary], source: DecodedFile, selected_sheets: Sequence[str]) -> ColumnTable:
        return ColumnTable(columns, [table.sheet for table in source.tables if table.sheet], selected_sheets)

    @property
    def by_priority(self) -> list[ColumnSummary]:
        return sorted(self.columns, key=lambda column: column.priority)


def summarize_columns(
    table: DetectedTable,
    relevant_words: Collection[str],
    notes: Iterable[Diagnostic] = (),
    errors: Iterable[Diagnostic] = (),
    unknown_rooms: Collection[str] = (),
    doubts: Mapping[int, Diagnostic] = frozendict(),
) -> list[ColumnSummary]:
    """Summarize each column. An unused one comes earlier in a preview if its title has one of `relevant_words`.

    `doubts` say, by index, why the user must choose a column's role.
    """
    meanings = table.meanings
    assert meanings is not None
    quoted = {value_key(value.strip("'")) for error in errors for value in error.values}
    note_by_title = {
        title: note
        for note in notes
        if note.code in UNUSED_COLUMN_WARNINGS or note.code in ("unused_addresses", "compact_start")
        for title in (note.values[0], *note.values[0].split(", "))
    }
    groups: dict[int, Sequence[int]] = {index: [index] for index in range(len(table.columns))}
    weekdays = table.column_indexes(*WEEKDAYS)
    if weekdays and weekdays[-1] - weekdays[0] == len(weekdays) - 1:
        groups |= dict.fromkeys(weekdays, ()) | {weekdays[0]: weekdays}
    summaries = []
    for index, column in enumerate(table.all_columns):
        values = _count_values(table, meanings, groups[index], quoted, unknown_rooms) if groups[index] else None
        note = note_by_title.get(table.title(index)) or doubts.get(index)
        if index in doubts or (values is not None and values.status == UNCLEAR):
            priority = _UNCLEAR
        elif note is not None:
            priority = _NOTED
        elif values is not None and values.status != UNUSED:
            priority = _INTERPRETED
        elif values is not None and index not in table.chosen_indexes and _are_categories(values):
            is_titled = any(word in relevant_words for word in words_in(column.title))
            priority = _TITLED_CATEGORIES if is_titled else _CATEGORIES
        else:
            priority = _OTHER if column.field == IGNORED else _USED
        samples = list(islice(table.distinct_cells(index), SAMPLES))
        needs_choice = column.field == FROM and note is not None and note.code == "compact_start"
        summary = ColumnSummary(table.names[index], column.role, samples, values, note, priority, needs_choice)
        summaries.append(summary._replace(is_doubtful=index in doubts))
    return summaries


def _are_categories(column: ColumnValues) -> bool:
    """Return whether a column sorts its rows into a few kinds, unlike ids and amounts such as fees or credits."""
    texts = [value.text for value in column.values if value.text]
    words = [text for text in texts if any(map(str.isalpha, text))]
    if len(texts) > SAMPLES:  # many values with numbers are amounts with their units or codes
        words = [text for text in words if not any(map(str.isdigit, text))]
    are_words = 2 * len(words) >= len(texts)
    return 1 < column.distinct_count <= _CATEGORIES_MAX and (are_words or set(texts) <= {"0", "1"})


def _count_values(
    table: DetectedTable,
    meanings: AppliedMeanings,
    indexes: Sequence[int],
    quoted: Collection[str],
    unknown_rooms: Collection[str],
) -> ColumnValues | None:
    """Count the values of a column, or of all weekdays as one. `quoted` are the values that errors name."""
    column = table.columns[indexes[0]]
    is_answered = not meanings.by_column.keys().isdisjoint(indexes)
    has_unknown_rooms = bool(unknown_rooms) and table.extra_fields.get(indexes[0]) == ROOM
    is_unused = has_unknown_rooms or (
        column.field == IGNORED
        and table.extra_fields.get(indexes[0], NOTE) in (NOTE, IGNORED, STATUS, SKIP_FLAG, BUILDING)
    )
    has_marks = column.field in WEEKDAYS or (column.field == LABELS and column.label is not None)
    may_be_unclear = bool(quoted) and column.field not in (IGNORED, PROGRAM, CODE, GROUP, CRN)
    if not (is_answered or is_unused or has_marks or may_be_unclear or column.field == TYPE):
        return None
    holds_times = column.field in WEEKDAYS and not table.column_indexes(HOURS, FROM)
    values: dict[tuple[str, str], CountedValue] = {}
    omitted_count = 0
    for index in indexes:
        counts = meanings.count_values([index]).most_common()
        if has_unknown_rooms and not is_answered:
            counts = [(text, count) for text, count in counts if text in unknown_rooms]
        if is_unused and not is_answered:  # a column of ids has a value for every row
            omitted_count = len(counts[LISTED_MAX:])
            counts = counts[:LISTED_MAX]
        for text, count in counts:
            key = value_key(text)
            meaning = meanings.meaning_of(index, text)
            is_unclear = meaning == UNDECIDED or (may_be_unclear and key in quoted)
            is_time = holds_times and mentions_time(text)
            is_understood = has_marks and (not text or is_time)
            if is_unclear or meaning != NOTHING or not is_understood:
                value = values.get((key, meaning), CountedValue(text, 0, meaning, is_unclear))
                values[key, meaning] = value._replace(cell_count=value.cell_count + count)
    if any(value.is_unclear for value in values.values()):
        status = UNCLEAR
    elif is_answered:
        status = ANSWERED
    elif has_marks and values:
        status = MARKS
    elif column.field == TYPE:
        status = TYPES
    elif is_unused and any(value.text for value in values.values()):
        status = UNUSED
    else:
        return None
    other_meaning = meanings.by_column.get(indexes[0], {}).get(OTHER_VALUES, UNDECIDED)

    def sort_key(value: CountedValue) -> tuple[bool, bool, bool, int]:
        # Among marks, a remark must not be hidden behind dozens of room numbers.
        is_numbered = has_marks and any(map(str.isdigit, value.text))
        return is_numbered, not value.is_unclear, value.meaning in (NOTHING, other_meaning), -value.cell_count

    name = COLUMN_RANGE.join(table.names[index] for index in sorted({indexes[0], indexes[-1]}))
    listed = sorted(values.values(), key=sort_key)[:LISTED_MAX]
    return ColumnValues(name, status, listed, len(values) + omitted_count, other_meaning)
