"""/solicitudes/respuestas: approve or reject the pending requests that the start page lists."""

from collections.abc import Sequence
from functools import partial
from typing import Any, Final, NamedTuple, TypeAlias

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from es.name_validation import clean_text
from nodes.config.cluster import ClusterConfig
from nodes.rooms.wire.messages import Res
from ops.config.time_zone import today
from ops.services.bookings.room_requests import APPROVED_NOT_MOVED, REFUSED, AnswerResult, InvalidAnswer, plan_answer
from ops.text.class_links import class_link_in_words
from ops.text.instructors import clashes_in_words
from ops.text.translations import Translations
from ops.web.actions.answers import ANSWERS_MAX, answer_requests
from ops.web.actions.page_action import PageAction
from ops.web.actions.permissions import principal_for_faculty
from ops.web.actions.uploads import Uploads
from ops.web.forms import read_form
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.pages.pending_decisions import user_faculty_ids
from ops.web.routes import Access, PageRoute
from ops.web.server import translations_for
from ops.web.sessions import signed_in_user
from ops.web.views.links import request_url, url_with_query
from ops.web.views.localization import is_outage, refusal_detail
from ops.web.views.own_bookings import summarize_request
from ops.web.views.paging import select_page
from ops.web.views.room_choice import suitable_rooms
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.periods import Times
from projections.rooms.domain.term_rules import DECLINED
from projections.rooms.history.booking import Booking
from projections.rooms.history.store import RequestHistory
from projections.rooms.policies.departments import preferred_department_rooms
from projections.rooms.queries.availability import Availability
from projections.rooms.queries.clashes import clashes_of_booking

PATH: Final = "/solicitudes/respuestas"
PAGE_ROWS: Final = 10
RESULTS_KEPT: Final = 200


class ResultLine(NamedTuple):
    """The result of one answer. `is_problem` is set unless it did what the user asked for."""

    request: int
    name: str
    text: str
    is_problem: bool


ResultStore: TypeAlias = Uploads[Sequence[ResultLine]]


def build_routes(config: ClusterConfig, follower: LogFollower, results: ResultStore) -> Sequence[PageRoute]:
    """Return the route that takes answers. The start page shows what it puts in `results`."""

    def require_request(number: str) -> Booking:
        is_number = number.isascii() and number.isdecimal() and len(number) < 16
        booking = follower.history.find_booking(int(number)) if is_number else None
        if booking is None or not booking.owner:
            raise HTTPException(404)
        return booking

    async def take_answers(request: Request) -> Response:
        form = await read_form(request)
        person = signed_in_user(request)
        translate = translations_for(request)
        numbers = list(dict.fromkeys(map(str, form.getlist("solicitud"))))
        if len(numbers) > ANSWERS_MAX or form.get("respuesta") not in ("si", "no"):
            raise HTTPException(400)
        bookings = list(map(require_request, numbers))
        approve = form["respuesta"] == "si"
        if not bookings:
            return _redirect_unchanged("/hoy", translate("approvals.none_selected"))
        reason = "" if approve else clean_text(str(form.get("motivo", "")))
        room = str(form.get("destino", "")) if approve else ""
        planned = []
        for booking in bookings:
            try:
                planned.append(
                    plan_answer(follower.history, booking, person.actor, approve=approve, reason=reason, room=room)
                )
            except InvalidAnswer as error:
                form_url = request_url(booking.number) if len(bookings) == 1 else "/hoy"
                return _redirect_unchanged(form_url, translate(f"approvals.invalid.{error.code}", room=room))
        transactions = [booking.transaction_id for booking in bookings]
        PageAction(request, "answered requests", transactions=transactions, accept=approve).record()
        answers = await answer_requests(config, follower, person, planned)
        lines = [
            _describe_result(booking.at(follower.history.seq), answer, translate)
            for booking, answer in zip(bookings, answers, strict=True)
        ]
        return RedirectResponse(url_with_query("/hoy", {"resultado": results.store(lines)}), 303)

    return [PageRoute(PATH, take_answers, Access.FACULTIES, methods=["POST"])]


def pending_requests_context(request: Request, history: RequestHistory, results: ResultStore) -> dict[str, Any]:
    """Return the start page's values for the pending requests of every term, and for the user's last answers."""
    person = signed_in_user(request)
    params = request.query_params
    translate = translations_for(request)
    pending = history.pending_requests(faculty_ids=user_faculty_ids(person) or None)
    page = select_page(list(map(person.reader.view, pending)), params.get("pendientes", ""), PAGE_ROWS)
    return {
        "pending": page,
        "summarize": partial(summarize_request, translate=translate),
        "class_link": partial(class_link_in_words, translate=translate),
        "clashes": {
            booking.number: clashes_in_words(clashes_of_booking(history, booking, today()), translate)
            for booking in page.rows
        },
        "answerable": [booking.number for booking in page.rows if principal_for_faculty(person, booking.faculty_id)],
        "answer_results": results.get(params.get("resultado", "")) or (),
    }


def other_rooms_for(booking: Booking, availability: Availability) -> list[Room]:
    """Return the rooms with which a pending request can be approved instead of its own."""
    free = availability.free_during(Times.of(booking.hours)) & availability.catalog.rooms_open_to(booking.faculty_id)
    if not booking.parameters.labs:
        free &= ~availability.catalog.labs
    own_rooms = preferred_department_rooms(availability.catalog, booking.course_names, booking.requirements)
    return suitable_rooms(availability.catalog, free, booking.requirements, own_rooms)


def _redirect_unchanged(path: str, problem: str) -> Response:
    return RedirectResponse(url_with_query(path, {"rechazo": "NOT_CHANGED", "detalle": problem}), 303)


def _describe_result(booking: Booking, result: AnswerResult, translate: Translations) -> ResultLine:
    approve, is_expected = result.planned.answer.accept, result.is_as_asked
    text = translate(f"approvals.outcomes.{result.outcome}", room=summarize_request(booking, translate).rooms)
    if result.outcome in (APPROVED_NOT_MOVED, REFUSED) and isinstance(result.reply, Res):
        if result.outcome == REFUSED and is_outage(result.reply):
            text = translate("approvals.outcomes.unavailable")
        text = f"{text} {refusal_detail(result.reply, translate)}"
    elif booking.rejection is not None and (approve or booking.rejection.cause != DECLINED):
        text = translate(f"approvals.too_late.{booking.rejection.cause}")
        is_expected = False
    elif not approve and booking.confirmed_seq:
        text = translate("approvals.too_late.approved")
    return ResultLine(booking.number, booking.name, text, not is_expected)
