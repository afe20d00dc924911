"""Limit the number of open chat pages."""

import time
from collections import Counter
from typing import Final

from nodes.keys.principals import Principal

PAGES_MAX: Final = 1_000
KEPT_S: Final = 60.0
"""How long after closing a page a person can still reopen one when the limit has been reached."""


class OpenPageLimiter:
    """Count open chat pages per person. Once PAGES_MAX are open, only people already connected may open more."""

    def __init__(self) -> None:
        self._open_page_counts = Counter[Principal]()
        self._last_close_s_by_principal: dict[Principal, float] = {}

    def open(self, principal: Principal) -> bool:
        """Count a new page and return True, or return False if it is refused."""
        is_connected = (
            self._open_page_counts[principal] > 0
            or time.monotonic() < self._last_close_s_by_principal.get(principal, 0.0) + KEPT_S
        )
        if self._open_page_counts.total() >= PAGES_MAX and not is_connected:
            return False
        self._open_page_counts[principal] += 1
        return True

    def close(self, principal: Principal) -> None:
        """Record that one of the person's pages has closed."""
        self._open_page_counts[principal] -= 1
        self._last_close_s_by_principal[principal] = time.monotonic()
