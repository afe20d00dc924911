"""/periodos/fechas: set the first and last day of a term, add or remove breaks, and choose the time zone."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Final
from uuid import uuid4

from starlette.datastructures import FormData
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from es.name_validation import clean_text
from nodes.config.cluster import ClusterConfig
from nodes.rooms.wire.messages import DirectoryRequest
from nodes.rooms.wire.schema import Res
from ops.config.time_zone import configured_zone, current_moment, today
from ops.log.logged_settings import logged_settings_from_history
from ops.services.errors import InvalidInput
from ops.services.plans import CommandPlan
from ops.services.terms.break_preview import BreakPreview, count_classes, preview_break
from ops.services.terms.date_changes import DateChange, dates_command, plan_dates
from ops.services.terms.term_warnings import term_warnings
from ops.services.terms.time_zone import list_zone_names, plan_time_zone
from ops.text.dates import date_range_in_words
from ops.text.effects import schedule_changes_in_words
from ops.text.refusals import translate_refusal
from ops.text.translations import Translations
from ops.web.actions.commands import CommandSender
from ops.web.actions.page_action import PageAction
from ops.web.forms import read_form
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.pages.administration.drafts import start_as_draft
from ops.web.rooms.pages.administration.first_steps import first_steps
from ops.web.routes import Access, PageRoute
from ops.web.server import render_page_in_worker, render_template, translations_for
from ops.web.sessions import current_user, signed_in_user
from ops.web.views.links import BOOKING_PATH, url_with_query
from ops.web.views.localization import blocking_request, refusal_in_words
from ops.web.views.room_map import RoomMapBuilder
from projections.rooms.commands import ACCEPTED
from projections.rooms.decisions.term_dates import changed_calendar
from projections.rooms.directory.events import TimeZoneChosen
from projections.rooms.domain.effects import BookingEffect
from projections.rooms.domain.term_calendar import Break, InvalidCalendar, InvalidDates, TermCalendar, parse_break
from projections.rooms.events import TermDated
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.effects import effects_of_event

PATH: Final = "/periodos/fechas"


def build_routes(
    config: ClusterConfig, follower: LogFollower, map_builder: RoomMapBuilder, sender: CommandSender
) -> Sequence[PageRoute]:
    """Return the routes of the page that edits a term's dates."""

    async def show_dates_form(
        request: Request,
        error: str | None = None,
        form_values: FormData | None = None,
        blocking: int | None = None,
        zone_error: str | None = None,
    ) -> Response:
        term = require_term(request, map_builder)
        translate = translations_for(request)
        calendar = map_builder.calendar(term)
        breaks = [
            (term_break, date_range_in_words(term_break.first, term_break.last, translate))
            for term_break in (calendar.breaks if calendar else ())
        ]
        effects = _effects_of_date_change(follower.history, request.query_params.get("evento", ""))
        return render_template(
            request,
            "rooms/term_dates.html",
            400 if error or zone_error else 200,
            term=term,
            calendar=calendar,
            breaks=breaks,
            error=error,
            blocking=blocking,
            zone_error=zone_error,
            zone_names=list_zone_names(),
            saved_zone=configured_zone(),
            typed=form_values or {},
            is_saved="hecho" in request.query_params and not error,
            effects=[(effect.name, list(schedule_changes_in_words(effect, translate))) for effect in effects],
            class_count=count_classes(effects),
            warnings=list(term_warnings(follower.history, term, translate)),
            steps=first_steps(current_user(request), follower.history, map_builder, term),
            action=url_with_query(PATH, {"periodo": term, "volver": _booking_url(request)}),
        )

    def show_break_preview(request: Request, term: str, calendar: TermCalendar, new_break: Break) -> Response:
        preview = preview_break(follower.history, term, calendar, current_moment())
        return render_template(
            request,
            "rooms/break_preview.html",
            term=term,
            new_break=new_break,
            dates=date_range_in_words(new_break.first, new_break.last, translations_for(request)),
            preview=preview,
            notification_key=_notification_key(config, follower.history.is_published(term), preview),
        )

    async def save_dates(request: Request) -> Response:
        term = require_term(request, map_builder)
        form = await read_form(request)
        if "edita" in form:
            return await show_dates_form(request, form_values=form)
        translate = translations_for(request)
        zone = clean_text(str(form.get("zona", "")))
        zone_plan = None
        is_zone_only = "zona" in form and ("solo_zona" in form or "desde" not in form)
        # An unedited zone is not saved again, because someone may have changed it since the form was shown.
        if is_zone_only or zone not in ("", form.get("zona_antes")):
            settings = logged_settings_from_history(follower.history)
            try:
                zone_plan = plan_time_zone(settings, signed_in_user(request).actor, zone)
            except InvalidInput as error:
                return await show_dates_form(request, form_values=form, zone_error=error.text(translate))
        query = {"periodo": term, "volver": _booking_url(request), "zona": "1" if zone_plan else ""}
        if zone_plan and is_zone_only:
            return await save_zone(request, zone_plan, form) or RedirectResponse(url_with_query(PATH, query), 303)
        action = PageAction(request, "set term dates", term=term)
        is_new_term = term not in follower.history.terms
        plan = plan_dates(action.person.actor, term, _date_change_from_form(form))
        try:  # The servers check this too, but explain it only in English.
            calendar = changed_calendar(map_builder.calendar(term), dates_command(plan.command))
        except InvalidDates as error:
            return await show_dates_form(request, _describe_date_error(error, translate), form)
        is_running = not is_new_term and follower.history.terms[term].closed_seq is None and today() in calendar
        if plan.command.pauses and is_running and "revisar" in form:
            new_break = parse_break(plan.command.pauses[0])
            show_preview = partial(show_break_preview, term=term, calendar=calendar, new_break=new_break)
            return await render_page_in_worker(show_preview)(request)
        answer = await action.send(sender, plan.command, plan.role)
        if answer is None:
            return await show_dates_form(request, translate("terms.unknown"), form)
        if isinstance(answer, Res):
            refusal = translate_refusal(answer.reason, translate) or translate.table("refused").get(answer.code or "")
            refusal = refusal or translate("refused.other", code=answer.code or answer.status)
            return await show_dates_form(request, refusal, form, blocking_request(answer))
        catalog = map_builder.catalog(term)
        if is_new_term and (failure := await start_as_draft(request, sender, follower.history, term, catalog)):
            return failure
        if zone_plan and (failure := await save_zone(request, zone_plan, form, translate("time_zone.only_dates"))):
            return failure
        query |= {"evento": str(answer.receipt.seq) if answer.receipt else "", "hecho": "1"}
        return RedirectResponse(_booking_url(request) or url_with_query(PATH, query), 303)

    async def save_zone(
        request: Request, plan: CommandPlan[TimeZoneChosen], form: FormData, note: str = ""
    ) -> Response | None:
        """Save the time zone. If that fails, return the form with the note and the reason."""
        translate = translations_for(request)
        action = PageAction(request, "chose the time zone", zone=plan.command.zone)
        answer = await action.send(sender, DirectoryRequest(str(uuid4()), plan.command), plan.role)
        if answer is None or (isinstance(answer, Res) and answer.status != ACCEPTED):
            problem = translate("terms.unknown") if answer is None else refusal_in_words(answer, translate)
            return await show_dates_form(request, form_values=form, zone_error=f"{note} {problem}".strip())
        return None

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


