"""Put into words what a reader must not miss about a meeting."""

from ops.text.dates import date_in_words
from ops.text.meeting_times import time_range_in_words
from ops.text.places import place_in_words
from ops.text.translations import Translations
from projections.rooms.domain.requested_dates import is_single_date
from projections.rooms.history.booking import Booking
from projections.rooms.queries.former_meetings import MOVED
from projections.rooms.queries.meeting_status import MeetingStatus


def change_in_words(status: MeetingStatus, translate: Translations) -> str:
    """Say what became of a meeting that is no longer at this time or in these rooms, or return ""."""
    change = status.change
    if change is None:
        return ""
    if change.to is None:
        return translate(f"schedule.{change.kind}")
    place = place_in_words(change.rooms)
    if change.kind == MOVED:
        return translate("schedule.moved", place=place) if place else translate("schedule.no_room")
    parts = [] if change.to.day == status.meeting.day else [date_in_words(change.to.day, translate, weekday=True)]
    parts.append(time_range_in_words(change.to.start, change.to.end))
    if place and list(change.rooms) != status.rooms:
        parts.append(place)
    return translate("schedule.moved_in_time", when=", ".join(parts))


def name_of_cancelled(booking: Booking) -> str:
    """Name an exam or a make-up class by its title, because the class whose name it has still meets."""
    title = booking.requirements.title
    if is_single_date(booking.at(0).requirements) and title not in booking.full_name:
        return f"{title} ({booking.full_name})"
    return booking.full_name
