"""/registro/SEQ/restablecer: preview and confirm the undo of a release, or of its reinstatement."""

from collections.abc import Sequence

from starlette.concurrency import run_in_threadpool
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from es.name_validation import clean_text, find_name_error
from nodes.config.cluster import ClusterConfig
from nodes.rooms.wire.messages import Res, TermChangeReply
from ops.config.time_zone import current_moment
from ops.services.bookings.attempts import Attempt
from ops.services.bookings.undo import plan_release_undo
from ops.services.plans import CommandPlan
from ops.services.server_requests import command_to_request
from ops.text.actors import actor_in_words
from ops.text.effects import effect_sentences, meeting_days_in_words
from ops.text.translations import Translations
from ops.web.actions.commands import CommandSender
from ops.web.actions.dry_runs import dry_run_in_child
from ops.web.actions.page_action import PageAction
from ops.web.actions.permissions import principal_for_undo
from ops.web.actions.unconfirmed_corrections import NO_PREVIEW
from ops.web.forms import read_form
from ops.web.live.log_follower import LogFollower
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from ops.web.sessions import signed_in_user
from ops.web.views.default_scope import WHOLE_TERM_FIELD
from ops.web.views.links import request_url, url_with_query
from ops.web.views.localization import blocking_request, redirect_with_refusal, refusal_in_words
from projections.rooms.commands import NOT_FREE, OVERTAKEN, RELEASED, DetailedReason, Reinstate, Release, Result
from projections.rooms.domain.moment import Moment
from projections.rooms.history.booking import BookingStep
from projections.rooms.queries.release_undo import (
    AlreadyUndone,
    BookedAgain,
    DaysExchanged,
    IrreversibleRelease,
    release_step_at,
)
from projections.rooms.queries.undo import MeetingsEnded, UndoRefused, is_made_by, meetings_ended_since
from projections.rooms.queries.visibility import lecturers_who_read_reason


def build_routes(config: ClusterConfig, follower: LogFollower, sender: CommandSender) -> Sequence[PageRoute]:
    """Return the routes that undo a release. Nothing is stored in between, because the event names the whole change."""
    history = follower.history

    def require_step(request: Request) -> BookingStep:
        seq = request.path_params["seq"]
        if (step := release_step_at(history, seq)) is None:
            raise HTTPException(404, translations_for(request)("preview.no_correction", seq=str(seq)))
        if principal_for_undo(signed_in_user(request), history, seq) is None:
            raise HTTPException(403)
        return step

    def plan_for(request: Request, step: BookingStep, reason: str = "") -> CommandPlan[Reinstate | Release]:
        reason = reason or translations_for(request)("preview.reasons.revertir")
        attempt = Attempt(reason=reason, may_be_retry=request.method == "POST")
        return plan_release_undo(history, signed_in_user(request).actor, step, attempt, _end_of_past(request))

    async def show_preview(request: Request) -> Response:
        step = require_step(request)
        translate = translations_for(request)
        try:
            command = plan_for(request, step).command
        except UndoRefused as refusal:
            return _render_refused_undo(request, step, refusal)
        result = await run_in_threadpool(dry_run_in_child, config, command, history.head)
        if result is None:
            return _render(request, step, 503, problem=translate(f"refused.{NO_PREVIEW}"))
        if result.refusal is not None:
            problem = _refusal_in_words(result.refusal, translate)
            return _render(request, step, 409, problem=problem, blocking=blocking_request(result.refusal))
        notes = []
        if not is_made_by(history, step.seq, signed_in_user(request).attribution):
            author = actor_in_words(history, step.seq, step.actor, translate)
            notes.append(translate("preview.undo_of_other", person=author))
        now = _end_of_past(request)
        if kept_meetings := [] if now is None else meetings_ended_since(history, step.seq, now):
            notes.append(translate("preview.undo_keeps", days=meeting_days_in_words(kept_meetings, translate)))
        readers = set[str]()
        sentences = []
        for effect in result.effects:
            readers |= lecturers_who_read_reason(step.after.owner, effect)
            sentences += effect_sentences(effect, translate)
        return _render(
            request, step, sentences=sentences, notes=notes, reason_readers=readers, keeps_past=bool(kept_meetings)
        )

    async def confirm_undo(request: Request) -> Response:
        form = await read_form(request)
        step = require_step(request)
        is_whole_term = _end_of_past(request) is None
        url = release_undo_url(step.seq, is_whole_term=is_whole_term)
        reason = clean_text(str(form.get("motivo", "")))
        if reason and find_name_error(reason):
            return RedirectResponse(
                release_undo_url(step.seq, is_whole_term=is_whole_term, invalid_field="motivo"), 303
            )
        try:
            plan = plan_for(request, step, reason)
        except UndoRefused:
            return RedirectResponse(url, 303)
        command = plan.command
        action = PageAction(
            request, f"undid event {step.seq}", transaction=command.transaction_id, reason=command.reason
        )
        answer = await action.send(sender, command_to_request(command), plan.role)
        if isinstance(answer, TermChangeReply) or (isinstance(answer, Res) and answer.code == RELEASED):
            return RedirectResponse(request_url(step.after.number), 303)
        assert answer is None or isinstance(answer, Res), "only a CIE is answered with CER"
        return redirect_with_refusal(url, answer, translations_for(request))

    path = "/registro/{seq:int}/restablecer"
    return [
        PageRoute(path, show_preview, Access.FACULTIES),
        PageRoute(path, confirm_undo, Access.FACULTIES, methods=["POST"]),
    ]


