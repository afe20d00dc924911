"""Find the meetings that the calendar of a class or a person keeps as cancelled events.

They are those that the week marks as cancelled or moved to another day, and those that a new break has removed.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping
from datetime import date
from functools import cache, partial
from itertools import pairwise
from typing import Final, NamedTuple

from ops.services.calendars.published_bookings import published_versions
from ops.services.calendars.schedule_readers import schedule_reader
from ops.text.meeting_notes import name_of_cancelled
from ops.text.places import Place
from projections.rooms.domain.meeting_times import format_time_of_day
from projections.rooms.domain.periods import NEVER, Times
from projections.rooms.history.booking import Booking
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.dated_schedule import ScheduledMeeting, TermSchedule
from projections.rooms.queries.former_meetings import CANCELLED, MOVED, RESCHEDULED, UNLISTED
from projections.rooms.queries.meeting_status import MeetingStatus, meeting_statuses
from projections.rooms.queries.personal_bookings import PersonalBooking

_HEADINGS: Final = {
    CANCELLED: "Cancelada / Cancelled",
    RESCHEDULED: "Otro horario / Moved",
    UNLISTED: "Ya no figura / No longer listed",
}
"""A calendar application does not state its user's language."""


class MeetingNotice(NamedTuple):
    """A meeting that no longer takes place at this time.

    ordinal  its position among its booking's notices of the day, from 1
    rooms    the single rooms that it had last
    summary  begins with what became of it, because some applications show a cancelled event like any other
    """

    day: date
    time: tuple[int, int]
    ordinal: int
    rooms: tuple[Place, ...]
    summary: str


def find_notices(
    history: RequestHistory, bookings: Iterable[Booking], denials: Mapping[int, Times]
) -> dict[int, list[MeetingNotice]]:
    """Return the notices by booking number. A `PersonalBooking` gets only those of its person's meetings.

    `denials` has, by number, the times at which denied requests take place without a room.
    """
    schedule_of = cache(partial(TermSchedule, history, schedule_reader(history)))
    parts_by_day = defaultdict[date, list[ScheduledMeeting]](list)
    for booking in bookings:
        complete = history.booking(booking.row, booking.seq)
        denied_times = denials.get(booking.number, NEVER)
        versions = _versions_before_new_dates(history, complete)
        for part in schedule_of(booking.term.name).lost_meetings(complete, denied_times, versions):
            if not isinstance(booking, PersonalBooking) or booking.is_own_part(part):
                parts_by_day[part.day].append(part)

    notices = defaultdict[int, list[MeetingNotice]](list)
    for day, parts in sorted(parts_by_day.items()):
        counts = Counter[int]()
        for status in meeting_statuses(parts):
            if (heading := _heading(status)) is None:
                continue
            meeting = status.meeting
            counts[meeting.request] += 1
            rooms = tuple(Place(part, room.building) for room in status.rooms for part in room.parts or (room.id,))
            summary = f"{heading}: {name_of_cancelled(history.booking_by_number(meeting.request))}"
            notice = MeetingNotice(day, (meeting.start, meeting.end), counts[meeting.request], rooms, summary)
            notices[meeting.request].append(notice)
    return dict(notices)


def _versions_before_new_dates(history: RequestHistory, booking: Booking) -> list[Booking]:
    """Return a booking as readers saw it before each change of its term's dates."""
    # The usual case needs no timeline. Equal dates would prove nothing, because an exchange may have been undone.
    if all(seq < booking.number for seq in booking.term.date_change_seqs):
        return []
    pairs = pairwise(published_versions(history, booking))
    return [old for old, new in pairs if old.calendar is not None and old.calendar != new.calendar]


def _heading(status: MeetingStatus) -> str | None:
    """Return None if an event at the meeting's time or with its UID shows the change."""
    change, meeting = status.change, status.meeting
    if change is None or change.kind == MOVED:
        return None
    if change.to is None:
        return _HEADINGS[change.kind]
    if change.to.day == meeting.day and change.request == meeting.request:
        return None
    return f"{_HEADINGS[RESCHEDULED]} ({change.to.day} {format_time_of_day(change.to.start)})"
