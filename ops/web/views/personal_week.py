"""The meetings, warnings and bookings that *My week* shows."""

from datetime import date, timedelta
from typing import NamedTuple

from ops.config.time_zone import today
from ops.text.dates import dates_in_words, meeting_in_words
from ops.text.translations import Translations
from ops.web.views.links import meeting_url
from ops.web.views.selected_meeting import has_ended, rooms_of_meeting
from projections.rooms.domain.periods import Times
from projections.rooms.domain.series import Series
from projections.rooms.domain.term_calendar import Occurrence
from projections.rooms.domain.term_rules import has_begun
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED, DENIED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.personal_bookings import PersonalBooking, personal_bookings, scheduled_among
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
        meetings = _meetings_by_booking(history, account, min(monday, today()))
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
        first = min(candidates, default=None)
        return None if first is None else self._build_entry(candidates[first], first)

    def entries(self) -> list[WeekEntry]:
        """Return the week's meetings in order, with those that were cancelled or moved to another time."""
        entries = []
        for booking, meetings in self._meetings.items():
            entries += [self._build_entry(booking, meeting) for meeting in meetings if meeting.day in self.days]
            for meeting, note in self._former_meetings(booking).items():
                if meeting.day in self.days:
                    entries.append(WeekEntry(meeting, booking, note=note, takes_place=False))
        return sorted(entries, key=lambda entry: entry.meeting)

    def break_names(self) -> dict[date, str]:
        names = {}
        for calendar in filter(None, {booking.calendar for booking in self.bookings}):
            for day in self.days:
                if term_break := calendar.break_on(day):
                    names[day] = term_break.name
        return names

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

    def _build_entry(self, booking: Booking, meeting: Occurrence) -> WeekEntry:
        rooms = _room_ids(booking, meeting)
        note = ""
        if booking.is_pending_request:
            note = self._translate("my_requests.states.held")
        elif rooms and (former_rooms := self._former_rooms(booking, meeting, rooms)):
            note = self._translate("my_week.instead_of", rooms=", ".join(former_rooms))
        return WeekEntry(meeting, booking, ", ".join(rooms), note)

    def _former_rooms(self, booking: Booking, meeting: Occurrence, rooms: list[str]) -> list[str]:
        """Return the rooms from which a meeting was last moved, if the lecturer may still expect it there."""
        used_rooms = {booking.term.catalog.ids[placement.room] for placement in booking.placements}
        if not booking.owner and used_rooms == set(rooms):  # most classes, whose many revisions are enrollments
            return []
        for seq in reversed(_moves_in_force(booking, meeting)):
            former_rooms = _room_ids(booking.at(seq - 1), meeting)
            # A class that left a room for the whole term, as when it was planned, has never met there.
            if former_rooms and former_rooms != rooms and (booking.owner or used_rooms.issuperset(former_rooms)):
                return former_rooms
        return []

    def _former_meetings(self, booking: PersonalBooking) -> dict[Occurrence, str]:
        """Return a note for each meeting that was cancelled or moved to another time."""
        if booking.state != CONFIRMED or booking.calendar is None or not booking.requirements.hours:
            return {}
        series = Series.of(booking.requirements, booking.calendar)
        translate = self._translate
        cancelled = filter(booking.is_own, series.cancelled_meetings)
        notes = dict.fromkeys(cancelled, translate("my_requests.states.released"))
        for actual, original in series.moved_meetings.items():
            if actual != original and booking.is_own(actual):
                notes[original] = translate("my_week.moved_to", when=meeting_in_words(actual, translate))
        return notes


def _meetings_by_booking(history: RequestHistory, account: str, since: date) -> dict[PersonalBooking, list[Occurrence]]:
    """Return a person's classes and requests in the terms that had not ended by `since`, with their meetings."""
    current = [each for each in personal_bookings(history, account) if not each.calendar or each.calendar.last >= since]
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


def _moves_in_force(booking: Booking, meeting: Occurrence) -> list[int]:
    """Return the events that changed a meeting's rooms, without undone moves and their undos."""
    seqs: list[int] = []
    for seq in booking.revision_seqs:
        if _room_ids(booking.at(seq - 1), meeting) == _room_ids(booking.at(seq), meeting):
            continue
        if seqs and _restores_rooms(booking.at(seqs[-1] - 1), booking.at(seq), meeting):
            seqs.pop()
        else:
            seqs.append(seq)
    return seqs


def _restores_rooms(earlier: Booking, later: Booking, meeting: Occurrence) -> bool:
    """Recognize an undo, which the log does not mark. Unlike one meeting's return, it restores all coming meetings."""
    moment = later.history.moment(later.seq)
    meetings = later.dated_times(Times.of(later.hours)).occurrences() if later.calendar else ()
    coming = [each for each in meetings if not has_begun(each, moment)]
    return all(_room_ids(earlier, each) == _room_ids(later, each) for each in (meeting, *coming))


def _room_ids(booking: Booking, meeting: Occurrence) -> list[str]:
    """Return a meeting's rooms. An earlier version of the booking is read with today's dates and room names."""
    calendar = booking.term.calendar_at(booking.history.seq)
    state = booking.to_state()._replace(catalog=booking.term.catalog, calendar=calendar)
    return [room.id for room in rooms_of_meeting(state, meeting)]
