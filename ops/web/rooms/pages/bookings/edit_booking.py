"""/solicitudes/N/cambiar and /solicitudes/N/horas: edit a booking's name, details, accounts, needs and times."""

from collections.abc import Mapping
from typing import Any, Final

from starlette.datastructures import FormData
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from es.name_validation import TEXT_CHARS_MAX, clean_text
from nodes.rooms.wire.messages import Res
from ops.lists.tables.cells import split_labels
from ops.services.bookings.attempts import Attempt
from ops.services.bookings.change import BookingChange, plan_change
from ops.services.bookings.fields import BookingFields
from ops.services.errors import InvalidInput, input_error_in_words
from ops.text.dates import requested_times_in_words
from ops.text.meeting_times import hours_in_words
from ops.text.refusals import held_room_in_words
from ops.text.translations import Translations
from ops.web.actions.commands import may_amend_request, parse_displayed_seq
from ops.web.actions.unconfirmed_corrections import AMEND, CorrectionOrigin, CorrectionPreviews
from ops.web.form_edits import FormEdit, compare_values
from ops.web.forms import read_form
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.pages.bookings.instructors import ACCOUNTS, parse_accounts_field
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from ops.web.sessions import current_user, signed_in_user
from ops.web.views.booking_form import form_values_of_continuation
from ops.web.views.date_fields import InvalidField
from ops.web.views.default_scope import days_from_form, scope_template_context
from ops.web.views.links import BOOKING_PATH, MEETING_PATH, request_url, url_with_query
from ops.web.views.localization import blocking_request, refusal_in_words
from ops.web.views.selected_meeting import (
    LATER,
    SCOPE_FIELD,
    SelectedMeeting,
    booking_editor_for,
    require_booking_from_url,
    selected_meeting,
)
from ops.web.views.time_input import parse_times_input
from projections.rooms.commands import NOT_FREE, CorrectPlacements
from projections.rooms.decisions.blocking_requests import HeldRoom
from projections.rooms.domain.catalog import SEATS_MAX
from projections.rooms.domain.effects import BookingState
from projections.rooms.domain.meeting_times import is_weekly
from projections.rooms.domain.origin import short_digest
from projections.rooms.domain.requirements import CLASS_LINK_DETAILS, display_name, section_name
from projections.rooms.queries.effects import booking_of

NAME, TITLE, ENROLLMENT, FEATURES, TIMES = "nombre", "titulo", "inscritos", "necesita", "cuando"
_USUAL_DETAILS: Final = {TITLE: "title", "docente": "instructor", "contacto": "contact"}
_VALUE_CHARS_MAX: Final = 10_000


def build_routes(follower: LogFollower, previews: CorrectionPreviews) -> list[PageRoute]:
    """Return the routes of the form. A GET with values leads straight to the preview, for links that give advice."""
    history = follower.history

    async def edit_booking(request: Request) -> Response:
        is_posted = request.method == "POST"
        translate = translations_for(request)
        form = await read_form(request) if is_posted else FormData([*request.query_params.multi_items()])
        booking = require_booking_from_url(request, follower)
        if not may_amend_request(current_user(request), booking):
            raise HTTPException(403)
        editor = booking_editor_for(request, follower, booking)
        url = request_url(booking.number)
        seq = history.seq
        state = editor.booking
        current = _form_values(editor.booking, translate)
        shown_seq = max(parse_displayed_seq(form, follower), booking.number)
        shown = _form_values(booking_of(history, booking.number, shown_seq), translate)
        edit = _read_booking_edit(form, shown, current)
        edited = dict(edit.changes)
        # The booking form has one field for both.
        is_named_by_title = current[NAME] == current[TITLE]

        def render_form(errors: Mapping[str, str], problem: str = "", blocking: int | None = None) -> Response:
            continuation = form_values_of_continuation(booking)
            return render_template(
                request,
                "rooms/edit_booking.html",
                400 if errors or problem else 200,
                booking=booking,
                values=edit.values,
                details=_detail_fields(state),
                is_named_by_title=is_named_by_title,
                errors=errors,
                problem=problem,
                blocking=blocking,
                seq=seq,
                # Times from an offer's link are shown in the text field, with their error.
                times_url="" if TIMES in edited else _time_form_url(selected_meeting(request, follower, booking)),
                continuation_url=url_with_query(BOOKING_PATH, continuation) if continuation else "",
                is_for_dates=state.calendar is not None and not is_weekly(state.requirements.times),
                **scope_template_context(form, state.calendar, translate, state.requirements),
            )

        if not edited:
            return RedirectResponse(url, 303) if is_posted else render_form({})
        if edit.conflicts:
            return render_form(edit.conflict_errors(translate))
        new_name = {NAME: edited[TITLE]} if is_named_by_title and edited.get(TITLE) else {}
        try:
            values = _parse_amendment_values(state, new_name | edited, translate)
            if values.get("hours") == state.requirements.hours:
                if _is_single_date(state):  # the form showed the date, so weekly hours ask for a repetition
                    raise editor.error("single_date")
                del values["hours"]
            if not values:
                return RedirectResponse(url, 303)
            change = BookingChange(fields=BookingFields(**values), days=days_from_form(form))

            def plan() -> CorrectPlacements:
                return plan_change(history, signed_in_user(request).actor, editor.key, change, Attempt()).command

            command = plan()
            editor.requirements_after(command)  # unlike the servers' refusals, the editor's are translated
        except InvalidField as error:
            return render_form({error.name: error.message})
        except InvalidInput as error:
            return render_form({}, input_error_in_words(error, translate))
        if TIMES in edited:
            reason = "times"
        elif ENROLLMENT in edited:
            reason = "enrollment"
        else:
            reason = "details"
        origin = CorrectionOrigin(AMEND, booking.full_name, f"{url}/cambiar", url, url)
        result = await previews.preview(origin, command._replace(reason=translate(f"preview.reasons.{reason}")), plan)
        if not isinstance(result, Res):
            return result
        if result.code == NOT_FREE and TIMES in edited:
            held_room = HeldRoom.from_reason(result.reason)
            problem = "" if held_room is None else held_room_in_words(held_room, translate)
            return render_form({TIMES: translate("amend.no_room")}, problem, held_room.request if held_room else None)
        return render_form({}, refusal_in_words(result, translate), blocking_request(result))

    return [
        PageRoute(f"/solicitudes/{{number:int}}/{name}", edit_booking, Access.FACULTIES, methods=["GET", "POST"])
        for name in ("cambiar", "horas")
    ]


