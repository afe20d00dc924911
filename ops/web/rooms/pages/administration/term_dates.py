"""/periodos/fechas: set the first and last day of a term, edit its breaks, and choose the time zone."""

from collections.abc import Mapping, Sequence
from functools import partial
from typing import Final
from uuid import uuid4

from starlette.concurrency import run_in_threadpool
from starlette.datastructures import FormData
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from nodes.config.cluster import ClusterConfig
from nodes.rooms.wire.messages import DatesRequest, DirectoryRequest, Res
from ops.config.time_zone import current_moment, is_zone_unknown, today
from ops.services.errors import InvalidInput
from ops.services.plans import CommandPlan
from ops.services.terms.between_terms import plan_years_for_gaps
from ops.services.terms.date_changes import dates_command, plan_dates
from ops.services.terms.date_preview import DatePreview, count_classes, has_bookings, preview_dates
from ops.services.terms.name_conflicts import TwoRoomNames, check_term_dates, room_name_warnings
from ops.services.terms.term_warnings import covered_booking_warnings, term_warnings
from ops.services.terms.time_zone import list_zone_names, plan_time_zone
from ops.text.breaks import break_dates_in_words, describe_exchange_changes
from ops.text.dates import date_in_words, date_range_in_words
from ops.text.effects import schedule_changes_in_words
from ops.text.refusals import translate_refusal
from ops.text.translations import Translations
from ops.web.actions.commands import CommandSender
from ops.web.actions.dry_runs import dry_run_in_child
from ops.web.actions.page_action import PageAction
from ops.web.actions.year_steps import send_year_steps
from ops.web.form_edits import FormEdit
from ops.web.forms import read_form
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.pages.administration.drafts import start_as_draft
from ops.web.rooms.pages.administration.first_steps import first_steps
from ops.web.rooms.pages.administration.overlapping_terms import add_rooms_to_years
from ops.web.routes import Access, PageRoute
from ops.web.server import render_page_in_worker, render_template, translations_for
from ops.web.sessions import current_user, signed_in_user
from ops.web.views.dates_form import date_change_from_form, find_edited_break, read_dates_edit
from ops.web.views.links import BETWEEN_TERMS_PATH, BOOKING_PATH, url_with_query
from ops.web.views.localization import blocking_request, is_outage, refusal_in_words
from ops.web.views.room_map import RoomMapBuilder
from projections.rooms.commands import ACCEPTED, Result
from projections.rooms.decisions.expected_values import dates_digest, zone_digest
from projections.rooms.decisions.term_dates import changed_calendar
from projections.rooms.domain.effects import BookingEffect
from projections.rooms.domain.term_calendar import Break, InvalidCalendar, InvalidDates, TermCalendar
from projections.rooms.events import TermDated
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.effects import effects_of_event
from projections.rooms.queries.years import is_year

PATH: Final = "/periodos/fechas"
YEAR_NOT_UPDATED: Final = "faltan_aulas"
"""A query parameter that reports that a term's rooms could not be added to a year."""
GAP_NOT_OPENED: Final = "sin_abrir"
"""A query parameter that reports that the year for a new gap could not be opened."""


