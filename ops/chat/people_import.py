"""Read a list of people from a spreadsheet, or from text with any common delimiter.

If there is a header row, it identifies the name, group and identifier columns. Without one, the first column is the
name and any others are groups. A plain list with one name per line is also accepted.
"""

import re
from collections import defaultdict
from collections.abc import Callable, Container, Iterator, Mapping, Sequence
from typing import Final, NamedTuple, TypeAlias

from es.name_validation import fold_for_search, normalize_nfc
from nodes.keys.principals import is_person_name
from ops.diagnostic import Diagnostic
from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.files.encodings import decode_table_text
from ops.lists.files.tables import Row, Table, iter_lines, read_candidate_tables
from ops.lists.files.workbook import ROWS_MAX
from ops.lists.tables.cells import is_placeholder, split_labels

_NAME, _GIVEN, _MIDDLE, _SURNAME, _GROUP, _EMAIL, _NUMBER = range(7)
_TITLES: Final = {
    _NAME: "nombre nombres name names estudiante student alumno usuario user persona person nome fullname "
    "nombrecompleto nomecompleto studentname displayname nombreyapellidos apellidosynombres",
    _GIVEN: "firstname firstnames first givenname givennames forename primernombre nombredepila vorname prenom "
    "primeironome voornaam",
    _MIDDLE: "middlename segundonombre",
    _SURNAME: "apellido apellidos surname surnames lastname last familyname primerapellido segundoapellido "
    "apellidopaterno apellidomaterno nachname familienname nom nomdefamille sobrenome apelido cognome "
    "achternaam apellido1 apellido2",
    _GROUP: "grupo grupos group groups programa programas program programs carrera carreras facultad faculty",
    _EMAIL: "email mail emailaddress correo correoelectronico correoinstitucional direcciondecorreo emailadresse "
    "courriel adressedecourriel enderecodeemail",
    _NUMBER: "id idnumber studentid studentnumber sisuserid sisloginid userid username nombredeusuario codigo "
    "matricula documento cedula dni rut carne carnet numerodeid matrikelnummer number numero",
}
_FIELD_OF: Final = {title: field for field, titles in _TITLES.items() for title in titles.split()}
_NOT_IN_TITLES: Final = re.compile(r"\[.*\]|[\W_]")
"""Ignored in titles, so that `First Name [Required]`, `first_name` and `Apellido(s)` are recognized."""

TEXT_ROWS_MAX: Final = 500_000
"""The row limit of a text file. It allows a row for each of five groups of the 100 000 people that a chat can have."""

TITLE_ROWS_MAX: Final = 10

IsSamePerson: TypeAlias = Callable[[str, Sequence[int]], bool]
"""Decides whether the rows on the given lines, which have the same name and no identifier, describe one person."""


class UnknownNameColumn(ValueError):
    """Only one part of the people's names is in a recognized column."""


class _PersonRow(NamedTuple):
    """One row of the list. `identifiers` has a value for each e-mail and number column, possibly empty."""

    line: int
    name: str
    groups: Sequence[str]
    identifiers: Sequence[str] = ()


def read_people(
    data: bytes,
    is_same_person: IsSamePerson = lambda _name, _lines: True,
    existing_names: Container[str] = (),
    *,
    encoding: str | None = None,
) -> Mapping[str, Sequence[str]]:
    """Return each person's groups, by name. Raises InvalidImportFile or UnknownNameColumn.

    People with the same name get their e-mail address or number appended: `Anna Smith (anna@example.org)`. So does a
    person who already has such a name (`existing_names`), even if the namesake is not in this list.
    """
    rows = list(_parse_person_rows(_read_table_rows(data, encoding)))
    columns = _find_identifier_columns(rows)
    by_name = defaultdict[str, list[_PersonRow]](list)
    for row in rows:
        by_name[row.name].append(row)
    people: dict[str, dict[str, None]] = {}
    for namesakes in by_name.values():
        for name, row in zip(
            _disambiguate_names(namesakes, columns, is_same_person, existing_names), namesakes, strict=True
        ):
            people.setdefault(name, {}).update(dict.fromkeys(row.groups))
    return {name: list(groups) for name, groups in people.items()}


def _disambiguate_names(
    rows: Sequence[_PersonRow], columns: Sequence[int], is_same_person: IsSamePerson, existing_names: Container[str]
) -> Sequence[str]:
    """Return the person's name for each of several rows that have the same name."""
    name = rows[0].name
    identifiers_by_column = [[row.identifiers[column] for row in rows] for column in columns]
    for identifiers in filter(all, identifiers_by_column):
        names = [_name_with_identifier(name, identifier) for identifier in identifiers]
        return names if len(set(identifiers)) > 1 or names[0] in existing_names else [name] * len(rows)
    for identifiers in identifiers_by_column:
        if len(set(identifiers) - {""}) > 1:  # certainly several people, although some rows have no identifier
            unidentified_rows = [row for row, identifier in zip(rows, identifiers, strict=True) if not identifier]
            other_names = iter(_disambiguate_names(unidentified_rows, columns, is_same_person, existing_names))
            return [
                _name_with_identifier(name, identifier) if identifier else next(other_names)
                for identifier in identifiers
            ]
    if len(rows) == 1 or is_same_person(name, [row.line for row in rows]):
        return [name] * len(rows)
    return [name, *(f"{name} ({number})" for number in range(2, len(rows) + 1))]


