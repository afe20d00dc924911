"""Find the meeting that a URL names, and describe the history of its booking."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from datetime import date
from typing import Final, NamedTuple

from starlette.exceptions import HTTPException
from starlette.requests import Request

from ops.rooms.services.meeting_changes import MeetingSelection
from ops.terminal.time_zone import local
from ops.text.actors import who_in_words
from ops.text.dates import date_in_words
from ops.text.effects import sentences_of
from ops.text.reasons import translated_reason
from ops.text.requests import reason_in_words
from ops.text.room_ranges import shortened
from ops.text.translations import Translations
from ops.web.rooms.live.log_follower import LogFollower
from ops.web.rooms.views.date_fields import date_or_none, minutes_or_none
from ops.web.rooms.views.links import clock_time, meeting_url
from ops.web.server import texts_in
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.effects import Booking, effect_between
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requested_dates import span_on
from projections.rooms.domain.term_calendar import Occurrence, TermCalendar
from projections.rooms.history.store import CLOSED, CONFIRMED, RELEASED
from projections.rooms.queries.effects import booking_at
from projections.rooms.queries.requests import RequestLifecycle

SCOPE_FIELD, LATER = "alcance", "siguientes"
"""The field that extends a change to the later meetings, and its value for that."""

_NUMBER_CHARS_MAX: Final = 15


class SelectedMeeting(NamedTuple):
    """A booking, and the date and start that the URL names. `meeting` is None if it does not meet then (any more).

    `rooms` are the meeting's rooms, starting with the one that the URL names.
    """

    lifecycle: RequestLifecycle
    booking: Booking
    calendar: TermCalendar
    day: date
    start: int
    meeting: Occurrence | None
    rooms: Sequence[Room]

    @property
    def room_id(self) -> str:
        return self.rooms[0].id if self.rooms else ""

    @property
    def url(self) -> str:
        return meeting_url(self.lifecycle.number, self.day, self.start, self.room_id)

    @property
    def fields(self) -> dict[str, str]:
        """The query parameters that name the meeting."""
        number, start = str(self.lifecycle.number), clock_time(self.start)
        return {"solicitud": number, "fecha": str(self.day), "hora": start, "aula": self.room_id}

    def selection(self, *, includes_later: bool) -> MeetingSelection:
        assert self.meeting is not None
        return MeetingSelection(self.booking, self.calendar, self.meeting, self.room_id, includes_later)


class HistoryEntry(NamedTuple):
    """What one event did to a booking. `seq` is None unless the event is a correction."""

    day: str
    sentences: Sequence[str]
    actor: str
    reason: str = ""
    seq: int | None = None


def selected_meeting(request: Request, follower: LogFollower) -> SelectedMeeting | None:
    """Return the meeting in the query string, or None if the request never had dated meetings. Raises HTTPException."""
    params, history, translate = request.query_params, follower.history, texts_in(request)
    number = params.get("solicitud", "")[:_NUMBER_CHARS_MAX]
    lifecycle = follower.requests.story(int(number)) if number.isascii() and number.isdecimal() else None
    if lifecycle is None:
        raise HTTPException(404, translate("request.none_such", number=number))
    day, start = date_or_none(params.get("fecha", "")), minutes_or_none(params.get("hora", ""))
    if day is None or start is None:
        raise HTTPException(400, translate("meeting.bad_link"))
    row = history.row_of(lifecycle.number)
    assert row is not None
    if lifecycle.result not in (CONFIRMED, RELEASED, CLOSED) or lifecycle.answered is None:
        return None
    # Closing a term ends its bookings, but their meetings took place.
    booking = booking_at(history, row, history.terms[lifecycle.term].last_seq or history.seq)
    if (calendar := booking.calendar) is None:
        return None
    meetings = booking.dated(booking.meetings).occurrences()
    meeting = next((other for other in meetings if other.day == day and other.start == start), None)
    rooms = list(booking.rooms_during(Times((span_on(*meeting, calendar),)))) if meeting else []
    named = params.get("aula", "")
    rooms.sort(key=lambda room: named not in (room.id, *room.parts))
    return SelectedMeeting(lifecycle, booking, calendar, day, start, meeting, rooms)


def history_of(lifecycle: RequestLifecycle, follower: LogFollower, translate: Translations) -> Iterator[HistoryEntry]:
    """Yield what happened to a booking, newest first."""
    history = follower.history
    row = history.row_of(lifecycle.number)
    assert row is not None

    def day_of(seq: int) -> str:
        return date_in_words(local(history.ts_us(seq)).date(), translate)

    if (ended := lifecycle.ended) is not None and ended.seq != history.terms[lifecycle.term].closed_seq:
        effect = effect_between(booking_at(history, row, ended.seq - 1), booking_at(history, row, ended.seq))
        actor = who_in_words(history, ended.seq, ended.actor, translate)
        yield HistoryEntry(day_of(ended.seq), sentences_of(effect, translate), actor, reason_in_words(ended, translate))
    for version in reversed(history.versions.get(row, ())[1:]):
        seq, note = version.seq, history.note(version.seq)
        assert note is not None, "a correction is stored as a note"
        effect = effect_between(booking_at(history, row, seq - 1), booking_at(history, row, seq))
        reason = translated_reason(dict(note.body)["reason"], translate)
        actor = who_in_words(history, seq, note.actor, translate)
        yield HistoryEntry(day_of(seq), sentences_of(effect, translate), actor, reason, seq)
    key = "meeting.imported" if lifecycle.fit and lifecycle.fit.origin else "meeting.booked_in"
    rooms = shortened((*lifecycle.classrooms, *lifecycle.mobile, *lifecycle.labs))
    yield HistoryEntry(day_of(lifecycle.number), [translate(key, rooms=rooms)], lifecycle.faculty)
