"""Query what happens on a date in a room or for a request: meetings, closures, and moved or cancelled meetings."""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from datetime import date
from functools import cache, cached_property, partial
from itertools import chain
from typing import NamedTuple

from projections.rooms.domain.catalog import Catalog, Room, positions_in
from projections.rooms.domain.dated_times import times_on
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.periods import NEVER, Times
from projections.rooms.domain.requested_dates import is_single_date
from projections.rooms.domain.requirements import Requirements, display_name
from projections.rooms.domain.shared_rooms import translate_room_mask
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import DENIED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.former_meetings import (
    CANCELLED,
    FormerMeetings,
    MeetingChange,
    ScheduleReader,
    slots_lost_to_breaks,
    times_without_rooms,
)
from projections.rooms.queries.overview import terms_on
from projections.rooms.queries.placements import PlacementQuery, RoomClosure


class ScheduledMeeting(NamedTuple):
    """A meeting on one date, with times in minutes since midnight.

    `room` is None if it lacks one. If `change` is set, the meeting no longer takes place at this room and time.
    """

    day: date
    start: int
    end: int
    room: Room | None
    request: int
    program: str
    faculty: str
    requirements: Requirements
    is_held: bool = False
    change: MeetingChange | None = None
    owner: str = ""
    was_single_date: bool = False

    @property
    def name(self) -> str:
        return display_name(self.program, self.requirements)

    @property
    def is_single_date(self) -> bool:
        """Whether it was booked for particular dates and not as a weekly series. A cancellation removes the dates."""
        return self.was_single_date or is_single_date(self.requirements)

    @property
    def is_over_capacity(self) -> bool:
        return self.room is not None and 0 < self.room.seats < self.requirements.seats_on(self.day)


class ScheduledClosure(NamedTuple):
    """The part of a closure that falls on one date. `term` is the term in which the closure is stored."""

    start: int
    end: int
    closure: RoomClosure
    term: str = ""


class RoomDay(NamedTuple):
    meetings: Sequence[ScheduledMeeting]
    closures: Sequence[ScheduledClosure]

    def busy_times(self) -> list[tuple[int, int]]:
        """Return the sorted times at which the room cannot be booked. They may overlap."""
        times = [(meeting.start, meeting.end) for meeting in self.meetings if meeting.change is None]
        return sorted(times + [(closure.start, closure.end) for closure in self.closures])


class DatedSchedule:
    """The schedule of a term's rooms, including their use by other terms. Create a new one after more events.

    In a term without dates, a date stands for its weekday in any week. The cost of a question depends only on the
    requests that it concerns, so a page pays for the rooms that it shows. The `hidden_terms` are left out.
    """

    def __init__(
        self,
        history: RequestHistory,
        term: str,
        catalog: Catalog,
        calendar: TermCalendar | None,
        reader: ScheduleReader,
        hidden_terms: Collection[str] = (),
    ) -> None:
        self.term = term
        self.catalog = catalog
        self.calendar = calendar
        self._history = history
        self._today = reader.today
        self._position_by_room_id = {room: position for position, room in enumerate(catalog.ids)}
        self._visible_terms = {name for name in history.terms if name not in hidden_terms}
        self._schedule_of = cache(partial(TermSchedule, history, reader))
        self._terms_by_day: dict[date, list[TermSchedule]] = {}

    def booking_of(self, meeting: ScheduledMeeting) -> Booking:
        return self._history.booking_by_number(meeting.request)

    def class_booking_of(self, meeting: ScheduledMeeting) -> Booking | None:
        """Return the class that an exam or a make-up class records, unless its term is hidden."""
        booking = self._history.find_booking(meeting.requirements.class_booking)
        return booking if booking is not None and booking.term.name in self._visible_terms else None

    def covers(self, day: date) -> bool:
        """Return whether the term's rooms can be booked for a date."""
        return self.calendar is None or day in self.calendar

    def room_day(self, room: Room, day: date) -> RoomDay:
        """Return the meetings and closures that occupy any part of a room."""
        meetings: list[ScheduledMeeting] = []
        closures: list[ScheduledClosure] = []
        for term in self._terms_on(day):
            mask = translate_room_mask(
                self.catalog.bits[self._position_by_room_id[room.id]], self.catalog, term.catalog
            )
            meetings += (meeting for meeting in term.meetings_in(mask, day) if term.was_open_at(day, meeting.start))
            closures += (closure for closure in term.closures_of(mask, day) if term.was_open_at(day, closure.start))
        return RoomDay(sorted(meetings, key=_time_sort_key), closures)

    def meetings_of_requests(
        self, requests: Iterable[int], day: date, denials: Mapping[int, Times] | None = None
    ) -> list[ScheduledMeeting]:
        """Return the meetings of the requests with these numbers, one for each room.

        `denials` has, by number, the times at which denied requests among them take place without a room.
        """
        terms = {term.name: term for term in self._terms_on(day)}
        meetings: list[ScheduledMeeting] = []
        for booking in map(self._history.booking_by_number, requests):
            if term := terms.get(booking.term.name):
                if booking.state == DENIED:
                    planned_meetings = term.meetings_of_denial(booking, (denials or {}).get(booking.number, NEVER), day)
                else:
                    planned_meetings = term.meetings_of(booking.at(term.seq), day)
                meetings += (meeting for meeting in planned_meetings if term.was_open_at(day, meeting.start))
        return sorted(meetings, key=_time_sort_key)

    def meetings_without_room(self, day: date) -> list[ScheduledMeeting]:
        """Return the meetings whose room a correction took away."""
        meetings: list[ScheduledMeeting] = []
        for term in self._terms_on(day):
            meetings += (meeting for meeting in term.unplaced_meetings(day) if term.was_open_at(day, meeting.start))
        return sorted(meetings, key=_time_sort_key)

    def _terms_on(self, day: date) -> list[TermSchedule]:
        if day not in self._terms_by_day:
            names = [self.term] if self.covers(day) else []
            if self.calendar is not None:
                names += terms_on(self._history, day, self.term, with_closed=day < self._today, with_years=True)
            self._terms_by_day[day] = [
                self._schedule_of(name) for name in dict.fromkeys(names) if name in self._visible_terms
            ]
        return self._terms_by_day[day]