def _name_with_identifier(name: str, identifier: str) -> str:
    """Append an identifier to a name, shortening the name if the result would be too long."""
    suffix = f" ({identifier.replace('/', '-')})"
    shortened = (name[:length].rstrip() + suffix for length in range(len(name), 0, -1))
    return next(filter(is_person_name, shortened), name + suffix) if is_person_name(name) else name


def _find_identifier_columns(rows: Sequence[_PersonRow]) -> Sequence[int]:
    """Return the indexes of the identifiers that belong to people.

    A column in which different people usually share a value holds something else, such as the code of a course.
    """
    columns = []
    for column in range(len(rows[0].identifiers) if rows else 0):
        pairs = {(row.name, row.identifiers[column]) for row in rows if row.identifiers[column]}
        if len({identifier for _, identifier in pairs}) > 0.9 * len(pairs):
            columns.append(column)
    return columns


def _parse_person_rows(rows: Sequence[Row]) -> Iterator[_PersonRow]:
    header = _find_header_index(rows)
    columns = defaultdict[int | None, list[int]](list)
    if header is None:
        columns[_NAME] = [0]
        columns[_GROUP] = list(range(1, max(len(row.cells) for row in rows)))
    else:
        for column, title in enumerate(rows[header].cells):
            if title.strip():
                columns[_field_for_column_title(title)].append(column)
        _check_name_columns(rows[header].cells, columns)
    for row in rows if header is None else rows[header + 1 :]:
        cells = defaultdict(str, enumerate(normalize_nfc(" ".join(cell.split())) for cell in row.cells))
        values = {field: [cells[column] for column in columns[field]] for field in _TITLES}
        if name := _join_name_parts(values):
            groups = [group for cell in values[_GROUP] for group in split_labels(cell)]
            identifiers = ["" if is_placeholder(cell) else cell.lower() for cell in (*values[_EMAIL], *values[_NUMBER])]
            yield _PersonRow(row.line, name, groups, identifiers)


def _field_for_column_title(title: str) -> int | None:
    return _FIELD_OF.get(_NOT_IN_TITLES.sub("", fold_for_search(title)))


def _find_header_index(rows: Sequence[Row]) -> int | None:
    """Return the index of the header row, which may follow one-cell title rows, or None if there is none."""
    widths = [_count_filled_cells(row) for row in rows[:TITLE_ROWS_MAX]]
    for index in (next((index for index, width in enumerate(widths) if width > 1), 0), 0):
        if any(_field_for_column_title(title) in (_NAME, _GIVEN, _SURNAME) for title in rows[index].cells):
            return index
    return None


def _count_filled_cells(row: Row) -> int:
    return sum(bool(cell.strip()) for cell in row.cells)


def _check_name_columns(titles: Sequence[str], columns: Mapping[int | None, Sequence[int]]) -> None:
    """Raise UnknownNameColumn if half of each name is recognized, and an unknown column may hold the other half."""
    if columns[None] and not columns[_NAME] and not (columns[_GIVEN] and columns[_SURNAME]):
        title = titles[(columns[_GIVEN] or columns[_SURNAME])[0]]
        missing_column = "Last name" if columns[_GIVEN] else "First name"
        unknown_titles = ", ".join(repr(titles[column]) for column in columns[None])
        raise UnknownNameColumn(
            f"the column {title!r} has only part of each name, and these columns are not recognized: {unknown_titles}; "
            f"rename the one with the other part to {missing_column!r}, or rename {title!r} to 'Name'"
        )


def _join_name_parts(values: Mapping[int, Sequence[str]]) -> str:
    name = " ".join(filter(None, values[_NAME]))
    given_name = " ".join(filter(None, values[_GIVEN]))
    middle = " ".join(filter(None, values[_MIDDLE]))
    surname = " ".join(filter(None, values[_SURNAME]))
    if given_name and not surname:  # beside a first name, "Name" is either the surname or the full name
        surname = name
        if f" {given_name} " in f" {name} ":
            return name
    return " ".join(filter(None, (given_name or name, middle, surname)))


def _read_table_rows(data: bytes, encoding: str | None) -> Sequence[Row]:
    try:
        tables = read_candidate_tables(data, text_rows_max=TEXT_ROWS_MAX, encoding=encoding).tables
    except InvalidImportFile as error:
        if error.diagnostic.code != "no_table":
            raise
        tables = [_parse_single_column(decode_table_text(data, encoding).text)]
    table = max(tables, key=lambda table: table.regular_row_count)
    if table.is_truncated:
        rows_max = TEXT_ROWS_MAX if table.sheet is None else ROWS_MAX
        raise InvalidImportFile(Diagnostic("too_long", (str(rows_max),)))
    return table.rows


def _parse_single_column(text: str) -> Table:
    rows = []
    for number, line in enumerate(iter_lines(text), 1):
        if line.strip():
            rows.append(Row(number, [line.rstrip("\r\n")]))
        if len(rows) > TEXT_ROWS_MAX:
            break
    return Table(rows, len(rows), is_truncated=len(rows) > TEXT_ROWS_MAX)
