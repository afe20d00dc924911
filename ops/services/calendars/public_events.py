"""The calendar events that visitors get for a room, course or section.

An event's UID, sequence number and date depend only on what the public timetable has shown. They reveal no
transaction id, no change of an enrollment or instructor, and no change that was made while the term was a draft.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import date
from functools import cache, partial
from typing import Final, NamedTuple

from ops.services.calendars.calendar_events import (
    CalendarEvent,
    TimeOfDay,
    dated_events_of_version,
    dated_uid,
    filter_events_by_room,
)
from ops.services.calendars.calendar_sections import (
    PROGRAM,
    ROOM,
    ChangeStamp,
    SectionVersion,
    bookings_with_meetings,
    build_section_version,
    has_meetings,
    select_single_rooms,
)
from ops.services.calendars.class_bookings import announced_denials, course_booking_numbers, section_booking_numbers
from ops.services.calendars.public_ids import find_public_id
from ops.services.calendars.published_bookings import published_versions
from ops.services.calendars.schedule_readers import schedule_reader
from ops.text.meeting_notes import name_of_cancelled
from projections.rooms.domain.meeting_times import format_time_of_day
from projections.rooms.domain.origin import short_digest
from projections.rooms.domain.periods import ALWAYS, NEVER, Times
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import DENIED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.dated_schedule import ScheduledMeeting, TermSchedule
from projections.rooms.queries.former_meetings import CANCELLED, MOVED, RESCHEDULED, UNLISTED
from projections.rooms.queries.meeting_status import MeetingStatus, meeting_statuses
from projections.rooms.queries.personal_bookings import limited_to

_DAY_US: Final = 86_400_000_000
_NO_STAMP: Final = ChangeStamp(0, 0)
_NOTICE_HEADINGS: Final = {
    CANCELLED: "Cancelada / Cancelled",
    RESCHEDULED: "Otro horario / Moved",
    UNLISTED: "Ya no figura / No longer listed",
}
"""A calendar application does not state its user's language."""

type _MeetingTime = tuple[date, TimeOfDay | None]


class _ShownEvents(NamedTuple):
    """A booking's events, and the last one that it had at each time that it has left.

    `stamps` has the latest stamp of each UID. A class without a room has no `public_id`.
    """

    current: Sequence[CalendarEvent]
    former: Mapping[_MeetingTime, CalendarEvent]
    public_id: str = ""
    stamps: Mapping[str, ChangeStamp] = {}

    @property
    def changed_days(self) -> list[date]:
        return sorted({day for day, _ in self.former})

    def former_event(self, day: date, time: TimeOfDay, ordinal: int) -> CalendarEvent | None:
        """Return the event for the day's notice with this ordinal, or None if no calendar has had the meeting."""
        event = self.former.get((day, time))
        if event is None or not self.public_id:
            return event
        # A UID has the meeting's position within its day, so a later meeting may have taken this one's.
        uid = dated_uid(self.public_id, day, ordinal + sum(other.day == day for other in self.current))
        return event._replace(uid=uid, stamp=self.stamps.get(uid, event.stamp))


def select_public_events(
    history: RequestHistory, terms: Sequence[str], kind: str, name: str
) -> list[CalendarEvent] | None:
    """Return the meetings in a room, or all that a course or section attends, or None if these terms lack it."""
    if kind == ROOM:
        return _select_room_events(history, terms, name)
    find_numbers = course_booking_numbers if kind == PROGRAM else section_booking_numbers
    bookings = []
    for booking in map(history.booking_by_number, sorted(find_numbers(history, terms, name))):
        if booking.term.name in terms:
            bookings.append(booking.at(booking.term.last_seq or history.seq))
    denials = announced_denials(history, bookings)
    shown = {}
    for booking in bookings:
        if booking.state == DENIED:
            shown[booking.number] = _events_of_denial(history, booking, denials.get(booking.number, NEVER))
        else:
            shown[booking.number] = _events_of_booking(history, booking)
    events = [event for each in shown.values() for event in each.current]
    events += _notices(history, bookings, denials, shown)
    events.sort(key=lambda event: (event.day, event.time or (0, 0), event.uid))  # not in the order of the log
    return events if events or any(map(has_meetings, bookings)) else None


def combine_events(selections: Iterable[Sequence[CalendarEvent]]) -> list[CalendarEvent]:
    """Return each event once. Cross-listed sections share all their events, and a course's sections its exams."""
    events = dict.fromkeys(event for selection in selections for event in selection)
    # Namesakes without a room share their UIDs, and only one of them may have been cancelled.
    current_uids = {event.uid for event in events if not event.is_cancelled}
    notices = {event.uid: event for event in events if event.is_cancelled and event.uid not in current_uids}
    return [event for event in events if not event.is_cancelled or notices.get(event.uid) is event]


