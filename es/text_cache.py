"""Cache a function of one text within a fixed amount of memory.

`functools.lru_cache` limits only the number of entries, so long texts from requests or files could fill the memory.
"""

from collections.abc import Callable
from sys import getsizeof
from typing import Final

CACHE_BYTES_MAX: Final = 3_000_000
"""Enough for the names or titles of 10,000 sections."""

ENTRY_BYTES_MAX: Final = 2_000
"""Larger entries rarely repeat, and would displace the others. Only the latest is kept, for a loop that repeats it."""

_DICTIONARY_SLOT_BYTES: Final = 40


class _TextCache[Result](dict[str, Result]):
    def __init__(self, function: Callable[[str], Result]) -> None:
        self._function = function
        self._bytes = 0
        self._large_text = ""

    def __missing__(self, text: str) -> Result:
        result = self._function(text)
        size = _DICTIONARY_SLOT_BYTES + getsizeof(text) + _size_with_items(result)
        if size > ENTRY_BYTES_MAX:
            self.pop(self._large_text, None)
            self._large_text = text
        elif self._bytes + size > CACHE_BYTES_MAX:
            self.clear()
            self._bytes = size
        else:
            self._bytes += size
        self[text] = result
        return result


def text_cache[Result](function: Callable[[str], Result]) -> Callable[[str], Result]:
    """Decorate a pure function that takes one text. Callers must not change its results."""
    return _TextCache(function).__getitem__  # a hit runs no Python code


def _size_with_items(value: object) -> int:
    items = value if isinstance(value, tuple | list) else ()
    return getsizeof(value) + sum(map(_size_with_items, items))
