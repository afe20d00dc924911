"""Divide the people of a term's bookings among their rooms: the seats requested, and the students enrolled."""

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from typing import NamedTuple

from projections.rooms.domain.catalog import Room
from projections.rooms.domain.enrolled_counts import total_enrolled
from projections.rooms.domain.meeting_times import is_weekly
from projections.rooms.domain.origin import stored_counts
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requested_dates import times_by_enrollment
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.booking import Booking


class BookedRoom(NamedTuple):
    """A single or joined room of a booking, and when the booking has it."""

    booking: Booking
    requirements: Requirements
    position: int
    room: Room
    times: Times
    is_mobile: bool


class SeatDemand(NamedTuple):
    """The fractions of a room's seats that are requested and enrolled at some times. None means unknown."""

    times: Times
    requested: float | None
    enrolled: float | None


def seat_demands(
    booked_rooms: Iterable[BookedRoom], calendar: TermCalendar | None
) -> Iterator[tuple[BookedRoom, SeatDemand]]:
    """Yield the parts of each room's times. A class that is in several rooms at once spreads over them by size."""
    classes = defaultdict[tuple[Hashable, int | None], list[BookedRoom]](list)
    for booked in booked_rooms:
        enrolled = total_enrolled(stored_counts(booked.requirements.origin))
        classes[_class_key(booked, enrolled), enrolled].append(booked)
    for (_, enrolled), rooms in classes.items():
        for booked in rooms:
            for demand in _demands_in_room(booked, rooms, enrolled, calendar):
                yield booked, demand


def _demands_in_room(
    booked: BookedRoom, class_rooms: Sequence[BookedRoom], enrolled: int | None, calendar: TermCalendar | None
) -> Iterator[SeatDemand]:
    capacity = booked.room.seats
    if not capacity:
        yield SeatDemand(booked.times, None, None)
        return
    headcount = booked.requirements.headcount
    has_total = headcount or enrolled is not None
    for class_capacity, shared_times in _by_total_capacity(booked, class_rooms if has_total else ()):
        for seats, times in times_by_enrollment(booked.requirements, shared_times, calendar):
            # Unlike a headcount, `seats` are requested in each room.
            requested = _fraction(headcount, class_capacity) if headcount else _fraction(seats or None, capacity)
            yield SeatDemand(times, requested, _fraction(enrolled, class_capacity))


def _class_key(booked: BookedRoom, enrolled: int | None) -> Hashable:
    """Return the same key for the rooms that share one number of people."""
    booking, requirements = booked.booking, booked.requirements
    if enrolled is None or requirements.headcount or not is_weekly(requirements.times):
        return booking.row
    # A student system repeats a section's total in the row of each room, and those rows become separate bookings.
    # An exam's rows have the students of their own rooms instead.
    origin = dict(requirements.origin)
    return booking.faculty_id, booking.program, requirements.group, origin.get("list"), origin.get("id")


def _by_total_capacity(booked: BookedRoom, class_rooms: Sequence[BookedRoom]) -> list[tuple[int, Times]]:
    """Divide a room's times by the total seats of the rooms that its class has then."""
    parts = [(booked.room.seats, booked.times)]
    for other in class_rooms:
        if other is not booked and other.times.overlaps(booked.times):
            together = [(seats + other.room.seats, times & other.times) for seats, times in parts]
            apart = [(seats, times - other.times) for seats, times in parts]
            parts = [(seats, times) for seats, times in together + apart if times]
    return parts


def _fraction(people: int | None, capacity: int) -> float | None:
    """A room that is too small counts as full, so that it does not hide the empty seats of others."""
    return min(people / capacity, 1.0) if people is not None else None