def build_routes(
    config: ClusterConfig, follower: LogFollower, map_builder: RoomMapBuilder, sender: CommandSender
) -> Sequence[PageRoute]:
    """Return the routes of the page that edits a term's dates."""

    async def show_dates_form(
        request: Request,
        error: str | None = None,
        form_values: FormData | None = None,
        blocking: int | None = None,
        errors: Mapping[str, str] | None = None,
    ) -> Response:
        term = require_term(request, map_builder)
        translate = translations_for(request)
        calendar = map_builder.calendar(term)
        breaks = [(each, break_dates_in_words(each, translate)) for each in (calendar.breaks if calendar else ())]
        edited_break = find_edited_break(calendar, str((form_values or request.query_params).get("receso", "")))
        seq = _seq_of_date_change(follower.history, request.query_params.get("evento", ""))
        effects = effects_of_event(follower.history, seq) if seq else []
        if is_year(follower.history, term):
            return RedirectResponse(BETWEEN_TERMS_PATH, 303)
        warnings = list(term_warnings(follower.history, term, translate))
        warnings += room_name_warnings(follower.history, translate, term)
        if seq and term in follower.history.terms:
            warnings += covered_booking_warnings(follower.history, term, seq, today(), translate)
        if YEAR_NOT_UPDATED in request.query_params:
            warnings.append(translate("room_names.year_not_updated", term=term))
        if GAP_NOT_OPENED in request.query_params:
            warnings.append(translate("between_terms.gap_not_opened"))
        edit = read_dates_edit(form_values or FormData(), calendar, edited_break)
        # The form is shown with the current values, so this is the last chance to report a conflict.
        errors = {**(errors or {}), **edit.conflict_errors(translate)}
        return render_template(
            request,
            "rooms/term_dates.html",
            400 if error or errors else 200,
            term=term,
            calendar=calendar,
            breaks=breaks,
            edited_break=edited_break,
            error=error,
            blocking=blocking,
            edit=edit,
            errors=errors,
            zone_names=list_zone_names(),
            typed=form_values or {},
            is_saved="hecho" in request.query_params and not error,
            effects=_describe_effects(effects, translate),
            class_count=count_classes(effects),
            warnings=warnings,
            steps=first_steps(current_user(request), follower.history, map_builder, term),
            action=url_with_query(PATH, {"periodo": term, "volver": _booking_url(request)}),
        )

    def show_preview(request: Request, term: str, calendar: TermCalendar, form: FormData) -> Response:
        preview = preview_dates(follower.history, term, calendar, current_moment())
        old_calendar = map_builder.calendar(term)
        kind, changed_break = _find_changed_break(old_calendar, calendar)
        translate = translations_for(request)
        return render_template(
            request,
            "rooms/date_preview.html",
            term=term,
            kind=kind,
            changed_break=changed_break,
            calendar=calendar,
            old_calendar=old_calendar,
            exchanges=list(describe_exchange_changes(old_calendar, calendar, translate)) if old_calendar else [],
            date_range=partial(date_range_in_words, translate=translate),
            date_name=partial(date_in_words, translate=translate, weekday=True),
            effects=_describe_effects(preview.effects, translate),
            class_count=count_classes(preview.effects),
            preview=preview,
            notification_key=_notification_key(config, follower.history.is_published(term), preview),
            fields={name: value for name, value in form.items() if name != "revisar"},
            action=url_with_query(PATH, {"periodo": term, "volver": _booking_url(request)}),
        )

    async def preview_change(
        request: Request, plan: CommandPlan[DatesRequest], calendar: TermCalendar, form: FormData
    ) -> Response:
        """Show what a change would do, or the form with the reason why it would be refused."""
        command = dates_command(plan.command, str(plan.role))
        result = await run_in_threadpool(dry_run_in_child, config, command, follower.history.head)
        if result is not None and (refusal := result.refusal) is not None:
            reason = _describe_refusal(refusal, translations_for(request))
            return await show_dates_form(request, reason, form, blocking_request(refusal))
        render = partial(show_preview, term=command.term, calendar=calendar, form=form)
        return await render_page_in_worker(render)(request)

    async def save_dates(request: Request) -> Response:
        term = require_term(request, map_builder)
        form = await read_form(request)
        if "edita" in form:
            return await show_dates_form(request, form_values=form)
        translate = translations_for(request)
        old_calendar = map_builder.calendar(term)
        old_zone = follower.history.directory.time_zone
        edit = read_dates_edit(form, old_calendar, find_edited_break(old_calendar, str(form.get("receso", ""))))
        if "zona" in form and ("solo_zona" in form or "desde" not in form):
            return await save_zone(request, term, form, edit, old_zone)
        if edit.conflicts:
            return await show_dates_form(request, translate("refused.NOT_CHANGED"), form)
        try:
            change = date_change_from_form(form, edit, old_calendar)
        except InvalidDates as error:
            return await show_dates_form(request, _describe_date_error(error, translate), form)
        if is_zone_unknown() and change.zone is None:
            return await show_dates_form(request, form_values=form, errors={"zona": translate("time_zone.required")})
        action = PageAction(request, "set term dates", term=term)
        is_new_term = term not in follower.history.terms
        try:
            plan = plan_dates(action.person.actor, term, change)
        except InvalidInput as error:
            return await show_dates_form(request, form_values=form, errors={"zona": error.text(translate)})
        query = {"periodo": term, "volver": _booking_url(request), "zona": "1" if change.zone else ""}
        if is_year(follower.history, term):  # with other dates, it would no longer be a year
            raise HTTPException(400, translate("between_terms.fixed_dates"))
        try:  # The servers check this too, but explain it only in English.
            calendar = changed_calendar(map_builder.calendar(term), dates_command(plan.command))
            check_term_dates(follower.history, config, term, calendar)
        except InvalidDates as error:
            return await show_dates_form(request, _describe_date_error(error, translate), form)
        except TwoRoomNames as error:
            return await show_dates_form(request, error.text(translate), form)
        if "revisar" in form and calendar != map_builder.calendar(term) and has_bookings(follower.history, term):
            return await preview_change(request, plan, calendar, form)
        # Until a term is open, its dates are those of the configuration, which the primary's state lacks.
        expected = dates_digest(None if is_new_term else old_calendar, old_zone, dates_command(plan.command))
        answer = await action.send(sender, plan.command._replace(expected=expected), plan.role)
        if answer is None:
            return await show_dates_form(request, translate("terms.unknown"), form)
        if isinstance(answer, Res):
            return await show_dates_form(request, _describe_refusal(answer, translate), form, blocking_request(answer))
        catalog = map_builder.catalog(term)
        if is_new_term and (failure := await start_as_draft(request, sender, follower.history, term, catalog)):
            return failure
        query |= {"evento": str(answer.receipt.seq) if answer.receipt else "", "hecho": "1"}
        if not await add_rooms_to_years(request, sender, follower.history, term):
            return RedirectResponse(url_with_query(PATH, query | {YEAR_NOT_UPDATED: "1"}), 303)
        if not await open_years_for_gaps(request):
            return RedirectResponse(url_with_query(PATH, query | {GAP_NOT_OPENED: "1"}), 303)
        return RedirectResponse(_booking_url(request) or url_with_query(PATH, query), 303)

    async def open_years_for_gaps(request: Request) -> bool:
        """Return whether the gaps are as open as an operator has asked."""
        try:
            steps = plan_years_for_gaps(follower.history, config, signed_in_user(request).actor, today())
        except InvalidInput:  # saving the rules between terms names the cause
            return False
        return await send_year_steps(request, sender, "opened a year", steps) is None

    async def save_zone(request: Request, term: str, form: FormData, edit: FormEdit, old_zone: str | None) -> Response:
        """Save only the time zone."""
        translate = translations_for(request)
        if "zona" in edit.conflicts:
            return await show_dates_form(request, form_values=form)
        try:
            plan = plan_time_zone(signed_in_user(request).actor, edit.values["zona"])
        except InvalidInput as error:
            return await show_dates_form(request, form_values=form, errors={"zona": error.text(translate)})
        action = PageAction(request, "chose the time zone", zone=plan.command.zone)
        answer = await action.send(
            sender, DirectoryRequest(str(uuid4()), plan.command, expected=zone_digest(old_zone)), plan.role
        )
        if answer is None or (isinstance(answer, Res) and answer.status != ACCEPTED):
            problem = translate("terms.unknown") if answer is None else refusal_in_words(answer, translate)
            return await show_dates_form(request, form_values=form, errors={"zona": problem})
        query = {"periodo": term, "volver": _booking_url(request), "zona": "1"}
        return RedirectResponse(url_with_query(PATH, query), 303)

    return [
        PageRoute(PATH, show_dates_form, Access.OPERATORS),
        PageRoute(PATH, save_dates, Access.OPERATORS, methods=["POST"]),
    ]


