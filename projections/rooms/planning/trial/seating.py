"""Find rooms for the meetings that have none, or one that is too small.

Meetings without a room are seated date by date, if possible in their class's usual room. A class leaves a small room
only for all dates of a weekly time that have the same enrollment, so that a room which happens to be free once does not
scatter its meetings.
"""

from collections.abc import Callable, Iterator
from typing import NamedTuple

from projections.rooms.commands import CorrectPlacements, PlacementChange
from projections.rooms.decisions.scratch_occupancy import FreeRooms
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.effects import BookingState
from projections.rooms.domain.enrollments import meetings_by_enrollment
from projections.rooms.domain.headcount import times_without_enough_seats
from projections.rooms.domain.meeting_times import each_week, spans_of
from projections.rooms.domain.periods import ALWAYS, NEVER, Times, union
from projections.rooms.domain.placements import meeting_periods, times_by_overlap_count, times_in_room
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.planning.term_bookings import MeetingsByBooking
from projections.rooms.planning.trial.dry_run import NO_CORRECTION, DryRun
from projections.rooms.planning.trial.taken_dates import usual_room_of
from projections.rooms.policies.best_fit import best_fit
from projections.rooms.policies.planned import planned_room
from projections.rooms.state.term import Term


class Shortage(NamedTuple):
    """Meetings with one enrollment that must leave a small `room`, or need a further one if that is empty."""

    booking: BookingState
    times: Times
    seats: int
    room: str = ""
    as_lab: bool = False


type _RoomSearch = Callable[[Shortage, FreeRooms], tuple[str | None, Times]]
"""Returns a room, or None to let the primary choose, and the meetings that can have it."""


def meetings_to_seat(before: BookingState, after: BookingState) -> Times:
    """Return the times that an import must seat after a change: all, or only those that it gave another room."""
    old = before.requirements
    new = after.requirements
    has_new_enrollment = (old.seats, old.earlier_seats) != (new.seats, new.earlier_seats)
    if old.times != new.times or has_new_enrollment or before.headcount != after.headcount:
        return ALWAYS
    return union(times - times_in_room(before.placements, room) for room, times, _ in after.placements)


def _find_shortages(booking: BookingState, scope: Times) -> Iterator[Shortage]:
    """Yield the meetings in `scope` that lack a room or seats."""
    requirements = booking.requirements
    meetings = booking.meetings & scope
    if not (requirements.hours and meetings):
        return
    if booking.headcount:
        lacking = times_without_enough_seats(booking.headcount, booking.catalog, booking.placements, meetings)
        yield from (Shortage(booking, meeting, booking.headcount) for meeting in _each_date(booking, lacking))
        return
    # A second room that none of these meetings has was given up, and is not missing.
    levels = times_by_overlap_count(times & meetings for _, times, _ in booking.placements if times.overlaps(meetings))
    roomless = meetings - (levels[-1] if levels else NEVER)
    # Breaks move with the meetings around them, so that the booking no longer names its small room.
    all_times = Times.of(requirements.times) & scope
    for seats, part in meetings_by_enrollment(requirements, all_times, booking.calendar).items():
        if part.overlaps(roomless):
            yield Shortage(booking, part & roomless, seats)
        for position, times, as_lab in booking.placements:
            room = booking.catalog.rooms[position]
            if 0 < room.seats < seats and meetings.overlaps(part & times):
                yield Shortage(booking, part & times, seats, room.id, as_lab)


class ClassSeating:
    """Ask the primary for a room wherever one is free. Unless `may_divide`, all weekly times leave a room together."""

    def __init__(self, dry_run: DryRun, term: Term, *, may_divide: bool) -> None:
        self._dry_run = dry_run
        self._term = term
        self._may_divide = may_divide
        self._remaining = date_scope(term.calendar, dry_run.since).times

    def run(self, bookings: MeetingsByBooking) -> list[CorrectPlacements]:
        """Seat the coming meetings at these times of each booking, and return the corrections."""
        return self._seat(bookings, self._find_usual_room) + self._seat(bookings, self._find_any_room)

    def _seat(self, bookings: MeetingsByBooking, find_room: _RoomSearch) -> list[CorrectPlacements]:
        shortages: list[Shortage] = []
        for key, times in bookings.items():
            shortages += _find_shortages(self._dry_run.booking(*key), times & self._remaining)
        # Meetings without any room go first. Then large classes, which have the fewest rooms to choose from.
        shortages.sort(key=lambda shortage: (bool(shortage.room), -shortage.seats))
        corrections = []
        free_rooms = None
        for shortage in shortages:
            free_rooms = free_rooms or FreeRooms(self._term)
            room, times = find_room(shortage, free_rooms)
            if times:
                booking = shortage.booking
                change = PlacementChange(booking.faculty_id, booking.transaction_id, shortage.room, room)
                periods = meeting_periods(booking.requirements.times, times)
                correction = NO_CORRECTION._replace(changes=(change.as_simple_change(),), at=periods)
                if self._dry_run.apply(self._term.name, correction) is None:
                    corrections.append(correction)
                    free_rooms = None
        return corrections

    def _find_usual_room(self, shortage: Shortage, free_rooms: FreeRooms) -> tuple[str | None, Times]:
        """Offer the meetings without any room that of their class. The primary would choose the smallest one."""
        booking = shortage.booking
        if shortage.room or booking.headcount or not (room := usual_room_of(booking, self._remaining)):
            return None, NEVER
        dates = (date for date in _each_date(booking, shortage.times) if date.overlaps(booking.meetings))
        return room, union(date for date in dates if self._is_room_free(shortage, date, free_rooms, room))

    def _find_any_room(self, shortage: Shortage, free_rooms: FreeRooms) -> tuple[str | None, Times]:
        """Leave out the meetings for which no room is free, because the primary would refuse all for their sake."""
        booking = shortage.booking
        if booking.headcount:  # it may need several rooms, which only the primary can choose
            return None, shortage.times
        if not shortage.room:
            parts = list(_each_date(booking, shortage.times))
        elif self._may_divide:
            parts = [shortage.times & Times((span,)) for span in spans_of(booking.requirements.times)]
        else:
            parts = [shortage.times]
        parts = [part for part in parts if part.overlaps(booking.meetings)]
        return None, union(part for part in parts if self._is_room_free(shortage, part, free_rooms))

    def _is_room_free(self, shortage: Shortage, times: Times, free_rooms: FreeRooms, room: str = "") -> bool:
        """Return whether a suitable room is free, or the given one suits and is free."""
        booking = shortage.booking
        catalog = booking.catalog
        outcome = self._dry_run.state.find_outcome(booking.faculty_id, request_id_of(booking.transaction_id))
        assert outcome is not None
        is_lab = shortage.as_lab or not outcome.asked_classrooms
        rooms = free_rooms.free_during(times, booking.requirements.times) & catalog.rooms_open_to(booking.faculty_id)
        requirements = booking.requirements._replace(seats=shortage.seats)
        if room:
            return planned_room(catalog, rooms, int(not is_lab), int(is_lab), requirements, room) is not None
        return best_fit(catalog, rooms, int(not is_lab), int(is_lab), False, requirements) is not None


def _each_date(booking: BookingState, times: Times) -> Iterator[Times]:
    for start, end, weeks in spans_of(booking.requirements.times):
        for week in each_week(weeks & times.weeks_during(start, end)):
            yield Times(((start, end, week),))
