"""Split text into words that can be compared without case or accents."""

import re
from typing import Final

from projections.rooms.domain.name_matching import normalize_name

_WORD: Final = re.compile(r"[^\W_]+")
_CAPITAL: Final = re.compile(r"(?<=[a-z])(?=[A-Z])")


def word_set(text: str) -> frozenset[str]:
    """Return the set of space-separated words in `text`, which must already be normalized as by `words_in`."""
    return frozenset(text.split())


def words_in(text: str) -> list[str]:
    """Return the normalized words of `text`. Both `roomName` and `room_name` consist of two words."""
    return _WORD.findall(normalize_name(_CAPITAL.sub(" ", text)))
