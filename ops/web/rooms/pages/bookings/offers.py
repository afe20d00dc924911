"""/solicitudes/N/oferta: book one of the rooms and times that a denied request's page offers."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import date
from functools import partial

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response
from starlette.routing import BaseRoute, Route

from nodes.rooms import principals
from nodes.rooms.wire.schema import UNKNOWN, ProgramRequest
from ops.services.imports.term_for_import import inherit_denied_row_origin
from ops.services.term_dates import find_term_calendar
from ops.web.actions.commands import CommandSender, wait_for_request_number
from ops.web.forms import read_form
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.views.booking_advice import first_day_for_remedies, remedy_form_key
from ops.web.rooms.views.links import request_url
from ops.web.rooms.views.localization import redirect_with_refusal
from ops.web.rooms.views.selected_meeting import require_lifecycle_from_url
from ops.web.server import get_site_context, render_template, translations_for
from ops.web.sessions import current_user
from projections.rooms.commands import ACCEPTED, DENIED
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.queries.explanations import build_explanation
from projections.rooms.queries.requests import RequestLifecycle
from projections.rooms.queries.shortfalls import Remedy, RemedyKind, shortfall_of
from projections.rooms.queries.upcoming import remaining_requirements


def build_routes(follower: LogFollower, sender: CommandSender) -> Sequence[BaseRoute]:
    """Return the route that takes an offer."""
    history = follower.history

    async def accept_offer(request: Request) -> Response:
        form, person = await read_form(request), current_user(request)
        denied = require_lifecycle_from_url(request, follower)
        if person is None or not person.may_act_as(principals.program(denied.faculty_id)):
            raise HTTPException(403)
        values = {name: str(form.get(name, ""))[:200] for name in ("id", "oferta")}
        url, transaction_id = request_url(denied.number), values["id"]
        if not transaction_id:
            raise HTTPException(400)
        # A form that is sent again finds its offer gone, because its own request took the room.
        if not follower.requests.find_by_id(transaction_id):
            first_day = first_day_for_remedies(history, denied)
            remedies = shortfall_of(
                history, denied.number, build_explanation(history, denied.number), first_day
            ).remedies
            remedy = next((remedy for remedy in remedies if remedy_form_key(remedy) == values["oferta"]), None)
            if remedy is None:
                return RedirectResponse(f"{url}?rechazo=OFFER_GONE", 303)
            new_request = _build_remedy_request(
                denied, remedy, find_term_calendar(history, denied.term, {}), first_day, transaction_id
            )
            new_request = inherit_denied_row_origin(history, denied.number, denied.faculty_id, new_request)
            people = get_site_context(request).people
            note = partial(
                people.record_in_audit_trail,
                person,
                "asked for rooms",
                faculty=denied.faculty_id,
                transaction=transaction_id,
            )
            response = await sender.send_room_request(denied.faculty_id, new_request, note, person)
            if response is not None and response.status not in (ACCEPTED, DENIED, UNKNOWN):
                return redirect_with_refusal(url, response, translations_for(request))
        number = await wait_for_request_number(follower, denied.faculty_id, transaction_id)
        if number is None:
            return render_template(request, "rooms/waiting.html", values=values, action=request.url.path)
        return RedirectResponse(f"{request_url(number)}?reservada=1", 303)

    return [Route("/solicitudes/{number:int}/oferta", accept_offer, methods=["POST"])]


def _build_remedy_request(
    denied: RequestLifecycle, remedy: Remedy, calendar: TermCalendar | None, first_day: date, transaction_id: str
) -> ProgramRequest:
    """Return the request for a denied section's remaining meetings, changed as the remedy says."""
    requirements = remedy.applied_to(remaining_requirements(denied.requirements, calendar, first_day))._replace(
        schedule=()
    )
    if requirements.dates:  # the servers derive the hours and weeks of a list of dates
        requirements = requirements._replace(hours=(), weeks=0)
    request = ProgramRequest(
        denied.program,
        denied.asked_classrooms,
        denied.asked_labs,
        denied.term,
        transaction_id,
        partial=denied.partial or remedy.kind == RemedyKind.FEWER_ROOMS,
        fit=requirements,
    )
    is_one_room = denied.asked_classrooms + denied.asked_labs == 1
    return request._replace(planned=remedy.rooms[0], planned_only=True) if is_one_room else request