def release_undo_url(seq: int, *, is_whole_term: bool = False, invalid_field: str = "") -> str:
    fields = {WHOLE_TERM_FIELD: "1" if is_whole_term else "", "mal": invalid_field}
    return url_with_query(f"/registro/{seq}/restablecer", fields)


def _end_of_past(request: Request) -> Moment | None:
    return None if request.query_params.get(WHOLE_TERM_FIELD) else current_moment()


def _render(request: Request, step: BookingStep, status: int = 200, **values: object) -> Response:
    title = translations_for(request)(f"release_undo.titles.{step.kind}", name=step.after.full_name)
    return render_template(
        request,
        "rooms/release_undo.html",
        status,
        title=title,
        back_url=request_url(step.after.number),
        whole_term_url=release_undo_url(step.seq, is_whole_term=True),
        **{"problem": "", "blocking": None, "conflict": None, "keeps_past": False} | values,
    )


def _render_refused_undo(request: Request, step: BookingStep, refusal: UndoRefused) -> Response:
    match refusal:
        case MeetingsEnded():
            key = "ended"
        case AlreadyUndone():
            key = "already_undone"
        case IrreversibleRelease():
            key = "before_upgrade"
        case DaysExchanged():
            key = "days_exchanged"
        case BookedAgain():
            key = "booked_again"
        case _:
            key = "changed" if step.after.term.closed_seq is None else "term_closed"
    problem = translations_for(request)(f"release_undo.{key}")
    keeps_past = isinstance(refusal, MeetingsEnded)
    return _render(request, step, 409, problem=problem, conflict=refusal.conflict, keeps_past=keeps_past)


def _refusal_in_words(refusal: Result, translate: Translations) -> str:
    if refusal.code == NOT_FREE:
        problem = refusal_in_words(refusal, translate).rstrip(". ")  # the servers' English text has no full stop
        return f"{problem}. {translate('release_undo.free_room')}"
    if refusal.code != OVERTAKEN:
        return refusal_in_words(refusal, translate)
    if isinstance(refusal.reason, DetailedReason) and "room" in refusal.reason.values:
        problem = translate("details.room_changed", room=refusal.reason.values["room"])
    else:
        problem = translate("release_undo.term_changed")
    return f"{problem} {translate('release_undo.book_again')}"
