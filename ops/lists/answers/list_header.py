"""Match a list's columns with those of the earlier lists whose answers the log keeps."""

from collections import Counter
from collections.abc import Sequence
from hashlib import sha256
from itertools import zip_longest
from typing import NamedTuple

from es.name_validation import clean_text
from ops.lists.answers.meanings import NOTHING, ValueMeaning
from ops.lists.files.tables import DecodedFile
from ops.lists.request_rows import SECTIONS
from ops.lists.tables.cells import value_key
from ops.lists.tables.columns import IGNORED, UNUSED_OR_STATUS, ColumnVocabulary, name_columns, truncate_for_message
from ops.lists.tables.table_detection import find_first_multi_cell_row, find_titles, select_tables, titles_of
from projections.rooms.directory.events import ImportAnswersSaved
from projections.rooms.directory.import_answers import TABLES_MAX

_ColumnId = tuple[str, int]
"""A column's title as a key, and the number of earlier columns with that title. Other columns do not affect it."""


class KeptAnswers(NamedTuple):
    """A record's answers, with the names that its columns have in the list that is being read.

    columns: The value of `--columns`, in a record without titles.
    roles: As in `find_table`. It has a key for each of the record's titles.
    table, earlier_tables: The record's `tables`, by key.
    """

    record: ImportAnswersSaved = ImportAnswersSaved("", ())
    columns: str = ""
    roles: dict[str, str] = {}  # noqa: RUF012 - never changed
    meanings: Sequence[ValueMeaning] = ()
    table: dict[str, str] = {}  # noqa: RUF012 - never changed
    earlier_tables: Sequence[tuple[tuple[str, str], ...]] = ()


class _TitledColumn(NamedTuple):
    title: str
    name: str


class ListHeader:
    """The columns of a list's selected sheets. `keys` are the `value_key` of their names, in file order."""

    def __init__(self, source: DecodedFile, sheets: Sequence[str], vocabulary: ColumnVocabulary = SECTIONS) -> None:
        tables, _ = select_tables(source, vocabulary, sheets)
        headers = [find_titles(table, vocabulary) for table in tables]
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
        has_whole_table = bool(record.tables) and shared == stored.keys()
        if 2 * len(shared) <= (min if has_meanings or has_whole_table else max)(len(stored), len(self._columns)):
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
        keys = list(map(value_key, new_names.values()))
        roles = dict(zip_longest(keys, record.columns.split(",")[: len(keys)], fillvalue=""))
        if not record.tables:
            roles |= {key: UNUSED_OR_STATUS for key, role in roles.items() if role == IGNORED}
        tables = []
        for stored_table in record.tables:
            table = tuple((keys[index], role) for index, role in stored_table if index < len(keys))
            tables.append(table)
        meanings = [ValueMeaning(new_names.get(name, name), value, meaning) for name, value, meaning in record.meanings]
        return KeptAnswers(record, "", roles, meanings, dict(*tables[:1]), tables[1:])

    def name_of(self, key: str) -> str:
        """Return the name of a column of this list, or of a record that was translated."""
        return self._columns_by_key[key].name

    def roles_of(self, columns: str) -> dict[str, str]:
        """Return the role that a value of `--columns` gives to each column."""
        roles = zip_longest(self.keys, columns.split(",")[: len(self.keys)], fillvalue="")
        return {key: UNUSED_OR_STATUS if role.strip() in ("", IGNORED) else role.strip() for key, role in roles}

    def fill_record(self, record: ImportAnswersSaved, kept: KeptAnswers) -> ImportAnswersSaved:
        """Return a record with these answers, for the columns of this list and the missing ones that have answers."""
        roles = {key: role for key, role in kept.roles.items() if role}
        answered = {value_key(column) for column, _, meaning in kept.meanings if meaning != NOTHING}
        tables = [tuple(kept.table.items()), *kept.earlier_tables][:TABLES_MAX]
        if not (answered or roles or any(tables)):
            return ImportAnswersSaved(record.header, record.faculty_ids)
        # Only their order tells apart columns with the same title, so the list's own columns come first.
        needed = {*self.keys, *answered, *roles, *kept.table}
        keys = [key for key in self._columns_by_key if key in needed]
        indexes = {key: index for index, key in enumerate(keys)}
        stored_tables = []
        for table in tables:
            stored_table = tuple((indexes[key], role) for key, role in table if key in indexes)
            stored_tables.append(stored_table)
        titles = [self._columns_by_key[key].title for key in keys]
        names = dict(zip(keys, name_columns(titles), strict=True))
        return record._replace(
            columns=",".join(roles.get(key, "") for key in keys).rstrip(","),
            meanings=tuple(
                (names.get(value_key(column), column), value, meaning)
                for column, value, meaning in kept.meanings
                if value_key(column) in answered
            ),
            titles=tuple(titles),
            tables=tuple(stored_tables) if any(tables) else (),
        )


def _identify_columns(titles: Sequence[str]) -> dict[_ColumnId, _TitledColumn]:
    counts = Counter[str]()
    columns = {}
    for title, name in zip(titles, name_columns(titles), strict=True):
        title = clean_text(truncate_for_message(title))
        columns[value_key(title), counts[value_key(title)]] = _TitledColumn(title, name)
        counts[value_key(title)] += 1
    return columns