def require_term(request: Request, map_builder: RoomMapBuilder) -> str:
    """Return the term in the query string. Raises a 404 unless it exists."""
    default = map_builder.default_term if request.method == "POST" else map_builder.preselected_term
    term = request.query_params.get("periodo", default)
    if not map_builder.has_term(term):
        raise HTTPException(404, translations_for(request)("rooms.no_term", term=term))
    return term


def _notification_key(config: ClusterConfig, is_published: bool, preview: DatePreview) -> str:
    """Return the key of the sentence that says whether lecturers get mail about new dates."""
    if not is_published:
        return "term_dates.preview.draft"
    if config.mail is None:
        return "term_dates.preview.no_mail"
    return "term_dates.preview.notified" if preview.has_accounts else "term_dates.preview.no_accounts"


def _booking_url(request: Request) -> str:
    """Return the URL of the booking form that asked for the dates, or "" if the user came from elsewhere."""
    url = request.query_params.get("volver", "")
    return url if url.startswith(f"{BOOKING_PATH}?") else ""


def _seq_of_date_change(history: RequestHistory, seq_text: str) -> int:
    """Return the event that the URL names if it changed a term's dates, or else 0."""
    seq = int(seq_text) if seq_text.isdecimal() and len(seq_text) <= len(str(history.seq)) else 0
    note = history.event_summary(seq) if 0 < seq <= history.seq else None
    return seq if note is not None and note.type == TermDated.__name__ else 0


def _describe_effects(effects: Sequence[BookingEffect], translate: Translations) -> list[tuple[str, list[str]]]:
    return [(effect.name, list(schedule_changes_in_words(effect, translate))) for effect in effects]


def _describe_refusal(refusal: Res | Result, translate: Translations) -> str:
    if is_outage(refusal):
        return refusal_in_words(refusal, translate)
    text = translate_refusal(refusal.reason, translate) or translate.table("refused").get(refusal.code or "")
    return text or translate("refused.other", code=refusal.code or refusal.status)


def _find_changed_break(old: TermCalendar | None, new: TermCalendar) -> tuple[str, Break | None]:
    """Return the kind of a change, as a key in `term_dates.preview.titles`, and the break that it concerns."""
    old_breaks = set(old.breaks if old else ())
    added_breaks = set(new.breaks) - old_breaks
    removed_breaks = old_breaks - set(new.breaks)
    if added_breaks:
        return "exchange" if removed_breaks else "add", added_breaks.pop()
    if removed_breaks:
        return "remove", removed_breaks.pop()
    return "save", None


def _describe_date_error(error: InvalidDates, translate: Translations) -> str:
    if isinstance(error, InvalidCalendar):
        return translate(f"term_dates.invalid.{error.code}", **error.values)
    return translate("term_dates.invalid.date")
