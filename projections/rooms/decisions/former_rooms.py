"""Check whether a released booking can return to its rooms."""

from collections.abc import Iterator

from projections.rooms.commands import DetailedReason, ReasonCode
from projections.rooms.decisions.field_validation import truncate_reason
from projections.rooms.decisions.room_users import (
    RoomUser,
    describe_blocking_request,
    users_by_room,
    users_in_other_terms,
)
from projections.rooms.decisions.scratch_occupancy import FreeRooms, section_name
from projections.rooms.domain.catalog import Catalog, positions_in
from projections.rooms.domain.headcount import times_without_enough_seats, uses_headcount
from projections.rooms.domain.meeting_times import is_weekly
from projections.rooms.domain.periods import Times, union
from projections.rooms.domain.placements import remaining_after_release
from projections.rooms.domain.requested_dates import seats_during
from projections.rooms.domain.term_calendar import times_within_term
from projections.rooms.events import is_operator
from projections.rooms.policies.best_fit import rooms_suitable_for
from projections.rooms.state.outcomes import TransactionOutcome
from projections.rooms.state.term import Term, TransactionKey
from projections.rooms.state.write_model import WriteModel, placements_before_release


class FormerRooms:
    """The rooms that a reinstatement would give back, except at the `skipped` times."""

    def __init__(
        self, state: WriteModel, term: Term, key: TransactionKey, outcome: TransactionOutcome, skipped: Times
    ) -> None:
        self._state = state
        self._term = term
        self._key = key
        self._outcome = outcome
        self._old_catalog = state.catalog_at(term, outcome.released_seq)
        self._placements = remaining_after_release(placements_before_release(term, key, outcome), skipped)
        self._past_placements = term.past[key].placements if key in term.past else ()

    def changed_room_reason(self, actor: str) -> str | None:
        """Return a refusal's reason if a room list has removed a room since the release, or made it unsuitable."""
        catalog = self._term.catalog
        old_catalog = self._old_catalog
        if old_catalog is catalog:
            return None
        past_times = union(placement.times for placement in self._past_placements)
        for room, times, _ in self._placements:
            if not catalog.has_unchanged_room(room, old_catalog):
                return self._room_changed(room, "was removed or changed its kind")
            if not (returning_times := self._within_term(times - past_times)):
                continue
            if self._suits(old_catalog, room, returning_times) and not self._suits(catalog, room, returning_times):
                return self._room_changed(room, "has lost seats or features that the booking needs")
            newly_reserved = old_catalog.rooms_open_to(self._key[0]) & ~catalog.rooms_open_to(self._key[0])
            if catalog.bits[room] & newly_reserved and not is_operator(actor):
                return self._room_changed(room, "is now reserved for another faculty")
        return None

    def _suits(self, catalog: Catalog, room: int, times: Times) -> bool:
        outcome = self._outcome
        requirements = outcome.fit._replace(seats=seats_during(outcome.fit, times, self._term.calendar))
        headcount = requirements.headcount if uses_headcount(outcome.asked_classrooms + outcome.asked_labs) else 0
        has_shrunk = catalog.rooms[room].seats < self._old_catalog.rooms[room].seats
        if has_shrunk and times_without_enough_seats(headcount, catalog, self._placements, times):
            return False
        return bool(rooms_suitable_for(catalog, requirements) >> room & 1)

    def _room_changed(self, room: int, change: str) -> str:
        room_id = self._term.catalog.ids[room]
        text = truncate_reason(f"room {room_id} {change}")
        return DetailedReason.of(text, ReasonCode.ROOM_CHANGED, {"room": room_id})

    def taken_room_reason(self) -> str | None:
        """Return a refusal's reason if a room is now booked, held or closed, also by an overlapping term."""
        term, hours = self._term, self._outcome.hours
        free_rooms = FreeRooms(term)
        for room, times, _ in self._past_placements:  # the booking's own earlier meetings are no obstacle
            free_rooms.vacate_during(term.catalog.bits[room], times, hours)
        for room, times, _ in self._placements:
            if term.catalog.bits[room] & ~free_rooms.free_during(times, hours):
                needed_times = self._within_term(times)
                request = describe_blocking_request(self._state, term, room, needed_times)
                return request or self._describe_user(room, needed_times)
        return None

    def _describe_user(self, room: int, times: Times) -> str:
        state, term = self._state, self._term
        room_id, rooms = term.catalog.ids[room], term.catalog.bits[room]
        user = next((user for user in self._other_users(rooms) if user.times.overlaps(times)), None)
        if user is None:  # a room that is booked or closed for the whole term is taken even outside the term's days
            return truncate_reason(f"room {room_id} is no longer free")
        program = truncate_reason(section_name(state, user.transaction)) if user.transaction else ""
        use = f"it belongs to {program}" if program else "it is closed"
        values = {"room": room_id, "program": program}
        if user.term is term:
            text = truncate_reason(f"room {room_id} is not free: {use}")
            if program:
                return DetailedReason.of(text, ReasonCode.ROOM_TAKEN, values)
            return DetailedReason.of(text, ReasonCode.ROOM_CLOSED, {"room": room_id})
        assert term.calendar is not None, "only terms with dates overlap"
        day = str(term.calendar.occurrences(user.times & times)[0].day)
        text = truncate_reason(f"room {room_id} is not free on {day}: {use} in term {user.term.name}")
        return DetailedReason.of(text, ReasonCode.ROOM_IN_OTHER_TERM, values | {"term": user.term.name, "date": day})

    def _other_users(self, rooms: int) -> Iterator[RoomUser]:
        state, term = self._state, self._term
        own_users = users_by_room(state, term, term.calendar, rooms)
        for room in positions_in(rooms):
            yield from (user for user in own_users.get(room, ()) if user.transaction != self._key)
        if term.calendar is not None:
            other_users = users_in_other_terms(state, term, term.calendar, rooms=rooms)
            for room in positions_in(rooms):
                yield from other_users.get(room, ())

    def _within_term(self, times: Times) -> Times:
        return times_within_term(self._term.calendar, times, is_weekly(self._outcome.hours))
