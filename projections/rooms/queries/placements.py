"""Query a term by date: placements, closures, the meetings of a day, and sections that need a decision."""

from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from datetime import date, timedelta
from functools import cached_property
from itertools import product
from typing import NamedTuple

from projections.rooms.domain.catalog import Room
from projections.rooms.domain.date_scope import DateScope
from projections.rooms.domain.dated_times import DatedTimes, RoomPlacement, times_on
from projections.rooms.domain.periods import ALWAYS, NEVER, Period, Times, union
from projections.rooms.domain.placements import (
    remaining_after_release,
    times_by_overlap_count,
    whole_meetings,
)
from projections.rooms.domain.requested_dates import seats_during
from projections.rooms.domain.requirements import ANY, Requirements, display_name
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.closures_in_force import closures_in_force
from projections.rooms.queries.upcoming import upcoming_placements, upcoming_times
lazy from projections.rooms.commands import PlacementChange


class PlacedSection(NamedTuple):
    """A confirmed request with its current requirements and placements. Tables, pages and feeds all show this.

    request         the request's number (see `RequestQuery.lifecycle_of`)
    unplaced        when it has no room, or fewer than at other times; None if that is never
    over_capacity   its rooms that have fewer seats than it needs on some of its dates there
    revisions       the events that changed its rooms, enrollment, times or details
    released_seq    the event that released it, if only its past meetings remain; otherwise 0
    """

    request: int
    transaction_id: str
    faculty_id: int
    program: str
    fit: Requirements
    placements: Sequence[RoomPlacement]
    unplaced: DatedTimes | None
    over_capacity: Sequence[Room]
    revisions: Sequence[int]
    released_seq: int = 0

    @property
    def name(self) -> str:
        return display_name(self.program, self.fit)

    @property
    def names(self) -> tuple[str, ...]:
        """The display name, followed by the names of cross-listed sections."""
        return self.name, *self.fit.also

    @property
    def details(self) -> Mapping[str, str]:
        """All details by name. Anything public may show only `title`."""
        return dict(self.fit.details)

    @property
    def title(self) -> str:
        return self.details.get("title", "")

    @property
    def meeting_times(self) -> DatedTimes:
        """All of its meetings, whichever room they have."""
        part = self.placements[0].when if self.placements else self.unplaced
        hours = self.fit.times if part is None else part.hours
        return DatedTimes(Times.of(hours), hours, self.calendar)

    def from_day(self, today: date | None) -> PlacedSection:
        """Describe the section from `today` on (see `queries.upcoming`). One that is over stays as it is."""
        if today is None or upcoming_times(self.meeting_times, self.fit, today) is None:
            return self
        placements = upcoming_placements(self.placements, self.fit, today)
        rooms = {placement.room for placement in placements}
        return self._replace(
            placements=placements,
            unplaced=self.unplaced and upcoming_times(self.unplaced, self.fit, today),
            over_capacity=[room for room in self.over_capacity if room.id in rooms],
        )

    @property
    def calendar(self) -> TermCalendar | None:
        dated_times = self.placements[0].when if self.placements else self.unplaced
        return None if dated_times is None else dated_times.calendar


class DatedMeeting(NamedTuple):
    """One meeting on one date, with times in minutes since midnight. `room` is None if it lacks a room."""

    day: date
    start: int
    end: int
    room: str | None
    section: PlacedSection

    @property
    def seats(self) -> int:
        """The enrollment on this date, or 0 if none was given."""
        return self.section.fit.seats_on(self.day)


class RoomShortage(NamedTuple):
    """The times at which a section has fewer rooms than the number that it was `granted`."""

    section: PlacedSection
    when: DatedTimes
    granted: int


class Occupant(NamedTuple):
    """A section in a room, and the meetings there that a correction would move."""

    section: PlacedSection
    room: str
    when: DatedTimes


class RoomClosure(NamedTuple):
    """When a single room is closed, the reasons of the closures that remain, and the last of their events."""

    room: str
    when: DatedTimes
    seq: int
    reason: str


