"""/solicitudes/N/cambiar and /solicitudes/N/horas: amend a request's enrollment or meeting times."""

from __future__ import annotations

from collections.abc import Mapping
from uuid import uuid4

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response
from starlette.routing import BaseRoute, Route

from nodes.rooms.wire.schema import Res
from ops.rooms.services.amendments import amendment_command, move_to_dates
from ops.rooms.services.term_dates import calendar_of
from ops.text.dates import requested_in_words
from ops.text.meeting_times import hours_in_words
from ops.text.translations import Translations
from ops.web.forms import form_of
from ops.web.rooms.actions.commands import speaker_for
from ops.web.rooms.actions.unconfirmed_corrections import AMEND, CorrectionOrigin, CorrectionPreviews
from ops.web.rooms.live.log_follower import LogFollower
from ops.web.rooms.pages.requests import PATH
from ops.web.rooms.views.default_scope import WHOLE_TERM_FIELD, form_scope, scope_context
from ops.web.rooms.views.localization import refused_at
from ops.web.rooms.views.time_input import times_typed
from ops.web.server import page, texts_in
from ops.web.sessions import person_of
from projections.rooms.commands import NOT_FREE, Amendment, CorrectPlacements
from projections.rooms.domain.catalog import SEATS_MAX
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requirements import ANY, Requirements
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.queries.effects import current_booking
from projections.rooms.queries.requests import RequestLifecycle

ENROLLMENT, TIMES = "inscritos", "cuando"
"""The form's fields. One that is missing or empty keeps its value."""

FIELDS = ENROLLMENT, TIMES, WHOLE_TERM_FIELD


def routes(follower: LogFollower, previews: CorrectionPreviews) -> list[BaseRoute]:
    """Return the routes of the form that amends a request."""

    def requested_lifecycle(request: Request) -> RequestLifecycle:
        lifecycle = follower.requests.story(request.path_params["number"])
        if lifecycle is None:
            raise HTTPException(404, texts_in(request)("request.none_such", number=request.path_params["number"]))
        if speaker_for(person_of(request), lifecycle) is None:
            raise HTTPException(403)
        return lifecycle

    def calendar_for(lifecycle: RequestLifecycle) -> TermCalendar | None:
        return calendar_of(follower.history, lifecycle.term, {})

    def render_form(
        request: Request, lifecycle: RequestLifecycle, form_values: Mapping[str, str], **errors: str
    ) -> Response:
        requirements, calendar = lifecycle.fit or ANY, calendar_for(lifecycle)
        current = {
            ENROLLMENT: str(requirements.seats or ""),
            TIMES: _editable_times(requirements, calendar, texts_in(request)),
        }
        return page(
            request, "rooms/hours.html", 400 if errors else 200, story=lifecycle, typed=current | dict(form_values),
            errors=errors, has_dates=calendar is not None,
            **scope_context(form_values, calendar, texts_in(request), requirements),
        )  # fmt: skip

    async def preview(request: Request, lifecycle: RequestLifecycle, fields: Mapping[str, object]) -> Response:
        """Redirect to the preview, or show the form again if a value is invalid or no room is free at the new times."""
        requirements, translate = lifecycle.fit or ANY, texts_in(request)
        form_values = {name: text for name in FIELDS if (text := str(fields.get(name, "")).strip()[:500])}
        enrollment, times = (
            form_values.get(ENROLLMENT, ""),
            times_typed(form_values.get(TIMES, ""), calendar_for(lifecycle), translate),
        )
        if enrollment and not (enrollment.isdecimal() and 1 <= int(enrollment) <= SEATS_MAX):
            return render_form(
                request, lifecycle, form_values, inscritos=translate("amend.bad_enrollment", most=SEATS_MAX)
            )
        if times.problem:
            return render_form(request, lifecycle, form_values, cuando=times.problem)
        current = current_booking(follower.history, lifecycle.faculty_id, lifecycle.transaction_id)
        is_rescheduled = times.text not in ("", _editable_times(requirements, calendar_for(lifecycle), translate)) and (
            times.times != requirements.times if times.dates else times.hours != requirements.hours
        )
        if current is None or not (enrollment or is_rescheduled):
            return RedirectResponse(f"{PATH}/{lifecycle.number}", 303)
        booking, scope = current[1], form_scope(form_values)
        amendment = Amendment(lifecycle.faculty_id, lifecycle.transaction_id, int(enrollment) if enrollment else None)
        if is_rescheduled and times.weeks:
            amendment = move_to_dates(booking, amendment, times.dates, scope)
        elif is_rescheduled:
            amendment = amendment._replace(hours=times.hours)
        reason = translate("preview.reasons.times" if is_rescheduled else "preview.reasons.enrollment")
        base = CorrectPlacements(str(uuid4()), lifecycle.term, str(speaker_for(person_of(request), lifecycle)), reason)
        command = amendment_command(base, booking, amendment, scope)
        url = f"{PATH}/{lifecycle.number}/cambiar"
        result = await previews.preview(CorrectionOrigin(AMEND, lifecycle.called, url), command)
        if isinstance(result, Res) and result.code == NOT_FREE:
            return render_form(request, lifecycle, form_values, cuando=translate("amend.no_room"))
        return refused_at(url, result, translate) if isinstance(result, Res) else result

    async def form(request: Request) -> Response:
        """Show the form or, if the URL has an enrollment, its preview: the start page links there for a larger room."""
        lifecycle = requested_lifecycle(request)
        if ENROLLMENT in request.query_params:
            return await preview(request, lifecycle, request.query_params)
        return render_form(request, lifecycle, {})

    async def change(request: Request) -> Response:
        return await preview(request, requested_lifecycle(request), await form_of(request))

    paths = [f"{PATH}/{{number:int}}/{name}" for name in ("cambiar", "horas")]
    return [route for path in paths for route in (Route(path, form), Route(path, change, methods=["POST"]))]


def _editable_times(requirements: Requirements, calendar: TermCalendar | None, translate: Translations) -> str:
    """Format a request's times so that the form can parse them: as a date if it meets once, otherwise as weekly."""
    occurrences = DatedTimes(Times.of(requirements.times), requirements.times, calendar).occurrences()
    if len(occurrences) == 1 and requirements.weeks:
        return requested_in_words(requirements.times, calendar, translate)
    return hours_in_words(requirements.hours, translate)
