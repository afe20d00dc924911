"""/solicitudes/N: accept or reject a proposal, or release a request's rooms."""

from collections.abc import Collection, Sequence
from urllib.parse import quote, urlencode
from uuid import uuid4

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from es.name_validation import clean_text, find_name_error
from nodes.rooms.wire.messages import Res, TermChangeReply
from ops.config.time_zone import current_moment, today
from ops.services.bookings.attempts import Attempt
from ops.services.bookings.correction_scope import CorrectionScope
from ops.services.bookings.hold import plan_hold_answer
from ops.services.bookings.release import BookingRelease, plan_release
from ops.services.server_requests import command_to_request
from ops.text.dates import requested_times_in_words
from ops.text.effects import schedule_changes_in_words
from ops.text.translations import Translations
from ops.web.actions.commands import CommandSender, parse_displayed_seq, principal_for_release
from ops.web.actions.page_action import PageAction
from ops.web.actions.uploads import Uploads
from ops.web.forms import read_form, submission_id
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.pages.bookings.requests import PATH
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from ops.web.sessions import signed_in_user
from ops.web.views.default_scope import WHOLE_TERM_FIELD, days_from_form, scope_from_form, scope_template_context
from ops.web.views.localization import redirect_with_refusal
from ops.web.views.selected_meeting import require_booking_from_url
from projections.rooms.commands import RELEASED, UNAVAILABLE
from projections.rooms.directory.format_levels import SEVENTH_LEVEL
from projections.rooms.domain.effects import BookingState, effect_between
from projections.rooms.domain.ended_meetings import with_altered_past
from projections.rooms.domain.periods import ALWAYS
from projections.rooms.history.columns import CONFIRMED
from projections.rooms.queries.request_schedules import room_ids_of
from projections.rooms.queries.visibility import lecturers_who_read_reason


def build_routes(follower: LogFollower, sender: CommandSender) -> Sequence[PageRoute]:
    """Return the routes for answering proposals and releasing rooms."""
    selections: Uploads[Collection[str]] = Uploads()

    async def show_release_form(request: Request) -> Response:
        booking = require_booking_from_url(request, follower)
        fields = request.query_params
        if booking.reported_state != CONFIRMED:
            return RedirectResponse(f"{PATH}/{booking.number}", 303)
        if principal_for_release(signed_in_user(request), booking) is None:
            raise HTTPException(403)
        room_ids = room_ids_of(booking, today())
        selected_rooms = (
            selections.get(fields["elegidas"]) or () if "elegidas" in fields else fields.getlist("aula") or room_ids
        )
        state = booking.to_state()
        translate = translations_for(request)
        # The form can still be changed to release past meetings too, so their lecturers count as readers.
        whole_release = effect_between(state, state._replace(released=ALWAYS))
        return render_template(
            request,
            "rooms/release.html",
            reason_readers=lecturers_who_read_reason(booking.owner, whole_release),
            booking=booking,
            is_final=follower.history.directory.format_level < SEVENTH_LEVEL,
            room_ids=room_ids,
            chosen=[room for room in room_ids if room in selected_rooms],
            id=fields.get("id") or str(uuid4()),
            seq=fields.get("visto") or follower.history.seq,
            wrong=fields.get("mal"),
            typed=fields.get("motivo", ""),
            when=requested_times_in_words(state.requirements.times, state.calendar, translate),
            effects=_describe_removed_meetings(state, scope_from_form(fields), translate),
            **scope_template_context(fields, state.calendar, translate, state.requirements),
        )

    async def release_rooms(request: Request) -> Response:
        form = await read_form(request)
        booking = require_booking_from_url(request, follower)
        person = signed_in_user(request)
        reason = clean_text(str(form.get("motivo", "")))
        selected_rooms = {str(room) for room in form.getlist("aula")}
        if principal_for_release(person, booking) is None:
            raise HTTPException(403)
        fields = {"motivo": reason[:500]} | ({"elegidas": selections.store(selected_rooms)} if selected_rooms else {})
        fields |= {WHOLE_TERM_FIELD: "1"} if form.get(WHOLE_TERM_FIELD) else {}
        url = f"{request.url.path}?{urlencode(fields)}"
        if find_name_error(reason):
            return RedirectResponse(f"{url}&mal=motivo", 303)
        room_ids = room_ids_of(booking, today())
        if not selected_rooms and len(room_ids) > 1:
            return RedirectResponse(f"{url}&mal=aula", 303)
        action = PageAction(request, "released rooms", transaction=booking.transaction_id, reason=reason)
        # The servers refuse a room that the request has left since.
        rooms = tuple(sorted(selected_rooms)) if selected_rooms != set(room_ids) else ()
        attempt = Attempt(reason=reason, id=submission_id(form), read_seq=parse_displayed_seq(form, follower))
        release = BookingRelease(days=days_from_form(form), rooms=rooms)
        plan = plan_release(lambda: follower.history, person.actor, booking.key, release, attempt)
        retry_url = f"{url}&id={quote(str(form.get('id', '')))}&visto={attempt.read_seq}"
        answer = await action.send(sender, command_to_request(plan.command), plan.role)
        if isinstance(answer, TermChangeReply) or (isinstance(answer, Res) and answer.code == RELEASED):
            return RedirectResponse(f"{PATH}/{booking.number}", 303)
        assert answer is None or isinstance(answer, Res), "only a CIE is answered with CER"
        return redirect_with_refusal(url if answer else retry_url, answer, translations_for(request))

    async def answer_proposal(request: Request) -> Response:
        """Accept or reject a proposal, then redirect to the request's page, which also shows any earlier answer."""
        booking = require_booking_from_url(request, follower)
        accept = (await read_form(request)).get("respuesta") == "si"
        action = PageAction(request, "answered a proposal", transaction=booking.transaction_id, accept=accept)
        plan = plan_hold_answer(action.person.actor, *booking.key, accept=accept)
        reply = await action.hold_or_answer(sender, plan.command)
        assert reply is None or isinstance(reply, Res), "an answer ends a proposal"
        url = f"{PATH}/{booking.number}"
        if reply is None or reply.status == UNAVAILABLE:
            return redirect_with_refusal(url, reply, translations_for(request))
        return RedirectResponse(url, 303)

    path = PATH + "/{number:int}/liberar"
    return [
        PageRoute(path, show_release_form, Access.FACULTIES),
        PageRoute(path, release_rooms, Access.FACULTIES, methods=["POST"]),
        PageRoute(PATH + "/{number:int}/respuesta", answer_proposal, Access.FACULTIES, methods=["POST"]),
    ]


def _describe_removed_meetings(booking: BookingState, scope: CorrectionScope, translate: Translations) -> list[str]:
    """Describe the meetings that releasing all of a booking's rooms would remove, if it has meeting times."""
    times = scope.resolve_times(booking.calendar).for_request(booking.requirements, booking.calendar).times
    effect = with_altered_past(effect_between(booking, booking._replace(released=times)), current_moment())
    return list(schedule_changes_in_words(effect, translate)) if booking.requirements.hours and booking.calendar else []
