"""Read a list of people from a spreadsheet, or from text with any common delimiter and encoding.

If there is a header row, it identifies the name, surname and group columns. Without one, the first column is the name
and any others are groups. A plain list with one name per line is also accepted.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final

from es.name_validation import composed, plain
from nodes.config.text_encoding import decoded
from nodes.imports.cells import labels_in
from nodes.imports.files.diagnostics import InvalidImportFile
from nodes.imports.files.tables import decoded_as_western, read_source

_NAMES: Final = frozenset((
    "nombre", "nombres", "name", "names", "estudiante", "student", "alumno", "usuario", "user", "persona", "person",
))  # fmt: skip
_SURNAMES: Final = frozenset(("apellido", "apellidos", "surname", "surnames", "last name", "family name"))
_GROUPS: Final = frozenset((
    "grupo", "grupos", "group", "groups", "programa", "programas", "program", "programs", "carrera", "carreras",
    "facultad", "faculty",
))  # fmt: skip


def read_people(data: bytes) -> Mapping[str, Sequence[str]]:
    """Return each person's groups, by name. Raises InvalidImportFile."""
    rows = _rows(data)
    header = [plain(" ".join(cell.split())) for cell in rows[0]]
    names = [column for column, title in enumerate(header) if title in _NAMES]
    surnames = [column for column, title in enumerate(header) if title in _SURNAMES]
    groups = [column for column, title in enumerate(header) if title in _GROUPS]
    if names or surnames:
        rows = rows[1:]
    else:
        names, groups = [0], list(range(1, max(map(len, rows))))
    people: dict[str, dict[str, None]] = {}
    for row in rows:
        cells = [composed(" ".join(cell.split())) for cell in row]
        name = " ".join(cells[column] for column in (*names, *surnames) if column < len(cells) and cells[column])
        if name:
            memberships = people.setdefault(name, {})
            for column in groups:
                memberships.update(dict.fromkeys(labels_in(cells[column]) if column < len(cells) else ()))
    return {name: list(memberships) for name, memberships in people.items()}


def _rows(data: bytes) -> Sequence[Sequence[str]]:
    try:
        tables = read_source(data).tables
    except InvalidImportFile as invalid:
        if invalid.remark.code != "no_table":
            raise
        try:
            text = decoded(data)
        except UnicodeDecodeError:
            text = decoded_as_western(data) or ""  # read_source has refused other code pages
        return [[line] for line in text.splitlines() if line.strip()]
    return [row.cells for row in max(tables, key=lambda table: table.evenness).rows]
