"""List who uses each room of a term, and find collisions within a term and between terms that share rooms."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from typing import NamedTuple

from projections.rooms.domain.catalog import Catalog, positions_in
from projections.rooms.domain.periods import Times
from projections.rooms.domain.shared_rooms import translate_room_mask
from projections.rooms.domain.term_calendar import TermCalendar, is_weekly, times_within_term
from projections.rooms.state.term import Term, TransactionKey
from projections.rooms.state.write_model import WriteModel


class RoomUser(NamedTuple):
    """A hold, a booking or a past meeting in one room, or a closure if `transaction` is None."""

    term: Term
    transaction: TransactionKey | None
    times: Times
    """The times in effect, in the weeks of the calendar that the caller asked about."""


def users_by_room(state: WriteModel, term: Term, calendar: TermCalendar) -> dict[int, list[RoomUser]]:
    """Return the users of each single room of a term, if it had this calendar."""
    users = defaultdict[int, list[RoomUser]](list)
    for room in (*term.closures, *positions_in(term.closed)):
        users[room].append(RoomUser(term, None, times_within_term(calendar, term.closed_times(room))))
    for allocation, position, placed_times in state.occupants(term):
        times = times_within_term(calendar, placed_times, is_weekly(allocation.hours))
        for room in positions_in(term.catalog.bits[position]):
            users[room].append(RoomUser(term, (allocation.faculty_id, allocation.request_id), times))
    return dict(users)


def users_in_other_terms(
    state: WriteModel, term: Term, calendar: TermCalendar, catalog: Catalog | None = None
) -> dict[int, list[RoomUser]]:
    """Return the users that overlapping terms have for a term's single rooms, if it had this calendar and catalog."""
    users = defaultdict[int, list[RoomUser]](list)
    for other in state.overlapping_terms(term.name, calendar):
        assert other.calendar is not None
        for other_room, other_users in users_by_room(state, other, other.calendar).items():
            converted = [
                user._replace(times=other.calendar.convert_to_calendar(user.times, calendar)) for user in other_users
            ]
            for room in positions_in(translate_room_mask(1 << other_room, other.catalog, catalog or term.catalog)):
                users[room] += converted
    return dict(users)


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
    other_term_users = users_in_other_terms(state, term, calendar)
    for room, users in users_by_room(state, term, calendar).items():
        for index, user in enumerate(users):
            for other in (*users[:index], *other_term_users.get(room, ())):
                if (user.transaction or other.transaction) and user.times.overlaps(other.times):
                    yield Collision(room, user, other)
