"""The numbers of students who are actually enrolled in a class's sections. They never affect allocation."""

from collections.abc import Sequence
from functools import lru_cache
from typing import Final, TypeAlias

EnrolledCounts: TypeAlias = tuple[int | None, ...]
"""The count of each section, in the order of the class's names, or None if it is unknown. Empty if all are unknown."""

_UNKNOWN: Final = "-"
_DIGITS_MAX: Final = 8


def enrolled_counts(*counts: int | None) -> EnrolledCounts:
    return counts if any(count is not None for count in counts) else ()


def counts_by_name(names: Sequence[str], counts: EnrolledCounts) -> dict[str, int]:
    """Return the known counts by section."""
    return {name: count for name, count in zip(names, counts, strict=False) if count is not None}


def updated_counts(old: EnrolledCounts, new: EnrolledCounts) -> EnrolledCounts:
    """Return a class's `new` counts. A section keeps its `old` count if the list states none."""
    if len(old) != len(new):
        return new or old
    return tuple(old_count if count is None else count for old_count, count in zip(old, new, strict=True))


def total_enrolled(counts: EnrolledCounts) -> int | None:
    """Return the students of a whole class, or None if the count of any section is unknown."""
    known = [count for count in counts if count is not None]
    return sum(known) if known and len(known) == len(counts) else None


def format_counts(counts: EnrolledCounts) -> str:
    return " ".join(_UNKNOWN if count is None else str(count) for count in counts)


@lru_cache(maxsize=1_024)  # a term has few distinct counts
def parse_counts(text: str) -> EnrolledCounts:
    """Reverse `format_counts`. Another program may have written the text, so an invalid count is unknown."""
    if not text:
        return ()
    return enrolled_counts(*map(_parse_count, text.split()))


def _parse_count(word: str) -> int | None:
    return int(word) if word.isdecimal() and len(word) <= _DIGITS_MAX else None
