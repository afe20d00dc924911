"""Recognize a name that was stored without its recent characters, such as emoji and rare Chinese characters.

`clean_text` drops the characters that the running Python does not know. After Python is upgraded, the same cell
therefore gives a longer name. The log does not record which Python cleaned a name, so every character counts as recent
that Unicode 3.2 lacks: the standard library keeps that one version's table beside the current one.
"""

from collections import defaultdict
from collections.abc import Iterable
from unicodedata import ucd_3_2_0


def has_recent_characters(name: str) -> bool:
    return not name.isascii() and any(map(_is_recent, name))


class StoredNames:
    """Names from the log, in which to look up those of a file."""

    def __init__(self, names: Iterable[str]) -> None:
        self._names_by_key = defaultdict[str, set[str]](set)
        for name in names:
            self._names_by_key[_without_recent_characters(name)].add(name)

    def find(self, name: str) -> str | None:
        """Return the stored name that is `name` with all, some or none of its recent characters."""
        key = _without_recent_characters(name)
        stored_names = self._names_by_key.get(key, set())
        if name in stored_names:
            return name
        if not any(map(str.isalpha, key)):  # the name is in a recent script, so its key says nothing about it
            return None
        matches = [stored for stored in stored_names if _without(name, set(name) - set(stored)) == stored.split()]
        return max(sorted(matches), key=len, default=None)


def _is_recent(character: str) -> bool:
    return ucd_3_2_0.category(character) == "Cn"


def _without_recent_characters(name: str) -> str:
    recent = set() if name.isascii() else set(filter(_is_recent, name))
    return " ".join(_without(name, recent))


def _without(name: str, characters: set[str]) -> list[str]:
    """Return a name's words without these characters. A word that consists of them leaves extra spaces behind."""
    return name.translate(dict.fromkeys(map(ord, characters))).split()