def _notices(
    history: RequestHistory,
    bookings: Sequence[Booking],
    denials: Mapping[int, Times],
    shown: Mapping[int, _ShownEvents],
) -> Iterator[CalendarEvent]:
    """Yield a cancelled event for each meeting that the week marks as cancelled or moved to another time."""
    schedule_of = cache(partial(TermSchedule, history, schedule_reader(history)))
    parts_by_day = defaultdict[date, list[ScheduledMeeting]](list)
    for booking in bookings:
        schedule = schedule_of(booking.term.name)
        for day in shown[booking.number].changed_days:
            if booking.state == DENIED:
                parts = schedule.meetings_of_denial(booking, denials.get(booking.number, NEVER), day)
            else:
                parts = schedule.meetings_of(booking, day)
            parts_by_day[day] += (part for part in parts if part.change and schedule.was_open_at(day, part.start))
    for day, day_parts in parts_by_day.items():
        notice_counts = Counter[int]()
        for status in meeting_statuses(day_parts):
            if (heading := _notice_heading(status)) is None:
                continue
            request = status.meeting.request
            notice_counts[request] += 1
            event = shown[request].former_event(day, (status.meeting.start, status.meeting.end), notice_counts[request])
            if event is not None:
                # Some applications show a cancelled event like any other.
                name = name_of_cancelled(history.booking_by_number(request))
                yield event._replace(is_cancelled=True, summary=f"{heading}: {name}")


def _notice_heading(status: MeetingStatus) -> str | None:
    """Return None if an event at the meeting's time or with its UID shows the change."""
    change, meeting = status.change, status.meeting
    if change is None or change.kind == MOVED:
        return None
    if change.to is None:
        return _NOTICE_HEADINGS[change.kind]
    if change.to.day == meeting.day and change.request == meeting.request:
        return None
    return f"{_NOTICE_HEADINGS[RESCHEDULED]} ({change.to.day} {format_time_of_day(change.to.start)})"


def _select_room_events(history: RequestHistory, terms: Sequence[str], name: str) -> list[CalendarEvent] | None:
    rooms_by_term = {term: select_single_rooms(history, term, name) for term in terms}
    events = []
    for term, rooms in rooms_by_term.items():
        for booking in bookings_with_meetings(history, history.terms[term], rooms):
            events += filter_events_by_room(list(_events_of_booking(history, booking).current), rooms)
    return events if any(rooms_by_term.values()) else None


def _events_of_denial(history: RequestHistory, denial: Booking, times: Times) -> _ShownEvents:
    """Return the meetings that lack a room. Each is identified by its own time, and so never changes.

    A list repeats the request whenever the enrollment changes, so nothing here may depend on the request itself.
    """
    calendar = denial.calendar
    assert calendar is not None, "only a term with dates has a calendar"
    stamp = ChangeStamp(_first_sequence(history), (calendar.first - date(1970, 1, 1)).days * _DAY_US)

    def events_during(booking: Booking, wanted: Times) -> Iterator[CalendarEvent]:
        version = build_section_version(limited_to(booking, wanted - denial.at(history.seq).dropped_times), stamp)
        name_digest = short_digest(f"{denial.term.name} {version.summary}")
        for event in dated_events_of_version("", version, calendar):
            start, end = event.time or (0, 0)
            yield event._replace(uid=f"{name_digest}-{event.day:%Y%m%d}-{start}-{end}")

    as_listed = denial.at(denial.number)  # with the meetings that were cancelled since
    former = {(event.day, event.time): event for event in events_during(as_listed, ALWAYS - times)}
    return _ShownEvents(list(events_during(denial, times)), former)


def _first_sequence(history: RequestHistory) -> int:
    """Calendars state times in UTC, so each new time zone revises every meeting."""
    return len(history.directory.earlier_time_zones)


def _events_of_booking(history: RequestHistory, booking: Booking) -> _ShownEvents:
    """Return a booking's meetings, each with the stamp of the last visible change to that meeting."""
    public_id = find_public_id(history, booking) if booking.confirmed_seq else None
    if public_id is None:
        return _ShownEvents((), {})
    times = ALWAYS - booking.at(history.seq).dropped_times
    stamps: dict[str, ChangeStamp] = {}
    current: dict[str, CalendarEvent] = {}
    former: dict[_MeetingTime, CalendarEvent] = {}
    for seq, version, calendar in _distinct_versions(history, [*public_id.predecessors, booking], times):
        # The time of day would tell how much happened in the log between two visible changes.
        day_us = history.ts_us(seq) // _DAY_US * _DAY_US
        version = version._replace(stamp=ChangeStamp(_first_sequence(history), day_us))
        previous, current = current, {}
        for event in dated_events_of_version(public_id.text, version, calendar):
            old = previous.get(event.uid)
            if old is not None and old._replace(stamp=event.stamp) == event:
                event = previous.pop(event.uid)
            elif event.uid in stamps:
                event = event._replace(stamp=ChangeStamp(stamps[event.uid].sequence + 1, day_us))
            current[event.uid] = event
            stamps[event.uid] = event.stamp
        for uid, event in previous.items():
            former[event.day, event.time] = event
            if uid not in current:  # its notice revises it
                stamps[uid] = ChangeStamp(event.stamp.sequence + 1, day_us)
    for event in current.values():
        former.pop((event.day, event.time), None)
    return _ShownEvents(list(current.values()), former, public_id.text, stamps)


def _distinct_versions(
    history: RequestHistory, bookings: Iterable[Booking], times: Times
) -> Iterator[tuple[int, SectionVersion, TermCalendar]]:
    """Yield each event after which the timetable showed the bookings differently, with what it showed."""
    last_shown = None
    for booking in bookings:
        for published in published_versions(history, booking):
            catalog = booking.term.catalog_at(published.seq)
            version = build_section_version(limited_to(published, times), _NO_STAMP, catalog)
            if published.calendar is not None and (version, published.calendar) != last_shown:
                last_shown = version, published.calendar
                yield published.seq, version, published.calendar
