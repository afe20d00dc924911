"""A booking's page for its owner or instructor, who can withdraw a request and cancel future meetings."""

from collections.abc import Sequence
from typing import Final
from uuid import uuid4

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from es.name_validation import clean_text
from nodes.rooms import principals
from nodes.rooms.wire.messages import Res, TermChangeReply
from ops.config.time_zone import now
from ops.services.bookings.attempts import Attempt
from ops.services.bookings.hold import plan_hold_answer
from ops.services.bookings.meetings import MeetingChoice, plan_cancellation
from ops.services.bookings.release import BookingRelease, plan_release
from ops.services.server_requests import command_to_request
from ops.web.actions.commands import CommandSender, parse_displayed_seq
from ops.web.actions.page_action import PageAction
from ops.web.forms import read_form, submission_id
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.pages.bookings.requests import PATH
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from ops.web.sessions import signed_in_user
from ops.web.views.booking_form import form_values_of
from ops.web.views.booking_limits import BookingLimits
from ops.web.views.booking_page import booking_page_context
from ops.web.views.date_fields import DAY_MINUTES, parse_date_or_none
from ops.web.views.links import (
    BOOKING_PATH,
    MEETING_PATH,
    meeting_url,
    request_url,
    url_with_query,
)
from ops.web.views.localization import redirect_with_refusal
from ops.web.views.own_bookings import state_key, summarize_request, timeline_entries
from ops.web.views.replacements import find_replacement, own_clashes_in_words, replacement_form_url
from ops.web.views.selected_meeting import require_booking_from_url
from projections.rooms.commands import ACCEPTED, CANCELED, RELEASED
from projections.rooms.directory.format_levels import SEVENTH_LEVEL
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.periods import Times
from projections.rooms.domain.term_calendar import Occurrence
from projections.rooms.domain.term_rules import has_begun
from projections.rooms.history import columns
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED, DENIED, EXPIRED, REJECTED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.personal_bookings import PersonalBooking, personal_bookings, scheduled_among

ALL_MEETINGS: Final = "todas"
"""The value of the field `sesion` that cancels every future meeting."""


