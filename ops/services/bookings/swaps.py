"""Find the bookings with which some meetings can swap rooms."""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import cache
from typing import NamedTuple

from ops.services.bookings.correction_scope import InvalidCorrection
from ops.services.errors import Forbidden
from ops.services.plans import Actor
from projections.rooms.commands import Change, PlacementChange
from projections.rooms.decisions.replacement_rooms import replacement_requirements
from projections.rooms.decisions.requested_changes import AffectedAllocation, Step
from projections.rooms.domain.catalog import Room, positions_in
from projections.rooms.domain.name_matching import normalize_name
from projections.rooms.domain.periods import ALWAYS, Times
from projections.rooms.domain.placements import Move, meeting_periods, whole_meetings
from projections.rooms.domain.requested_dates import seats_during
from projections.rooms.domain.requirements import Requirements
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED
from projections.rooms.history.store import RequestHistory
from projections.rooms.policies.best_fit import available_rooms
from projections.rooms.queries.availability import Availability
from projections.rooms.queries.overview import Overview
from projections.rooms.queries.pending_decisions import OVER_CAPACITY, PendingSection
from projections.rooms.state import outcomes


class Swap(NamedTuple):
    """The `changes` that move meetings to `room`, and the colliding meetings of `other` to the vacated room.

    `other_size` is the number of people in `other`, or 0 if unknown. The best fit leaves the fewest `empty_seats` in
    the two rooms.
    """

    room: Room
    other: Booking
    changes: tuple[Change | PlacementChange, ...]
    other_size: int = 0
    empty_seats: int = 0

    @property
    def key(self) -> str:
        """Includes the booking, so that an outdated form cannot move a later occupant of the room."""
        return f"{self.other.number}:{self.room.id}"


def find_swaps(
    history: RequestHistory,
    actor: Actor | None,
    booking: Booking,
    room: str,
    scope: Times,
    availability: Availability | None = None,
) -> Iterator[Swap]:
    """Yield the swaps that `actor`, or else anyone, may make for a booking's meetings in `room` during `scope`."""
    catalog = booking.term.catalog
    if booking.state != CONFIRMED or (source := booking.term.position_of(room)) is None:
        return
    stored_times = booking.times_in(source) & whole_meetings(booking.hours, scope)
    times = booking.dated_times(stored_times).times
    free_during = cache((availability or Availability.of(history, booking.term.name)).free_during)
    find_occupants = history.conflict_finder(booking.term, history.seq, booking.hours)
    requirements = requirements_for_move(booking, source, times)
    for target in positions_in(available_rooms(catalog, catalog.rooms_open_to(booking.faculty_id), requirements)):
        new_room = catalog.rooms[target]
        for occupant in find_occupants(target) if new_room.kind == catalog.rooms[source].kind else ():
            other = history.booking(occupant.row)
            if other.requirements.seats > catalog.rooms[source].seats and not other.requirements.earlier_seats:
                continue  # most occupants of larger rooms fail here, and the checks below are slow
            occupied = other.dated_times(other.times_in(target))
            colliding = occupied.times & whole_meetings(other.hours, times)
            if not colliding or other.state != CONFIRMED or other.row == booking.row:
                continue
            # Where the two bookings' meetings differ, a third booking or a closure may block either room.
            if catalog.bits[target] & ~free_during(times - colliding):
                continue
            free = free_during(colliding - times) & catalog.rooms_open_to(other.faculty_id)
            other_requirements = requirements_for_move(other, target, colliding, is_displaced=True)
            if not available_rooms(catalog, free, other_requirements) >> source & 1:
                continue
            # Breaks are swapped too, or the bookings would collide once a break is removed or the term is extended.
            colliding |= (occupied.stored - occupied.times) & whole_meetings(other.hours, stored_times)
            periods = meeting_periods(other.hours, colliding)
            changes = (PlacementChange(*other.key, new_room.id, room, hours, weeks) for hours, weeks in periods)
            size = other.headcount or seats_during(other.requirements, colliding, other.calendar)
            empty_seats = new_room.seats - requirements.seats + catalog.rooms[source].seats - other_requirements.seats
            with suppress(Forbidden):
                if actor is not None:
                    actor.role_for([booking.faculty_id, other.faculty_id])
                yield Swap(new_room, other, (Change(*booking.key, room, new_room.id), *changes), size, empty_seats)


def find_swap_for_crowded(
    history: RequestHistory, overview: Overview, section: PendingSection, actor: Actor | None = None
) -> Swap | None:
    """Return a swap that seats a section which is over capacity, if no larger room is free."""
    if section.kind != OVER_CAPACITY or section.room is None or section.larger or section.unseated:
        return None
    scope = section.when.stored & (overview.calendar.days(overview.today) if overview.calendar else ALWAYS)
    booking = history.booking_by_number(section.request)
    return next(find_swaps(history, actor, booking, section.room.id, scope, overview.availability), None)


def require_swap(swaps: Iterable[Swap], key: str) -> Swap:
    for swap in swaps:
        if swap.key == key:
            return swap
    raise InvalidCorrection("no_swap", {})


def requirements_for_move(
    booking: Booking, position: int | None, times: Times, *, is_displaced: bool = False
) -> Requirements:
    """Return what the servers require of a room that replaces the booking's room at `position` during `times`."""
    fit, catalog, placements = booking.requirements, booking.term.catalog, booking.placements
    if not is_displaced:  # a user who moves a booking waives its need for one particular room
        room_names = {normalize_name(room) for room in catalog.ids}
        fit = fit._replace(needs=tuple(need for need in fit.needs if normalize_name(need) not in room_names))
    # The rule takes the servers' view of a booking, in which only the rooms and requirements matter here.
    classrooms, labs, mobile = booking.proposed_rooms
    counts = booking.parameters.classrooms, booking.parameters.labs
    outcome = outcomes.TransactionOutcome(outcomes.CONFIRMED, 0, 0, 0, *counts, False, classrooms, labs, mobile, 0, fit)
    section = AffectedAllocation(
        booking.key, "", booking.course_names, outcome, fit, placements, placements, calendar=booking.calendar
    )
    return replacement_requirements(catalog, Step(section, Move(position, None, times), is_open=True))
