"""/solicitudes/N/pregunta, which takes the answer about a row that an import could not apply."""

from collections.abc import Sequence
from typing import Final
from urllib.parse import parse_qsl

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from nodes.rooms.clients.operator_client import correction_request
from nodes.rooms.wire.messages import Res
from ops.config.time_zone import current_moment
from ops.services.errors import InvalidInput
from ops.services.imports.questions import StaleAnswer, attempt_to_answer, plan_answer
from ops.web.actions.commands import CommandSender, parse_displayed_seq
from ops.web.actions.page_action import PageAction
from ops.web.actions.permissions import principal_for_faculty
from ops.web.forms import read_form
from ops.web.live.log_follower import LogFollower
from ops.web.routes import Access, PageRoute
from ops.web.server import translations_for
from ops.web.sessions import signed_in_user
from ops.web.views.links import request_url, url_with_query
from ops.web.views.localization import redirect_with_refusal
from ops.web.views.questions import ANSWERED_FIELD
from ops.web.views.selected_meeting import require_booking_from_url
from projections.rooms.domain.questions import KEEP_MINE, USE_LIST

_START_PAGE: Final = "/hoy"


def build_routes(follower: LogFollower, sender: CommandSender) -> Sequence[PageRoute]:
    """Return the route of the buttons. It returns to the start page in `volver`, or else to the booking's page."""

    async def answer_question(request: Request) -> Response:
        booking = require_booking_from_url(request, follower)
        person = signed_in_user(request)
        if principal_for_faculty(person, booking.faculty_id) is None:
            raise HTTPException(403)
        form = await read_form(request)
        answer = str(form.get("respuesta"))
        if answer not in (KEEP_MINE, USE_LIST):
            raise HTTPException(400)
        return_path, _, return_query = str(form.get("volver", "")).partition("?")
        path = _START_PAGE if return_path == _START_PAGE else request_url(booking.number)
        query = dict(parse_qsl(return_query))

        def redirect(fields: dict[str, str], fragment: str = "") -> Response:
            return RedirectResponse(url_with_query(path, query | fields) + fragment, 303)

        attempt = attempt_to_answer(booking.key, answer, parse_displayed_seq(form, follower))
        try:
            plan = plan_answer(follower.history, person.actor, booking.key, answer, attempt, current_moment())
        except StaleAnswer:
            return redirect({"rechazo": "QUESTION_CHANGED"})
        except InvalidInput:  # the page offers no such button
            raise HTTPException(400) from None
        action = PageAction(request, "answered a question", transaction=booking.transaction_id, answer=answer)
        reply = await action.send(sender, correction_request(plan.command), plan.role)
        if reply is not None and plan.problem is not None and reply.receipt is None:
            return redirect({"rechazo": "QUESTION_CLOSED"})
        if reply is None or isinstance(reply, Res):
            return redirect_with_refusal(url_with_query(path, query), reply, translations_for(request))
        return redirect({ANSWERED_FIELD: str(booking.number)}, "#answered")

    return [PageRoute("/solicitudes/{number:int}/pregunta", answer_question, Access.FACULTIES, methods=["POST"])]