class TermSchedule:
    """The meetings and closures of one term: now or, if it is closed, at its end."""

    def __init__(self, history: RequestHistory, reader: ScheduleReader, name: str) -> None:
        self.name = name
        self._reader = reader
        self._former_meetings_of: dict[tuple[int, Times], FormerMeetings] = {}
        self._history = history
        self._term = history.terms[name]
        self.seq = self._term.last_seq or history.seq
        self.catalog = self._term.catalog_at(self.seq)
        self._calendar = self._term.calendar_at(self.seq)
        self._requested_times = cache(partial(_requested_times_on, self._calendar))
        self._closed_at = None if self._calendar is None else history.closing_moment(self._term, history.seq)

    def was_open_at(self, day: date, minute: int) -> bool:
        """Return whether a meeting or closure that begins then took place. None does after the term was closed."""
        return self._closed_at is None or Moment(day, minute) <= self._closed_at

    @cached_property
    def _joined_room_positions(self) -> list[int]:
        return [position for position, room in enumerate(self.catalog.rooms) if room.parts]

    @cached_property
    def _closures(self) -> dict[str, RoomClosure]:
        return {closure.room: closure for closure in PlacementQuery(self._history, self.name).closures()}

    def closures_of(self, mask: int, day: date) -> Iterator[ScheduledClosure]:
        for position in positions_in(mask):
            if closure := self._closures.get(self.catalog.ids[position]):
                for start, end in times_on(closure.when.stored, (), self._calendar, day):
                    yield ScheduledClosure(start, end, closure, self.name)

    def meetings_in(self, mask: int, day: date) -> Iterator[ScheduledMeeting]:
        joined = [position for position in self._joined_room_positions if self.catalog.bits[position] & mask]
        positions = [*positions_in(mask), *joined]
        rooms = {self.catalog.ids[position] for position in positions}
        for booking in self._history.bookings_in_rooms(self._term, positions, self.seq):
            if booking.ended_seq or booking.revision_seqs:
                meetings = self.meetings_of(booking, day)
                yield from (meeting for meeting in meetings if meeting.room and meeting.room.id in rooms)
            elif times := self._requested_times(booking.hours, day):
                # The common case, and much faster: the request still has the rooms that it was given.
                for position in chain(*booking.proposed_rooms):
                    if position in positions:
                        yield from (self._build_meeting(booking, day, position, *meeting) for meeting in times)

    def unplaced_meetings(self, day: date) -> Iterator[ScheduledMeeting]:
        for booking in self._history.revised_bookings(self.name, self.seq):
            if not booking.ended_seq:
                yield from self._meetings_without_room(booking, booking.unplaced_times, day)

    def meetings_of(self, booking: Booking, day: date) -> Iterator[ScheduledMeeting]:
        """Yield a part for each room that a booking has, lacks or has left on a date. See `meeting_statuses`."""
        yield from (self._build_meeting(booking, day, *slot) for slot in booking.meetings_on(day))
        if _may_have_former_meetings(booking) and booking.state != DENIED:
            yield from self._meetings_without_room(booking, times_without_rooms(booking), day)
            yield from self._former_meetings(booking, day)

    def meetings_of_denial(self, denial: Booking, times: Times, day: date) -> Iterator[ScheduledMeeting]:
        """Like `meetings_of`, for a denied request that still takes place at `times`."""
        yield from self._meetings_without_room(denial, times, day)
        if _may_have_former_meetings(denial):
            yield from self._former_meetings(denial, day, times)

    def lost_meetings(
        self, booking: Booking, denied_times: Times, earlier_versions: Sequence[Booking]
    ) -> list[ScheduledMeeting]:
        """Return a booking's former meetings on all dates on which one has left its time.

        They include those that a break has removed from `earlier_versions` (see `slots_lost_to_breaks`). A week does
        not list these, because it marks the whole day.
        """
        if self._calendar is None:
            return []
        parts: list[ScheduledMeeting] = []
        if _may_have_former_meetings(booking):
            for day in self._find_former_meetings(booking, self._calendar, denied_times).days_with_lost_meetings():
                parts += self._former_meetings(booking, day, denied_times)
        if earlier_versions:
            for day, slot in slots_lost_to_breaks(self._calendar, earlier_versions, denied_times):
                parts.append(self._build_meeting(booking, day, *slot)._replace(change=MeetingChange(CANCELLED)))
        return [part for part in parts if self.was_open_at(part.day, part.start)]

    def _build_meeting(self, booking: Booking, day: date, room: int | None, start: int, end: int) -> ScheduledMeeting:
        return ScheduledMeeting(
            day,
            start,
            end,
            room=None if room is None else self.catalog.rooms[room],
            request=booking.number,
            program=booking.program,
            faculty=booking.faculty,
            requirements=booking.requirements,
            is_held=not booking.answered_seq,
            owner=booking.owner,
        )

    def _meetings_without_room(self, booking: Booking, times: Times, day: date) -> Iterator[ScheduledMeeting]:
        for start, end in times_on(times, booking.hours, self._calendar, day):
            yield self._build_meeting(booking, day, None, start, end)

    def _former_meetings(self, booking: Booking, day: date, denied_times: Times = NEVER) -> Iterator[ScheduledMeeting]:
        """Yield the meetings that a request had on a date, each with what became of it."""
        if self._calendar is None:
            return
        former_meetings = self._find_former_meetings(booking, self._calendar, denied_times)
        for slot, change, was_single_date in former_meetings.on(day, partial(self._is_room_closed, day=day)):
            yield self._build_meeting(booking, day, *slot)._replace(change=change, was_single_date=was_single_date)

    def _find_former_meetings(self, booking: Booking, calendar: TermCalendar, denied_times: Times) -> FormerMeetings:
        key = booking.row, denied_times
        if key not in self._former_meetings_of:
            self._former_meetings_of[key] = FormerMeetings(self._history, booking, calendar, self._reader, denied_times)
        return self._former_meetings_of[key]

    def _is_room_closed(self, position: int, day: date) -> bool:
        return any(self.closures_of(self.catalog.bits[position], day))


def _may_have_former_meetings(booking: Booking) -> bool:
    if booking.state == DENIED:
        return booking.requirements.has_list_row  # only a list announces a class before it has a room
    return bool(booking.confirmed_seq and (booking.revision_seqs or booking.ended_seq))


def _requested_times_on(calendar: TermCalendar | None, hours: Hours, day: date) -> tuple[tuple[int, int], ...]:
    return times_on(Times.of(hours), hours, calendar, day)


def _time_sort_key(meeting: ScheduledMeeting) -> tuple[int, int, int]:
    return meeting.start, meeting.end, meeting.request
