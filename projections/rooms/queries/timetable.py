"""Query the weekly timetable of a term, room, building or program."""

from collections.abc import Iterable, Iterator, Sequence
from datetime import date
from typing import Final, NamedTuple

from projections.rooms.domain.catalog import Room
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.displayed_times import displayed_span
from projections.rooms.domain.meeting_times import (
    ALL_WEEKS,
    SLOT_MINUTES,
    SLOTS_A_DAY,
    Span,
    Weeks,
    has_weeks_per_meeting,
    is_weekly,
    meetings,
    restrict_to_weeks,
    spans_of,
    weeks_in,
)
from projections.rooms.domain.name_matching import name_sort_key
from projections.rooms.domain.periods import ALWAYS, WHOLE_DAYS, Times
from projections.rooms.domain.requested_dates import seats_during, spans_overlapping
from projections.rooms.domain.requirements import EVENTS_PROGRAM, Requirements, section_name
from projections.rooms.domain.section_titles import other_titles
from projections.rooms.domain.term_rules import REQUESTS_PROGRAM
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CLOSED, CONFIRMED, HELD
from projections.rooms.history.records import TermRoomHistory
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.room_uses import occupants
from projections.rooms.queries.upcoming import today_if_running

DAY_MINUTES: Final = SLOT_MINUTES * SLOTS_A_DAY
_ACTIVE: Final = HELD, CONFIRMED, CLOSED
"""The states in which a request has rooms, or had them when its term was closed."""


class Meeting(NamedTuple):
    """A program's weekly meeting in a room.

    day          0 for Monday; None if the room is allocated for the whole week
    start, end   minutes since midnight
    seats        the requested enrollment, or 0 if none was given
    request      the request's number (see `RequestQuery.lifecycle_of`)
    waits        true for a pending proposal
    weeks        the bit set of term weeks; 0 for all
    new_name     the displayed name, if it was changed
    """

    day: int | None
    start: int
    end: int
    room: Room
    program: str
    group: str
    seats: int
    faculty: str
    request: int
    waits: bool = False
    weeks: Weeks = 0
    new_name: str = ""

    @property
    def minutes(self) -> int:
        """The duration of the meeting."""
        return self.end - self.start

    @property
    def name(self) -> str:
        """The display name of its section."""
        return self.new_name or section_name(self.program, self.group)


def weekly_timetable(
    chronicle: RequestHistory,
    term: str,
    seq: int | None = None,
    *,
    room: str | None = None,
    building: str | None = None,
    program: str | None = None,
    today: date | None = None,
    with_past: bool = False,
) -> Sequence[Meeting]:
    """Return a term's meetings by day and time, optionally filtered by room, building or registered program name.

    The result reflects the state after event `seq`: by default the current state or, for a closed term, its final
    state. Occupying a joined room occupies its parts, and the timetable of a joined room includes those of its parts.
    `today` limits it to that day onward (see `queries.upcoming`), and `with_past` adds the past meetings of released
    requests. Pending requests are omitted. Raise KeyError for an unknown term.
    """
    term_history, is_latest = chronicle.terms[term], seq is None
    seq = (term_history.last_seq or chronicle.seq) if seq is None else seq
    catalog = term_history.catalog_at(seq)
    today = today_if_running(term_history.calendar_at(seq), today)
    parts = next((candidate.parts for candidate in catalog.current_rooms if candidate.id == room), ())
    rooms = {
        candidate.id: candidate
        for candidate in catalog.single_rooms
        if building in (None, candidate.building) and (room in (None, candidate.id) or candidate.id in parts)
    }
    requests = None if program is None else program_requests(chronicle, term, program)
    used_rooms = rooms.keys() if requests is None else rooms.keys() & _rooms_of(chronicle, term_history, requests, seq)
    timetable: list[Meeting] = []
    uses = occupants(
        chronicle, term_history, seq, used_rooms, today=today, with_past=with_past, until_closing=is_latest
    )
    for holder, dated_times in uses:
        booking = chronicle.booking(holder.row, seq)
        if not booking.is_pending_request and (requests is None or booking.number in requests):
            assigned_room = catalog.rooms[holder.position]
            single_rooms = (rooms[part] for part in assigned_room.parts or (assigned_room.id,) if part in rooms)
            for shown_room in [assigned_room] if assigned_room.id == room else single_rooms:
                timetable += _occupant_meetings(booking, shown_room, dated_times, today)
    return sorted(timetable, key=_sort_key)