def _time_form_url(selected: SelectedMeeting | None) -> str:
    """Return the URL of the form that changes the time from the next meeting on, or "" if there is no such meeting."""
    if selected is None or selected.meeting is None:
        return ""
    scope = LATER if selected.editor.meetings[-1] != selected.meeting else ""
    return url_with_query(f"{MEETING_PATH}/horario", selected.query_parameters | {SCOPE_FIELD: scope})


def _detail_fields(booking: BookingState) -> dict[str, str]:
    """Return the name of each detail that the form offers, by field."""
    omitted = *_USUAL_DETAILS.values(), *CLASS_LINK_DETAILS
    others = (name for name, _ in booking.requirements.details if name not in omitted)
    return _USUAL_DETAILS | {f"detalle-{short_digest(name)}": name for name in others}


def _is_single_date(booking: BookingState) -> bool:
    return bool(booking.requirements.weeks) and len(booking.dated_times(booking.meetings).occurrences()) == 1


def _form_values(booking: BookingState, translate: Translations) -> dict[str, str]:
    requirements = booking.requirements
    details = dict(booking.requirements.details)
    times = hours_in_words(requirements.hours, translate)
    if _is_single_date(booking):
        times = requested_times_in_words(requirements.times, booking.calendar, translate)
    return {
        NAME: display_name(booking.program, requirements),
        ENROLLMENT: str(requirements.seats or ""),
        FEATURES: ", ".join(requirements.needs),
        TIMES: times,
        ACCOUNTS: ", ".join(requirements.accounts),
        **{field: details.get(name, "") for field, name in _detail_fields(booking).items()},
    }


def _read_booking_edit(form: FormData, shown: Mapping[str, str], current: Mapping[str, str]) -> FormEdit:
    """Return the fields that the user changed, except those that already have their new value."""
    submitted = {}
    for name in current.keys() & form.keys():
        text = clean_text(str(form[name])[:_VALUE_CHARS_MAX])
        is_required = name in (ENROLLMENT, TIMES)
        if (text or not is_required) and text != clean_text(current[name]):
            submitted[name] = text
    edit = compare_values(dict.fromkeys(current, "") | dict(shown), submitted, current)
    # A link that repeats the enrollment asks for a room of that size. Only the form sends `visto`.
    if "visto" not in form and current[ENROLLMENT] and form.get(ENROLLMENT) == current[ENROLLMENT]:
        return edit._replace(changes={**edit.changes, ENROLLMENT: current[ENROLLMENT]})
    return edit


def _parse_amendment_values(
    booking: BookingState, edited: Mapping[str, str], translate: Translations
) -> dict[str, Any]:
    """Parse the edited fields to arguments of `BookingFields`. Raises InvalidField."""
    values: dict[str, Any] = {}
    detail_fields = _detail_fields(booking)
    for field in (*detail_fields, NAME):
        if len(edited.get(field, "")) > TEXT_CHARS_MAX:
            raise InvalidField(field, translate("amend.too_long", most=TEXT_CHARS_MAX))
    if details := sorted((name, edited[field]) for field, name in detail_fields.items() if field in edited):
        values["details"] = tuple(details)
    if (name := edited.get(NAME)) is not None:
        values["name"] = "" if name == section_name(booking.program, booking.requirements.group) else name
    for field, text in edited.items():
        is_count = field == ENROLLMENT or (detail_fields.get(field) == "headcount" and booking.headcount)
        if is_count and not (text.isdecimal() and len(text) < 9 and 1 <= int(text) <= SEATS_MAX):
            raise InvalidField(field, translate("amend.bad_enrollment", most=SEATS_MAX))
    if ENROLLMENT in edited:
        values["seats"] = int(edited[ENROLLMENT])
    if ACCOUNTS in edited:
        values["accounts"] = parse_accounts_field(edited[ACCOUNTS], translate)
    if FEATURES in edited:
        values["needs"] = tuple(split_labels(edited[FEATURES]))
    times = parse_times_input(edited.get(TIMES, ""), booking.calendar, translate)
    if times.problem:
        raise InvalidField(TIMES, times.problem)
    if times.dates:
        values["dates"] = times.dates
    elif times.hours:
        values["hours"] = times.hours
    return values
