"""Apply the meanings of values to the rows of a table."""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace

from es.text_cache import text_cache
from ops.diagnostic import Diagnostic
from ops.lists.answers.meanings import (
    CLASSROOM,
    COLUMN_RANGE,
    LAB,
    NOTHING,
    OTHER_VALUES,
    SKIP,
    TEXT,
    UNDECIDED,
    WEEKS,
    ValueMeaning,
)
from ops.lists.files.diagnostics import Diagnostics, InvalidImportFile
from ops.lists.files.tables import Row, RowMeaning
from ops.lists.request_rows import CLASSROOMS, DATES, LABS, WEEKDAYS
from ops.lists.request_rows import WEEKS as WEEKS_FIELD
from ops.lists.tables.cells import means_no, value_key
from ops.lists.tables.columns import DAYS, FROM, HOURS, cell_at, collapse_whitespace, truncate_for_message
from ops.lists.tables.table_detection import DetectedTable
from ops.times.time_parser import WORD, words_after_times
from ops.times.week_parser import parse_weeks
from ops.times.weekdays import TimeParseError


class ColumnMeanings:
    """The meanings in force for a table. Raises `InvalidImportFile` if one of `given` names a column that it lacks.

    `by_column` has them by column index and `value_key`, and `notes` has the given values that no row has.
    """

    def __init__(self, table: DetectedTable, given: Sequence[ValueMeaning], kept: Sequence[ValueMeaning]) -> None:
        self._table = table
        self.names = table.names
        self._indexes = {value_key(name): index for index, name in enumerate(self.names)}
        self.by_column: dict[int, dict[str, str]] = {}
        self.notes: list[Diagnostic] = []
        for column, value, meaning in kept:
            for index in self._find_columns(column):
                self.by_column.setdefault(index, {})[value] = meaning
        kept_columns = set(self.by_column)
        for answer in sorted(given, key=lambda answer: answer.value != OTHER_VALUES):
            self._add(answer)
        for index, meanings in list(self.by_column.items()):
            if set(meanings.values()) == {NOTHING}:
                del self.by_column[index]
            elif index not in kept_columns and OTHER_VALUES not in meanings:
                # Record the other values too, so that the next import can recognize a new one.
                for value in filter(None, self.count_values([index])):
                    meanings.setdefault(value_key(value), NOTHING)

    def _find_columns(self, name: str) -> Sequence[int]:
        """Return the column with this name, or the columns of a range such as `Monday..Friday`."""
        ends = [name] if value_key(name) in self._indexes else name.rsplit(COLUMN_RANGE, 1)
        first = self._indexes.get(value_key(ends[0]))
        last = self._indexes.get(value_key(ends[-1]))
        return () if first is None or last is None else range(first, last + 1)

    def _add(self, answer: ValueMeaning) -> None:
        indexes = self._find_columns(answer.column)
        key = value_key(answer.value)
        if not indexes:
            raise InvalidImportFile(Diagnostic("absent_column", (answer.column, ", ".join(self.names))))
        for index in indexes:
            meanings = self.by_column.get(index, {})
            if key == OTHER_VALUES:
                meanings = {value: meaning for value, meaning in meanings.items() if meaning != NOTHING}
            self.by_column[index] = meanings | {key: answer.meaning}
        values = self.count_values(indexes)
        if key != OTHER_VALUES and key not in map(value_key, values):
            examples = truncate_for_message(", ".join(filter(None, values)))
            self.notes.append(Diagnostic("absent_value", (answer.column, repr(answer.value), examples)))

    def all(self) -> Iterator[ValueMeaning]:
        for index, meanings in sorted(self.by_column.items()):
            for value, meaning in sorted(meanings.items()):
                yield ValueMeaning(self.names[index], value, meaning)

    def meaning_of(self, index: int, value: str) -> str:
        if (meanings := self.by_column.get(index)) is None:
            return NOTHING
        return meanings.get(value_key(value), meanings.get(OTHER_VALUES, UNDECIDED) if value else NOTHING)

    def values_in(self, index: int, cell: str) -> Sequence[str]:
        """Return a cell's values. Days and times occur in many combinations, so there each word is a value."""
        field = self._table.columns[index].field
        words: Sequence[str] = ()
        if field in (DAYS, HOURS):
            words = WORD.findall(cell)
        elif field in WEEKDAYS and not self._table.column_indexes(HOURS, FROM):
            words = words_after_times(cell)
        if words and value_key(cell) not in self.by_column.get(index, ()):
            return list(dict.fromkeys(words))
        return [cell]

    def count_values(self, indexes: Sequence[int]) -> Counter[str]:
        """Count the cells of some columns that have each value, as the file has them."""
        counts = Counter[str]()
        rows = [row for row in self._table.rows if not row.is_hidden]
        for index in indexes:
            cells = Counter([row.cells[index] if index < len(row.cells) else "" for row in rows])
            for cell, count in cells.items():
                for value in self.values_in(index, collapse_whitespace(cell)):
                    counts[value] = counts.get(value, 0) + count
        return counts

    def apply(self, row: Row) -> Row:
        """Return a row with its texts replaced and its other meanings attached."""
        cells = [*row.cells, *[""] * (len(self.names) - len(row.cells))]
        result = RowMeaning()
        for index in self.by_column:
            cell = cell_at(row, index)
            texts = {}
            for value in self.values_in(index, cell):
                kind, _, argument = self.meaning_of(index, value).partition(":")
                if kind == SKIP:
                    result = result._replace(skipped_by=(self.names[index], truncate_for_message(value)))
                elif kind == UNDECIDED:
                    result = result._replace(new_value=(self.names[index], truncate_for_message(value)))
                elif kind == LAB:
                    result = result._replace(needs_lab=True)
                elif kind == CLASSROOM:
                    result = result._replace(is_classroom=True)
                elif kind == WEEKS:
                    result = result._replace(week_limits=(*result.week_limits, _parse_week_limit(argument)))
                elif kind == TEXT:
                    texts[value] = argument
                # The parsers of these columns would reject a word such as `odd`, which now has its meaning.
                if kind in (LAB, WEEKS) and self._table.columns[index].field in (WEEKS_FIELD, DATES, LABS, CLASSROOMS):
                    texts[value] = "" if kind == WEEKS or value.isalpha() else value
            if texts:
                cells[index] = _replace_values(cell, texts)
                result = result._replace(replaced_cells=(*result.replaced_cells, (index, cell)))
        if not any(result):
            return row
        cell_types = {index: tag for index, tag in row.cell_types.items() if index not in dict(result.replaced_cells)}
        return row._replace(cells=cells, cell_types=cell_types, meaning=result)


