"""Orders to erase a person, and the pseudonyms that replace the person in the log."""

from collections.abc import Iterable
from typing import Final

from es.codec import Batch
from projections.rooms.directory.events import ErasureOrdered

ERASED_NAMES_MAX: Final = 20
PSEUDONYM_SUFFIX: Final = "@erased.invalid"
ORDER_MARKER: Final = ErasureOrdered.__name__.encode()
"""Occurs in the bytes of every batch that has an order."""


def pseudonym_of(order_seq: int, name_number: int = 0) -> str:
    """Return the account that replaces an order's account, or its name with this number (from 1)."""
    return f"erased-{order_seq}{f'-{name_number}' if name_number else ''}{PSEUDONYM_SUFFIX}"


def find_erasure_orders(batches: Iterable[Batch]) -> dict[int, ErasureOrdered]:
    """Return the orders in these batches by event number, including cancelled and completed ones."""
    orders = {}
    for batch in batches:
        for seq, entry in enumerate(batch.entries, batch.first_seq):
            if entry.type == ErasureOrdered.__name__:
                orders[seq] = ErasureOrdered(*entry.body[: len(ErasureOrdered._fields)])
    return orders
