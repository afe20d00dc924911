"""/aulas/corregir/KEY: show what a correction would do, confirm it, and show what it did.

/registro/SEQ/deshacer and /solicitudes/N/aula need no form, and lead straight to such a preview.
"""

from collections.abc import Iterator, Sequence
from functools import partial
from urllib.parse import urlsplit
from uuid import uuid4

from markupsafe import Markup
from starlette.datastructures import FormData, QueryParams
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from es.name_validation import clean_text, find_name_error
from nodes.rooms.clients.operator_client import correction_request
from nodes.rooms.principals import principal
from nodes.rooms.wire.messages import Res, TermChangeReply
from ops.config.time_zone import current_moment, today
from ops.services.bookings.attempts import Attempt
from ops.services.bookings.correction_effects import applied_effects
from ops.services.bookings.correction_scope import CorrectionScope
from ops.services.bookings.missing_rooms import plan_room_search
from ops.services.bookings.undo import plan_undo
from ops.services.closures.closure_texts import closure_name, lifted_closure_in_words
from ops.services.closures.lifting import is_reopening_outdated
from ops.services.closures.undoing import reopening_that_undoes
from ops.text.actors import actor_in_words
from ops.text.corrections import (
    closures_in_words,
    correction_times,
)
from ops.text.dates import date_in_words
from ops.text.effects import effect_sentences, meeting_days_in_words
from ops.text.events import event_in_words
from ops.text.placements import append_date_limits
from ops.text.term_labels import replace_year_names
from ops.text.translations import Translations
from ops.web.actions.commands import CLOSE, REOPEN, CommandSender, principal_for_release
from ops.web.actions.page_action import PageAction
from ops.web.actions.permissions import principal_for_undo
from ops.web.actions.unconfirmed_corrections import (
    FIND_ROOM,
    PATH,
    UNDO,
    UNDO_MEETING,
    CorrectionOrigin,
    CorrectionPreviews,
    PendingCorrection,
    Planner,
)
from ops.web.forms import read_form
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.pages.bookings.release_undo import release_undo_url
from ops.web.rooms.pages.room_changes.affected_sections import (
    AffectedSectionRow,
    affected_section_rows,
    outcome_sentences,
    with_chosen_rooms,
)
from ops.web.rooms.pages.room_changes.closure_steps import ClosureStepPages
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from ops.web.sessions import signed_in_user
from ops.web.views.date_fields import parse_date_or_none
from ops.web.views.default_scope import WHOLE_TERM_FIELD
from ops.web.views.links import MEETING_PATH, day_url, request_url, undo_url, url_with_query
from ops.web.views.localization import blocking_request, redirect_with_refusal, refusal_in_words
from ops.web.views.selected_meeting import require_booking_from_url
from projections.rooms.commands import NOT_FREE, OVERTAKEN, CorrectPlacements
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.periods import ALWAYS
from projections.rooms.domain.term_calendar import parse_date
from projections.rooms.events import Corrected
from projections.rooms.queries.effects import effects_of_event
from projections.rooms.queries.placements import PlacementQuery
from projections.rooms.queries.release_undo import release_step_at
from projections.rooms.queries.undo import MeetingsEnded, PartOfBooking, UndoRefused, is_made_by, meetings_ended_since


