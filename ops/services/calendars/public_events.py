"""The calendar events that visitors get for a room, course or section.

An event's UID, sequence number and date depend only on what the public timetable has shown. They reveal no
transaction id, no change of an enrollment or instructor, and no change that was made while the term was a draft.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import date
from typing import Final, NamedTuple

from ops.services.calendars.calendar_events import (
    CalendarEvent,
    TimeOfDay,
    build_notice_event,
    dated_events_of_version,
    filter_events_by_room,
    notice_uid,
)
from ops.services.calendars.calendar_sections import (
    PROGRAM,
    ROOM,
    ChangeStamp,
    SectionVersion,
    bookings_with_meetings,
    build_section_version,
    final_versions,
    has_meetings,
    select_single_rooms,
)
from ops.services.calendars.class_bookings import announced_denials, course_booking_numbers, section_booking_numbers
from ops.services.calendars.meeting_notices import MeetingNotice, find_notices
from ops.services.calendars.public_ids import find_public_id
from ops.services.calendars.published_bookings import published_versions
from projections.rooms.domain.origin import short_digest
from projections.rooms.domain.periods import ALWAYS, NEVER, Times
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import DENIED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.personal_bookings import limited_to

_DAY_US: Final = 86_400_000_000
_NO_STAMP: Final = ChangeStamp(0, 0)

type _MeetingTime = tuple[date, TimeOfDay | None]


class _ShownEvents(NamedTuple):
    """A booking's events, and the last one that it had at each time that it has left.

    `stamps` has the latest stamp of each UID. A class without a room has no `public_id`.
    """

    current: Sequence[CalendarEvent]
    former: Mapping[_MeetingTime, CalendarEvent]
    public_id: str = ""
    stamps: Mapping[str, ChangeStamp] = {}

    def notice_event(self, notice: MeetingNotice) -> CalendarEvent | None:
        """Return the cancelled event for a notice, or None if no calendar has had the meeting."""
        event = self.former.get((notice.day, notice.time))
        if event is None:
            return None
        uid = notice_uid(self.public_id, notice, self.current) if self.public_id else event.uid
        return build_notice_event(notice, uid, self.stamps.get(uid, event.stamp))


def select_public_events(
    history: RequestHistory, terms: Sequence[str], kind: str, name: str
) -> list[CalendarEvent] | None:
    """Return the meetings in a room, or all that a course or section attends, or None if these terms lack it."""
    if kind == ROOM:
        return _select_room_events(history, terms, name)
    find_numbers = course_booking_numbers if kind == PROGRAM else section_booking_numbers
    bookings = final_versions(history, terms, find_numbers(history, terms, name))
    denials = announced_denials(history, bookings)
    shown = {}
    for booking in bookings:
        if booking.state == DENIED:
            shown[booking.number] = _events_of_denial(history, booking, denials.get(booking.number, NEVER))
        else:
            shown[booking.number] = _events_of_booking(history, booking)
    events = [event for each in shown.values() for event in each.current]
    for number, notices in find_notices(history, bookings, denials).items():
        events += filter(None, map(shown[number].notice_event, notices))
    events.sort(key=lambda event: (event.day, event.time or (0, 0), event.uid))  # not in the order of the log
    return events if events or any(map(has_meetings, bookings)) else None


def combine_events(selections: Iterable[Sequence[CalendarEvent]]) -> list[CalendarEvent]:
    """Return each event once. Cross-listed sections share all their events, and a course's sections its exams."""
    events = dict.fromkeys(event for selection in selections for event in selection)
    # Namesakes without a room share their UIDs, and only one of them may have been cancelled.
    current_uids = {event.uid for event in events if not event.is_cancelled}
    notices = {event.uid: event for event in events if event.is_cancelled and event.uid not in current_uids}
    return [event for event in events if not event.is_cancelled or notices.get(event.uid) is event]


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

    def events_during(booking: Booking, wanted: Times, dates: TermCalendar) -> Iterator[CalendarEvent]:
        version = build_section_version(limited_to(booking, wanted - denial.at(history.seq).dropped_times), stamp)
        name_digest = short_digest(f"{denial.term.name} {version.summary}")
        for event in dated_events_of_version("", version, dates):
            start, end = event.time or (0, 0)
            yield event._replace(uid=f"{name_digest}-{event.day:%Y%m%d}-{start}-{end}")

    as_listed = denial.at(denial.number)  # with the meetings that a cancellation or a break has removed since
    listed_events = list(events_during(as_listed, ALWAYS, calendar.without_breaks()))
    if calendar.exchanges:  # the meetings of an exchanged day exist only with its break
        listed_events += events_during(as_listed, ALWAYS, calendar)
    former = {(event.day, event.time): event for event in listed_events}
    return _ShownEvents(list(events_during(denial, times, calendar)), former)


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