def program_requests(history: RequestHistory, term: str, program: str) -> set[int]:
    """Return the numbers of a term's requests that belong to a program or are cross-listed under it."""
    candidates = history.candidates_by_name(term, [program])
    return {each.number for each in candidates if program in program_names(each.program, each.requirements)}


def _rooms_of(history: RequestHistory, term: TermRoomHistory, requests: Iterable[int], seq: int) -> set[str]:
    """Return the single rooms of these requests after event `seq`, whether or not the requests have ended."""
    bookings = (history.booking_by_number(number, seq) for number in requests if number <= seq)
    placements = (placement for booking in bookings for placement in booking.placements)
    rooms = (term.catalog_at(seq).rooms[placement.room] for placement in placements)
    return {single_room for room in rooms for single_room in room.parts or (room.id,)}


def meeting_dates(history: RequestHistory, meeting: Meeting, seq: int | None = None) -> DatedTimes:
    """Return the dates on which a meeting of `weekly_timetable` is in its room.

    They are whole if that is every week.
    """
    booking = history.booking_by_number(meeting.request, seq)
    if meeting.day is None:
        return DatedTimes(ALWAYS, (), booking.calendar)
    start = meeting.day * SLOTS_A_DAY + meeting.start // SLOT_MINUTES
    hours = start, start + meeting.minutes // SLOT_MINUTES
    weekly_hours = hours if is_weekly(booking.hours) else restrict_to_weeks(hours, ALL_WEEKS)
    return DatedTimes(Times.of(restrict_to_weeks(hours, meeting.weeks)), weekly_hours, booking.calendar)


