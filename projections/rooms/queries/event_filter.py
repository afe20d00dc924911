"""Select the log events that affected a room, the meetings of a date, a faculty, a program or a term."""

from collections.abc import Container, Iterator, Sequence
from datetime import date
from functools import cache, cached_property

from es.name_validation import fold_for_search
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.meeting_times import is_weekly
from projections.rooms.domain.periods import ALWAYS, NEVER, Times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.room_differences import RoomDifference, compare_catalogs
from projections.rooms.domain.term_calendar import TermCalendar, times_within_term
from projections.rooms.events import Corrected, TermDated, TermRelisted
from projections.rooms.history.booking import DISMISSED, Booking, BookingStep
from projections.rooms.history.records import TermRoomHistory
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.dated_closures import closure_seqs_between
from projections.rooms.queries.effects import steps_with_effect
from projections.rooms.queries.room_lookup import find_room
from projections.rooms.queries.timetable import program_names


class EventFilter:
    """A test of events against the conditions that are not None. Valid until the history changes.

    room         a room's current or former name. A joined room and its parts match each other
    day          the date of a meeting or closure, not the date on which the event was logged
    faculty_id   the faculty of a request that the event decided or changed
    program      the id or name of such a request's program, or the name of its section
    term         the name of the event's term. Closures and reopenings also match if they apply to its dates
    alters_past  if true, only changes to meetings that had ended when the event was logged
    """

    def __init__(
        self,
        history: RequestHistory,
        *,
        room: str | None = None,
        day: date | None = None,
        faculty_id: int | None = None,
        program: str | None = None,
        term: str | None = None,
        alters_past: bool = False,
    ) -> None:
        self.has_conditions = alters_past or any(value is not None for value in (room, day, faculty_id, program, term))
        self._alters_past = alters_past
        self._program = program and fold_for_search(program)
        self.term = term
        self._history = history
        self.room = room
        self.found_room = None if room is None else find_room(history, room, term)
        self._day = day
        self._faculty_id = faculty_id
        self._includes_day = cache(self._times_include_day)
        self._room_positions_by_term: dict[str, set[int]] = {}
        """The catalog positions of the matching rooms, for each term that can match."""
        self._parts_by_term: dict[str, set[str]] = {}
        """The latest names of the room's parts, for each term that has ever listed it."""
        for name, term_history in history.terms.items():
            room_names = self.found_room.names_by_term.get(name, ()) if self.found_room else ()
            if parts := set[str]().union(*map(term_history.find_latest_part_ids, room_names)):
                self._parts_by_term[name] = parts
            if term not in (None, name):
                continue
            calendar = term_history.calendar_at(history.seq)
            if day is None or (calendar is not None and day in calendar):
                self._room_positions_by_term[name] = _overlapping_positions(
                    term_history, None if room is None else room_names
                )

    def matches(self, seq: int) -> bool:
        history = self._history
        if booking := history.booking_of_event(seq):
            booking = booking.as_logged()
            return self._is_candidate(booking) and self._matches_request_event(booking) and self._matches_past(booking)
        note = history.event_summary(seq)
        assert note is not None, "an event of no request has a summary"
        if note.type == Corrected.__name__ and any(self.revised_requests(seq)):
            return True
        term = dict(note.body).get("term", "")
        if self._alters_past:
            return note.type == TermDated.__name__ and self._redates_past(history.terms[term], seq)
        if self._faculty_id is not None or self._program is not None:
            return False
        if note.type == Corrected.__name__ and self.term not in (None, term):
            return seq in self._closure_seqs_of_term
        is_room_known = self.room is None or term in self._parts_by_term
        if term not in self._room_positions_by_term or not is_room_known:
            return False
        return self._matches_term_event(note.type, history.terms[term], seq)

    def matches_program(self, booking: Booking) -> bool:
        """Return whether a booking belongs to the selected program, by its first or its latest name."""
        if self._program is None or self._program == str(booking.program_id):
            return True
        latest = booking.at(self._history.seq)
        names = {booking.program, booking.sent_program, latest.name, *booking.registered_names}
        names |= program_names(booking.program, latest.requirements)
        return self._program in map(fold_for_search, names)

    def revised_requests(self, seq: int) -> Iterator[int]:
        """Yield the numbers of the requests that correction `seq` changed in a way that matches."""
        for step in self._history.logged_steps_at(seq) if self._history.event_summary(seq) else ():
            if self._is_candidate(step.after) and self._matches_revision(step) and self._matches_past(step.after):
                yield step.after.number

    def room_differences(self, term: TermRoomHistory, seq: int) -> Sequence[RoomDifference]:
        """Return what the room list of event `seq` changed in the matching rooms."""
        differences = compare_catalogs(term.catalog_at(seq - 1), term.catalog_at(seq), term.renames_at(seq))
        if self.room is None:
            return differences
        old_rooms = self._select_rooms(term, seq - 1, {each.old for each in differences})
        new_rooms = self._select_rooms(term, seq, {each.new for each in differences})
        return [each for each in differences if each.old in old_rooms or each.new in new_rooms]

    def _select_rooms(self, term: TermRoomHistory, seq: int, candidates: Container[Room | None]) -> set[Room]:
        """Return the matching rooms among some of those that the term had after event `seq`."""
        rooms = enumerate(term.catalog_at(seq).rooms)
        return {room for position, room in rooms if room in candidates and self._matches_room(term, position, seq)}

    @cached_property
    def _requests_of_room(self) -> set[int]:
        """The numbers of the requests that ever had the room."""
        history = self._history
        numbers = set[int]()
        for name, positions in self._room_positions_by_term.items():
            numbers.update(booking.number for booking in history.bookings_in_rooms(history.terms[name], positions))
        return numbers

    @cached_property
    def _closure_seqs_of_term(self) -> set[int]:
        """The events of any term that closed or reopened a matching room on the selected term's dates."""
        history = self._history
        if self.term not in self._room_positions_by_term:  # the term is unknown, or does not contain the day
            return set()
        calendar = history.terms[self.term].calendar_at(history.seq)
        if calendar is None:
            return set()
        rooms_by_term = None if self.room is None else self._parts_by_term
        if self.term in self._parts_by_term:  # other terms may use the name for another room
            rooms_by_term = {self.term: self._parts_by_term[self.term]}
        return closure_seqs_between(history, self._day or calendar.first, self._day or calendar.last, rooms_by_term)

    def _is_candidate(self, booking: Booking) -> bool:
        if self.room is not None and booking.number not in self._requests_of_room:
            return False
        if not self.matches_program(booking):
            return False
        return self._faculty_id in (None, booking.faculty_id) and booking.term.name in self._room_positions_by_term

    def _matches_past(self, booking: Booking) -> bool:
        """Apply `alters_past` to the step that led to this version of a booking."""
        if not self._alters_past:
            return True
        # Comparing meetings is slow, and most events precede their term.
        calendar = booking.calendar
        if calendar is None or not booking.confirmed_seq or self._history.moment(booking.seq).day < calendar.first:
            return False
        return bool(booking.step_at(booking.seq).effect().past)

    def _redates_past(self, term: TermRoomHistory, seq: int) -> bool:
        if term.calendar_at(seq - 1) is None:
            return False
        effects = (step.effect() for step in steps_with_effect(self._history, seq) if self._is_candidate(step.after))
        return any(
            self._day in (None, meeting.day) and meeting in effect.past
            for effect in effects
            for room, when in (*effect.removed, *effect.added)
            if self.room is None or term.position_of(room or "") in self._room_positions_by_term[term.name]
            for meeting in when.occurrences()
        )

    def _matches_request_event(self, booking: Booking) -> bool:
        if self.room is None and self._day is None:
            return True
        scope = ALWAYS
        if release := booking.release or booking.at(booking.seq - 1).release:
            scope = Times.during(release.at)  # earlier meetings were not cancelled
        return any(self._matches_times(booking, times & scope) for times in self._times_by_room(booking).values())

    def _matches_revision(self, step: BookingStep) -> bool:
        old_times, new_times = map(self._times_by_room, step)
        old_values = self._correctable_values(step.before.requirements)
        new_values = self._correctable_values(step.after.requirements)
        affects_all_meetings = old_values != new_values or step.kind == DISMISSED
        for position in old_times.keys() | new_times.keys():
            before = old_times.get(position, NEVER)
            after = new_times.get(position, NEVER)
            changed_times = after if affects_all_meetings else after - before
            if self._matches_times(step.before, before - after) or self._matches_times(step.after, changed_times):
                return True
        return False

    def _correctable_values(self, requirements: Requirements) -> tuple[object, ...]:
        """Return the values, other than rooms and times, that a correction can change for the selected meetings."""
        seats = requirements.seats if self._day is None else requirements.seats_on(self._day)
        instructors = requirements.accounts, requirements.assignments
        return seats, requirements.details, requirements.further_names, requirements.needs, instructors

    def _times_by_room(self, booking: Booking) -> dict[int | None, Times]:
        """Return a request's times in each matching room. Without a room filter, None has all of its times."""
        positions = self._room_positions_by_term[booking.term.name]
        times_by_room: dict[int | None, Times] = {
            position: times for position, times, _ in booking.placements if position in positions
        }
        if self.room is None:
            times_by_room[None] = Times.of(booking.hours)
        return times_by_room

    def _matches_times(self, booking: Booking, times: Times) -> bool:
        return self._includes_day(booking.term.name, times, is_weekly(booking.hours))

    def _matches_term_event(self, event_type: str, term: TermRoomHistory, seq: int) -> bool:
        if self.term is not None and self.room is None and self._day is None:
            return True
        if event_type == Corrected.__name__:
            return self._matches_closure(term, seq)
        if event_type == TermDated.__name__ and self._day is not None:
            old_calendar = term.calendar_at(seq - 1)
            calendar = term.calendar_at(seq)
            if old_calendar is not None and calendar is not None:
                return _whose_classes(old_calendar, self._day) != _whose_classes(calendar, self._day)
        if event_type == TermRelisted.__name__ and self.room is not None and self._day is None:
            return bool(self.room_differences(term, seq))
        return False

    def _matches_closure(self, term: TermRoomHistory, seq: int) -> bool:
        return any(
            change.seq == seq
            and self._matches_room(term, change.room, seq)
            and self._includes_day(term.name, change.scope, False)
            for change in term.closure_changes
        )

    def _matches_room(self, term: TermRoomHistory, position: int, seq: int) -> bool:
        """Return whether the room that had a position after event `seq` shares space with the selected room."""
        if self.room is None:
            return True
        return not term.latest_part_ids(position, seq).isdisjoint(self._parts_by_term.get(term.name, ()))

    def _times_include_day(self, term: str, times: Times, skips_breaks: bool) -> bool:
        calendar = self._history.terms[term].calendar_at(self._history.seq)
        if self._day is None or calendar is None:
            return bool(times)
        return times_within_term(calendar, times, skips_breaks).overlaps(calendar.days(self._day, self._day))


def _overlapping_positions(term: TermRoomHistory, rooms: Sequence[str] | None) -> set[int]:
    """Return the positions of the rooms that share space with these, or all positions if `rooms` is None."""
    bits = term.catalog.bits
    if rooms is None:
        return set(range(len(bits)))
    positions = [position for position in map(term.position_of, rooms) if position is not None]
    mask = term.catalog.mask(positions)
    return {*positions} | {other for other, other_bits in enumerate(bits) if other_bits & mask}


def _whose_classes(calendar: TermCalendar, day: date) -> date | None:
    """Return the date whose classes meet on a day, which is usually the day itself, or None if it has no classes."""
    return calendar.exchanged_date(day) if day in calendar and calendar.break_on(day) is None else None
