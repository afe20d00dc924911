"""The part of a booking's page that is the same for staff and lecturers."""

from collections.abc import Sequence
from typing import Any

from starlette.requests import Request

from ops.config.time_zone import today
from ops.services.calendars.schedule_readers import schedule_reader
from ops.text.class_links import class_link_in_words
from ops.text.dates import date_in_words, meeting_in_words, meetings_in_words
from ops.text.meeting_notes import name_of_cancelled
from ops.text.meeting_times import prevent_line_breaks
from ops.text.requests import named_rooms
from ops.text.room_ranges import abbreviate_room_ids
from ops.text.translations import Translations
from ops.web.live.log_follower import LogFollower
from ops.web.server import translations_for
from ops.web.sessions import signed_in_user
from ops.web.views.booking_advice import describe_room_problems
from ops.web.views.date_fields import describe_breaks
from ops.web.views.links import MEETING_PATH, day_url, meeting_url, url_with_query
from ops.web.views.request_meetings import meeting_rows
from ops.web.views.selected_meeting import SelectedMeeting, has_ended, selected_meeting
from projections.rooms.domain.term_calendar import Occurrence
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED, DENIED, RELEASED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.cancellations import CancelledMeetings
from projections.rooms.queries.dated_schedule import TermSchedule
from projections.rooms.queries.former_meetings import CANCELLED
from projections.rooms.queries.request_schedules import Schedule, room_ids_of, schedule_of


def booking_page_context(request: Request, follower: LogFollower, booking: Booking) -> dict[str, Any]:
    """Return the values of the template booking_page.html."""
    translate = translations_for(request)
    room_ids = room_ids_of(booking, today())
    selected = selected_meeting(request, follower, booking)
    named_meeting = selected if request.url.path == MEETING_PATH else None
    shows_all = "sesiones" in request.query_params
    schedule = schedule_of(follower.history, booking.number, today=today())
    problems = list(describe_room_problems(booking, schedule, booking.term.catalog, translate))
    if booking.is_pending_request:
        problems += describe_breaks(schedule.when.occurrences(), booking.calendar, translate)
    return {
        "booking": booking,
        "room_ids": room_ids,
        "requirements": booking.requirements,
        "headline": _request_headline(booking, room_ids, schedule, named_meeting, translate),
        "class_link": class_link_in_words(signed_in_user(request).reader.view(booking), translate),
        "name_in_heading": _name_in_heading(booking),
        "meets": meetings_in_words(schedule.when, translate),
        "lacks_room": booking.reported_state == CONFIRMED
        and (schedule.unplaced is not None or bool(booking.to_state().unseated_during(schedule.when.times))),
        "problems": problems,
        "selected": selected,
        **(_meeting_context(follower.history, selected, shows_all, translate) if selected else {}),
    }


def _meeting_context(
    history: RequestHistory, selected: SelectedMeeting, shows_all: bool, translate: Translations
) -> dict[str, Any]:
    """Return the template values for the selected meeting and the list of meetings."""
    booking, editor, day = selected.booking, selected.editor, selected.day
    moved = editor.moved_meetings
    cancelled = editor.cancelled_meetings
    has_later = selected.meeting is not None and editor.meetings[-1] != selected.meeting
    if editor.series is not None and booking.state == CONFIRMED:
        cancellations = CancelledMeetings(booking)
        cancelled = cancellations.meetings
        if cancelled_meeting := next(filter(selected.matches, cancelled), None):
            has_later |= len(cancellations.cancelled_with(cancelled_meeting)) > 1
    moved_to = next((actual for actual, original in moved.items() if selected.matches(original)), None)
    restorable = *cancelled, *editor.cancelled_meetings  # the latter have the original times of moved meetings
    former_meeting = moved[moved_to] if moved_to else next(filter(selected.matches, restorable), None)
    may_restore = selected.can_restore_meetings and bool(editor.base_command.actor)
    if not (selected.meeting or former_meeting) and booking.state == CONFIRMED:
        former_meeting = _cancelled_after_move(history, selected)
        may_restore = False  # it can be restored only at its original time, which the list of meetings has
    shown_meeting = selected.meeting or former_meeting
    week = {"periodo": booking.term.name, "fecha": str(day), "aula": selected.room_id}
    moved_url = moved_to and meeting_url(booking.number, moved_to.day, moved_to.start)
    return {
        "meeting_text": prevent_line_breaks(meeting_in_words(shown_meeting, translate)) if shown_meeting else "",
        "date": date_in_words(day, translate, weekday=True),
        "former_meeting": former_meeting,
        "moved_to": moved_to and (meeting_in_words(moved_to, translate), moved_url),
        "may_restore": may_restore,
        "people": editor.booking.requirements.seats_on(day),
        "is_past": shown_meeting is not None and has_ended(shown_meeting),
        "has_later": has_later,
        "meetings": meeting_rows(selected, set(cancelled), translate, shows_all=shows_all) if booking.hours else [],
        "meeting_count": len(editor.meetings),
        "listed_count": len(editor.meetings) + len(cancelled),
        "day_url": day_url(booking.term.name, day),
        "week_url": url_with_query("/aulas/semana", week),
    }


def _cancelled_after_move(history: RequestHistory, selected: SelectedMeeting) -> Occurrence | None:
    """Return the selected meeting if it was moved to this time and then cancelled. The series no longer has it."""
    schedule = TermSchedule(history, schedule_reader(history, is_public=False), selected.booking.term.name)
    for part in schedule.meetings_of(history.booking(selected.booking.row, schedule.seq), selected.day):
        if part.start == selected.start and part.change is not None and part.change.kind == CANCELLED:
            return Occurrence(part.day, part.start, part.end)
    return None


def _name_in_heading(booking: Booking) -> str:
    return name_of_cancelled(booking) if booking.reported_state == RELEASED else booking.full_name


def _request_headline(
    booking: Booking,
    room_ids: Sequence[str],
    schedule: Schedule,
    selected: SelectedMeeting | None,
    translate: Translations,
) -> str:
    values = {"program": _name_in_heading(booking), "count": len(room_ids)}
    if selected is not None and selected.rooms and booking.reported_state == CONFIRMED:
        selected_ids = [room.id for room in selected.rooms]
        rooms = named_rooms(selected_ids, translate)
        return translate(
            "request.named_headlines.confirmed", rooms=rooms or abbreviate_room_ids(selected_ids), **values
        )
    if booking.requirements.is_cancelled:
        return translate("meeting.cancelled_headline", **values)
    lost_its_rooms = booking.reported_state == CONFIRMED and schedule.unplaced is not None and not room_ids
    asked = booking.parameters
    if lost_its_rooms or (booking.state == DENIED and asked.classrooms + asked.labs <= 1):
        return translate("placements.headline_no_room", **values)
    rooms = named_rooms(room_ids, translate)
    if rooms and booking.reported_state in translate.table("request.named_headlines"):
        return translate(f"request.named_headlines.{booking.reported_state}", rooms=rooms, **values)
    if booking.reported_state == CONFIRMED and schedule.is_split:
        return translate("request.named_headlines.confirmed", rooms=abbreviate_room_ids(room_ids), **values)
    return translate(f"request.headlines.{booking.reported_state}", **values)
