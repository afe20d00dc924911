"""Internal: the bookings that a person asked for or teaches."""

from __future__ import annotations

from projections.rooms.history.booking import Booking
from projections.rooms.history.store import RequestHistory


def personal_bookings(history: RequestHistory, account: str) -> list[Booking]:
    """Return a person's own requests, and their classes in published terms, in all states and oldest first."""
    bookings = {booking.number: booking for booking in history.bookings_of_owner(account)}
    for booking in history.bookings_of_instructor(account):
        if history.is_published(booking.term.name):
            bookings[booking.number] = booking
    return [bookings[number] for number in sorted(bookings)]
