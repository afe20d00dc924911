"""A cache for pages and their parts, which forgets everything once the data changes."""

from collections.abc import Callable, Hashable
from typing import Any, Final

PART_BYTES: Final = 16_000
"""The estimated size of a class's week, or of a search's results."""

KEY_CHARS_MAX: Final = 1_000
"""A key contains text from the address. A longer one is unlikely to repeat, and would only displace the others."""


class VersionedCache:
    """Keep at most `bytes_max` of values. `current_version` must change whenever one of them may."""

    def __init__(self, current_version: Callable[[], Hashable], bytes_max: int) -> None:
        self._current_version = current_version
        self._bytes_max = bytes_max
        self._version: Hashable = None
        self._entries: dict[Hashable, tuple[Any, int]] = {}
        self._bytes = 0

    def find(self, key: Hashable) -> Any:
        """Return the value of a key, or None."""
        if (version := self._current_version()) != self._version:
            self._version = version
            self._entries = {}
            self._bytes = 0
        if (entry := self._entries.pop(key, None)) is None:
            return None
        self._entries[key] = entry  # the least recently used entry is the first
        return entry[0]

    def get[Value](
        self, key: Hashable, build: Callable[[], Value], size_of: Callable[[Value], int] = lambda _: PART_BYTES
    ) -> Value:
        """Return the value of a key, and build it if necessary. `build` must not return None."""
        value: Value | None = self.find(key)
        if value is None:
            value = build()
            key_chars = len(ascii(key))  # other characters take several bytes each
            if key_chars > KEY_CHARS_MAX:
                return value
            size = size_of(value) + key_chars
            self._entries[key] = value, size
            self._bytes += size
            while self._bytes > self._bytes_max:
                _, oldest_size = self._entries.pop(next(iter(self._entries)))
                self._bytes -= oldest_size
        return value


NO_CACHE: Final = VersionedCache(lambda: None, bytes_max=0)
"""For pages that differ between their readers."""
