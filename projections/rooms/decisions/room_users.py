"""List who uses each room of a term, and find collisions within a term and between terms that share rooms."""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple

from projections.rooms.commands import DetailedReason, ReasonCode
from projections.rooms.decisions.field_validation import truncate_reason
from projections.rooms.decisions.scratch_occupancy import section_name
from projections.rooms.domain.catalog import ALL_ROOMS, Catalog, positions_in
from projections.rooms.domain.meeting_times import is_weekly
from projections.rooms.domain.periods import ALWAYS, Times
from projections.rooms.domain.shared_rooms import translate_room_mask
from projections.rooms.domain.term_calendar import TermCalendar, requested_times, times_within_term
from projections.rooms.state.holds import Hold
from projections.rooms.state.term import Term, TransactionKey
from projections.rooms.state.write_model import WriteModel

_ROOMS_PER_SEARCH: Final = 8
"""Collisions are sought in a few rooms at a time, because a refusal needs only the first."""


class RoomUser(NamedTuple):
    """A hold, a booking or a past meeting in one room, or a closure if `transaction` is None."""

    term: Term
    transaction: TransactionKey | None
    times: Times
    """The times in effect, in the weeks of the calendar that the caller asked about."""


def users_by_room(
    state: WriteModel, term: Term, calendar: TermCalendar | None, rooms: int = ALL_ROOMS
) -> dict[int, list[RoomUser]]:
    """Return the users of each of these single rooms of a term, if it had this calendar."""
    users = defaultdict[int, list[RoomUser]](list)
    for room, user in _each_user(state, term, calendar, rooms):
        users[room].append(user)
    return dict(users)


def _each_user(
    state: WriteModel, term: Term, calendar: TermCalendar | None, rooms: int
) -> Iterator[tuple[int, RoomUser]]:
    if not rooms:
        return
    for room in (*sorted(term.closures), *positions_in(term.closed)):
        if rooms >> room & 1:
            yield room, RoomUser(term, None, times_within_term(calendar, term.closed_times(room)))
    for allocation, position, placed_times in state.occupants(term, rooms):
        times = times_within_term(calendar, placed_times, is_weekly(allocation.hours))
        for room in positions_in(term.catalog.bits[position] & rooms):
            yield room, RoomUser(term, (allocation.faculty_id, allocation.request_id), times)


def users_in_other_terms(
    state: WriteModel, term: Term, calendar: TermCalendar, catalog: Catalog | None = None, rooms: int = ALL_ROOMS
) -> dict[int, list[RoomUser]]:
    """Return the users that overlapping terms have for a term's single rooms, if it had this calendar and catalog."""
    users = defaultdict[int, list[RoomUser]](list)
    catalog = catalog or term.catalog
    for other in state.overlapping_terms(term.name, calendar):
        assert other.calendar is not None
        other_rooms = translate_room_mask(rooms, catalog, other.catalog)
        for other_room, other_users in users_by_room(state, other, other.calendar, other_rooms).items():
            converted = [
                user._replace(times=other.calendar.convert_to_calendar(user.times, calendar)) for user in other_users
            ]
            for room in positions_in(translate_room_mask(1 << other_room, other.catalog, catalog) & rooms):
                users[room] += converted
    return dict(users)


def requests_in_closed_rooms(
    state: WriteModel, term: Term, closures: Mapping[int, Times]
) -> dict[TransactionKey, Hold]:
    """Return the pending requests, also of overlapping terms, that need a single room when `term` will close it."""
    new_closures = {room: times - term.closed_times(room) for room, times in closures.items()}
    if not state.holds.request_count or not any(new_closures.values()) or term.calendar is None:
        return {}
    holds = []
    for other in (term, *term.neighbors):
        assert other.calendar is not None
        for hold in state.holds.holds_in_term(other):
            rooms = hold.rooms.mask
            if other is not term:
                rooms = translate_room_mask(rooms, other.catalog, term.catalog)
            closed_times = [new_closures[room] for room in positions_in(rooms) if room in new_closures]
            if hold.is_request and closed_times:
                times = requested_times(other.calendar, hold.rooms.hours)
                if any(map(other.calendar.convert_to_calendar(times, term.calendar).overlaps, closed_times)):
                    holds.append(hold)
    holds.sort(key=lambda hold: hold.seq)
    return {(hold.reserved.faculty_id, hold.request_id): hold for hold in holds}


def describe_blocking_request(state: WriteModel, term: Term, room: int, times: Times) -> DetailedReason | None:
    """Return a refusal's reason that names the pending request which holds a room at some of these times, if any."""
    for hold in state.holds.holds_in_term(term):
        is_in_room = hold.is_request and hold.rooms.mask & term.catalog.bits[room]
        if is_in_room and requested_times(term.calendar, hold.rooms.hours).overlaps(times):
            room_id = term.catalog.ids[room]
            name = section_name(state, (hold.reserved.faculty_id, hold.request_id))
            text = truncate_reason(f"room {room_id} is not free: it is held for pending request {hold.seq}, {name}")
            return DetailedReason.of(
                text, ReasonCode.ROOM_TAKEN, {"room": room_id, "program": name, "request": hold.seq}
            )
    return None


class Collision(NamedTuple):
    """Two users of one single room at the same times."""

    room: int
    user: RoomUser
    other: RoomUser

    @property
    def times(self) -> Times:
        return self.user.times & self.other.times


def collisions(state: WriteModel, term: Term, calendar: TermCalendar) -> Iterator[Collision]:
    """Yield the collisions that a term would have with this calendar. Two closures do not collide."""
    _, rooms = term.timetable.with_calendar(calendar, state.hourly_rooms(term), term.dated_occupancy(calendar))
    rooms |= rooms_contested_by_other_terms(state, term, calendar, term.catalog)
    batch = 0
    for room, _ in _each_user(state, term, calendar, rooms):
        batch |= rooms & 1 << room
        if batch.bit_count() == _ROOMS_PER_SEARCH:
            yield from collisions_in_rooms(state, term, calendar, batch)
            rooms, batch = rooms & ~batch, 0
    yield from collisions_in_rooms(state, term, calendar, batch)


def rooms_contested_by_other_terms(state: WriteModel, term: Term, calendar: TermCalendar, catalog: Catalog) -> int:
    """Return the single rooms that a term with this calendar and catalog would use or close while another term does."""
    other_terms = state.overlapping_terms(term.name, calendar)
    if not other_terms:
        return 0
    occupancy = [(term.held | term.confirmed | term.closed, ALWAYS), *term.dated_occupancy(calendar)]
    occupancy += [(rooms, requested_times(calendar, hours)) for rooms, hours in state.hourly_rooms(term)]
    contested_rooms = 0
    for other in other_terms:
        for rooms, times in occupancy:
            contested_rooms |= rooms & other.rooms_taken_during(times, calendar, catalog)
    return contested_rooms


def collisions_in_rooms(state: WriteModel, term: Term, calendar: TermCalendar, rooms: int) -> Iterator[Collision]:
    """Yield the `collisions` in some single rooms, by comparing all their users."""
    other_term_users = users_in_other_terms(state, term, calendar, rooms=rooms)
    for room, users in users_by_room(state, term, calendar, rooms).items():
        for index, user in enumerate(users):
            for other in (*users[:index], *other_term_users.get(room, ())):
                if (user.transaction or other.transaction) and user.times.overlaps(other.times):
                    yield Collision(room, user, other)