class PlacementQuery:
    """Query a term after event `seq`: by default now or, if it is closed, at its end. Raises KeyError if unknown.

    Create a new query after more events have been applied.
    """

    def __init__(self, history: RequestHistory, term: str, seq: int | None = None) -> None:
        self._history = history
        self._term = history.terms[term]
        self._seq = (self._term.last_seq or history.seq) if seq is None else seq
        # A closed term's final state is that before its closing, but without the meetings after it.
        self._known_seq = history.seq if seq is None else seq
        self._catalog = self._term.catalog_at(self._seq)
        self.calendar = self._term.calendar_at(self._seq)

    @cached_property
    def sections(self) -> Sequence[PlacedSection]:
        """All confirmed, unreleased requests in request order, including those that have lost all their rooms."""
        return self._confirmed_sections(self._history.bookings_in_rooms(self._term, at=self._seq))

    @cached_property
    def released_sections(self) -> Sequence[PlacedSection]:
        """The released requests that keep the rooms of their past meetings, with only those meetings placed."""
        bookings = self._history.past_bookings(self._term.name, self._seq)
        return sorted((_build_section(each, self._known_seq) for each in bookings), key=lambda section: section.request)

    def section(self, request: int, /) -> PlacedSection | None:
        """Return the section with this request number, or None if it is not confirmed in this term."""
        return self._sections_by_request.get(request)

    def unplaced_sections(self) -> list[PlacedSection]:
        """Return the sections that lack a room on some or all dates."""
        return [section for section in self._corrected_sections if section.unplaced is not None]

    def shortages(self) -> Iterator[RoomShortage]:
        """Yield the sections that lack any of the rooms that they were granted, even if they do on every date.

        A booking with a headcount lacks none while everyone has a seat, and a spread one needs only one room.
        """
        for section in self._corrected_sections:
            booking = self._history.booking_by_number(section.request, self._seq)
            grant = sum(map(len, booking.proposed_rooms)) if booking.room_count else 1
            levels = times_by_overlap_count(placement.when.stored for placement in section.placements)
            hours = section.fit.times
            complete_times = levels[grant - 1] if len(levels) >= grant else NEVER
            if booking.headcount and levels:
                complete_times |= levels[0] - union(booking.to_state().unseated_during(ALWAYS).values())
            # `section.meeting_times` has no calendar if the section has neither a room nor a meeting.
            dated_times = DatedTimes(Times.of(hours) - complete_times, hours, self.calendar)
            if dated_times.times:
                yield RoomShortage(section, dated_times, grant)

    def over_capacity_sections(self) -> list[PlacedSection]:
        """Return the sections that have a room with fewer seats than they need."""
        return [section for section in self._possibly_crowded_sections if section.over_capacity]

    def bookings_above_headcount(self, times: Times) -> Iterator[tuple[Booking, dict[int, Times]]]:
        """Yield the bookings whose rooms together are too small at some of `times`, with `unseated_during`."""
        for section in self._possibly_crowded_sections:
            if section.fit.headcount:
                booking = self._history.booking_by_number(section.request, self._seq)
                if unseated := booking.to_state().unseated_during(times):
                    yield booking, unseated

    @cached_property
    def _possibly_crowded_sections(self) -> list[PlacedSection]:
        bookings = self._history.oversized_bookings(self._term, self._seq)
        unrevised = self._confirmed_sections(booking for booking in bookings if not booking.revision_seqs)
        return sorted((*self._corrected_sections, *unrevised), key=lambda section: section.request)

    def closures(self, today: date | None = None) -> list[RoomClosure]:
        """Return the closures that take effect within the term, in catalog order.

        With `today`, closures that are over and their reasons are left out. The times are always exact.
        """
        closures = []
        for room, closings in sorted(self._closure_times_by_event().items()):
            dated_times = DatedTimes(union(closings.values()), (), self.calendar)
            parts = ((seq, dated_times._replace(stored=times)) for seq, times in closings.items())
            if seqs := [seq for seq, part in parts if part.times and upcoming_times(part, ANY, today)]:
                reasons = dict.fromkeys(map(self._correction_reason, seqs))
                closures.append(RoomClosure(self._catalog.ids[room], dated_times, seqs[-1], "; ".join(reasons)))
        return closures

    def closures_by_event(self, rooms: int) -> Iterator[RoomClosure]:
        """Yield the closures of the single rooms in a bitmask, divided among the events that account for them."""
        for room, closings in sorted(self._closure_times_by_event().items()):
            if rooms >> room & 1:
                for seq, times in closings.items():
                    dated_times = DatedTimes(times, (), self.calendar)
                    yield RoomClosure(self._catalog.ids[room], dated_times, seq, self._correction_reason(seq))

    def _closure_times_by_event(self) -> dict[int, dict[int, Times]]:
        """Return the times at which each room is closed, divided among the events that account for them."""
        closures = closures_in_force(self._term, self._seq)
        # A later closure replaces the reason of an earlier one wherever they overlap.
        for parts in closures.values():
            explained = NEVER
            for seq in reversed(parts):
                parts[seq] -= explained
                explained |= parts[seq]
        return closures

    def _correction_reason(self, seq: int) -> str:
        note = self._history.event_summary(seq)
        assert note is not None, "a correction is stored as a note"
        return str(dict(note.body)["reason"])

    def meetings_on(self, day: date) -> list[DatedMeeting]:
        """Return the meetings of one date by time, also of sections released since. Other terms' dates have none."""
        if self.calendar is None or day not in self.calendar:
            return []
        return self.meetings((*self.sections, *self.released_sections), day, day)

    def meetings(
        self, sections: Iterable[PlacedSection], first: date | None = None, last: date | None = None
    ) -> list[DatedMeeting]:
        """Return the meetings of these sections by date and time, one for each room. Raises InvalidDates."""
        if (calendar := self.calendar) is None:
            return []
        first, last = first or calendar.first, last or calendar.last
        calendar.times(first, last)  # refuses days outside the term
        return _meetings_on(sections, _days_between(first, last))

    def meetings_in(self, room: str, first: date, last: date) -> list[DatedMeeting]:
        """Return the meetings that occupy any part of a room on these dates. This reads only that room's sections.

        The past meetings of released sections are included. In a term without dates, every meeting counts in every
        week. Raises ValueError for an unknown room.
        """
        catalog, term = self._catalog, self._term
        room_mask = catalog.bits[catalog.ids.index(room)]
        rooms = {catalog.ids[position]: position for position, bits in enumerate(catalog.bits) if bits & room_mask}
        sections = self._confirmed_sections(self._history.bookings_in_rooms(term, rooms.values(), self._seq))
        for section in self.released_sections:
            if any(placed_room in rooms for placed_room, _ in section.placements):
                sections.append(section)
        if self.calendar is not None:
            first = max(first, self.calendar.first)
            last = min(last, self.calendar.last)
        room_meetings = (
            meeting for meeting in _meetings_on(sections, _days_between(first, last)) if meeting.room in rooms
        )
        # A section may have several parts of a joined room.
        unique_meetings = {(each.day, each.start, each.end, each.section.request): each for each in room_meetings}
        return list(unique_meetings.values())

    def changes_to_vacate(self, rooms: Iterable[str], at: Sequence[Period] | None = None) -> list[PlacementChange]:
        """Return the changes that ask the server to move every section out of these rooms during `at`.

        This includes joined rooms that contain them. Raises ValueError for an unknown room.
        """
        catalog = self._catalog
        mask = catalog.mask(map(catalog.ids.index, rooms))
        affected_rooms = {room for room, bits in zip(catalog.ids, catalog.bits, strict=True) if bits & mask}
        occupants = occupants_of(self.sections, affected_rooms, DateScope(Times.during(at)))
        return [
            PlacementChange(section.faculty_id, section.transaction_id, room, None) for section, room, _ in occupants
        ]

    @cached_property
    def _sections_by_request(self) -> dict[int, PlacedSection]:
        return {section.request: section for section in self.sections}

    @cached_property
    def _corrected_sections(self) -> Sequence[PlacedSection]:
        return self._confirmed_sections(self._history.revised_bookings(self._term.name, self._seq))

    def _confirmed_sections(self, bookings: Iterable[Booking]) -> list[PlacedSection]:
        return [_build_section(booking, self._known_seq) for booking in bookings if booking.state == CONFIRMED]


