"""The meanings that a user can give to a value."""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from typing import Final, NamedTuple, Protocol

from es.name_validation import TEXT_CHARS_MAX, clean_text
from projections.rooms.domain.origin import FIELD_BY_MEANING

NOTHING, SKIP, LAB, WEEKS, TEXT = "nothing", "skip", "lab", "weeks", "text"
CLASSROOM: Final = "classroom"
REQUEST_MEANINGS: Final = (NOTHING, SKIP, LAB, WEEKS, TEXT)
ROOM_MEANINGS: Final = (NOTHING, SKIP, LAB, CLASSROOM, TEXT)

_EXAMPLES: Final = {WEEKS: "weeks:1,3,5", TEXT: "text:OTHER"}

UNDECIDED: Final = ""
"""The meaning of a value that is new, or on which the kept answers of several faculties disagree."""

OTHER_VALUES: Final = "*"
"""Stands for every filled cell that has no meaning of its own."""

COLUMN_RANGE: Final = ".."


class ValueMeaning(NamedTuple):
    """A value of a column, and its meaning: `nothing`, `skip`, `lab`, `weeks:1,3,5` or `text:Tuesday`."""

    column: str
    value: str
    meaning: str


class Answers(NamedTuple):
    """A user's choices for one import.

    keeps_columns, forgets: Whether the log is to keep the roles of `--columns`, and to drop its earlier answers.
    roles: The names and roles of single columns.
    """

    meanings: Sequence[ValueMeaning] = ()
    keeps_columns: bool = False
    forgets: bool = False
    roles: Sequence[tuple[str, str]] = ()


class AppliedMeanings(Protocol):
    """The meanings that were applied to a table, with its original values. See `ColumnMeanings`."""

    by_column: dict[int, dict[str, str]]

    def all(self) -> Iterator[ValueMeaning]: ...
    def meaning_of(self, index: int, value: str) -> str: ...
    def count_values(self, indexes: Sequence[int]) -> Counter[str]: ...


def fields_stated_by(meanings: Iterable[ValueMeaning]) -> set[str]:
    """Return the fields of a request that columns with these meanings decide."""
    kinds = {meaning.partition(":")[0] for _, _, meaning in meanings}
    return {field for kind, field in FIELD_BY_MEANING.items() if kind in kinds}


def format_meanings(kinds: Sequence[str]) -> str:
    """List kinds of meaning as they are typed."""
    return ", ".join(_EXAMPLES.get(kind, kind) for kind in kinds)


def parse_meaning(text: str, kinds: Sequence[str] = REQUEST_MEANINGS) -> str:
    """Return a typed meaning in its stored form, or raise ValueError."""
    kind, colon, argument = map(clean_text, text.partition(":"))
    if kind.lower() not in kinds or bool(colon) != (kind.lower() in _EXAMPLES):
        raise ValueError(f"unknown meaning {text!r}; use one of {format_meanings(kinds)}")
    if len(text) > TEXT_CHARS_MAX:
        raise ValueError(f"the meaning is too long; use at most {TEXT_CHARS_MAX} characters")
    return kind.lower() + colon + argument


def parse_value_option(text: str, kinds: Sequence[str] = REQUEST_MEANINGS) -> ValueMeaning:
    """Parse `COLUMN:VALUE=MEANING`, or raise ValueError."""
    subject, _, meaning = text.rpartition("=")
    column, colon, value = subject.partition(":")
    if not colon:
        raise ValueError(f"could not read {text!r}; write COLUMN:VALUE=MEANING, as in Type:Online=skip")
    return ValueMeaning(column.strip(), value.strip(), parse_meaning(meaning, kinds))


def parse_column_option(text: str, roles: Sequence[str]) -> tuple[str, str]:
    """Parse `TITLE=ROLE`, or raise ValueError."""
    title, _, role = map(str.strip, text.rpartition("="))
    if not title or role.lower() not in (*roles, "-"):
        raise ValueError(f"could not read {text!r}; write TITLE=ROLE, with - (unused) or one of {', '.join(roles)}")
    return title.replace(":", " "), role.lower()
