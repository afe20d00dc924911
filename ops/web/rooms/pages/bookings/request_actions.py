"""/solicitudes/N: accept or reject a proposal, or release a request's rooms."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from urllib.parse import quote, urlencode
from uuid import uuid4

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from es.name_validation import clean_text, find_name_error
from nodes.rooms.wire.schema import Res, TermChangeReply
from ops.services.booking_editor import build_release_command
from ops.services.correction_scope import CorrectionScope
from ops.services.server_requests import command_to_request
from ops.terminal.time_zone import current_moment
from ops.text.dates import requested_times_in_words
from ops.text.effects import schedule_changes_in_words
from ops.text.translations import Translations
from ops.web.actions.commands import CommandSender, parse_displayed_seq, principal_for_release
from ops.web.actions.page_action import PageAction
from ops.web.actions.uploads import Uploads
from ops.web.forms import read_form
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.pages.bookings.requests import PATH
from ops.web.rooms.views.default_scope import WHOLE_TERM_FIELD, scope_from_form, scope_template_context
from ops.web.rooms.views.localization import redirect_with_refusal
from ops.web.rooms.views.selected_meeting import require_lifecycle_from_url
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from ops.web.sessions import current_user
from projections.rooms.commands import RELEASED, Answer, CorrectPlacements
from projections.rooms.domain.effects import BookingState, effect_between
from projections.rooms.domain.ended_meetings import with_altered_past
from projections.rooms.history.store import CONFIRMED
from projections.rooms.queries.effects import booking_of


def build_routes(follower: LogFollower, sender: CommandSender) -> Sequence[PageRoute]:
    """Return the routes for answering proposals and releasing rooms."""
    selections: Uploads[Collection[str]] = Uploads()

    async def show_release_form(request: Request) -> Response:
        lifecycle, fields = require_lifecycle_from_url(request, follower), request.query_params
        if lifecycle.result != CONFIRMED:
            return RedirectResponse(f"{PATH}/{lifecycle.number}", 303)
        selected_rooms = (
            selections.get(fields["elegidas"]) or ()
            if "elegidas" in fields
            else fields.getlist("aula") or lifecycle.rooms
        )
        booking, translate = booking_of(follower.history, lifecycle.number), translations_for(request)
        return render_template(
            request,
            "rooms/release.html",
            story=lifecycle,
            chosen=[room for room in lifecycle.rooms if room in selected_rooms],
            id=fields.get("id") or str(uuid4()),
            seq=fields.get("visto") or follower.history.seq,
            wrong=fields.get("mal"),
            typed=fields.get("motivo", ""),
            when=requested_times_in_words(booking.requirements.times, booking.calendar, translate),
            effects=_describe_removed_meetings(booking, scope_from_form(fields), translate),
            **scope_template_context(fields, booking.calendar, translate, booking.requirements),
        )

    async def release_rooms(request: Request) -> Response:
        form = await read_form(request)
        lifecycle, person = require_lifecycle_from_url(request, follower), current_user(request)
        principal = principal_for_release(person, lifecycle)
        reason, selected_rooms = (
            clean_text(str(form.get("motivo", ""))),
            {str(room) for room in form.getlist("aula")},
        )
        if principal is None:
            raise HTTPException(403)
        fields = {"motivo": reason[:500]} | ({"elegidas": selections.store(selected_rooms)} if selected_rooms else {})
        fields |= {WHOLE_TERM_FIELD: "1"} if form.get(WHOLE_TERM_FIELD) else {}
        url = f"{request.url.path}?{urlencode(fields)}"
        if find_name_error(reason):
            return RedirectResponse(f"{url}&mal=motivo", 303)
        if not selected_rooms and len(lifecycle.rooms) > 1:
            return RedirectResponse(f"{url}&mal=aula", 303)
        action = PageAction(request, "released rooms", transaction=lifecycle.transaction_id, reason=reason)
        # The servers refuse a room that the request has left since.
        rooms = sorted(selected_rooms) if selected_rooms != set(lifecycle.rooms) else []
        base = CorrectPlacements(str(form.get("id", "")) or str(uuid4()), lifecycle.term, str(principal), reason)
        base = base._replace(read_seq=parse_displayed_seq(form, follower))
        key = lifecycle.faculty_id, lifecycle.transaction_id
        command = build_release_command(
            base, key, booking_of(follower.history, lifecycle.number), scope_from_form(form), rooms
        )
        retry_url = f"{url}&id={quote(base.transaction_id)}&visto={base.read_seq}"
        answer = await action.send(sender, command_to_request(command), principal)
        if isinstance(answer, TermChangeReply) or (isinstance(answer, Res) and answer.code == RELEASED):
            return RedirectResponse(f"{PATH}/{lifecycle.number}", 303)
        assert answer is None or isinstance(answer, Res), "only a CIE is answered with CER"
        return redirect_with_refusal(url if answer else retry_url, answer, translations_for(request))

    async def answer_proposal(request: Request) -> Response:
        """Accept or reject a proposal, then redirect to the request's page, which also shows any earlier answer."""
        lifecycle = require_lifecycle_from_url(request, follower)
        accept = (await read_form(request)).get("respuesta") == "si"
        action = PageAction(request, "answered a proposal", transaction=lifecycle.transaction_id, accept=accept)
        await action.hold_or_answer(sender, Answer(lifecycle.transaction_id, lifecycle.faculty_id, accept))
        return RedirectResponse(f"{PATH}/{lifecycle.number}", 303)

    path = PATH + "/{number:int}/liberar"
    return [
        PageRoute(path, show_release_form, Access.STAFF),
        PageRoute(path, release_rooms, Access.FACULTIES, methods=["POST"]),
        PageRoute(PATH + "/{number:int}/respuesta", answer_proposal, Access.FACULTIES, methods=["POST"]),
    ]


def _describe_removed_meetings(booking: BookingState, scope: CorrectionScope, translate: Translations) -> list[str]:
    """Describe the meetings that releasing all of a booking's rooms would remove, if it has meeting times."""
    times = scope.resolve_times(booking.calendar).for_request(booking.requirements, booking.calendar).times
    effect = with_altered_past(effect_between(booking, booking._replace(released=times)), current_moment())
    return list(schedule_changes_in_words(effect, translate)) if booking.requirements.hours and booking.calendar else []
