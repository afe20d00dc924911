"""Internal: match a list's columns with those of the earlier lists whose answers the log keeps."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from hashlib import sha256
from itertools import zip_longest
from typing import NamedTuple

from es.name_validation import clean_text
from ops.lists.files.tables import DecodedFile
from ops.lists.request_rows import SECTIONS
from ops.lists.tables.cells import value_key
from ops.lists.tables.columns import IGNORED, name_columns, truncate_for_message
from ops.lists.tables.table_detection import find_first_multi_cell_row, find_titles, select_tables, titles_of
from ops.lists.values.meanings import NOTHING, ValueMeaning
from projections.rooms.directory.events import ImportAnswersSaved

_ColumnId = tuple[str, int]
"""A column's title as a key, and the number of earlier columns with that title. Other columns do not affect it."""


class KeptAnswers(NamedTuple):
    """A record's answers, with the names that its columns have in the list that is being read.

    columns: The value of `--columns`, in a record without titles.
    roles: As in `find_table`. It has a key for each of the record's titles.
    """

    record: ImportAnswersSaved = ImportAnswersSaved("", ())
    columns: str = ""
    roles: dict[str, str] = {}  # noqa: RUF012 - never changed
    meanings: Sequence[ValueMeaning] = ()


class _TitledColumn(NamedTuple):
    title: str
    name: str


class ListHeader:
    """The columns of a list's selected sheets. `keys` are the `value_key` of their names, in file order."""

    def __init__(self, source: DecodedFile, sheets: Sequence[str]) -> None:
        tables, _ = select_tables(source, SECTIONS, sheets)
        headers = [find_titles(table, SECTIONS) for table in tables]
        self.has_titles = headers[0] is not None
        row = tables[0].rows[headers[0].row_index if headers[0] else find_first_multi_cell_row(tables[0].rows)]
        self.digest = sha256("\n".join(map(value_key, row.cells)).rstrip().encode()).hexdigest()[:32]
        self._columns: dict[_ColumnId, _TitledColumn] = {}
        for table, header in zip(tables, headers, strict=True):
            for column_id, column in _identify_columns(titles_of(table, header)).items():
                self._columns.setdefault(column_id, column)
        self._columns_by_key = {value_key(column.name): column for column in self._columns.values()}
        self.keys = list(self._columns_by_key)

    def similarity(self, record: ImportAnswersSaved) -> float:
        """Return how alike a record's titles are, or 0 if its answers are not for this list."""
        if not (record.titles and self.has_titles):
            return float(record.header == self.digest)
        stored = _identify_columns(record.titles)
        shared = stored.keys() & self._columns.keys()
        answered = {column for column, _, _ in record.meanings}
        # A list that has a column with meanings may have gained or lost any number of others.
        has_meanings = any(stored[column_id].name in answered for column_id in shared)
        if 2 * len(shared) <= (min if has_meanings else max)(len(stored), len(self._columns)):
            return 0
        return len(shared) / len(stored.keys() | self._columns.keys())

    def translate(self, record: ImportAnswersSaved) -> KeptAnswers:
        """Return a record's answers for this list. A column that the list lacks keeps its earlier name."""
        if not record.titles:
            return KeptAnswers(record, record.columns, {}, list(map(ValueMeaning._make, record.meanings)))
        new_names = {}
        for column_id, column in _identify_columns(record.titles).items():
            # Names such as `Time 5` contain a position, which another column may have now.
            is_reused = column_id not in self._columns and value_key(column.name) in self.keys
            current = self._columns.get(column_id, column._replace(name=f"({column.name})") if is_reused else column)
            new_names[column.name] = self._columns_by_key.setdefault(value_key(current.name), current).name
        roles = zip_longest(new_names.values(), record.columns.split(",")[: len(new_names)], fillvalue="")
        meanings = [ValueMeaning(new_names.get(name, name), value, meaning) for name, value, meaning in record.meanings]
        return KeptAnswers(record, "", {value_key(name): role for name, role in roles}, meanings)

    def name_of(self, key: str) -> str:
        """Return the name of a column of this list, or of a record that was translated."""
        return self._columns_by_key[key].name

    def roles_of(self, columns: str) -> dict[str, str]:
        """Return the role that a value of `--columns` gives to each column."""
        roles = zip_longest(self.keys, columns.split(",")[: len(self.keys)], fillvalue="")
        return {key: role.strip() or IGNORED for key, role in roles}

    def fill_record(
        self, record: ImportAnswersSaved, roles: Mapping[str, str], meanings: Sequence[ValueMeaning], lists_exams: bool
    ) -> ImportAnswersSaved:
        """Return a record with these answers, for the columns of this list and the missing ones that have answers."""
        answered = {value_key(column) for column, _, meaning in meanings if meaning != NOTHING}
        if not answered and not any(roles.values()):
            return record
        # Only their order tells apart columns with the same title, so the list's own columns come first.
        keys = [key for key in dict.fromkeys((*self.keys, *roles)) if key in self.keys or key in answered or roles[key]]
        titles = [self._columns_by_key[key].title for key in keys]
        names = dict(zip(keys, name_columns(titles), strict=True))
        return record._replace(
            columns=",".join(roles.get(key, "") for key in keys).rstrip(","),
            meanings=tuple(
                (names.get(value_key(column), column), value, meaning)
                for column, value, meaning in meanings
                if value_key(column) in answered
            ),
            titles=tuple(titles),
            lists_exams=lists_exams,
        )


def _identify_columns(titles: Sequence[str]) -> dict[_ColumnId, _TitledColumn]:
    counts, columns = Counter[str](), {}
    for title, name in zip(titles, name_columns(titles), strict=True):
        title = clean_text(truncate_for_message(title))
        columns[value_key(title), counts[value_key(title)]] = _TitledColumn(title, name)
        counts[value_key(title)] += 1
    return columns
