"""Read the classes to which a grid applies."""

from collections import Counter
from collections.abc import Sequence
from datetime import date, timedelta
from typing import Final, NamedTuple

from ops.services.bookings.classes import can_have_exams
from ops.services.calendars.class_bookings import open_announcements
from ops.services.calendars.class_chains import members_of
from projections.rooms.domain.meeting_times import SLOT_MINUTES, Hours, sorted_hours, weekdays_by_time
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import TermCalendar, requested_times
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED, DENIED
from projections.rooms.history.store import RequestHistory

_USUAL_ROOM_PERIOD: Final = timedelta(weeks=4)
"""A class's usual room is that of its last weeks, because it may have moved during the term."""


class ClassSection(NamedTuple):
    """One of a class's sections. `crn` is its `row_id` if that cannot be a mere row number."""

    name: str
    program: str
    group: str
    faculty_id: int
    seats: int
    row_id: str
    crn: str


class MeetingPattern(NamedTuple):
    """The weekdays (0 for Monday) on which a class meets from `start` to `end`, in minutes since midnight."""

    weekdays: frozenset[int]
    start: int
    end: int


class TermClass(NamedTuple):
    """A class's booking, or its open denial. It is a plain value, because a child process returns it.

    - `days`: the dates of its first and last meeting; None if it has no meeting times
    - `placements`: its rooms in its last weeks, or in those up to a missed day, each with its times
    """

    number: int
    sections: tuple[ClassSection, ...]
    faculty: str
    requirements: Requirements
    seats: int
    room_counts: tuple[int, int]
    days: tuple[date, date] | None
    placements: tuple[tuple[str, Times], ...]

    @property
    def name(self) -> str:
        return " / ".join(section.name for section in self.sections)

    @property
    def is_lab(self) -> bool:
        classrooms, _ = self.room_counts
        return not classrooms

    @property
    def patterns(self) -> list[MeetingPattern]:
        """Its weekly meetings. The first has the most weekdays, as a lecture has more than its lab."""
        patterns = _patterns_of(self.requirements.hours)
        return sorted(patterns, key=lambda pattern: (-len(pattern.weekdays), min(pattern.weekdays), pattern.start))

    def patterns_within(self, days: Times) -> list[MeetingPattern]:
        """Return the meetings that it asked for on some days, at the hours that it had then, even in a break."""
        times = Times.of(self.requirements.times) & days
        return _patterns_of(sorted_hours((start, end) for start, end, _ in times.spans))

    def usual_rooms(self, hours: Hours) -> list[str]:
        """Return the rooms that it most often has at some of its weekly hours."""
        counts = Counter[str]()
        for room, times in self.placements:
            counts[room] += sum(weeks.bit_count() for _, _, weeks in (times & Times.of(hours)).spans)
        return [room for room, count in counts.most_common(sum(self.room_counts)) if count]


def _patterns_of(hours: Hours) -> list[MeetingPattern]:
    return [
        MeetingPattern(frozenset(weekdays), start * SLOT_MINUTES, end * SLOT_MINUTES)
        for (start, end), weekdays in weekdays_by_time(hours).items()
    ]


def read_term_classes(
    history: RequestHistory, bookings: Sequence[Booking], calendar: TermCalendar, missed_day: date | None
) -> list[TermClass]:
    """Return the classes among a term's bookings. A class that was denied a room still has its exam."""
    denials = open_announcements(history, [booking for booking in bookings if booking.state == DENIED])
    days_by_hours: dict[Hours, tuple[date, date] | None] = {(): None}
    classes = []
    for booking in bookings:
        takes_place = booking.reported_state == CONFIRMED or booking.number in denials
        if not (takes_place and can_have_exams(history, booking) and members_of(booking)):
            continue
        hours = booking.hours
        if hours not in days_by_hours:
            meetings = calendar.occurrences(requested_times(calendar, hours))
            days_by_hours[hours] = (meetings[0].day, meetings[-1].day) if meetings else None
        classes.append(_describe_class(booking, days_by_hours[hours], calendar, missed_day))
    return classes


def _describe_class(
    booking: Booking, days: tuple[date, date] | None, calendar: TermCalendar, missed_day: date | None
) -> TermClass:
    placements = []
    if days is not None and booking.state == CONFIRMED:
        last_day = missed_day or days[1]
        last_weeks = calendar.days(last_day - _USUAL_ROOM_PERIOD, last_day)
        room_ids = booking.term.catalog.ids
        placements = [(room_ids[room], times & last_weeks) for room, times, _ in booking.placements]
    seats = booking.headcount or booking.requirements.seats
    return TermClass(
        number=booking.number,
        sections=_read_sections(booking, seats),
        faculty=booking.faculty,
        requirements=booking.requirements,
        seats=seats,
        room_counts=booking.listed_room_counts,
        days=days,
        placements=tuple(placements),
    )


def _read_sections(booking: Booking, seats: int) -> tuple[ClassSection, ...]:
    origin = booking.origin
    sections = []
    for member in members_of(booking):
        position = member.position
        if origin is not None and position < len(origin.members):
            _, own_seats = origin.members[position]
        else:
            own_seats = 0 if position else seats
        row_id = "" if origin is None else origin.id_of_member(position)
        program, group = _split_name(member.name, booking)
        sections.append(ClassSection(member.name, program, group, member.faculty_id, own_seats, row_id, member.crn))
    return tuple(sections)


def _split_name(name: str, booking: Booking) -> tuple[str, str]:
    """Return a section's course and number. The log has only the whole name of a renamed or cross-listed one."""
    if not booking.requirements.group:
        return name, ""
    if name.startswith(f"{booking.program} "):
        return booking.program, name.removeprefix(f"{booking.program} ")
    program, _, group = name.rpartition(" ")
    return (program, group) if program else (name, "")