def build_routes(
    follower: LogFollower, previews: CorrectionPreviews, step_pages: ClosureStepPages, sender: CommandSender
) -> Sequence[PageRoute]:
    """Return the routes of a correction's preview, and of the pages that lead straight to one."""

    def require_pending_correction(request: Request) -> PendingCorrection:
        pending_correction = previews.pending_corrections.get(request.path_params["key"])
        person = signed_in_user(request)
        if pending_correction is None:
            raise HTTPException(404, translations_for(request)("preview.expired"))
        if not person.may_act_as(principal(pending_correction.command.actor)):
            raise HTTPException(403)
        return pending_correction

    async def show_preview(request: Request) -> Response:
        pending_correction = require_pending_correction(request)
        translate = translations_for(request)
        may_undo = (
            principal_for_undo(signed_in_user(request), follower.history, pending_correction.result_seq or 0)
            is not None
        )
        if pending_correction.origin.panel_url:
            return _render_meeting_preview(request, pending_correction, previews, may_undo=may_undo)
        command = pending_correction.command
        calendar = pending_correction.calendar
        rows = list(affected_section_rows(pending_correction, translate))
        return render_template(
            request,
            "rooms/correction_preview.html",
            pending=pending_correction,
            kind=pending_correction.origin.kind,
            title=_title_with_dates(pending_correction, translate),
            warnings=previews.warnings(pending_correction, translate),
            reason_readers=previews.reason_readers(pending_correction),
            scope_note=_scope_note(command, translate),
            closures=list(closures_in_words(command, calendar, translate)),
            lifted=[lifted_closure_in_words(closure, translate) for closure in pending_correction.lifted_closures],
            covering=[closure_name(closure, translate) for closure in pending_correction.covering_closures],
            rows=rows,
            moving=sum(bool(row.new_rooms) for row in rows),
            summary=list(_summary_sentences(pending_correction, rows, translate)),
            has_effect=_has_effect(pending_correction),
            conflicts=previews.conflict_rows(request),
            may_undo=may_undo,
        )

    async def confirm_correction(request: Request) -> Response:
        pending_correction = require_pending_correction(request)
        form = await read_form(request)
        url = request.url.path
        reason = clean_text(str(form.get("motivo", "")))
        if pending_correction.result_seq is not None:
            return _redirect_to_result(pending_correction, url)
        if not pending_correction.is_sent and is_reopening_outdated(follower.history, pending_correction.command):
            return await previews.preview_again(pending_correction, url)
        if pending_correction.origin.panel_url:
            reason = reason or pending_correction.command.reason
        if find_name_error(reason):
            return RedirectResponse(f"{url}?mal=motivo", 303)
        pending_correction.command = pending_correction.command._replace(reason=reason)
        command = _apply_form_choices(pending_correction, form)
        origin = pending_correction.origin
        action = PageAction(
            request, f"corrected a term: {origin.kind}", term=command.term, subject=origin.subject, reason=reason
        )
        message = correction_request(command)
        pending_correction.is_sent = True
        answer = await action.send(sender, message, principal(command.actor))
        if isinstance(answer, TermChangeReply):
            pending_correction.command = command
            pending_correction.result_seq = answer.receipt.seq if answer.receipt else 0
            if (
                pending_correction.result_seq <= follower.history.seq
            ):  # otherwise the preview stays, which was applied exactly
                pending_correction.sections = applied_effects(
                    follower.history, command, pending_correction.result_seq, today()
                )
            return _redirect_to_result(pending_correction, url)
        assert answer is None or isinstance(answer, Res), "only a CIE is answered with CER"
        pending_correction.is_sent = answer is None
        if answer is not None and answer.code == OVERTAKEN:
            return await previews.preview_again(pending_correction, url)
        # A room that the user chose on this page may be taken, and then another choice can still succeed.
        is_as_previewed = command == pending_correction.command
        if answer is not None and answer.code == NOT_FREE and is_as_previewed:
            if origin.kind in (CLOSE, REOPEN):
                return await previews.preview_again(pending_correction, url)
            pending_correction.is_outdated = True
        return redirect_with_refusal(url, answer, translations_for(request))

    async def redirect_to_preview(
        request: Request, origin: CorrectionOrigin, command: CorrectPlacements, replan: Planner | None = None
    ) -> Response:
        command = command._replace(read_seq=follower.history.seq)
        result = await previews.preview(origin, command, replan)
        translate = translations_for(request)
        if not isinstance(result, Res):
            return result
        return _render_refusal_page(
            request, origin, refusal_in_words(result, translate), blocking=blocking_request(result)
        )

    async def preview_undo(request: Request) -> Response:
        seq = request.path_params["seq"]
        translate = translations_for(request)
        person = signed_in_user(request)
        if release_step_at(follower.history, seq) is not None:
            return RedirectResponse(release_undo_url(seq), 303)
        event = follower.log.event(seq) if 0 < seq <= follower.history.seq else None
        if event is None or event.type != Corrected.__name__:
            raise HTTPException(404, translate("preview.no_correction", seq=str(seq)))
        if principal_for_undo(person, follower.history, seq) is None:
            raise HTTPException(403)
        origin = CorrectionOrigin(UNDO, f"{seq} ({event.body['reason']})", f"/registro?evento={seq}")
        reason = translate("preview.reasons.undo", seq=str(seq))
        if (panel_url := request.query_params.get("volver", "")).startswith((f"{MEETING_PATH}?", "/solicitudes/")):
            names = ", ".join(effect.name for effect in effects_of_event(follower.history, seq))
            origin = CorrectionOrigin(UNDO_MEETING, names or origin.subject, panel_url, panel_url, panel_url)
            reason = translate(f"preview.reasons.{UNDO_MEETING}")
        now = None if request.query_params.get(WHOLE_TERM_FIELD) else current_moment()
        whole_term_url = url_with_query(request.url.path, {"volver": origin.panel_url, WHOLE_TERM_FIELD: "1"})
        if not is_made_by(follower.history, seq, person.attribution):
            author = actor_in_words(follower.history, seq, event.actor, translate)
            origin = origin._replace(notes=(translate("preview.undo_of_other", person=author),))
        if now is not None and (kept := meetings_ended_since(follower.history, seq, now)):
            note = translate("preview.undo_keeps", days=meeting_days_in_words(kept, translate))
            origin = origin._replace(notes=(*origin.notes, note), whole_term_url=whole_term_url)
        reopening = reopening_that_undoes(follower.history, seq, whole_term=now is None)
        if reopening and (result := await step_pages.preview_undo(origin, person.actor, reopening, reason)):
            if isinstance(result, Res):
                return _render_refusal_page(request, origin, refusal_in_words(result, translate))
            return result
        try:
            plan = plan_undo(follower.history, person.actor, seq, Attempt(reason=reason), now)
        except MeetingsEnded:
            origin = origin._replace(whole_term_url=whole_term_url)
            return _render_refusal_page(request, origin, translate("preview.undo_ended"))
        except PartOfBooking:
            return _render_refusal_page(request, origin, translate("preview.undo_part_of_booking"))
        except UndoRefused as refusal:
            later_event = follower.log.event(refusal.conflict or seq)
            assert later_event is not None, "the conflict is an event of the same history"
            conflict = event_in_words(later_event, follower.history, translate, person.reader)
            problem = translate(
                "preview.undo_conflict", seq=str(later_event.seq), event=replace_year_names(conflict, translate)
            )
            return _render_refusal_page(request, origin, problem, later_event.seq)
        origin = origin._replace(notes=(*origin.notes, *(note.text(translate) for note in plan.notes)))
        return await redirect_to_preview(request, origin, plan.command)

    async def preview_room_search(request: Request) -> Response:
        booking = require_booking_from_url(request, follower)
        translate = translations_for(request)
        number = booking.number
        if (actor := principal_for_release(signed_in_user(request), booking)) is None:
            raise HTTPException(403)
        origin = CorrectionOrigin(FIND_ROOM, booking.full_name, f"/solicitudes/{number}")
        shortages = PlacementQuery(follower.history, booking.term.name).shortages()
        if not booking.to_state().unseated_during(ALWAYS) and all(each.section.request != number for each in shortages):
            return _render_refusal_page(request, origin, translate("preview.lacks_none", section=booking.name))
        base = CorrectPlacements(str(uuid4()), booking.term.name, str(actor), translate("preview.reasons.find_room"))
        base = CorrectionScope.from_now().apply_to_command(base, booking.calendar)
        room_id = request.query_params.get("destino", "")
        plan = partial(plan_room_search, follower.history, base, number, current_moment(), room_id)
        return await redirect_to_preview(request, origin, plan(), plan)

    return [
        PageRoute(PATH + "/{key}", show_preview, Access.FACULTIES),
        PageRoute(PATH + "/{key}", confirm_correction, Access.FACULTIES, methods=["POST"]),
        PageRoute("/registro/{seq:int}/deshacer", preview_undo, Access.FACULTIES),
        PageRoute("/solicitudes/{number:int}/aula", preview_room_search, Access.FACULTIES),
    ]


