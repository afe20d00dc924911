"""Offers for a denied request. An offer changes the room or the time, and never what the class needs.

/solicitudes/N/oferta     previews and books one of the offers on the denied request's page, or a room that is too small
/solicitudes/N/deshacer   takes the resulting booking back, so that the section needs a decision again
"""

from collections.abc import Iterator, Sequence
from functools import partial
from uuid import uuid4

from starlette.datastructures import FormData
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from nodes.rooms import principals
from nodes.rooms.wire.messages import UNKNOWN, Res
from ops.config.time_zone import today
from ops.services.bookings.denials import (
    SMALLER_ROOM,
    find_remedy,
    find_smaller_rooms,
    may_undo_placement,
    plan_offer,
    plan_offer_undo,
    remedy_requirements,
)
from ops.services.server_requests import command_to_request
from ops.services.terms.term_dates import find_term_calendar
from ops.text.dates import date_range_in_words
from ops.text.meeting_times import hours_with_full_day_names
from ops.text.room_ranges import abbreviate_room_ids
from ops.text.taken_dates import taken_dates_in_words
from ops.text.translations import Translations
from ops.web.actions.commands import CommandSender, wait_for_request_number
from ops.web.actions.page_action import PageAction
from ops.web.forms import read_form, submission_id
from ops.web.live.log_follower import LogFollower
from ops.web.routes import Access, PageRoute
from ops.web.server import get_site_context, render_template, translations_for
from ops.web.sessions import signed_in_user
from ops.web.views.links import request_url, url_with_query
from ops.web.views.localization import redirect_with_refusal
from ops.web.views.selected_meeting import require_booking_from_url
from projections.rooms.commands import ACCEPTED, DENIED, RELEASED
from projections.rooms.domain.requested_dates import resolve_dates
from projections.rooms.domain.term_calendar import InvalidDates, requested_times
from projections.rooms.history import columns
from projections.rooms.history.booking import Booking
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.pending_decisions import NO_ROOM
from projections.rooms.queries.request_schedules import room_ids_of
from projections.rooms.queries.shortfalls import Remedy, RemedyKind


def build_routes(follower: LogFollower, sender: CommandSender) -> Sequence[PageRoute]:
    """Return the routes that preview, take and undo an offer."""
    history = follower.history

    async def preview_or_accept_offer(request: Request) -> Response:
        is_posted = request.method == "POST"
        person = signed_in_user(request)
        form = await read_form(request) if is_posted else request.query_params
        values = {name: str(form.get(name, ""))[:200] for name in ("id", "oferta", "aula")}
        denied = require_booking_from_url(request, follower)
        if not person.may_act_as(principals.program(denied.faculty_id)):
            raise HTTPException(403)
        if values["oferta"] == SMALLER_ROOM and person.operator is None:
            raise HTTPException(403)
        url = request_url(denied.number)
        workers = get_site_context(request).page_workers  # finding an offer again repeats the search for other times
        if not (isinstance(form, FormData) and values["id"]):
            return await workers.render_in_worker(partial(_render_preview, request, history, denied, values["oferta"]))
        transaction_id = submission_id(form)
        plan = await workers.call(
            partial(plan_offer, history, person.actor, denied, values["oferta"], values["aula"], transaction_id)
        )
        # A form that is sent again finds its offer gone, because its own request took the room.
        if not history.bookings_with_id(transaction_id):
            if plan is None:
                return _redirect_offer_gone(denied)
            action = PageAction(request, "asked for rooms", faculty=denied.faculty_id, transaction=transaction_id)
            response = await action.book(sender, denied.faculty_id, plan.command)
            if response is not None and response.status not in (ACCEPTED, DENIED, UNKNOWN):
                return redirect_with_refusal(url, response, translations_for(request))
        number = await wait_for_request_number(follower, denied.faculty_id, transaction_id)
        if number is None:
            return render_template(request, "rooms/waiting.html", values=values, action=request.url.path)
        return RedirectResponse(f"{request_url(number)}?reservada=1", 303)

    async def undo_offer(request: Request) -> Response:
        booking = require_booking_from_url(request, follower)
        person = signed_in_user(request)
        if person.actor_for_faculty(booking.faculty_id) is None:
            raise HTTPException(403)
        url = request_url(booking.number)
        translate = translations_for(request)
        if not may_undo_placement(history, booking):
            return RedirectResponse(url, 303)
        if request.method != "POST":
            rooms = abbreviate_room_ids(room_ids_of(booking, today()))
            return render_template(request, "rooms/offer_undo.html", booking=booking, rooms=rooms)
        plan = plan_offer_undo(history, person.actor, booking, translate("offer.undo_reason"))
        action = PageAction(request, "undid a booking", transaction=booking.transaction_id)
        answer = await action.send(sender, command_to_request(plan.command), plan.role)
        assert answer is None or isinstance(answer, Res), "a LIB is answered with RES"
        if answer is None or answer.code != RELEASED:
            return redirect_with_refusal(url, answer, translate)
        return RedirectResponse(url_with_query("/hoy", {"periodo": booking.term.name, "ver": NO_ROOM}), 303)

    return [
        PageRoute(
            "/solicitudes/{number:int}/oferta", preview_or_accept_offer, Access.PROGRAMS, methods=["GET", "POST"]
        ),
        PageRoute("/solicitudes/{number:int}/deshacer", undo_offer, Access.FACULTIES, methods=["GET", "POST"]),
    ]


def _redirect_offer_gone(denied: Booking) -> Response:
    return RedirectResponse(f"{request_url(denied.number)}?rechazo=OFFER_GONE", 303)


def _render_preview(request: Request, history: RequestHistory, denied: Booking, key: str) -> Response:
    smaller_rooms = []
    if key == SMALLER_ROOM and denied.state == columns.DENIED:
        smaller_rooms = find_smaller_rooms(history, denied)
    remedy = Remedy(RemedyKind.ASK_AGAIN, ()) if smaller_rooms else find_remedy(history, denied, key)
    if remedy is None:
        return _redirect_offer_gone(denied)
    return render_template(
        request,
        "rooms/offer.html",
        booking=denied,
        fields={"id": uuid4(), "oferta": key},
        rooms=abbreviate_room_ids(remedy.rooms),
        smaller_rooms=smaller_rooms,
        sentences=list(_describe_meetings(history, denied, remedy, translations_for(request))),
    )


def _describe_meetings(
    history: RequestHistory, denied: Booking, remedy: Remedy, translate: Translations
) -> Iterator[str]:
    """Yield sentences about the meetings that a remedy would book."""
    requirements = remedy_requirements(history, denied, remedy)
    calendar = find_term_calendar(history, denied.term.name, {})
    hours = hours_with_full_day_names(requirements.hours, translate)
    if remedy.hours:
        yield translate(
            "offer.other_time", hours=hours, before=hours_with_full_day_names(denied.requirements.hours, translate)
        )
    elif requirements.hours:
        yield translate("offer.same_time", hours=hours)
    if calendar is None or not denied.hours:
        return
    try:
        times = resolve_dates(requirements, calendar).times
    except InvalidDates:  # the servers refuse it with the reason
        return
    if meetings := calendar.occurrences(requested_times(calendar, times)):
        dates = date_range_in_words(meetings[0].day, meetings[-1].day, translate)
        yield translate("offer.meetings", count=len(meetings), dates=dates)
    if remedy.taken_dates:
        yield f"{taken_dates_in_words(remedy.rooms[0], remedy.taken_dates, translate)}."
    if unplaced_count := sum(not taken.room for taken in remedy.taken_dates):
        yield translate("offer.unplaced", count=unplaced_count)
