"""Resolve faculties in import files by id or by name, with or without a prefix such as *Facultad de*."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Final

from nodes.imports.cells import labels_in
from projections.rooms.domain.name_matching import spelling

_PREFIX: Final = re.compile(
    r"^(?:facultad|faculty|faculdade|fakultat|escuela|school|faculte|facolta|facultat)(?: (?:de|des|of|fur|da|do|di))? "
)
"""The optional prefix of a faculty's name."""

_SEPARATORS: Final = re.compile(r"[;|\r\n]")


class FacultyResolver:
    """Look up a cluster's faculties. `names` maps each faculty id to its name."""

    def __init__(self, names: Mapping[int, str]) -> None:
        self.names = names
        self._numbers = {str(number): number for number in names}
        self._numbers |= {_normalize(name): number for number, name in names.items()}

    def number(self, text: str) -> int | None:
        """Return the id of the faculty with this name or id, or None if it is unknown."""
        return self._numbers.get(_normalize(text))

    def numbers(self, text: str) -> tuple[Sequence[int], Sequence[str]]:
        """Return the sorted ids of the faculties named in a cell, and the names that are unknown.

        Names are separated by commas, semicolons, `|` or line breaks, but may themselves contain commas.
        """
        parts: Sequence[str] = [text]
        for parts in ([text], [part.strip() for part in _SEPARATORS.split(text) if part.strip()], labels_in(text)):
            if all(self.number(part) is not None for part in parts):
                break
        found = {number for part in parts if (number := self.number(part)) is not None}
        return sorted(found), [part for part in parts if self.number(part) is None]


def _normalize(faculty: str) -> str:
    return _PREFIX.sub("", spelling(faculty))
