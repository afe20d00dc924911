"""Select one page of a long list."""

from collections.abc import Sequence
from typing import Any, NamedTuple


class Page(NamedTuple):
    """Page `number` (from 1) of `page_count`, in a list of `total` items."""

    rows: Sequence[Any]
    number: int
    page_count: int
    total: int


def parse_page_number(text: str) -> int:
    return max(int(text), 1) if text.isascii() and text.isdecimal() and len(text) < 6 else 1


def select_page(items: Sequence[Any], number_text: str, size: int) -> Page:
    """Return the page with this number, or the last one if the list is shorter."""
    last = max(-(-len(items) // size), 1)
    number = min(parse_page_number(number_text), last)
    return Page(items[(number - 1) * size : number * size], number, last, len(items))