def _notification_key(config: ClusterConfig, is_published: bool, preview: BreakPreview) -> str:
    """Return the key of the sentence that says whether lecturers get mail about a break."""
    if not is_published:
        return "term_dates.preview.draft"
    if config.mail is None:
        return "term_dates.preview.no_mail"
    return "term_dates.preview.notified" if preview.has_accounts else "term_dates.preview.no_accounts"


def _booking_url(request: Request) -> str:
    """Return the URL of the booking form that asked for the dates, or "" if the user came from elsewhere."""
    url = request.query_params.get("volver", "")
    return url if url.startswith(f"{BOOKING_PATH}?") else ""


def _effects_of_date_change(history: RequestHistory, seq_text: str) -> list[BookingEffect]:
    """Return the effects of the event that the URL names, if it changed a term's dates."""
    seq = int(seq_text) if seq_text.isdecimal() and len(seq_text) <= len(str(history.seq)) else 0
    note = history.event_summary(seq) if 0 < seq <= history.seq else None
    return effects_of_event(history, seq) if note is not None and note.type == TermDated.__name__ else []


def _date_change_from_form(form: FormData) -> DateChange:
    """Read whichever of the page's three forms of dates was posted."""
    form_values = {name: clean_text(str(value)) for name, value in form.items()}
    if "quita" in form_values:
        return DateChange(drops=(form_values["quita"],))
    if "pausa" in form_values:
        first = form_values.get("inicio", "")
        return DateChange(pauses=((first, form_values.get("fin") or first, form_values["pausa"]),))
    return DateChange(first=form_values.get("desde", ""), last=form_values.get("hasta", ""))


def _describe_date_error(error: InvalidDates, translate: Translations) -> str:
    if isinstance(error, InvalidCalendar):
        return translate(f"term_dates.invalid.{error.code}", **error.values)
    return translate("term_dates.invalid.date")
