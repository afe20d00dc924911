"""Query a day's events, which are all meetings except those of weekly classes and make-up days."""

from datetime import date

from projections.rooms.domain.requested_dates import is_single_date
from projections.rooms.domain.requirements import MAKE_UP
from projections.rooms.history.columns import CONFIRMED, RELEASED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.dated_schedule import DatedSchedule, ScheduledMeeting
from projections.rooms.queries.former_meetings import ScheduleReader
from projections.rooms.queries.overview import terms_on
from projections.rooms.queries.years import is_year


def events_on(history: RequestHistory, day: date) -> list[ScheduledMeeting]:
    """Return the confirmed events of all open terms and years in order of time, with one entry for each room."""
    terms = terms_on(history, day, None, with_years=True)
    if not terms:
        return []
    numbers = []
    for name in terms:
        has_classes = not is_year(history, name)
        # A released booking keeps the meetings that began before its release.
        for booking in history.bookings(name, (CONFIRMED, RELEASED)):
            # A series that a lecturer asked for, such as a reading group, is not a class.
            is_event = is_single_date(booking.requirements) and booking.requirements.class_event != MAKE_UP
            if not has_classes or booking.owner or is_event:
                numbers.append(booking.number)
    term = history.terms[terms[0]]
    schedule = DatedSchedule(history, term.name, term.catalog, term.calendar_at(history.seq), ScheduleReader(day))
    return [meeting for meeting in schedule.meetings_of_requests(numbers, day) if meeting.change is None]