def displayed_meeting(history: RequestHistory, meeting: Meeting, seq: int | None = None) -> Meeting:
    """Restate a meeting of `weekly_timetable` as in `displayed_times`. The result does not suit `meeting_dates`."""
    if meeting.day is None or not meeting.weeks:
        return meeting
    dated_times = meeting_dates(history, meeting, seq)
    start, _, weeks = displayed_span(dated_times.stored.spans[0], dated_times.calendar)
    return meeting._replace(day=start // SLOTS_A_DAY, weeks=weeks)


def displayed_timetable(history: RequestHistory, meetings: Iterable[Meeting]) -> list[Meeting]:
    return sorted((displayed_meeting(history, meeting) for meeting in meetings), key=_sort_key)


def further_names(history: RequestHistory, meeting: Meeting) -> Sequence[str]:
    """Return the names of the sections that are cross-listed with a meeting's section."""
    return requirements_of(history, meeting).also


def requirements_of(history: RequestHistory, meeting: Meeting, seq: int | None = None) -> Requirements:
    """Return the requirements of a meeting's section, which include its details."""
    return history.booking_by_number(meeting.request, seq).requirements


class TimetableExtent(NamedTuple):
    """The extent of a timetable grid.

    `start` and `end` are the earliest start and latest end of any meeting, in minutes since midnight. `days` counts the
    days from Monday on.
    """

    start: int
    end: int
    days: int


def timetable_extent(chronicle: RequestHistory, term: str, *, with_held: bool = True) -> TimetableExtent | None:
    """Return the grid extent that fits all of a term's meetings, or None if no request has meeting times."""
    states = _ACTIVE if with_held else (CONFIRMED, CLOSED)
    distinct_hours = {each.times for each in chronicle.distinct_requirements(term, states) if each.hours}
    spans = [(*divmod(start, SLOTS_A_DAY), end - start) for hours in distinct_hours for start, end in meetings(hours)]
    if not spans:
        return None
    first = min(start for _, start, _ in spans)
    last = max(start + length for _, start, length in spans)
    return TimetableExtent(SLOT_MINUTES * first, SLOT_MINUTES * last, 1 + max(day for day, *_ in spans))


def titles_of_courses(bookings: Iterable[Booking]) -> dict[str, str]:
    """Return the courses of these bookings, which must be oldest first, sorted and each with a title or ""."""
    titles: dict[str, str] = {}
    for booking in bookings:
        if booking.owner:
            continue
        titles[booking.program] = booking.requirements.title or titles.get(booking.program, "")
        for name in sorted(_course_names(booking.requirements.also)):
            titles.setdefault(name, "")
        for name, title in other_titles(booking.requirements).items():
            [course] = _course_names([name])
            if course != booking.program:
                titles[course] = title
    return {name: titles[name] for name in sorted(titles, key=name_sort_key)}


def section_names(booking: Booking) -> tuple[str, ...]:
    """Return the names that select a booking as a section: its own, a new displayed name, and cross-listed ones."""
    return section_name(booking.program, booking.requirements.group), *booking.requirements.further_names


def program_names(program: str, requirements: Requirements) -> set[str]:
    """Return the programs whose timetables show a booking. A title must not select a course's timetable."""
    if program == REQUESTS_PROGRAM:
        return set()
    is_named_by_title = requirements.name in (program, requirements.title) or requirements.title == program
    sections = requirements.also if is_named_by_title and not requirements.group else requirements.further_names
    return {program, *requirements.further_names, *_course_names(sections)} - {EVENTS_PROGRAM}


def is_listed_under(program: str, also: Sequence[str]) -> bool:
    """Return whether any of a section's further names is `program`, or a section of it."""
    return program in listed_names(also)


def listed_names(further_names: Sequence[str]) -> set[str]:
    """Return the names that select a section with these further names: each of them, and its course."""
    return {*further_names, *_course_names(further_names)}


def _course_names(sections: Sequence[str]) -> set[str]:
    """Drop the last word, the section, from further names such as `BIOL 3560 B`."""
    return {name.rpartition(" ")[0] or name for name in sections}


def _occupant_meetings(booking: Booking, room: Room, dated_times: DatedTimes, today: date | None) -> Iterator[Meeting]:
    requirements = booking.requirements
    whole_week = Meeting(
        day=None,
        start=0,
        end=DAY_MINUTES,
        room=room,
        program=booking.program,
        group=requirements.group,
        seats=requirements.seats,
        faculty=booking.faculty,
        request=booking.number,
        waits=not booking.answered_seq,
        new_name=requirements.name,
    )
    if not dated_times.hours and dated_times.stored == ALWAYS:
        yield whole_week
        return
    for start, end, weeks in _weekly_spans(dated_times):
        seats = requirements.seats
        if requirements.earlier_seats and dated_times.calendar is not None:
            times = Times(((start, end, weeks or ALL_WEEKS),)) & dated_times.calendar.days(today)
            seats = seats_during(requirements, times, dated_times.calendar)
        day, first = divmod(start, SLOTS_A_DAY)
        begins, ends = SLOT_MINUTES * first, SLOT_MINUTES * (first + end - start)
        yield whole_week._replace(day=day, start=begins, end=ends, seats=seats, weeks=weeks)


def _weekly_spans(dated_times: DatedTimes) -> list[Span]:
    """Return each weekly meeting of a placement with its weeks, or 0 for every week."""
    if not dated_times.hours:
        return [(*meeting, weeks) for hours, weeks in dated_times.periods for meeting in meetings(hours or WHOLE_DAYS)]
    if not has_weeks_per_meeting(dated_times.hours) and dated_times.stored == Times.of(dated_times.hours):
        return [(*meeting, weeks_in(dated_times.hours)) for meeting in meetings(dated_times.hours)]
    spans = spans_overlapping(spans_of(dated_times.hours), dated_times.times)
    return [(start, end, 0 if weeks == ALL_WEEKS else weeks) for start, end, weeks in spans]


def _sort_key(meeting: Meeting) -> tuple[object, ...]:
    day = -1 if meeting.day is None else meeting.day
    names = meeting.program, meeting.group, meeting.room.id
    return day, meeting.start, meeting.end, *map(name_sort_key, names)
