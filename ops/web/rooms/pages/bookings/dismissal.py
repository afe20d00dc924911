"""/solicitudes/N/descartar: remove a denied request from the list of pending decisions."""

from collections.abc import Sequence
from urllib.parse import urlencode

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from es.name_validation import clean_text, find_name_error
from nodes.rooms.clients.operator_client import correction_request
from nodes.rooms.wire.messages import Res, TermChangeReply
from ops.services.bookings.attempts import Attempt
from ops.services.bookings.denials import plan_dismissal
from ops.text.dates import meetings_in_words
from ops.web.actions.commands import CommandSender
from ops.web.actions.page_action import PageAction
from ops.web.actions.permissions import may_dismiss, principal_for_faculty
from ops.web.forms import read_form
from ops.web.live.log_follower import LogFollower
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from ops.web.sessions import current_user, signed_in_user
from ops.web.views.localization import redirect_with_refusal
from ops.web.views.selected_meeting import require_booking_from_url
from projections.rooms.history.booking import Booking
from projections.rooms.queries.pending_decisions import NO_ROOM
from projections.rooms.queries.request_schedules import schedule_of


def build_routes(follower: LogFollower, sender: CommandSender) -> Sequence[PageRoute]:
    """Return the routes of the form. With `?volver=hoy`, it returns to the start page instead of the request's."""

    def authorize(request: Request) -> Booking:
        booking = require_booking_from_url(request, follower)
        if principal_for_faculty(current_user(request), booking.faculty_id) is None:
            raise HTTPException(403)
        return booking

    def render_form(request: Request, booking: Booking, reason: str = "", error: str | None = None) -> Response:
        when = meetings_in_words(schedule_of(follower.history, booking.number).when, translations_for(request))
        return render_template(
            request,
            "rooms/dismiss.html",
            400 if error else 200,
            booking=booking,
            when=when,
            reason=reason,
            error=error,
            back=_return_url(request, booking),
        )

    async def show_form(request: Request) -> Response:
        booking = authorize(request)
        if not may_dismiss(current_user(request), booking):
            return RedirectResponse(f"/solicitudes/{booking.number}", 303)
        return render_form(request, booking)

    async def dismiss_denial(request: Request) -> Response:
        booking = authorize(request)
        person = signed_in_user(request)
        translate = translations_for(request)
        if not may_dismiss(person, booking):  # such as a form that is sent twice
            return RedirectResponse(f"/solicitudes/{booking.number}", 303)
        typed_reason = clean_text(str((await read_form(request)).get("motivo", "")))
        reason = typed_reason or translate("dismiss.default_reason")
        if find_name_error(reason):
            return render_form(request, booking, reason[:500], translate("dismiss.bad_reason"))
        plan = plan_dismissal(person.actor, booking.key, booking.term.name, Attempt(reason=reason))
        action = PageAction(request, "dismissed a request", transaction=booking.transaction_id, reason=reason)
        answer = await action.send(sender, correction_request(plan.command), plan.role)
        if isinstance(answer, TermChangeReply):
            return RedirectResponse(_return_url(request, booking), 303)
        assert answer is None or isinstance(answer, Res), "only a CIE is answered with CER"
        query = "?volver=hoy" if request.query_params.get("volver") == "hoy" else ""
        return redirect_with_refusal(request.url.path + query, answer, translate)

    path = "/solicitudes/{number:int}/descartar"
    return [
        PageRoute(path, show_form, Access.FACULTIES),
        PageRoute(path, dismiss_denial, Access.FACULTIES, methods=["POST"]),
    ]


def _return_url(request: Request, booking: Booking) -> str:
    if request.query_params.get("volver") == "hoy":
        return f"/hoy?{urlencode({'periodo': booking.term.name, 'ver': NO_ROOM})}"
    return f"/solicitudes/{booking.number}"
