"""Map columns to fields, using header titles in seven languages or an explicit `--columns` list."""

import re
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import filterfalse, pairwise, zip_longest
from operator import itemgetter
from typing import Final, NamedTuple

from es.name_validation import clean_text
from ops.lists.files.tables import Row, Table
from ops.lists.files.workbook import HEADER_ROWS_MAX
from ops.lists.tables.cells import is_placeholder, value_key
from ops.words import word_set, words_in
from projections.rooms.domain.department_names import is_department_title

IGNORED: Final = "-"
ROOM, TYPE, BUILDING, SEATS, LABELS, FACULTY = "room", "type", "building", "seats", "labels", "faculty"
HOURS, DAYS, FROM, UNTIL = "hours", "days", "from", "until"
KEPT_FOR: Final = "kept_for"
"""The field for the faculties to which a room is restricted, in files exported by Aulario. Others use `faculty`."""

DEPARTMENTS: Final = "departments"
"""The field for the departments that have first call on a room."""

SUGGESTED: Final = "~"
"""The prefix of a role that was detected, not chosen by a user. Warnings about its column still apply."""

ADDED: Final = "+"
"""The role of an unused column that the first list lacked. Its cells do not keep equal rows apart."""

UNUSED_OR_STATUS: Final = "?"
"""The role `-` of `--columns` and of answers from before format level 5. Its column may still skip rows."""

FEATURE: Final = "feature"
"""The role of a yes/no column whose title names a room feature."""


class ColumnVocabulary(NamedTuple):
    """The fields of one kind of import file, and the title words that identify them.

    key: The field that every file must have.
    roles: The fields that a user can choose for a column.
    words: Pairs of a field and its title words. If a title such as "Tipo de aula" matches several fields, the first one
        wins.
    all_words: The title words of all fields.
    repeatable: The fields that may appear in more than one column.
    key_titles: Titles that denote the key field only if no other column does, best first.
    explicit_fields: Fields that `--columns` names by exactly these words, whatever they would mean as titles.
    fallback_key_titles: Like `key_titles`, but only for a table that would otherwise be refused. They affect neither
        the choice of a sheet nor a table whose key column the user chose, so that no imported name changes.
    """

    key: str
    roles: tuple[str, ...]
    words: tuple[tuple[str, frozenset[str]], ...]
    all_words: frozenset[str]
    repeatable: tuple[str, ...] = (LABELS,)
    key_titles: tuple[str, ...] = ()
    explicit_fields: tuple[str, ...] = ()
    fallback_key_titles: tuple[str, ...] = ()


def build_vocabulary(
    key: str,
    roles: tuple[str, ...],
    *words: tuple[str, str],
    repeatable: tuple[str, ...] = (),
    key_titles: tuple[str, ...] = (),
    explicit_fields: tuple[str, ...] = (),
    fallback_key_titles: tuple[str, ...] = (),
) -> ColumnVocabulary:
    """Build a `ColumnVocabulary` from pairs of a field and the space-separated header words that identify it."""
    sets = tuple((field, word_set(text)) for field, text in words)
    all_words = frozenset[str]().union(*(field_words for _, field_words in sets))
    return ColumnVocabulary(
        key, roles, sets, all_words, (LABELS, *repeatable), key_titles, explicit_fields, fallback_key_titles
    )


SEATS_WORDS: Final = (
    "seats capacity cap capacidad aforo cupo cupos puestos plazas asientos sillas capacidade lotacao lugares assentos "
    "cadeiras vagas sitzplatze sitze platze kapazitat capacite places capienza posti capacitat aforament seients"
)
LABELS_WORDS: Final = (
    "labels label equipment features etiquetas etiqueta equipamiento equipo equipos dotacion recursos caracteristicas "
    "equipamento equipamentos ausstattung merkmale equipements materiel attrezzature attrezzatura dotazioni equipament"
)
FACULTY_WORDS: Final = "faculty facultad faculdade fakultat escuela school faculte facolta facultat"
_KEPT_FOR: Final = (["kept", "for"], ["reservada", "para"])
_PROGRAM: Final = (["program"], ["programa"])

ROOMS: Final = build_vocabulary(
    ROOM,
    (ROOM, TYPE, BUILDING, SEATS, LABELS, FEATURE, FACULTY, KEPT_FOR, DEPARTMENTS),
    (SEATS, SEATS_WORDS),
    (TYPE, "type kind category tipo clase categoria uso typ art raumtyp raumart nutzung categorie tipologia tipus"),
    (BUILDING, "building block edificio bloque pabellon torre bloco predio pavilhao gebaude haus batiment edifici"),
    (LABELS, LABELS_WORDS),
    (
        IGNORED,
        "floor campus area notes status piso planta nivel sede estado observaciones andar observacoes stock etage "
        "stockwerk flache bemerkung department departamento niveau surface remarques superficie",
    ),
    (FACULTY, FACULTY_WORDS),
    (
        ROOM,
        "room classroom aula salon sala espacio ambiente raum horsaal raumnummer raumname raumbezeichnung "
        "salle stanza espai",
    ),
    (ROOM, "id code name number no codigo cod clave nombre numero nome nummer bezeichnung nom codice codi"),
    fallback_key_titles=("venue name",),
)
_EXPORT_TITLES: Final = {"id": ROOM, "kind": TYPE, "building": BUILDING, "seats": SEATS}
"""The column titles of a file exported by Aulario. If all are present, they take precedence over other titles."""

