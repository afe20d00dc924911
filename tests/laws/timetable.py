"""A term as a plain list of dated meetings, which is all that the laws compare."""

from collections import defaultdict
from datetime import date, datetime, time, timedelta
from typing import NamedTuple

from projections.rooms.domain.instructors import instructors_of
from projections.rooms.domain.periods import Times
from projections.rooms.domain.term_calendar import Occurrence
from projections.rooms.history.columns import DENIED, HELD
from projections.rooms.queries.denial_trace import DenialTrace
from tests.laws.campus import FIRST_DAY, SEATS, TERM
from tests.naive_calendar import meetings_of

TIME, ROOM, PEOPLE, SIZE, DETAILS = ASPECTS = "time", "rooms", "people", "size", "details"
EXAM = "Exam"
"""The title of every exam. A section and its exam count as two classes."""


class Meeting(NamedTuple):
    """One meeting of a section. A cross-listed class has one for each of its sections. Times are minutes."""

    section: str
    day: date
    start: int
    end: int
    rooms: tuple[str, ...]
    people: tuple[str, ...]
    size: int
    details: tuple
    number: int

    def __str__(self):
        return f"{self.section} on {self.day} {self.hours} in {' '.join(self.rooms) or 'no room'}"

    @property
    def time(self):
        return self.day, self.start, self.end

    @property
    def hours(self):
        return "-".join(f"{minute // 60:02}:{minute % 60:02}" for minute in (self.start, self.end))

    @property
    def seats(self):
        return sum(SEATS[room] for room in self.rooms)

    def has_ended(self, now):
        return datetime.combine(self.day, time()) + timedelta(minutes=self.end) <= now

    def overlaps(self, day, start, end):
        return self.day == day and self.start < end and start < self.end


class Difference(NamedTuple):
    section: str
    day: date
    aspect: str

    def __str__(self):
        return f"{self.section} differs in its {self.aspect} on {self.day}"


def week_of(day):
    return (day - FIRST_DAY).days // 7 + 1


def section_of(name, title=""):
    """Return the class that a name such as `Artistry 01` stands for. Renaming keeps the first three letters."""
    return f"{name[:3]} {name.split()[-1]}{' exam' * (title == EXAM)}"


def read_timetable(history):
    """Return all past and coming meetings, including those of pending requests and of classes without a room."""
    term, meetings = history.terms[TERM], []
    bookings = list(history.bookings(TERM))
    superseded = DenialTrace(bookings).superseded_meetings()
    for booking in bookings:
        # Closing a term ends its bookings, but only drops the meetings that have not begun.
        last_state = booking.at(term.last_seq or booking.seq)
        if booking.state == DENIED:
            times = Times.of(booking.hours) - superseded.get(booking.row, Times.of(booking.hours))
        elif booking.confirmed_seq or booking.state == HELD:
            times = last_state.to_state().meetings
        else:
            continue
        meetings += _meetings_of(last_state, meetings_of(booking.dated_times(times - booking.dropped_times)))
    return sorted(meetings)


def _meetings_of(booking, occurrences):
    requirements, room_ids, calendar = booking.requirements, booking.term.catalog.ids, booking.calendar
    details = booking.name, requirements.title, dict(requirements.details).get("instructor", "")
    for day, start, end in occurrences:
        occurrence = Occurrence(day, start, end)
        placed = booking.meetings_on(day) if booking.state != DENIED else ()
        rooms = tuple(sorted(room_ids[room] for room, begin, until in placed if begin < end and start < until))
        people = tuple(sorted({*instructors_of(requirements, occurrence, calendar), booking.owner} - {""}))
        size = booking.headcount or requirements.seats_on(day)
        for name in booking.names:
            section = section_of(name, requirements.title)
            yield Meeting(section, day, start, end, rooms, people, size, details, booking.number)


def differences(before, after):
    """Return the aspects that differ for each section and day. Which booking holds a meeting is no difference."""
    old, new, found = _by_time(before), _by_time(after), set()
    for key in old.keys() | new.keys():
        section, day, _, _ = key
        if len(old[key]) != len(new[key]):
            found.add(Difference(section, day, TIME))
        elif old[key] != new[key]:
            for aspect in ASPECTS[1:]:
                old_values, new_values = (sorted(getattr(each, aspect) for each in side[key]) for side in (old, new))
                if old_values != new_values:
                    found.add(Difference(section, day, aspect))
    return sorted(found)


def _by_time(meetings):
    groups = defaultdict(list)
    for meeting in meetings:
        groups[meeting.section, *meeting.time].append(meeting)
    return groups


def partners_of(sections, *timetables):
    """Return the sections and all that share a booking with one of them."""
    meetings = [meeting for timetable in timetables for meeting in timetable]
    numbers = {meeting.number for meeting in meetings if meeting.section in sections}
    found = {*sections, *(meeting.section for meeting in meetings if meeting.number in numbers)}
    return found if found == set(sections) else partners_of(found, *timetables)