def _redirect_to_result(applied: PendingCorrection, preview_url: str) -> Response:
    if (number := applied.origin.makes_room_for) is None or not applied.result_seq:
        return RedirectResponse(preview_url, 303)
    return RedirectResponse(url_with_query(request_url(number), {"traslado": str(applied.result_seq)}), 303)


def _render_meeting_preview(
    request: Request, pending_correction: PendingCorrection, previews: CorrectionPreviews, *, may_undo: bool
) -> Response:
    """Show a correction that started from a booking's page. For one or two bookings, sentences replace tables."""
    origin = pending_correction.origin
    effects = pending_correction.sections
    translate = translations_for(request)
    removed = {meeting for effect in effects for _, when in effect.removed for meeting in when.occurrences()}
    day = parse_date_or_none(QueryParams(urlsplit(origin.panel_url).query).get("fecha", ""))
    seq = pending_correction.result_seq
    return render_template(
        request,
        "rooms/meeting_preview.html",
        warnings=previews.warnings(pending_correction, translate),
        reason_readers=previews.reason_readers(pending_correction),
        has_headcount=any(booking.headcount for booking, _ in previews.changed_bookings(pending_correction)),
        pending=pending_correction,
        kind=origin.kind,
        title=translate(f"preview.titles.{origin.kind}", subject=origin.subject, count=len(removed)),
        sentences=[(effect.name, sentence) for effect in effects for sentence in effect_sentences(effect, translate)],
        is_over_capacity=any(effect.over_capacity for effect in effects),
        removed_count=len(removed),
        conflicts=previews.conflict_rows(request),
        undo_url=undo_url(seq, origin.previous_panel_url) if seq and may_undo else "",
        day_url=day_url(pending_correction.command.term, day) if day else "",
    )


