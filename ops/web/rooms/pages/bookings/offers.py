"""Offers for a denied request. An offer changes the room or the time, and never what the class needs.

/solicitudes/N/oferta     previews and books one of the offers on the denied request's page, or a room that is too small
/solicitudes/N/deshacer   takes the resulting booking back, so that the section needs a decision again
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from datetime import date
from typing import Final
from uuid import uuid4

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from nodes.rooms import principals
from nodes.rooms.wire.schema import UNKNOWN, ProgramRequest, Res
from ops.services.booking_editor import build_release_command
from ops.services.correction_scope import CorrectionScope
from ops.services.imports.term_for_import import inherit_denied_row_origin
from ops.services.server_requests import command_to_request
from ops.services.term_dates import find_term_calendar
from ops.text.dates import date_range_in_words
from ops.text.meeting_times import hours_with_full_day_names
from ops.text.room_ranges import abbreviate_room_ids
from ops.text.translations import Translations
from ops.web.actions.commands import CommandSender, principal_for_release, wait_for_request_number
from ops.web.actions.page_action import PageAction
from ops.web.forms import read_form
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.views.booking_advice import (
    BOOKABLE_KINDS,
    first_day_for_remedies,
    may_undo_placement,
    remedy_form_key,
)
from ops.web.rooms.views.links import request_url, url_with_query
from ops.web.rooms.views.localization import redirect_with_refusal
from ops.web.rooms.views.selected_meeting import require_lifecycle_from_url
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from ops.web.sessions import signed_in_user
from projections.rooms.commands import ACCEPTED, DENIED, RELEASED, CorrectPlacements, Release
from projections.rooms.domain.requested_dates import resolve_dates
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import InvalidDates, TermCalendar, requested_times
from projections.rooms.history import store
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.effects import booking_of
from projections.rooms.queries.explanations import build_explanation
from projections.rooms.queries.pending_decisions import NO_ROOM
from projections.rooms.queries.requests import RequestLifecycle
from projections.rooms.queries.shortfalls import Remedy, RemedyKind, shortfall_of, smaller_rooms_for
from projections.rooms.queries.upcoming import remaining_requirements

SMALLER_ROOM: Final = "menor"
"""The value of `oferta` with which an operator chooses a room that has too few seats, in the field `aula`."""


def build_routes(follower: LogFollower, sender: CommandSender) -> Sequence[PageRoute]:
    """Return the routes that preview, take and undo an offer."""
    history = follower.history

    async def preview_or_accept_offer(request: Request) -> Response:
        is_posted, person = request.method == "POST", signed_in_user(request)
        form = await read_form(request) if is_posted else request.query_params
        values = {name: str(form.get(name, ""))[:200] for name in ("id", "oferta", "aula")}
        denied = require_lifecycle_from_url(request, follower)
        if not person.may_act_as(principals.program(denied.faculty_id)):
            raise HTTPException(403)
        is_too_small = values["oferta"] == SMALLER_ROOM
        if is_too_small and person.operator is None:
            raise HTTPException(403)
        url, transaction_id = request_url(denied.number), values["id"]
        if not (is_posted and transaction_id):
            return _render_preview(request, history, denied, values["oferta"])
        # A form that is sent again finds its offer gone, because its own request took the room.
        if not follower.requests.find_by_id(transaction_id):
            remedy = _find_remedy(history, denied, values["oferta"], values["aula"])
            if remedy is None:
                return _redirect_offer_gone(denied)
            new_request = _build_remedy_request(history, denied, remedy, transaction_id)
            action = PageAction(request, "asked for rooms", faculty=denied.faculty_id, transaction=transaction_id)
            new_request = new_request._replace(over_capacity=is_too_small)
            response = await action.book(sender, denied.faculty_id, new_request)
            if response is not None and response.status not in (ACCEPTED, DENIED, UNKNOWN):
                return redirect_with_refusal(url, response, translations_for(request))
        number = await wait_for_request_number(follower, denied.faculty_id, transaction_id)
        if number is None:
            return render_template(request, "rooms/waiting.html", values=values, action=request.url.path)
        return RedirectResponse(f"{request_url(number)}?reservada=1", 303)

    async def undo_offer(request: Request) -> Response:
        lifecycle, person = require_lifecycle_from_url(request, follower), signed_in_user(request)
        if person.actor_for_faculty(lifecycle.faculty_id) is None:
            raise HTTPException(403)
        url, translate = request_url(lifecycle.number), translations_for(request)
        actor = principal_for_release(person, lifecycle)
        if actor is None or not may_undo_placement(history, history.booking_by_number(lifecycle.number)):
            return RedirectResponse(url, 303)
        if request.method != "POST":
            rooms = abbreviate_room_ids(lifecycle.rooms)
            return render_template(request, "rooms/offer_undo.html", lifecycle=lifecycle, rooms=rooms)
        base = CorrectPlacements(
            str(uuid4()), lifecycle.term, str(actor), translate("offer.undo_reason"), read_seq=history.seq
        )
        key = lifecycle.faculty_id, lifecycle.transaction_id
        release = build_release_command(base, key, booking_of(history, lifecycle.number), CorrectionScope.from_now())
        assert isinstance(release, Release), "only a part of a booking is released by a correction"
        action = PageAction(request, "undid a booking", transaction=key[1])
        answer = await action.send(sender, command_to_request(release._replace(is_undo=True)), actor)
        assert answer is None or isinstance(answer, Res), "a LIB is answered with RES"
        if answer is None or answer.code != RELEASED:
            return redirect_with_refusal(url, answer, translate)
        return RedirectResponse(url_with_query("/hoy", {"periodo": lifecycle.term, "ver": NO_ROOM}), 303)

    return [
        PageRoute(
            "/solicitudes/{number:int}/oferta", preview_or_accept_offer, Access.PROGRAMS, methods=["GET", "POST"]
        ),
        PageRoute("/solicitudes/{number:int}/deshacer", undo_offer, Access.FACULTIES, methods=["GET", "POST"]),
    ]


def _redirect_offer_gone(denied: RequestLifecycle) -> Response:
    return RedirectResponse(f"{request_url(denied.number)}?rechazo=OFFER_GONE", 303)


def _find_remedy(history: RequestHistory, denied: RequestLifecycle, key: str, room_id: str = "") -> Remedy | None:
    """Return the remedy that a form names, or None if it is no longer available."""
    if denied.result != store.DENIED:
        return None
    first_day = first_day_for_remedies(history, denied)
    if key == SMALLER_ROOM:
        is_free = any(room.id == room_id for room in smaller_rooms_for(history, denied.number, first_day))
        return Remedy(RemedyKind.ASK_AGAIN, [room_id]) if is_free else None
    for remedy in shortfall_of(history, denied.number, build_explanation(history, denied.number), first_day).remedies:
        if remedy.kind in BOOKABLE_KINDS and remedy_form_key(remedy) == key:
            return remedy
    return None


def _render_preview(request: Request, history: RequestHistory, denied: RequestLifecycle, key: str) -> Response:
    first_day, smaller_rooms = first_day_for_remedies(history, denied), []
    if key == SMALLER_ROOM and denied.result == store.DENIED:
        smaller_rooms = smaller_rooms_for(history, denied.number, first_day)
    remedy = Remedy(RemedyKind.ASK_AGAIN, ()) if smaller_rooms else _find_remedy(history, denied, key)
    if remedy is None:
        return _redirect_offer_gone(denied)
    calendar = find_term_calendar(history, denied.term, {})
    return render_template(
        request,
        "rooms/offer.html",
        lifecycle=denied,
        fields={"id": uuid4(), "oferta": key},
        rooms=abbreviate_room_ids(remedy.rooms),
        smaller_rooms=smaller_rooms,
        sentences=list(_describe_meetings(denied, remedy, calendar, first_day, translations_for(request))),
    )


def _describe_meetings(
    denied: RequestLifecycle, remedy: Remedy, calendar: TermCalendar | None, first_day: date, translate: Translations
) -> Iterator[str]:
    """Yield sentences about the meetings that a remedy would book."""
    requirements = _remedy_requirements(denied, remedy, calendar, first_day)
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


def _remedy_requirements(
    denied: RequestLifecycle, remedy: Remedy, calendar: TermCalendar | None, first_day: date
) -> Requirements:
    """Return the requirements for a denied section's remaining meetings, at the remedy's times."""
    requirements = remedy.applied_to(remaining_requirements(denied.requirements, calendar, first_day))
    if requirements.dates:  # the servers derive the hours and weeks of a list of dates
        requirements = requirements._replace(hours=(), weeks=0)
    return requirements._replace(schedule=())


def _build_remedy_request(
    history: RequestHistory, denied: RequestLifecycle, remedy: Remedy, transaction_id: str
) -> ProgramRequest:
    calendar, first_day = find_term_calendar(history, denied.term, {}), first_day_for_remedies(history, denied)
    request = ProgramRequest(
        denied.program,
        denied.asked_classrooms,
        denied.asked_labs,
        denied.term,
        transaction_id,
        partial=denied.partial or remedy.kind == RemedyKind.FEWER_ROOMS,
        fit=_remedy_requirements(denied, remedy, calendar, first_day),
    )
    if denied.asked_classrooms + denied.asked_labs == 1:
        request = request._replace(planned=remedy.rooms[0], planned_only=True)
    return inherit_denied_row_origin(history, denied.number, denied.faculty_id, request)
