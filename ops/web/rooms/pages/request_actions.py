"""/solicitudes/N: accept or reject a proposal, or release a request's rooms."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from functools import partial
from urllib.parse import quote, urlencode
from uuid import uuid4

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response
from starlette.routing import BaseRoute, Route

from es.name_validation import clean_text, find_name_error
from nodes.rooms import principals
from nodes.rooms.wire.schema import Res, TermChangeReply
from ops.rooms.services.booking_editor import release_command
from ops.rooms.services.correction_scope import CorrectionScope
from ops.rooms.services.server_requests import request_of
from ops.text.dates import requested_in_words
from ops.text.effects import schedule_changes_in_words
from ops.text.translations import Translations
from ops.web.authentication import UserSessions
from ops.web.forms import form_of
from ops.web.rooms.actions.commands import CommandSender, speaker_for
from ops.web.rooms.actions.uploads import Uploads
from ops.web.rooms.live.log_follower import LogFollower
from ops.web.rooms.pages.requests import PATH
from ops.web.rooms.views.default_scope import WHOLE_TERM_FIELD, form_scope, scope_context
from ops.web.rooms.views.localization import refused_at
from ops.web.rooms.views.selected_meeting import requested_lifecycle
from ops.web.server import page, texts_in
from ops.web.sessions import person_of
from projections.rooms.commands import RELEASED, Answer, CorrectPlacements
from projections.rooms.domain.effects import Booking, effect_between
from projections.rooms.history.store import CONFIRMED
from projections.rooms.queries.effects import booking_of


def routes(follower: LogFollower, sender: CommandSender) -> Sequence[BaseRoute]:
    """Return the routes for answering proposals and releasing rooms."""
    selections: Uploads[Collection[str]] = Uploads()

    async def form(request: Request) -> Response:
        lifecycle, fields = requested_lifecycle(request, follower), request.query_params
        if lifecycle.result != CONFIRMED:
            return RedirectResponse(f"{PATH}/{lifecycle.number}", 303)
        selected_rooms = (
            selections.get(fields["elegidas"]) or ()
            if "elegidas" in fields
            else fields.getlist("aula") or lifecycle.rooms
        )
        booking, translate = booking_of(follower.history, lifecycle.number), texts_in(request)
        return page(
            request,
            "rooms/release.html",
            story=lifecycle,
            chosen=[room for room in lifecycle.rooms if room in selected_rooms],
            id=fields.get("id") or str(uuid4()),
            wrong=fields.get("mal"),
            typed=fields.get("motivo", ""),
            when=requested_in_words(booking.requirements.times, booking.calendar, translate),
            effects=_removed_meetings(booking, form_scope(fields), translate),
            **scope_context(fields, booking.calendar, translate, booking.requirements),
        )

    async def release(request: Request) -> Response:
        form = await form_of(request)
        lifecycle, person = requested_lifecycle(request, follower), person_of(request)
        principal = speaker_for(person, lifecycle)
        reason, selected_rooms = (
            clean_text(str(form.get("motivo", ""))),
            {str(room) for room in form.getlist("aula")},
        )
        if principal is None or person is None:
            raise HTTPException(403)
        fields = {"motivo": reason[:500]} | ({"elegidas": selections.keep(selected_rooms)} if selected_rooms else {})
        fields |= {WHOLE_TERM_FIELD: "1"} if form.get(WHOLE_TERM_FIELD) else {}
        url = f"{request.url.path}?{urlencode(fields)}"
        if find_name_error(reason):
            return RedirectResponse(f"{url}&mal=motivo", 303)
        if not selected_rooms and len(lifecycle.rooms) > 1:
            return RedirectResponse(f"{url}&mal=aula", 303)
        sessions: UserSessions = request.state.people
        note = partial(sessions.note, person, "released rooms", transaction=lifecycle.transaction_id, reason=reason)
        # The servers refuse a room that the request has left since.
        rooms = sorted(selected_rooms) if selected_rooms != set(lifecycle.rooms) else []
        base = CorrectPlacements(str(form.get("id", "")) or str(uuid4()), lifecycle.term, str(principal), reason)
        key = lifecycle.faculty_id, lifecycle.transaction_id
        command = release_command(base, key, booking_of(follower.history, lifecycle.number), form_scope(form), rooms)
        retry_url = f"{url}&id={quote(base.transaction_id)}" if rooms else url
        answer = await sender.settle(principal, request_of(command), note, person)
        if isinstance(answer, TermChangeReply) or (isinstance(answer, Res) and answer.code == RELEASED):
            return RedirectResponse(f"{PATH}/{lifecycle.number}", 303)
        assert answer is None or isinstance(answer, Res), "only a CIE is answered with CER"
        return refused_at(url if answer else retry_url, answer, texts_in(request))

    async def answer(request: Request) -> Response:
        """Accept or reject a proposal, then redirect to the request's page, which also shows any earlier answer."""
        lifecycle, person = requested_lifecycle(request, follower), person_of(request)
        accept = (await form_of(request)).get("respuesta") == "si"
        if person is None or not person.may_be(principals.faculty(lifecycle.faculty_id)):
            raise HTTPException(403)
        sessions: UserSessions = request.state.people
        note = partial(
            sessions.note, person, "answered a proposal", transaction=lifecycle.transaction_id, accept=accept
        )
        reply = await sender.decide(
            lifecycle.faculty_id, Answer(lifecycle.transaction_id, lifecycle.faculty_id, accept), note, person
        )
        if isinstance(reply, Res) and reply.receipt is not None:
            await follower.reads(reply.receipt.seq)
        return RedirectResponse(f"{PATH}/{lifecycle.number}", 303)

    path = PATH + "/{number:int}/liberar"
    return [
        Route(path, form),
        Route(path, release, methods=["POST"]),
        Route(PATH + "/{number:int}/respuesta", answer, methods=["POST"]),
    ]


def _removed_meetings(booking: Booking, scope: CorrectionScope, translate: Translations) -> list[str]:
    """Describe the meetings that releasing all of a booking's rooms would remove, if it has meeting times."""
    times = scope.resolve(booking.calendar).for_request(booking.requirements, booking.calendar).times
    effect = effect_between(booking, booking._replace(released=times))
    return list(schedule_changes_in_words(effect, translate)) if booking.requirements.hours and booking.calendar else []
