"""A person's meetings, as the pages and feeds collect them."""

from projections.rooms.queries.personal_bookings import personal_bookings, scheduled_among


def personal_meetings(history, account):
    """Return each of a person's meetings with its booking, in order."""
    bookings = scheduled_among(history, personal_bookings(history, account))
    meetings = [(meeting, booking) for booking in bookings for meeting in booking.own_meetings()]
    return sorted(meetings, key=lambda pair: pair[0])
