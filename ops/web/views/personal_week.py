"""The meetings, warnings and bookings that *My week* shows."""

from collections.abc import Iterator, Sequence
from datetime import date, timedelta
from functools import cache, partial
from typing import NamedTuple

from ops.config.time_zone import today
from ops.services.calendars.schedule_readers import schedule_reader
from ops.text.breaks import day_note_in_words
from ops.text.dates import dates_in_words
from ops.text.meeting_notes import change_in_words
from ops.text.places import place_in_words
from ops.text.translations import Translations
from ops.web.views.links import meeting_url
from ops.web.views.selected_meeting import has_ended
from projections.rooms.domain.periods import Times
from projections.rooms.domain.term_calendar import Occurrence
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED, DENIED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.dated_schedule import ScheduledMeeting, TermSchedule
from projections.rooms.queries.meeting_status import MeetingStatus, meeting_statuses
from projections.rooms.queries.personal_bookings import PersonalBooking, personal_bookings, scheduled_among, seen_among
from projections.rooms.queries.request_schedules import schedule_of_booking
from projections.rooms.queries.years import is_year


class WeekEntry(NamedTuple):
    """One meeting. `note` describes a change, or says that the request is pending."""

    meeting: Occurrence
    booking: Booking
    rooms: str = ""
    note: str = ""
    takes_place: bool = True

    @property
    def url(self) -> str:
        return meeting_url(self.booking.number, self.meeting.day, self.meeting.start)


class PersonalWeek:
    """A person's week from `monday`. `bookings` are those of the terms that last until then, or until today."""

    def __init__(self, history: RequestHistory, account: str, monday: date, translate: Translations) -> None:
        self._translate = translate
        self.days = [monday + timedelta(offset) for offset in range(7)]
        self._history = history
        self._schedule_of = cache(partial(TermSchedule, history, schedule_reader(history, account=account)))
        since = min(monday, today())
        current = [
            each for each in personal_bookings(history, account) if not each.calendar or each.calendar.last >= since
        ]
        self._seen_bookings = {booking.number: booking for booking in seen_among(history, current)}
        meetings = _meetings_by_booking(history, current)
        bookings = sorted(meetings, key=lambda booking: (_term_sort_key(history, booking), _date_sort_key(booking)))
        self._meetings = {booking: meetings[booking] for booking in bookings}
        # A booking that was replaced or undone keeps its past meetings, but must not be listed as a cancelled class.
        replaced = {former.row for booking in bookings for former in booking.replaced_bookings if former.release}
        replaced |= {each.row for each in bookings if each.superseded and all(map(has_ended, meetings[each]))}
        self.bookings = [each for each in bookings if each.row not in replaced and not each.is_undone]

    def next_meeting(self) -> WeekEntry | None:
        """Return the meeting that is under way, or else the next one, whatever its week."""
        candidates = {}
        for booking, meetings in self._meetings.items():
            upcoming = next((meeting for meeting in meetings if not has_ended(meeting)), None)
            # A booking without times is always under way, and would hide every class.
            if upcoming and booking.requirements.hours and not booking.is_pending_request:
                candidates[upcoming] = booking
        if not candidates:
            return None
        first = min(candidates)
        entries = (entry for entry in self._entries_on(first.day) if entry.booking.row == candidates[first].row)
        return next((entry for entry in entries if entry.takes_place and not has_ended(entry.meeting)), None)

    def entries(self) -> list[WeekEntry]:
        """Return the week's meetings in order, with those that were cancelled or moved to another time."""
        return [entry for day in self.days for entry in self._entries_on(day)]

    def day_notes(self) -> dict[date, str]:
        """Return the notes on the breaks and exchanged days of the person's terms, which may overlap."""
        calendars = dict.fromkeys(booking.calendar for booking in self.bookings)
        notes_by_day = {}
        for day in self.days:
            notes = dict.fromkeys(day_note_in_words(calendar, day, self._translate) for calendar in calendars)
            if text := "; ".join(filter(None, notes)):
                notes_by_day[day] = text
        return notes_by_day

    def missing_rooms(self) -> list[tuple[PersonalBooking, str]]:
        """Return the bookings that lack a room for a coming meeting, each with the dates."""
        missing = []
        for booking in self.bookings:
            schedule = schedule_of_booking(booking, today())
            unplaced = {DENIED: schedule.when, CONFIRMED: schedule.unplaced}.get(booking.reported_state)
            if unplaced is None:
                continue
            unplaced = unplaced._replace(stored=unplaced.stored - booking.times_of_others)
            if not unplaced.stored or (booking.calendar and all(map(has_ended, unplaced.occurrences()))):
                continue
            dates = dates_in_words(unplaced, self._translate) or self._translate("placements.whole_term")
            missing.append((booking, dates))
        return missing

    def _entries_on(self, day: date) -> list[WeekEntry]:
        parts = [part for booking in self._seen_bookings.values() for part in self._own_parts(booking, day)]
        return [self._build_entry(status) for status in meeting_statuses(parts)]

    def _own_parts(self, booking: PersonalBooking, day: date) -> Iterator[ScheduledMeeting]:
        schedule = self._schedule_of(booking.term.name)
        complete = self._history.booking(booking.row, schedule.seq)
        if complete.state == DENIED:
            parts = schedule.meetings_of_denial(complete, booking.denied_times, day)
        else:
            parts = schedule.meetings_of(complete, day)
        return (part for part in parts if booking.is_own_part(part) and schedule.was_open_at(day, part.start))

    def _build_entry(self, status: MeetingStatus) -> WeekEntry:
        meeting = Occurrence(status.meeting.day, status.meeting.start, status.meeting.end)
        booking = self._seen_bookings[status.meeting.request]
        if status.change is not None:
            return WeekEntry(meeting, booking, note=change_in_words(status, self._translate), takes_place=False)
        note = ""
        if booking.is_pending_request:
            note = self._translate("my_requests.states.held")
        elif status.rooms and status.former_rooms:
            note = self._translate("my_week.instead_of", rooms=place_in_words(status.former_rooms))
        return WeekEntry(meeting, booking, place_in_words(status.rooms), note)


def _meetings_by_booking(
    history: RequestHistory, current: Sequence[PersonalBooking]
) -> dict[PersonalBooking, list[Occurrence]]:
    """Return the classes and requests that a person's page lists, with their meetings."""
    scheduled = {each.row: each for each in scheduled_among(history, current)}
    meetings = {}
    for booking in (scheduled.get(each.row, each) for each in current):
        if booking.row in scheduled or booking.is_pending_request or (booking.owner and booking.confirmed_seq):
            meetings[booking] = booking.own_meetings()
        elif booking.owner:
            meetings[booking] = []
    return meetings


def _term_sort_key(history: RequestHistory, booking: Booking) -> tuple[bool, date, str]:
    """Sort terms by their first day, and years last."""
    term = booking.term.name
    return is_year(history, term), booking.calendar.first if booking.calendar else date.min, term


def _date_sort_key(booking: PersonalBooking) -> tuple[date, int]:
    """Sort by the next meeting. Bookings without one come last, the newest first."""
    for meeting in booking.dated_times(Times.of(booking.hours) - booking.times_of_others).occurrences():
        if not has_ended(meeting):
            return meeting.day, meeting.start
    return date.max, -booking.number