_STOP_WORDS: Final = word_set(
    "of the max maximum normal s de del la el las los maxima maximo total da do das dos der des anzahl "
    "d l du le les nb maximale di dei delle massima dels n num"
)
_SHOWN_CHARS: Final = 80
_NUMBER: Final = re.compile(r"[\d.,]+")
_ATTACHED_NUMBER: Final = re.compile(r"(?<=[^\W\d_])(?=\d)")
_CODE: Final = re.compile(r"(\D*)(\d+)")


class Column(NamedTuple):
    """A column's title and the field that it maps to.

    For a yes/no column such as `Projector`, `label` is the room feature that its cells turn on or off. If `label` is
    None in a column of features, the cells name the features themselves.
    """

    title: str
    field: str
    label: str | None = None

    @property
    def role(self) -> str:
        return self.label or self.field


def cell_at(row: Row, index: int) -> str:
    """Return a cell's text on one line, or an empty string if the row has no such column."""
    text = row.cells[index].strip() if index < len(row.cells) else ""
    return text if text.isprintable() else " ".join(text.split())


def cells_at(row: Row, indexes: Iterable[int]) -> list[str]:
    """Return a row's cells in some columns."""
    return [cell_at(row, index) for index in indexes]


def column_cells(rows: Iterable[Row], index: int) -> Iterator[str]:
    """Yield each row's cell in a column."""
    return (cell_at(row, index) for row in rows)


def stated_cells(rows: Iterable[Row], index: int) -> Iterator[str]:
    """Yield a column's cells, except for empty ones and placeholders such as `N/A`."""
    return filterfalse(is_placeholder, column_cells(rows, index))


def collapse_whitespace(cell: str) -> str:
    text = cell.strip()
    return text if text.isprintable() else " ".join(text.split())


def cache_by_cells[Result](indexes: Sequence[int], compute: Callable[[Row], Result]) -> Callable[[Row], Result]:
    """Cache a function that depends only on some cells of a row. Long lists repeat the same few times and dates."""
    cells_of = itemgetter(*indexes) if indexes else lambda _: None
    results: dict[object, Result] = {}

    def cached(row: Row) -> Result:
        try:
            key = cells_of(row.cells)
        except IndexError:  # a short row
            return compute(row)
        if key not in results:
            results[key] = compute(row)
        return results[key]

    return cached


def truncate_for_message(text: str) -> str:
    """Truncate text from a file so that it can be quoted in a message."""
    return text if len(text) <= _SHOWN_CHARS else f"{text[: _SHOWN_CHARS - 1]}…"


class HeaderRow(NamedTuple):
    row_index: int
    columns: Sequence[Column]


def find_header_row(table: Table, vocabulary: ColumnVocabulary) -> HeaderRow | None:
    """Return the first row with at least two known titles and no numbers, or None if there is no such header."""
    for index, row in enumerate(table.rows[:HEADER_ROWS_MAX]):
        titles = [cell_at(row, column) for column in range(len(row.cells))]
        if _EXPORT_TITLES.keys() <= set(titles) and vocabulary is ROOMS:
            columns = [Column(title, _EXPORT_TITLES.get(title, _export_field(title))) for title in titles]
            return HeaderRow(index, _ignore_current_faculty(columns))
        fields = [field_for_title(title, vocabulary) for title in titles]
        if len(fields) - fields.count(None) >= 2 and not any(map(_NUMBER.fullmatch, titles)):
            if vocabulary.key not in fields:
                normalized = [" ".join(words_in(title)) for title in titles]
                for title in [title for title in vocabulary.key_titles if title in normalized][:1]:
                    fields[normalized.index(title)] = vocabulary.key
            columns = [Column(title, field or IGNORED) for title, field in zip(titles, fields, strict=True)]
            return HeaderRow(index, _ignore_current_faculty(columns) if vocabulary is ROOMS else columns)
    return None


def find_fallback_header(table: Table, vocabulary: ColumnVocabulary) -> HeaderRow | None:
    """Return the header of a table that has two known titles only if `fallback_key_titles` count."""
    for index, row in enumerate(table.rows[:HEADER_ROWS_MAX]):
        titles = map(collapse_whitespace, row.cells)
        columns = [Column(title, field_for_title(title, vocabulary) or IGNORED) for title in titles]
        has_known_title = any(column.field != IGNORED for column in columns)
        if has_known_title and find_fallback_key(columns, vocabulary) is not None:
            return HeaderRow(index, columns)
    return None


