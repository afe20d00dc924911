"""/solicitudes for requesters: list their own bookings, withdraw a request, and cancel future meetings."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Any, Final
from uuid import uuid4

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from nodes.rooms import principals
from nodes.rooms.wire.schema import Res, TermChangeReply
from ops.services.booking_editor import BookingEditor, build_release_command
from ops.services.correction_scope import CorrectionScope
from ops.services.server_requests import command_to_request
from ops.text.dates import meeting_in_words
from ops.web.actions.commands import CommandSender, parse_displayed_seq
from ops.web.actions.page_action import PageAction
from ops.web.forms import read_form
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.pages.bookings.requests import PATH
from ops.web.rooms.views.booking_form import form_values_of
from ops.web.rooms.views.links import BOOKING_PATH, request_url, url_with_query
from ops.web.rooms.views.localization import redirect_with_refusal
from ops.web.rooms.views.own_bookings import state_key, summarize_request, timeline_entries
from ops.web.rooms.views.paging import select_page
from ops.web.rooms.views.selected_meeting import has_ended
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from ops.web.sessions import signed_in_user
from projections.rooms.commands import ACCEPTED, CANCELED, RELEASED, Answer, CorrectPlacements, Release
from projections.rooms.domain.periods import Times
from projections.rooms.domain.term_calendar import Occurrence
from projections.rooms.history.booking import Booking
from projections.rooms.history.store import CONFIRMED, RequestHistory

PAGE_ROWS: Final = 20
ALL_MEETINGS: Final = "todas"
"""The value of the field `sesion` that cancels every future meeting."""


def build_routes(follower: LogFollower, sender: CommandSender) -> Sequence[PageRoute]:
    history = follower.history

    def require_own_booking(request: Request) -> Booking:
        """Return the booking in the URL. Someone else's gets the same 404 as one that does not exist."""
        number = request.path_params["number"]
        for booking in history.bookings_of_owner(signed_in_user(request).owner):
            if booking.number == number:
                return booking
        raise HTTPException(404, translations_for(request)("request.none_such", number=str(number)))

    async def list_bookings(request: Request) -> Response:
        bookings = history.bookings_of_owner(signed_in_user(request).owner)
        bookings.sort(key=lambda booking: (not booking.is_pending_request, -booking.number))
        page = select_page(bookings, request.query_params.get("pagina", ""), PAGE_ROWS)
        return render_template(request, "rooms/my_requests.html", page=page, **_template_functions(request, history))

    async def show_booking(request: Request) -> Response:
        booking, translate = require_own_booking(request), translations_for(request)
        meetings = {_meeting_key(each): meeting_in_words(each, translate) for each in _future_meetings(booking)}
        values = {
            "booking": booking,
            "meetings": meetings,
            "id": uuid4(),
            "seq": history.seq,
            "all_meetings": ALL_MEETINGS,
        }
        return render_template(request, "rooms/my_request.html", 200, **values, **_template_functions(request, history))

    async def withdraw_request(request: Request) -> Response:
        form, booking = await read_form(request), require_own_booking(request)
        action = PageAction(request, "withdrew a request", transaction=booking.transaction_id)
        answer = Answer(booking.transaction_id, booking.faculty_id, accept=False)
        reply, url = await action.hold_or_answer(sender, answer), request_url(booking.number)
        assert reply is None or isinstance(reply, Res), "an answer ends a proposal"
        if reply is None or reply.status not in (ACCEPTED, CANCELED):
            return redirect_with_refusal(url, reply, translations_for(request))
        if reply.status == ACCEPTED:
            return RedirectResponse(f"{url}?rechazo=ALREADY_APPROVED", 303)
        return RedirectResponse(_filled_form_url(booking) if "editar" in form else url, 303)

    async def cancel_meetings(request: Request) -> Response:
        form, booking = await read_form(request), require_own_booking(request)
        translate, url = translations_for(request), request_url(booking.number)
        actor, reason = str(principals.faculty(booking.faculty_id)), translate("my_requests.cancel_reason")
        base = CorrectPlacements(str(form.get("id") or uuid4()), booking.term.name, actor, reason)
        base = base._replace(read_seq=parse_displayed_seq(form, follower))
        command = _build_cancellation(booking, base, str(form.get("sesion", "")))
        if command is None:
            return RedirectResponse(f"{url}?rechazo=NO_FUTURE_MEETING", 303)
        action = PageAction(request, "cancelled meetings", transaction=booking.transaction_id)
        reply = await action.send(sender, command_to_request(command), principals.REQUESTER)
        if isinstance(reply, TermChangeReply) or (isinstance(reply, Res) and reply.code == RELEASED):
            return RedirectResponse(url, 303)
        assert reply is None or isinstance(reply, Res), "only a CIE is answered with CER"
        return redirect_with_refusal(url, reply, translate)

    return [
        PageRoute(PATH, list_bookings, Access.REQUESTERS),
        PageRoute(PATH + "/{number:int}", show_booking, Access.REQUESTERS),
        PageRoute(PATH + "/{number:int}/retirar", withdraw_request, Access.REQUESTERS, methods=["POST"]),
        PageRoute(PATH + "/{number:int}/cancelar", cancel_meetings, Access.REQUESTERS, methods=["POST"]),
    ]


def _template_functions(request: Request, history: RequestHistory) -> dict[str, Any]:
    translate = translations_for(request)
    return {
        "summarize": partial(summarize_request, translate=translate),
        "timeline": partial(timeline_entries, history, translate=translate),
        "state_of": state_key,
        "future_meetings": _future_meetings,
        "filled_form_url": _filled_form_url,
    }


def _filled_form_url(booking: Booking) -> str:
    return url_with_query(BOOKING_PATH, form_values_of(booking))


def _future_meetings(booking: Booking) -> list[Occurrence]:
    if booking.reported_state != CONFIRMED:
        return []
    meetings = booking.dated_times(Times.of(booking.hours)).occurrences()
    return [meeting for meeting in meetings if not has_ended(meeting)]


def _meeting_key(meeting: Occurrence) -> str:
    return f"{meeting.day}/{meeting.start}"


def _build_cancellation(booking: Booking, base: CorrectPlacements, key: str) -> Release | CorrectPlacements | None:
    """Return the command that cancels one future meeting or all, or None if `key` names none."""
    meetings = _future_meetings(booking)
    if key == ALL_MEETINGS and meetings:
        return build_release_command(base, booking.key, booking.to_state(), CorrectionScope.from_now())
    for meeting in meetings:
        if _meeting_key(meeting) == key:
            return BookingEditor(booking.to_state(), base).select_meeting(meeting.day, meeting.start).cancel()
    return None
