"""A cause of a fault, with its next step."""

from collections.abc import Collection, Iterable, Sequence
from typing import Final, NamedTuple

ALLOW_LISTS: Final = "allow-lists"
"""Explained like a process, so that a rejected key hides the difference between the allow-lists."""


class Text:
    """The key of a text in `ops/data/diagnosis.LANGUAGE.toml`, and its fields."""

    def __init__(self, key: str, /, **fields: object) -> None:
        self.key = key
        self.fields = fields


class DetectedCause(NamedTuple):
    """A problem and its remedy.

    problem              its key is the cause's `code` in JSON
    machine              where to take the next step, or None if that is no single machine
    next_step            the clauses of the next step
    explained_processes  the processes whose later symptoms this cause hides
    symptom_of           this cause is hidden if an earlier one explains any of these processes
    is_warning           whether the cluster is healthy in spite of it
    """

    problem: Text
    machine: str | None
    next_step: Sequence[Text]
    explained_processes: Collection[str] = ()
    symptom_of: Collection[str] = ()
    is_warning: bool = False


def abbreviate_list(items: Iterable[str]) -> str:
    unique = list(dict.fromkeys(items))
    return ", ".join(unique) if len(unique) <= 3 else f"{unique[0]}, {unique[1]}, \N{HORIZONTAL ELLIPSIS}, {unique[-1]}"