def find_fallback_key(columns: Sequence[Column], vocabulary: ColumnVocabulary) -> int | None:
    """Return the index of the column that stands in for a missing key column, if there is one."""
    if any(column.field == vocabulary.key for column in columns):
        return None
    titles = [" ".join(words_in(column.title)) for column in columns]
    return next((titles.index(title) for title in vocabulary.fallback_key_titles if title in titles), None)


def _export_field(title: str) -> str:
    field = field_for_title(title, ROOMS)
    return field if field in (LABELS, FACULTY, KEPT_FOR, DEPARTMENTS) else IGNORED


def _ignore_current_faculty(columns: Sequence[Column]) -> Sequence[Column]:
    """Ignore the faculty column in files exported by Aulario.

    In those files it names the faculty that currently occupies the room, not one to which the room is restricted.
    """
    is_export = any(column.field == KEPT_FOR or words_in(column.title) in _PROGRAM for column in columns)
    return [column._replace(field=IGNORED) if is_export and column.field == FACULTY else column for column in columns]


def field_for_title(title: str, vocabulary: ColumnVocabulary) -> str | None:
    """Return the field for a column title, or None if the title contains an unknown word."""
    if vocabulary is ROOMS and words_in(title) in _KEPT_FOR:
        return KEPT_FOR
    if vocabulary is ROOMS and is_department_title(title):
        return DEPARTMENTS
    title_words = {*words_in(title)}
    significant = title_words - _STOP_WORDS or title_words
    if not significant <= vocabulary.all_words:
        # `Day2` is a further meeting, like `Day 2`. A title such as `Lab2` or `Group2` is more often a name.
        spaced_title, count = _ATTACHED_NUMBER.subn(" ", title)
        field = field_for_title(spaced_title, vocabulary) if count else None
        return field if field in vocabulary.repeatable and field not in (LABELS, vocabulary.key) else None
    return next((field for field, field_words in vocabulary.words if significant & field_words), None)


def ignore_duplicate_columns(
    columns: Sequence[Column], rows: Sequence[Row], repeatable: Sequence[str] = (LABELS,)
) -> Sequence[Column]:
    """Keep one column per field and ignore the duplicates, except for the fields in `repeatable`.

    The first column wins, but a room column that only contains row numbers gives way to a later one.
    """
    buildings = [index for index, column in enumerate(columns) if column.field == BUILDING]
    chosen: dict[str, int] = {}
    for index, column in enumerate(columns):
        if column.field not in chosen or (
            column.field == ROOM and has_row_numbers(rows, chosen[ROOM], instead=(index, *buildings[:1]))
        ):
            chosen[column.field] = index
    return [
        column if column.field in repeatable or chosen[column.field] == index else column._replace(field=IGNORED)
        for index, column in enumerate(columns)
    ]


def has_row_numbers(rows: Sequence[Row], index: int, instead: Sequence[int]) -> bool:
    """Return whether a column only contains row numbers, ascending from 0 or 1 and possibly with gaps.

    Numbers with a common prefix, such as `R01`, count only if the columns in `instead` also identify each row.
    """
    codes = [_CODE.fullmatch(cell_at(row, index)) for row in rows]
    counted = [(code[1], int(code[2])) for code in codes if code is not None]
    prefixes = {prefix for prefix, _ in counted}
    numbers = [number for _, number in counted]
    if len(counted) < len(rows) or len(prefixes) != 1 or numbers[0] > 1:
        return False
    if prefixes != {""} and len({tuple(cells_at(row, instead)) for row in rows}) < len(rows):
        return False
    return all(number < next_number for number, next_number in pairwise(numbers))


def format_columns_option(columns: Sequence[Column]) -> str:
    """Return the value of `--columns` that maps the columns in the same way."""
    return ",".join(column.role.replace(",", " ") for column in columns)


def name_columns(titles: Sequence[str]) -> list[str]:
    """Return a unique name for each column: its title, followed by its number if the title is empty or repeated."""
    names = [
        clean_text(truncate_for_message(title).replace(":", " ")) or str(number)
        for number, title in enumerate(titles, 1)
    ]
    counts = Counter(map(value_key, names))
    return [name if counts[value_key(name)] == 1 else f"{name} {number}" for number, name in enumerate(names, 1)]


def column_with_role(title: str, role: str, vocabulary: ColumnVocabulary) -> Column:
    """Return a column as a word of `--columns` reads it. An unknown word is a label."""
    if role in ("", IGNORED, ADDED, UNUSED_OR_STATUS):
        return Column(title, IGNORED)
    field = role if role in vocabulary.explicit_fields else field_for_title(role, vocabulary)
    return Column(title, LABELS, role) if field is None else Column(title, field)


def parse_column_names(column_names: str, header: HeaderRow | None, vocabulary: ColumnVocabulary) -> Sequence[Column]:
    titles = [] if header is None else [column.title for column in header.columns]
    pairs = zip_longest(titles, map(str.strip, column_names.split(",")), fillvalue="")
    return [column_with_role(title, role, vocabulary) for title, role in pairs]
