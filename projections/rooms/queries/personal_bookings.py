"""Internal: the bookings that a person asked for or teaches."""

from __future__ import annotations

from projections.rooms.history.booking import Booking, BookingStep
from projections.rooms.history.store import RequestHistory


def personal_bookings(history: RequestHistory, account: str) -> list[Booking]:
    """Return a person's own requests, and their classes in published terms, in all states and oldest first."""
    bookings = {booking.number: booking for booking in history.bookings_of_owner(account)}
    for booking in history.bookings_of_instructor(account):
        if history.is_published(booking.term.name):
            bookings[booking.number] = booking
    return [bookings[number] for number in sorted(bookings)]


def is_shown_to_instructors(history: RequestHistory, step: BookingStep) -> bool:
    """Return whether a change and its reason may appear on an instructor's page and in their mail."""
    if not history.is_published(step.after.term.name, step.seq):
        return False
    # The reason for new accounts or details is written for staff, and is often about a colleague.
    before, after = step
    return step.kind != "Corrected" or (before.hours, before.placements) != (after.hours, after.placements)
