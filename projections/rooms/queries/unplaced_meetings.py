"""The coming meetings of a confirmed booking that have no room, and the rooms that are free for them."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property
from itertools import chain

from projections.rooms.domain.catalog import Room
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.periods import ALWAYS, NEVER, Times, union
from projections.rooms.domain.placements import whole_meetings
from projections.rooms.domain.requirements import ANY
from projections.rooms.domain.taken_dates import meetings_by_weekly_time
from projections.rooms.history.booking import Booking
from projections.rooms.policies.best_fit import available_rooms, best_fit, rooms_suitable_for
from projections.rooms.queries.availability import Availability


class UnplacedMeetings:
    """`times` are the meetings without any room that have not ended, in the form in which placements are stored."""

    def __init__(self, booking: Booking, now: Moment, availability: Availability) -> None:
        self.booking = booking
        self._availability = availability
        self._catalog = booking.term.catalog
        self._calendar = calendar = booking.calendar
        scope = date_scope(calendar, str(now.day), since_minute=now.minute)
        self._coming = scope.for_request(booking.requirements, calendar).times
        meetings = Times.of(booking.hours) if self._coming == ALWAYS else whole_meetings(booking.hours, self._coming)
        self.times = meetings - union(placement.times for placement in booking.placements)

    @cached_property
    def usual_room(self) -> Room | None:
        """The room of most coming meetings, or else a suitable former one. A booking of several rooms has none."""
        if self.booking.room_count != 1:
            return None
        state = self.booking.to_state()
        times_by_room = state.rooms_during(state.meetings & self._coming)
        if not times_by_room:
            suitable = rooms_suitable_for(self._catalog, state.requirements)
            former = tuple(placement for placement in state.placements if suitable >> placement.room & 1)
            times_by_room = state._replace(placements=former).rooms_during(state.meetings)
        return max(times_by_room, key=lambda room: times_by_room[room].slot_count, default=None)

    def times_free_in(self, room_id: str) -> Times:
        """Return the part of `times` for which the booking's faculty can have a room."""
        position = self._catalog.ids.index(room_id)
        taken: list[Times] = []
        for free_mask, meetings in self._meetings_by_free_rooms.items():
            if not available_rooms(self._catalog, free_mask, ANY) >> position & 1:
                taken += meetings
        is_never_free = len(taken) == sum(map(len, self._meetings_by_free_rooms.values()))
        return NEVER if is_never_free else self.times - union(taken)

    @property
    def has_any_free_room(self) -> bool:
        """Whether the usual room or a suitable one is free for at least one of the meetings."""
        if self.usual_room is not None and self.times_free_in(self.usual_room.id):
            return True
        asked, requirements = self.booking.parameters, self.booking.requirements
        return self.booking.room_count == 1 and any(
            best_fit(self._catalog, free_mask, asked.classrooms, asked.labs, False, requirements)
            for free_mask in self._meetings_by_free_rooms
        )

    @cached_property
    def _meetings_by_free_rooms(self) -> Mapping[int, Sequence[Times]]:
        open_rooms = self._catalog.rooms_open_to(self.booking.faculty_id)
        meetings = defaultdict[int, list[Times]](list)
        for meeting in self._each_meeting():
            meetings[self._availability.free_for_meeting(meeting) & open_rooms].append(meeting)
        return meetings

    def _each_meeting(self) -> Iterator[Times]:
        if self._calendar is not None and self.booking.hours:
            yield from chain.from_iterable(meetings_by_weekly_time(self.booking.hours, self._calendar, self.times))
        elif times := self.booking.dated_times(self.times).times:  # they cannot be told apart
            yield times
