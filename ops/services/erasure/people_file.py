"""Read whom to erase from a CSV file or workbook."""

import re
from collections.abc import Sequence
from itertools import takewhile
from typing import IO, Final

from es.name_validation import clean_text
from ops.errors import USAGE, OperationError
from ops.lists.files.tables import Row, read_candidate_tables, read_content
from ops.lists.tables.cells import is_placeholder
from ops.text.formatting import printable_text
from ops.words import word_set, words_in
from projections.rooms.domain.accounts import account_of

PEOPLE_MAX: Final = 5_000

_ADDRESS_WORDS: Final = word_set("email emails mail address addresses account accounts username correo cuenta")
_NAME_WORDS: Final = word_set("name names fullname displayname nombre nombres")
_PERSON_WORDS: Final = word_set("person persona instructor lecturer teacher professor profesor docente")
_ROLE_WORDS: Final = _PERSON_WORDS | word_set(
    "user employee staff member leaver student tutor assistant coordinator researcher worker requester organizer "
    "holder owner usuario usuaria empleado empleada profesora estudiante alumno alumna funcionario trabajador "
    "solicitante responsable"
)
_QUALIFIERS: Final = word_set(
    "full display legal preferred completo employee empleado staff member of the s de del and y"
)
_NAME_QUALIFIERS: Final = _ROLE_WORDS | word_set(
    "complete official real common formatted account login contact primary secondary main lead optional required "
    "completos contacto principal titular la"
)
_SURNAME_WORDS: Final = word_set("surname apellido apellidos")
_NAME_PART_WORDS: Final = _SURNAME_WORDS | word_set("first given last family")

_JOINED_NAME: Final = re.compile(r"(?<=\w)(?<!sur)(?=name\b)")
_PERSON_DESCRIPTION: Final = re.compile(rf"^.*\b(?:{'|'.join(sorted(_ROLE_WORDS))}) ?\d* (?=.*\bnames?\b)")


def read_people(file: IO[bytes], encoding: str | None = None) -> dict[str, list[str]]:
    """Return the names of each account in a table whose rows have an address and at most one name.

    Raises InvalidImportFile if the file has no table, and OperationError if the table has other contents.
    """
    tables = read_candidate_tables(read_content(file), allows_one_column=True, encoding=encoding).tables
    if len(tables) > 1 and tables[0].sheet is not None:
        raise OperationError(f"{file.name} has several sheets; save only the one with the people to erase", USAGE)
    table = max(tables, key=lambda table: sum(any(map(account_of, row.cells)) for row in table.rows))
    if any(row.is_hidden for row in table.rows):  # such as all staff, filtered by who has left
        raise OperationError(f"{file.name} has hidden rows; copy the people to erase into a new file", USAGE)
    header, rows = _split_header(table.rows)
    people: dict[str, list[str]] = {}
    for row in rows:
        texts = _texts_by_column(row)
        cells = list(texts.values())
        accounts = list(filter(None, map(account_of, cells)))
        if len(cells) > 2 or len(accounts) != 1:
            raise OperationError(
                f"{file.name}: line {row.line} is not an address and a full name: {printable_text(' | '.join(cells))}; "
                "remove other columns, use one row for each spelling, and put quotes around a name with a comma",
                USAGE,
            )
        for column, text in texts.items():
            if header and not account_of(text):
                _require_name_column(file.name, header, column)
        for account in accounts:
            people.setdefault(account, []).extend(cell for cell in cells if not account_of(cell))
    if not 0 < len(people) <= PEOPLE_MAX or table.is_truncated:
        raise OperationError(f"{file.name} has no addresses or too many; list 1 to {PEOPLE_MAX} people", USAGE)
    return people


def _texts_by_column(row: Row) -> dict[int, str]:
    return {column: text for column, text in enumerate(map(clean_text, row.cells)) if not is_placeholder(text)}


def _split_header(rows: Sequence[Row]) -> tuple[Row | None, Sequence[Row]]:
    """Return the header, if any, and the rows below it. The rows above it are the file's title."""
    leading = list(takewhile(lambda row: "@" not in "".join(row.cells), rows))
    if not leading:
        return None, rows

    # A row below the header may be a person whose address is missing, and must not be skipped.
    def likelihood(row: Row) -> tuple[bool, bool, int]:
        return any(map(_is_known_title, row.cells)), len(_texts_by_column(row)) > 1, row.line

    header = max(leading, key=likelihood)
    return header, rows[leading.index(header) + 1 :]


def _is_known_title(title: str) -> bool:
    return not (_ADDRESS_WORDS | _NAME_WORDS).isdisjoint(words_in(title))


def _significant_words(title: str) -> set[str]:
    """Return the words of a title that determine whether its column holds full names."""
    if "full" in words_in(title):  # a remark, as in `Full name (Latin script)`, cannot make it a part
        title = title.partition("(")[0]
    text = " ".join(words_in(title)).partition(" as ")[0]  # `Name as on passport`
    text = _JOINED_NAME.sub(" ", text)  # `USERNAME`
    # Any word may precede the person, as in `Visiting lecturer name`, but not follow: `Lecturer department name`.
    return set(_PERSON_DESCRIPTION.sub("", text).split())


def _is_full_name_title(title: str) -> bool:
    words = _significant_words(title)
    joins_parts = words & {"and", "y"} or {"first", "last"} <= words or (words & _NAME_WORDS and words & _SURNAME_WORDS)
    allowed = _NAME_WORDS | _QUALIFIERS | (_NAME_PART_WORDS if joins_parts else set())
    if words & _NAME_WORDS:  # a column that is only called `Primary instructor` may hold `Yes` and `No`
        allowed |= _NAME_QUALIFIERS
    return bool(words & (_NAME_WORDS | _PERSON_WORDS)) and words <= allowed | _PERSON_WORDS


def _require_name_column(file_name: str, header: Row, column: int) -> None:
    """Refuse a column that may hold departments or first names, which would be erased from everyone's texts."""
    titles = _texts_by_column(header)
    # A single text above another column is the file's title, or that of the addresses.
    if not _is_full_name_title(title := titles.get(column, "")) and (title or len(titles) > 1):
        raise OperationError(
            f"{file_name}: line {header.line} does not call column {column + 1} a full name: "
            f"{printable_text(title) or 'it has no title'}; remove other columns, or give it the title Name",
            USAGE,
        )
