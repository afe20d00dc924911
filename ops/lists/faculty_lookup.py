"""Resolve faculties in import files by id or by name, with or without a prefix such as *Facultad de*."""

import re
from collections.abc import Collection, Mapping, Sequence
from difflib import SequenceMatcher
from typing import Final

from es.name_validation import clean_text, is_name
from ops.lists.recent_characters import StoredNames
from ops.lists.tables.cells import split_labels
from projections.rooms.domain.name_matching import normalize_name

_PREFIX: Final = re.compile(
    r"^(?:facultad|faculty|faculdade|fakultat|escuela|school|faculte|facolta|facultat)(?: (?:de|des|of|fur|da|do|di))? "
)
"""The optional prefix of a faculty's name."""

_SEPARATORS: Final = re.compile(r"[;|\r\n]")

_TYPO_SIMILARITY: Final = 0.8
_TYPO_CHARS_MIN: Final = 6
"""Shorter names are never typos of each other, because codes such as CAS and CALS differ in only one letter."""

_TYPO_CHECKS_MAX: Final = 200
"""New names are compared with only this many of the most frequent ones, to bound the time for a wrong column."""


class FacultyResolver:
    """Look up a cluster's faculties. `names` maps each faculty id to its name."""

    def __init__(self, names: Mapping[int, str]) -> None:
        self.names = names
        self._ids_by_name = {str(number): number for number in names}
        self._ids_by_name |= {_normalize(name): number for number, name in names.items()}
        self._stored_names = StoredNames(self._ids_by_name)

    def find_id(self, text: str) -> int | None:
        """Return the id of the faculty with this name or id, or None if it is unknown."""
        key = _normalize(text)
        return self._ids_by_name.get(self._stored_names.find(key) or key)

    def find_ids(self, text: str) -> tuple[Sequence[int], Sequence[str]]:
        """Return the sorted ids of the faculties named in a cell, and the names that are unknown.

        Names are separated by commas, semicolons, `|` or line breaks, but may themselves contain commas.
        """
        parts: Sequence[str] = [text]
        for parts in ([text], [part.strip() for part in _SEPARATORS.split(text) if part.strip()], split_labels(text)):
            if all(self.find_id(part) is not None for part in parts):
                break
        faculty_ids = {number for number in map(self.find_id, parts) if number is not None}
        return sorted(faculty_ids), [part for part in parts if self.find_id(part) is None]

    def find_new_faculties_and_typos(
        self, unknown_names: Mapping[str, int], confirmed_names: Collection[str] = ()
    ) -> tuple[list[str], dict[str, str]]:
        """Split unknown names into new faculties, in alphabetical order, and likely typos with their corrections.

        `unknown_names` counts the rows of each name. A typo resembles an existing faculty or a more frequent new one,
        and is not in `confirmed_names`. Numbers, cells without letters and invalid names are in neither result.
        """
        confirmed_keys = set(map(_normalize, confirmed_names))
        existing_names = {_normalize(name): name for name in self.names.values()}
        new: dict[str, str] = {}
        typos: dict[str, str] = {}
        for text in sorted(unknown_names, key=lambda text: -unknown_names[text]):
            name = " ".join(clean_text(text).split())
            key = _normalize(text)
            is_known = key in existing_names or key in new
            is_valid = is_name(name) and any(map(str.isalpha, name))
            if is_known or not is_valid:
                continue
            known_names = {} if key in confirmed_keys or len(new) > _TYPO_CHECKS_MAX else existing_names | new
            closest = max(known_names, key=lambda other: _similarity(key, other), default=None)
            if closest is not None and _similarity(key, closest) >= _TYPO_SIMILARITY:
                typos[name] = known_names[closest]
            else:
                new[key] = name
        return sorted(new.values(), key=normalize_name), typos


def _similarity(name: str, other: str) -> float:
    """Return how alike two normalized names are, from 0 to 1. Shared words such as *College of* do not count."""
    words = name.split()
    other_words = other.split()
    remainder = "".join(word for word in words if word not in other_words)
    other_rest = "".join(word for word in other_words if word not in words)
    if max(len(name), len(other)) < _TYPO_CHARS_MIN or re.findall(r"\d+", name) != re.findall(r"\d+", other):
        return 0.0
    return SequenceMatcher(None, remainder, other_rest).ratio()


def _normalize(faculty: str) -> str:
    return _PREFIX.sub("", normalize_name(clean_text(faculty)))