def _build_section(booking: Booking, known_seq: int) -> PlacedSection:
    requirements, placements, revisions = booking.requirements, booking.placements, booking.revision_seqs
    hours = booking.hours
    calendar = booking.calendar
    rooms = booking.term.catalog_at(booking.seq).rooms
    unplaced = booking.unplaced_times
    if booking.ended_seq:
        placements = booking.past_placements
        unplaced = unplaced - booking.to_state().released
    if booking.term.closed_seq and (dropped_times := booking.at(known_seq).dropped_times):
        placements = remaining_after_release(placements, dropped_times)
        unplaced = unplaced - dropped_times
    room_placements, too_small = [], []
    for position, times, _ in placements:
        room = rooms[position]
        dated_times = DatedTimes(times, hours, calendar)
        room_placements.append(RoomPlacement(room.id, dated_times))
        if 0 < room.seats < seats_during(requirements, times, calendar) and dated_times.times:
            too_small.append(room)
    unplaced_dates = DatedTimes(unplaced, hours, calendar)
    return PlacedSection(
        request=booking.number,
        transaction_id=booking.transaction_id,
        faculty_id=booking.faculty_id,
        program=booking.program,
        fit=requirements,
        placements=room_placements,
        unplaced=unplaced_dates if unplaced and unplaced_dates.times else None,
        over_capacity=too_small,
        revisions=revisions,
        released_seq=booking.ended_seq,
    )


def occupants_of(sections: Iterable[PlacedSection], rooms: Container[str], scope: DateScope) -> Iterator[Occupant]:
    """Yield the sections that use one of these rooms within a correction's scope."""
    for section in sections:
        for room, dated_times in section.placements:
            if room in rooms and (scope.times == ALWAYS or dated_times.times.overlaps(scope.times)):
                section_times = scope.for_request(section.fit, dated_times.calendar).times
                times = dated_times.stored & whole_meetings(dated_times.hours, section_times)
                if scope.now is None or dated_times._replace(stored=times).times:  # its last meeting may have ended
                    yield Occupant(section, room, dated_times._replace(stored=times))


def _time_sort_key(meeting: DatedMeeting) -> tuple[date, int, int, int, str]:
    return meeting.day, meeting.start, meeting.end, meeting.section.request, meeting.room or ""


def _meetings_on(sections: Iterable[PlacedSection], days: Sequence[date]) -> list[DatedMeeting]:
    meetings: list[DatedMeeting] = []
    for section in sections:
        unplaced = [] if section.unplaced is None else [(None, section.unplaced)]
        for (room, dated_times), day in product((*section.placements, *unplaced), days):
            meetings += (DatedMeeting(day, start, end, room, section) for start, end in times_on(*dated_times, day))
    return sorted(meetings, key=_time_sort_key)


def _days_between(first: date, last: date) -> list[date]:
    return [first + timedelta(offset) for offset in range((last - first).days + 1)]
