"""The calendar events that visitors get for a room, course or section.

An event's UID, sequence number and date depend only on what the public timetable has shown. They reveal no
transaction id, no change of an enrollment or instructor, and no change that was made while the term was a draft.
"""

from collections.abc import Iterable, Iterator, Sequence
from datetime import date
from typing import Final

from ops.services.calendars.calendar_events import CalendarEvent, dated_events_of_version, filter_events_by_room
from ops.services.calendars.calendar_sections import (
    NO_ROOM,
    PROGRAM,
    ROOM,
    ChangeStamp,
    SectionVersion,
    bookings_with_meetings,
    build_section_version,
    has_meetings,
    select_single_rooms,
)
from ops.services.calendars.class_bookings import (
    announced_denials,
    course_booking_numbers,
    section_booking_numbers,
)
from ops.services.calendars.published_bookings import published_versions
from projections.rooms.domain.origin import short_digest
from projections.rooms.domain.periods import ALWAYS, Times
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.booking import Booking
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.personal_bookings import limited_to

_DAY_US: Final = 86_400_000_000
_NO_STAMP: Final = ChangeStamp(0, 0)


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
    scheduled = [booking for booking in bookings if has_meetings(booking) or booking.number in denials]
    events: list[CalendarEvent] = []
    for booking in scheduled:
        if booking.number in denials:
            events += _events_of_denial(history, booking, denials[booking.number])
        else:
            events += _events_of_booking(history, booking)
    events.sort(key=lambda event: (event.day, event.time or (0, 0), event.uid))  # not in the order of the log
    return events if scheduled else None


def _select_room_events(history: RequestHistory, terms: Sequence[str], name: str) -> list[CalendarEvent] | None:
    rooms_by_term = {term: select_single_rooms(history, term, name) for term in terms}
    events = []
    for term, rooms in rooms_by_term.items():
        for booking in bookings_with_meetings(history, history.terms[term], rooms):
            events += filter_events_by_room(_events_of_booking(history, booking), rooms)
    return events if any(rooms_by_term.values()) else None


def _events_of_denial(history: RequestHistory, denial: Booking, times: Times) -> Iterator[CalendarEvent]:
    """Yield the meetings that lack a room. Each is identified by its own time, and so never changes.

    A list repeats the request whenever the enrollment changes, so nothing here may depend on the request itself.
    """
    calendar = denial.calendar
    assert calendar is not None, "only a term with dates has a calendar"
    stamp = ChangeStamp(_first_sequence(history), (calendar.first - date(1970, 1, 1)).days * _DAY_US)
    version = build_section_version(limited_to(denial, times - denial.at(history.seq).dropped_times), stamp)
    name_digest = short_digest(f"{denial.term.name} {version.summary}")
    for event in dated_events_of_version("", version, calendar):
        start, end = event.time or (0, 0)
        yield event._replace(uid=f"{name_digest}-{event.day:%Y%m%d}-{start}-{end}")


def _first_sequence(history: RequestHistory) -> int:
    """Calendars state times in UTC, so each new time zone revises every meeting."""
    return len(history.directory.earlier_time_zones)


def _events_of_booking(history: RequestHistory, booking: Booking) -> list[CalendarEvent]:
    """Return a booking's meetings, each with the stamp of the last visible change to that meeting."""
    section_id = _public_id(booking)
    times = ALWAYS - booking.at(history.seq).dropped_times
    last_shown: dict[str, CalendarEvent] = {}
    current: dict[str, CalendarEvent] = {}
    bookings = [*_predecessors(history, booking, section_id), booking]
    for seq, version, calendar in _distinct_versions(history, bookings, times):
        # The time of day would tell how much happened in the log between two visible changes.
        day_us = history.ts_us(seq) // _DAY_US * _DAY_US
        version = version._replace(stamp=ChangeStamp(_first_sequence(history), day_us))
        previous, current = current, {}
        for event in dated_events_of_version(section_id, version, calendar):
            if (old := last_shown.get(event.uid)) is None:
                current[event.uid] = event
            elif event.uid in previous and old._replace(stamp=event.stamp) == event:
                current[event.uid] = old
            else:
                current[event.uid] = event._replace(stamp=ChangeStamp(old.stamp.sequence + 1, day_us))
        last_shown |= current
    return list(current.values())


def _public_id(booking: Booking) -> str:
    """Identify a booking by its first name, hours and rooms. Subscribers' calendars already have these UIDs."""
    first = build_section_version(booking.at(booking.answered_seq), _NO_STAMP)
    rooms = [room for room, _ in first.placements if room != NO_ROOM]
    return f"{short_digest(f'{booking.term.name} {first.summary}')}-{short_digest(f'{list(first.hours)} {rooms}')}"


def _predecessors(history: RequestHistory, booking: Booking, section_id: str) -> Iterator[Booking]:
    """Yield the ended bookings with the same UIDs. A class that is cancelled and imported again continues them."""
    for other in history.candidates_by_name(booking.term.name, booking.registered_names[:1]):
        if other.confirmed_seq and 0 < other.ended_seq < booking.number and _public_id(other) == section_id:
            yield other.at(other.ended_seq)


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
