"""Prepare a booking's details for a command's output."""

from typing import Any

from ops.text.class_links import details_in_words
from ops.text.output_formats import TABLE
from ops.text.translations import get_translations
from projections.rooms.history.store import RequestHistory


def with_readable_details(row: dict[str, Any], history: RequestHistory, number: int, output: str) -> dict[str, Any]:
    """Return a booking's row with its class in words if it is for a table. Programs get the stored details."""
    if output != TABLE or "details" not in row:
        return row
    details = tuple(row["details"].items())
    return row | {"details": details_in_words(history.booking_by_number(number), details, get_translations("en"))}