def _render_refusal_page(
    request: Request, origin: CorrectionOrigin, problem: str, conflict: int | None = None, blocking: int | None = None
) -> Response:
    title = translations_for(request)(f"preview.titles.{origin.kind}", subject=origin.subject)
    return render_template(
        request,
        "rooms/no_preview.html",
        409,
        title=title,
        problem=problem,
        origin=origin,
        conflict=conflict,
        blocking=blocking,
    )


def _has_chosen_times(command: CorrectPlacements) -> bool:
    return command.at is not None or bool(command.first or command.last)


def _title_with_dates(pending_correction: PendingCorrection, translate: Translations) -> str:
    """Return the heading. That of a closure, or of a correction for chosen times, names the affected days."""
    origin = pending_correction.origin
    command = pending_correction.command
    title = translate(f"preview.titles.{origin.kind}", subject=origin.subject)
    if origin.kind != CLOSE and not _has_chosen_times(command):
        return title
    calendar = pending_correction.calendar
    return append_date_limits(title, DatedTimes(correction_times(command, calendar), (), calendar), translate)


def _scope_note(command: CorrectPlacements, translate: Translations) -> str:
    if _has_chosen_times(command):
        return translate("preview.limited")
    if command.since:
        return translate("correct.from_today", day=date_in_words(parse_date(command.since), translate))
    return translate("preview.whole_term")


def _apply_form_choices(pending_correction: PendingCorrection, form: FormData) -> CorrectPlacements:
    """Return the previewed correction with the user's choices: whether sections return, and alternative rooms."""
    if pending_correction.origin.kind == REOPEN and not form.get("vuelven"):
        return pending_correction.command._replace(changes=())
    return with_chosen_rooms(pending_correction, form)


def _has_effect(pending_correction: PendingCorrection) -> bool:
    command = pending_correction.command
    is_amended = any(not section.is_empty for section in pending_correction.sections)
    has_rooms = command.changes or command.concerns_closures
    return bool(has_rooms or is_amended or any(pending_correction.alternatives.values()))


def _summary_sentences(
    pending_correction: PendingCorrection, rows: Sequence[AffectedSectionRow], translate: Translations
) -> Iterator[Markup]:
    """Yield the sentences below the title."""
    if pending_correction.result_seq == 0:
        yield translate.translate_html("preview.unchanged")
        return
    kind = pending_correction.origin.kind
    is_done = pending_correction.result_seq is not None
    if is_done:
        yield translate.translate_html("preview.applied")
    yield from outcome_sentences(kind, rows, pending_correction.sections, translate, is_done=is_done)
    if not (is_done or pending_correction.is_sent):
        yield translate.translate_html("preview.not_yet")