def build_routes(follower: LogFollower, sender: CommandSender) -> Sequence[PageRoute]:
    history = follower.history

    def require_own_booking(request: Request) -> PersonalBooking:
        """Return the booking in the URL. Someone else's gets the same 404 as one that does not exist."""
        number = require_booking_from_url(request, follower).number
        for booking in personal_bookings(history, signed_in_user(request).owner):
            if booking.number == number:
                return booking
        raise HTTPException(404, translations_for(request)("request.none_such", number=str(number)))

    async def show_booking(request: Request) -> Response:
        booking = require_own_booking(request)
        person = signed_in_user(request)
        context = booking_page_context(request, follower, booking)
        translate = translations_for(request)
        is_owner = booking.owner == person.owner
        limits = BookingLimits.of(history, booking.term.name, person.role, now())
        cancelled = None if context.get("moved_to") else context.get("former_meeting")
        teaches_some = not is_owner and booking.requirements.assignments and booking.own_meetings()
        replacement, replacement_url = None, ""
        if cancelled and booking.is_own(cancelled):
            replacement = find_replacement(history, booking, cancelled)
            if replacement is None and limits.is_term_open:
                replacement_url = replacement_form_url(history, booking, cancelled, limits)
        if booking.is_pending_request:
            meetings = booking.own_meetings()
            context["problems"] += own_clashes_in_words(
                history, person.owner, meetings, booking.transaction_id, translate
            )
        return render_template(
            request,
            "rooms/own_booking.html",
            **context,
            is_owner=is_owner,
            own_meetings=summarize_request(booking, translate).when if teaches_some else "",
            booking_state=state_key(booking),
            # Later details were written by staff, for staff.
            note=dict(person.reader.details_of(booking.at(0))).get("note"),
            timeline=timeline_entries(history, booking, person.reader, translate),
            ask_again=_filled_form_url(booking) if is_owner and booking.state in (REJECTED, EXPIRED) else "",
            replacement=replacement and summarize_request(replacement, translate),
            replacement_url=replacement_url,
            may_cancel=(is_owner or limits.is_term_open) and _allows_cancellation(history, booking),
            future_meetings=_future_meetings(history, booking),
            meeting_key=_meeting_key,
            all_meetings=ALL_MEETINGS,
            id=uuid4(),
            seq=history.seq,
        )

    async def withdraw_request(request: Request) -> Response:
        form = await read_form(request)
        booking = require_own_booking(request)
        action = PageAction(request, "withdrew a request", transaction=booking.transaction_id)
        answer = plan_hold_answer(action.person.actor, *booking.key, accept=False).command
        reply = await action.hold_or_answer(sender, answer)
        url = request_url(booking.number)
        assert reply is None or isinstance(reply, Res), "an answer ends a proposal"
        if reply is None or reply.status not in (ACCEPTED, CANCELED):
            return redirect_with_refusal(url, reply, translations_for(request))
        if reply.status == ACCEPTED:
            return RedirectResponse(f"{url}?rechazo=ALREADY_APPROVED", 303)
        return RedirectResponse(_filled_form_url(booking) if "editar" in form else url, 303)

    async def cancel_meetings(request: Request) -> Response:
        form = await read_form(request)
        booking = require_own_booking(request)
        translate = translations_for(request)
        url = request_url(booking.number)
        reason = clean_text(str(form.get("motivo", ""))) or translate("my_requests.cancel_reason")
        attempt = Attempt(reason=reason, id=submission_id(form), read_seq=parse_displayed_seq(form, follower))
        meetings = {_meeting_key(meeting): meeting for meeting in _future_meetings(history, booking)}
        key = str(form.get("sesion", ""))
        actor = signed_in_user(request).actor
        if key == ALL_MEETINGS and meetings:
            command = plan_release(lambda: history, actor, booking.key, BookingRelease(), attempt).command
        elif key in meetings:
            day, start, _ = meetings[key]
            command = plan_cancellation(history, actor, MeetingChoice(booking.number, day, start), attempt).command
            url = meeting_url(booking.number, day, start)
        else:
            return RedirectResponse(_url_without_future_meeting(booking, key), 303)
        action = PageAction(request, "cancelled meetings", transaction=booking.transaction_id)
        reply = await action.send(sender, command_to_request(command), principals.REQUESTER)
        if isinstance(reply, TermChangeReply) or (isinstance(reply, Res) and reply.code == RELEASED):
            return RedirectResponse(url, 303)
        assert reply is None or isinstance(reply, Res), "only a CIE is answered with CER"
        return redirect_with_refusal(url, reply, translate)

    return [
        PageRoute(MEETING_PATH, show_booking, Access.REQUESTERS),
        PageRoute(PATH + "/{number:int}", show_booking, Access.REQUESTERS),
        PageRoute(PATH + "/{number:int}/retirar", withdraw_request, Access.REQUESTERS, methods=["POST"]),
        PageRoute(PATH + "/{number:int}/cancelar", cancel_meetings, Access.REQUESTERS, methods=["POST"]),
    ]


def _url_without_future_meeting(booking: PersonalBooking, key: str) -> str:
    """Return the page to show if there is nothing to cancel. A form that is sent twice gets its first result."""
    day_text, _, start = key.partition("/")
    day = parse_date_or_none(day_text)
    if day is None or not (start.isascii() and start.isdecimal() and len(start) <= 4 and int(start) < DAY_MINUTES):
        is_repeated = key == ALL_MEETINGS and booking.reported_state == columns.RELEASED
        return request_url(booking.number) + ("" if is_repeated else "?rechazo=NO_FUTURE_MEETING")
    # The booking's own page would select its next meeting, and so invite the lecturer to cancel that too.
    url = meeting_url(booking.number, day, int(start))
    takes_place = key in map(_meeting_key, booking.own_meetings())
    return f"{url}&rechazo=NO_FUTURE_MEETING" if takes_place else url


def _filled_form_url(booking: Booking) -> str:
    return url_with_query(BOOKING_PATH, form_values_of(booking))


def _future_meetings(history: RequestHistory, booking: PersonalBooking) -> list[Occurrence]:
    if booking.reported_state not in (CONFIRMED, DENIED) or not booking.requirements.hours:
        return []
    meetings = [meeting for each in scheduled_among(history, [booking]) for meeting in each.own_meetings()]
    return [meeting for meeting in meetings if not has_begun(meeting, Moment.of(now()))]


def _allows_cancellation(history: RequestHistory, booking: Booking) -> bool:
    """A class without a room must keep a meeting. If it has only one, its coordinator dismisses it instead."""
    if booking.state != DENIED:
        return True
    meetings = booking.dated_times(Times.of(booking.hours)).occurrences()
    return history.directory.format_level >= SEVENTH_LEVEL and len(meetings) > 1


def _meeting_key(meeting: Occurrence) -> str:
    return f"{meeting.day}/{meeting.start}"
