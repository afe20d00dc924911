"""Describe who reads a schedule, so that it reports the changes that this reader can have seen."""

from functools import partial

from ops.config.time_zone import today
from ops.services.calendars.class_chains import members_of, term_chains
from projections.rooms.history.booking import Booking
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.former_meetings import ScheduleReader


def schedule_reader(history: RequestHistory, *, is_public: bool = True, account: str = "") -> ScheduleReader:
    return ScheduleReader(today(), is_public, account, partial(_bookings_of_class, history))


def _bookings_of_class(history: RequestHistory, booking: Booking) -> list[Booking]:
    chains = term_chains(history, booking.term.name).chains_of(members_of(booking))
    bookings = {other.number: other for chain in chains for other in chain.bookings}
    return [bookings[number] for number in sorted(bookings)]