def _replace_values(cell: str, texts: dict[str, str]) -> str:
    return texts[cell] if cell in texts else WORD.sub(lambda word: texts.get(word[0], word[0]), cell)


@text_cache
def _parse_week_limit(text: str) -> int:
    try:
        return parse_weeks(text)
    except TimeParseError as error:
        raise InvalidImportFile(error.diagnostic) from None


def with_meanings(
    table: DetectedTable, given: Sequence[ValueMeaning], kept: Sequence[ValueMeaning] = ()
) -> DetectedTable:
    """Apply the meanings. This precedes the detection of columns by their cells, which a new text can change."""
    meanings = ColumnMeanings(table, given, kept)
    rows = list(map(meanings.apply, table.rows)) if meanings.by_column else table.rows
    return replace(table, rows=rows, notes=[*table.notes, *meanings.notes], meanings=meanings)


def without_skipped_rows(table: DetectedTable) -> DetectedTable:
    """Remove the rows that a meaning skips, or leaves without a day."""
    notes = Diagnostics(table.notes)
    rows = []
    weekdays = table.column_indexes(*WEEKDAYS)
    for row in table.rows:
        cause = row.meaning.skipped_by
        for index, cell in row.meaning.replaced_cells:
            if index in weekdays and all(means_no(cell_at(row, day)) for day in weekdays):
                cause = table.title(index), truncate_for_message(cell)
        if cause:
            notes.add("skipped_value", *cause, rows=[row])
        else:
            rows.append(row)
    if table.rows and not rows:
        raise InvalidImportFile(Diagnostic("all_skipped"))
    return table if len(rows) == len(table.rows) else replace(table, rows=rows, notes=notes.all())
