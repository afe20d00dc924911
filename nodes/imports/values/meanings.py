"""Internal: the meanings that a user can give to a value."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple, Protocol

from es.name_validation import TEXT_CHARS_MAX, clean_text

NOTHING, SKIP, LAB, WEEKS, TEXT = "nothing", "skip", "lab", "weeks", "text"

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
    """A user's choices for one import. `keeps_columns` and `forgets` concern the answers that the log keeps."""

    meanings: Sequence[ValueMeaning] = ()
    keeps_columns: bool = False
    forgets: bool = False


class AppliedMeanings(Protocol):
    """The meanings that were applied to a table, with its original values. See `ColumnMeanings`."""

    names: list[str]
    by_column: dict[int, dict[str, str]]

    def all(self) -> Iterator[ValueMeaning]: ...
    def meaning_of(self, index: int, value: str) -> str: ...
    def count_values(self, indexes: Sequence[int]) -> Counter[str]: ...


def parse_meaning(text: str) -> str:
    """Return a typed meaning in its stored form, or raise ValueError."""
    kind, colon, argument = map(clean_text, text.partition(":"))
    if kind.lower() not in ((WEEKS, TEXT) if colon else (NOTHING, SKIP, LAB)):
        raise ValueError(f"unknown meaning {text!r}; use nothing, skip, lab, weeks:1,3,5 or text:OTHER")
    if len(text) > TEXT_CHARS_MAX:
        raise ValueError(f"the meaning is too long; use at most {TEXT_CHARS_MAX} characters")
    return kind.lower() + colon + argument


def parse_value_option(text: str) -> ValueMeaning:
    """Parse `COLUMN:VALUE=MEANING`, or raise ValueError."""
    subject, _, meaning = text.rpartition("=")
    column, colon, value = subject.partition(":")
    if not colon:
        raise ValueError(f"could not read {text!r}; write COLUMN:VALUE=MEANING, as in Type:Online=skip")
    return ValueMeaning(column.strip(), value.strip(), parse_meaning(meaning))
