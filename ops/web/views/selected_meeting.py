"""Find the booking and the meeting that a URL names."""

from collections.abc import Sequence
from datetime import date
from itertools import filterfalse
from typing import Final, NamedTuple
from uuid import uuid4

from starlette.exceptions import HTTPException
from starlette.requests import Request

from ops.config.time_zone import now
from ops.services.bookings.booking_editor import BookingEditor
from ops.web.live.log_follower import LogFollower
from ops.web.server import translations_for
from ops.web.sessions import current_user, signed_in_user
from ops.web.views.date_fields import parse_date_or_none, parse_minutes_or_none
from ops.web.views.links import MEETING_PATH, format_time_input, meeting_url
from projections.rooms.commands import CorrectPlacements
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.effects import BookingState
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requested_dates import span_on_date
from projections.rooms.domain.term_calendar import Occurrence
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED, DENIED
from projections.rooms.queries.effects import booking_of
from projections.rooms.queries.personal_bookings import PersonalBooking

SCOPE_FIELD, LATER = "alcance", "siguientes"
"""The field that extends a change to the later meetings, and its value for that."""

_NUMBER_CHARS_MAX: Final = 15


class SelectedMeeting(NamedTuple):
    """A booking, and a date and start. `meeting` is None if the booking does not meet then (any more).

    `rooms` are the meeting's rooms, starting with the one that the URL names.
    """

    booking: Booking
    editor: BookingEditor
    day: date
    start: int
    meeting: Occurrence | None
    rooms: Sequence[Room]

    @property
    def room_id(self) -> str:
        return self.rooms[0].id if self.rooms else ""

    @property
    def url(self) -> str:
        return meeting_url(self.booking.number, self.day, self.start, self.room_id)

    @property
    def query_parameters(self) -> dict[str, str]:
        """The query parameters that name the meeting."""
        number = str(self.booking.number)
        start = format_time_input(self.start)
        return {"solicitud": number, "fecha": str(self.day), "hora": start, "aula": self.room_id}

    @property
    def can_restore_meetings(self) -> bool:
        if self.booking.state == DENIED:  # its coming meetings go to any request that replaces it
            return not all(map(has_ended, self.editor.meetings))
        return self.booking.reported_state == CONFIRMED or self.booking.is_restorable

    def matches(self, meeting: Occurrence) -> bool:
        return (meeting.day, meeting.start) == (self.day, self.start)


def require_booking_from_url(request: Request, follower: LogFollower) -> Booking:
    """Return the request in the path or in the parameter `solicitud`, as the user may see it. Raises HTTPException."""
    number = str(request.path_params.get("number", request.query_params.get("solicitud", "")))[:_NUMBER_CHARS_MAX]
    booking = follower.history.find_booking(int(number)) if number.isascii() and number.isdecimal() else None
    if booking is None:
        raise HTTPException(404, translations_for(request)("request.none_such", number=number))
    return signed_in_user(request).reader.view(booking)


def booking_editor_for(request: Request, follower: LogFollower, booking: Booking) -> BookingEditor:
    """Return a booking's editor. Its actor is empty if the user may not change the faculty's bookings."""
    person = current_user(request)
    actor = None if person is None else person.actor_for_faculty(booking.faculty_id)
    base = CorrectPlacements(str(uuid4()), booking.term.name, str(actor or ""), "", read_seq=follower.history.seq)
    return BookingEditor(booking_of(follower.history, booking.number), base)


def selected_meeting(request: Request, follower: LogFollower, booking: Booking) -> SelectedMeeting | None:
    """Return the meeting that the URL names, or else the next or last one. None if the request has no dated meetings.

    Raises HTTPException.
    """
    params = request.query_params
    is_named = request.url.path.startswith(MEETING_PATH)
    day = parse_date_or_none(params.get("fecha", ""))
    start = parse_minutes_or_none(params.get("hora", ""))
    if is_named and (day is None or start is None):
        raise HTTPException(400, translations_for(request)("meeting.bad_link"))
    # A class without a room still meets. Staff come to its page to find it one, unless they look for a cancellation.
    # A request that an import repeated has the cancellations of the earlier one, without a revision of its own.
    has_cancellations = bool(booking.revision_seqs or booking.requirements.cancelled)
    shows_denial = is_named or isinstance(booking, PersonalBooking) or has_cancellations
    if not (booking.confirmed_seq or (booking.state == DENIED and booking.hours and shows_denial)):
        return None
    editor = booking_editor_for(request, follower, booking)
    if editor.booking.calendar is None:
        return None
    if day is None or start is None:
        candidates = editor.meetings or editor.cancelled_meetings
        if (booking.ended_seq and booking.confirmed_seq) or not booking.hours or not candidates:
            return None
        if isinstance(booking, PersonalBooking):  # a lecturer may teach only some of the meetings
            candidates = list(filter(booking.is_own, candidates)) or candidates
        day, start, _ = next(filterfalse(has_ended, candidates), candidates[-1])
    meeting = next((other for other in editor.meetings if (other.day, other.start) == (day, start)), None)
    rooms = rooms_of_meeting(editor.booking, meeting) if meeting else []
    rooms.sort(key=lambda room: params.get("aula", "") not in (room.id, *room.parts))
    return SelectedMeeting(booking, editor, day, start, meeting, rooms)


def has_ended(meeting: Occurrence) -> bool:
    time = now()
    return (meeting.day, meeting.end) <= (time.date(), time.hour * 60 + time.minute)


def rooms_of_meeting(booking: BookingState, meeting: Occurrence) -> list[Room]:
    assert booking.calendar is not None, "only a term with dates has meetings"
    return list(booking.rooms_during(Times((span_on_date(*meeting, booking.calendar),))))
