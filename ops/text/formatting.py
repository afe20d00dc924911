"""Format and order names, counts and times for people."""

import re
from collections.abc import Iterable

from es.name_validation import without_joiners
from ops.config.time_zone import local_datetime


def printable_text(text: str) -> str:
    """Replace control characters with �, since they could move the cursor or reverse the text direction."""
    if text.isprintable() or without_joiners(text).isprintable():
        return text
    return "".join(char if char.isprintable() else "\N{REPLACEMENT CHARACTER}" for char in text)


def format_count(number: int, noun: str, plural: str | None = None) -> str:
    """Return a number and its noun: `1 event`, `2 events`. Pass `plural` for irregular nouns."""
    return f"{number} {noun if number == 1 else plural or f'{noun}s'}"


def join_names(names: Iterable[str]) -> str:
    """Join names with spaces, or with `; ` if any name contains a space."""
    names = tuple(names)
    return ("; " if " " in "".join(names) else " ").join(names)


def format_timestamp(ts_us: int) -> str:
    """Format a log timestamp as local time, to the second."""
    return local_datetime(ts_us).isoformat(" ")[: len("2026-08-03 14:30:00")]


def natural_sort_key(name: str) -> list[tuple[int, str]]:
    """Return a natural sort key, so that `faculty-2` sorts before `faculty-10`."""
    return [(int(word), "") if word.isdigit() else (0, word) for word in re.split("([0-9]+)", name)]
