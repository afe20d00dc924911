"""A naive model of the rooms that several terms share: a list of every use, by room name and date.

It reads each term alone from the read model. It shares no code with the search for overlapping terms, or with the
conversion of weeks, dates and room positions.
"""

from collections import defaultdict
from datetime import date, timedelta
from typing import NamedTuple

from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.meeting_times import is_weekly
from projections.rooms.domain.years import GAP_MAX
from projections.rooms.queries.room_uses import occupants, past_occupants, past_uses
from projections.rooms.queries.years import is_year
from tests.naive_calendar import naive_calendar


class Meeting(NamedTuple):
    day: date
    start: int
    end: int


class Use(NamedTuple):
    """A single room at one meeting. `booking` is None for a closure."""

    term: str
    room: str
    meeting: Meeting
    booking: tuple[int, str] | None
    is_pending_request: bool


class ExpectedOccupancy:
    """The uses of all open terms with dates, after the read model's last event."""

    def __init__(self, history):
        self._history, self.seq = history, history.seq
        self.calendars, self._parts = {}, {}
        for name, term in history.terms.items():
            if term.closed_seq is None and (calendar := term.calendar_at(self.seq)):
                self.calendars[name] = calendar
                self._parts[name] = {room.id: room.parts for room in term.catalog.current_rooms}
        self.uses = {name: list(self._uses_of(name, calendar)) for name, calendar in self.calendars.items()}
        self._uses_by_day = defaultdict(list)
        for uses in self.uses.values():
            for use in uses:
                self._uses_by_day[use.meeting.day].append(use)

    @property
    def exchanged_days(self):
        """The dates that have exchanged their places in some term."""
        return sorted({day for each in self.calendars.values() for day in naive_calendar(each).exchanged_days})

    def single_rooms(self, term):
        return [room for room, parts in self._parts[term].items() if not parts]

    def uses_during(self, term, room, meeting):
        """Return the uses of a term's single room during a meeting, in that term and in all others."""
        uses = []
        for use in self._uses_by_day.get(meeting.day, ()):
            is_simultaneous = use.meeting.start < meeting.end and meeting.start < use.meeting.end
            if is_simultaneous and self.is_same_room(term, room, use):
                uses.append(use)
        return uses

    def free_rooms(self, term, meetings):
        rooms = self.single_rooms(term)
        for meeting in meetings:
            rooms = [room for room in rooms if not self.uses_during(term, room, meeting)]
        return set(rooms)

    def find_collision(self, uses):
        """Return one of a term's uses with a simultaneous use by another term, or None. Two closures do not collide."""
        for use in uses:
            for other in self.uses_during(use.term, use.room, use.meeting):
                if other.term != use.term and (use.booking or other.booking):
                    return use, other
        return None

    def new_uses_with(self, term, calendar):
        """Return the uses that a term would gain from other dates with the same first week."""
        old_uses = set(self.uses[term])
        return [use for use in self._uses_of(term, calendar) if use not in old_uses]

    def overlapping_pairs(self):
        """Return the pairs of terms, other than years, that have a day in common."""
        pairs = set()
        for name, calendar in self._calendars_without_years().items():
            for other_name, other in self._calendars_without_years().items():
                if name < other_name and max(calendar.first, other.first) <= min(calendar.last, other.last):
                    pairs.add((name, other_name))
        return pairs

    def is_in_gap(self, day, today):
        calendars = self._calendars_without_years().values()
        if day < today or any(each.first <= day <= each.last for each in calendars):
            return False
        gap_first = max([today, *(each.last + timedelta(1) for each in calendars if each.last < day)])
        return any(day < each.first <= gap_first + GAP_MAX for each in calendars)

    def _calendars_without_years(self):
        return {name: each for name, each in self.calendars.items() if not is_year(self._history, name)}

    def is_same_room(self, term, room, use):
        if room == use.room:
            return True
        # One term may list as a single room what the other divides into parts.
        return room in self._parts[term].get(use.room, ()) or use.room in self._parts[use.term].get(room, ())

    def _uses_of(self, name, calendar):
        history, term = self._history, self._history.terms[name]
        blocking = {use.holder for use in past_uses(history, term, self.seq)}
        past = [(holder, when) for holder, when in past_occupants(history, term, self.seq) if holder in blocking]
        for holder, when in (*occupants(history, term, self.seq), *past):
            room = term.catalog.rooms[holder.position]
            booking = history.booking(holder.row)
            key, is_pending_request = booking.key, booking.is_pending_request
            for meeting in _meetings(when._replace(calendar=calendar)):
                for part in room.parts or (room.id,):
                    yield Use(name, part, meeting, key, is_pending_request)
        for position, times in sorted(term.closures_at(self.seq).items()):
            if position not in term.catalog.missing:
                for meeting in _meetings(DatedTimes(times, (), calendar)):
                    yield Use(name, term.catalog.ids[position], meeting, None, False)


def _meetings(when):
    calendar = naive_calendar(when.calendar)
    skipped_days = calendar.holidays if is_weekly(when.hours) else ()
    return [Meeting(*each) for each in calendar.meetings_in(when.stored.spans) if each[0] not in skipped_days]
