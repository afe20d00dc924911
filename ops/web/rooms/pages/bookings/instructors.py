"""/solicitudes/N/docentes: choose who teaches some of a booking's meetings."""

from collections.abc import Mapping
from typing import Final

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from es.name_validation import clean_text
from nodes.rooms.wire.messages import Res
from ops.services.bookings.attempts import Attempt
from ops.services.bookings.change import BookingChange, plan_change
from ops.services.bookings.fields import BookingFields
from ops.services.days import DayRange
from ops.services.errors import InvalidInput, input_error_in_words
from ops.text.instructors import instructors_in_words
from ops.text.meeting_times import hours_in_words
from ops.text.translations import Translations
from ops.web.actions.commands import may_amend_request
from ops.web.actions.unconfirmed_corrections import AMEND, CorrectionOrigin, CorrectionPreviews
from ops.web.actions.uploads import Uploads
from ops.web.forms import read_form
from ops.web.live.log_follower import LogFollower
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from ops.web.sessions import signed_in_user
from ops.web.views.date_fields import InvalidField, parse_date_in_term
from ops.web.views.links import request_url
from ops.web.views.localization import refusal_in_words
from ops.web.views.selected_meeting import LATER, SCOPE_FIELD, require_booking_from_url, selected_meeting
from ops.web.views.time_input import parse_hours_input
from projections.rooms.commands import CorrectPlacements
from projections.rooms.domain.displayed_times import displayed_span
from projections.rooms.domain.instructor_accounts import InvalidAccounts, parse_accounts
from projections.rooms.domain.instructors import instructors_of
from projections.rooms.domain.limits import ACCOUNTS_MAX
from projections.rooms.domain.requested_dates import span_on_date
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.booking import Booking

_FIELDS = ACCOUNTS, FORMER, NAME, FIRST, LAST, HOURS = "cuentas", "sustituye", "docente", "desde", "hasta", "horas"
_VALUE_CHARS_MAX: Final = 10_000


def build_routes(follower: LogFollower, previews: CorrectionPreviews) -> list[PageRoute]:
    # The link back from a preview names its form by a key, because proxies would log addresses in a URL.
    drafts: Uploads[Mapping[str, str]] = Uploads()

    async def assign_instructors(request: Request) -> Response:
        booking = require_booking_from_url(request, follower)
        person = signed_in_user(request)
        if not may_amend_request(person, booking):
            raise HTTPException(403)
        translate = translations_for(request)
        url = request_url(booking.number)
        form: Mapping[str, object]
        if request.method == "POST":
            form = await read_form(request)
        else:
            draft = drafts.get(request.query_params.get("borrador", ""))
            form = draft or _values_for_meeting(request, follower, booking)
        values = {name: clean_text(str(form.get(name, ""))[:_VALUE_CHARS_MAX]) for name in _FIELDS}
        displayed_name = dict(booking.requirements.details).get("instructor", "")

        def render_form(errors: Mapping[str, str], problem: str = "") -> Response:
            return render_template(
                request,
                "rooms/instructors.html",
                400 if errors or problem else 200,
                booking=booking,
                instructors=list(instructors_in_words(booking.requirements, booking.calendar, translate)),
                values=values,
                displayed_name=displayed_name,
                errors=errors,
                problem=problem,
            )

        def plan() -> CorrectPlacements:
            change = _parse_change(values, booking.calendar, translate)
            attempt = Attempt(reason=translate("preview.reasons.instructors"))
            return plan_change(follower.history, person.actor, booking.key, change, attempt).command

        if request.method != "POST":
            return render_form({})
        try:
            command = plan()
        except InvalidField as error:
            return render_form({error.name: error.message})
        except InvalidInput as error:
            return render_form({}, input_error_in_words(error, translate))
        origin = CorrectionOrigin(AMEND, booking.full_name, f"{url}/docentes?borrador={drafts.store(values)}", url, url)
        if displayed_name and not (values[NAME] or values[LAST]):
            origin = origin._replace(notes=(translate("instructors.name_stays", name=displayed_name),))
        result = await previews.preview(origin, command, plan)
        return render_form({}, refusal_in_words(result, translate)) if isinstance(result, Res) else result

    path = "/solicitudes/{number:int}/docentes"
    return [PageRoute(path, assign_instructors, Access.FACULTIES, methods=["GET", "POST"])]


def parse_accounts_field(text: str, translate: Translations) -> tuple[str, ...]:
    """Parse the field `cuentas`. Raises InvalidField."""
    try:
        return parse_accounts(text)
    except InvalidAccounts as error:
        key = "amend.bad_account" if error.value else "amend.too_many_accounts"
        raise InvalidField(ACCOUNTS, translate(key, value=error.value, most=ACCOUNTS_MAX)) from None


def _values_for_meeting(request: Request, follower: LogFollower, booking: Booking) -> dict[str, str]:
    """Return the values that select the meeting that the URL names, if it names one."""
    selected = selected_meeting(request, follower, booking) if "fecha" in request.query_params else None
    if selected is None or selected.meeting is None or booking.calendar is None:
        return {}
    day = selected.meeting.day
    accounts = instructors_of(booking.requirements, selected.meeting, booking.calendar)
    values = {FIRST: str(day), FORMER: accounts[0] if len(accounts) == 1 else ""}
    if request.query_params.get(SCOPE_FIELD) == LATER:
        return values
    values[LAST] = str(day)
    if sum(meeting.day == day for meeting in selected.editor.meetings) > 1:
        span = displayed_span(span_on_date(*selected.meeting, booking.calendar), booking.calendar)
        values[HOURS] = hours_in_words(span[:2], translations_for(request))
    return values


def _parse_change(values: Mapping[str, str], calendar: TermCalendar | None, translate: Translations) -> BookingChange:
    """Raises InvalidField or InvalidInput."""
    fields = BookingFields(accounts=parse_accounts_field(values[ACCOUNTS], translate), assignments=())
    first = parse_date_in_term(FIRST, values[FIRST], calendar, translate) if calendar and values[FIRST] else None
    last = parse_date_in_term(LAST, values[LAST], calendar, translate) if calendar and values[LAST] else None
    times = parse_hours_input(values[HOURS], translate)
    if times.problem:
        raise InvalidField(HOURS, times.problem)
    return BookingChange(
        fields=fields,
        days=DayRange(first, last),
        during=times.hours,
        instead_of=values[FORMER],
        instructor_name=values[NAME] or None,
    )
