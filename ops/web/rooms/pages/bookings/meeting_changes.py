"""/reunion/mover, horario, cancelar and restaurar: the steps from a booking's page to a change's preview."""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import partial
from typing import Any, Final, NamedTuple
from urllib.parse import urlencode

from starlette.datastructures import QueryParams
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from nodes.rooms.wire.messages import Res
from ops.services.bookings.attempts import Attempt
from ops.services.bookings.booking_editor import SelectedMeetings
from ops.services.bookings.correction_scope import InvalidCorrection
from ops.services.bookings.meetings import (
    MeetingChoice,
    plan_cancellation,
    plan_move,
    plan_rescheduling,
    plan_restoration,
    plan_swap,
)
from ops.services.bookings.restoration import Restoration
from ops.services.bookings.swaps import find_swaps, require_swap, requirements_for_move
from ops.services.plans import Actor, CommandPlan
from ops.text.dates import date_in_words, meeting_in_words
from ops.text.meeting_times import join_with_and, prevent_line_breaks
from ops.text.translations import Translations
from ops.web.actions.commands import SWAP
from ops.web.actions.unconfirmed_corrections import (
    CANCEL_MEETING,
    MOVE_MEETING,
    RESCHEDULE_MEETING,
    RESTORE_MEETING,
    RESTORE_MEETINGS,
    CorrectionOrigin,
    CorrectionPreviews,
)
from ops.web.live.log_follower import LogFollower
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from ops.web.sessions import signed_in_user
from ops.web.views.booking_form import form_values_of_meeting
from ops.web.views.date_fields import InvalidField, parse_date_in_term, parse_date_or_none, parse_time_range
from ops.web.views.links import BOOKING_PATH, MEETING_PATH, format_time_input, meeting_url, request_url, url_with_query
from ops.web.views.localization import redirect_with_refusal
from ops.web.views.room_choice import suitable_rooms
from ops.web.views.room_map import RoomMapBuilder
from ops.web.views.selected_meeting import (
    LATER,
    SCOPE_FIELD,
    SelectedMeeting,
    booking_editor_for,
    require_booking_from_url,
    selected_meeting,
)
from projections.rooms.commands import CorrectPlacements
from projections.rooms.domain.catalog import LAB, Room
from projections.rooms.domain.meeting_times import DAYS
from projections.rooms.domain.periods import NEVER, Times
from projections.rooms.domain.placements import times_by_overlap_count
from projections.rooms.domain.requirements import ANY, dated_span_text
from projections.rooms.domain.series import dated_span_of
from projections.rooms.domain.term_calendar import Occurrence
from projections.rooms.events import is_operator
from projections.rooms.history.columns import CONFIRMED
from projections.rooms.history.store import RequestHistory
from projections.rooms.policies.departments import preferred_department_rooms
from projections.rooms.queries.availability import Availability


class FreeRoomChoices(NamedTuple):
    """The free rooms that suit a booking, and those that are too small or lack a feature."""

    suitable: Sequence[Room]
    unsuitable: Sequence[Room]

    def without_room(self, room_id: str) -> FreeRoomChoices:
        suitable = [room for room in self.suitable if room.id != room_id]
        unsuitable = [room for room in self.unsuitable if room.id != room_id]
        return FreeRoomChoices(suitable, unsuitable)


Step = Callable[[Request, SelectedMeeting, SelectedMeetings], Awaitable[Response]]

VERSION_FIELD: Final = "version"
WHOLE_BOOKING: Final = "reserva"
"""The scope of the final cancellation."""
_TRANSIENT_FIELDS: Final = "vista", "destino", "intercambio", "rechazo", "detalle"
"""The parameters that are dropped on the way back from a preview to its form."""
_ERROR_FIELDS: Final = {"in_break": "dia", "no_weekday": "dias"}
"""The field at which the form for a new time shows an error of the editor, unless that is the start."""


def build_routes(
    follower: LogFollower, map_builder: RoomMapBuilder, previews: CorrectionPreviews
) -> Sequence[PageRoute]:
    """Return the routes that prepare a change. They change nothing: the preview's page confirms it."""

    def require_changeable_meeting(request: Request, *, restores: bool = False) -> SelectedMeeting:
        booking = require_booking_from_url(request, follower)
        selected = selected_meeting(request, follower, booking)
        if selected is None or not selected.editor.base_command.actor:
            raise HTTPException(403)
        if not (selected.can_restore_meetings if restores else booking.reported_state == CONFIRMED):
            raise HTTPException(403)
        return selected

    def build_step_route(name: str, step: Step) -> PageRoute:
        async def handle_step(request: Request) -> Response:
            selected = require_changeable_meeting(request)
            params = request.query_params
            if name != "mover" and not selected.booking.hours:
                return RedirectResponse(selected.url, 303)
            try:
                selected.editor.require_version(params.get(VERSION_FIELD, ""))
                return await step(request, selected, _meeting_choice(request, selected).select_in(selected.editor))
            except InvalidCorrection as error:
                return _redirect_with_error(request, selected, error)

        return PageRoute(f"{MEETING_PATH}/{name}", handle_step, Access.FACULTIES)

    async def redirect_to_preview(
        request: Request,
        selected: SelectedMeeting,
        kind: str,
        use_case: Callable[[RequestHistory, Actor, MeetingChoice, Attempt], CommandPlan[CorrectPlacements]],
        result_url: str = "",
        subject: str = "",
        read_notes: Callable[[], tuple[str, ...]] | None = None,
    ) -> Response:
        """Redirect to the preview of an edit. Raises InvalidCorrection.

        `result_url` shows the meeting afterwards, and is set if the step has a form.
        """
        translate = translations_for(request)
        back_url = selected.url
        if result_url:
            typed = [item for item in request.query_params.multi_items() if item[0] not in _TRANSIENT_FIELDS]
            back_url = f"{request.url.path}?{QueryParams(typed)}"
        subject = subject or " / ".join(selected.editor.section_names)
        origin = CorrectionOrigin(
            kind, subject, back_url, result_url or selected.url, selected.url, read_notes=read_notes
        )
        actor = signed_in_user(request).actor
        meeting = _meeting_choice(request, selected)

        def plan() -> CorrectPlacements:
            attempt = Attempt(reason=translate(f"preview.reasons.{kind}"))
            return use_case(follower.history, actor, meeting, attempt).command

        result = await previews.preview(origin, plan(), plan)
        return redirect_with_refusal(back_url, result, translate) if isinstance(result, Res) else result

    async def preview_cancellation(
        request: Request, selected: SelectedMeeting, _meetings: SelectedMeetings
    ) -> Response:
        if request.query_params.get(SCOPE_FIELD) == WHOLE_BOOKING:
            return RedirectResponse(f"{request_url(selected.booking.number)}/liberar", 303)
        return await redirect_to_preview(request, selected, CANCEL_MEETING, plan_cancellation)

    async def preview_restoration(request: Request) -> Response:
        selected = require_changeable_meeting(request, restores=True)
        meeting = _meeting_choice(request, selected)
        kind = RESTORE_MEETINGS if meeting.includes_later else RESTORE_MEETING

        def read_notes() -> tuple[str, ...]:
            editor = booking_editor_for(request, follower, selected.booking)
            return _restoration_notes(meeting.restore_in(follower.history, editor), translations_for(request))

        try:
            return await redirect_to_preview(request, selected, kind, plan_restoration, read_notes=read_notes)
        except InvalidCorrection as error:
            return _redirect_with_error(request, selected, error)

    async def move_meeting(request: Request, selected: SelectedMeeting, meetings: SelectedMeetings) -> Response:
        actor = signed_in_user(request).actor
        swaps = find_swaps(follower.history, actor, selected.booking, selected.room_id, meetings.scope.times)
        if key := request.query_params.get("intercambio"):
            room, other, *_ = require_swap(swaps, key)
            names = translations_for(request)("reason.both", some=selected.booking.full_name, others=other.full_name)
            result_url = meeting_url(selected.booking.number, selected.day, selected.start, room.id)
            return await redirect_to_preview(request, selected, SWAP, partial(plan_swap, key=key), result_url, names)
        if destination := request.query_params.get("destino"):
            result_url = meeting_url(selected.booking.number, selected.day, selected.start, destination)
            return await redirect_to_preview(
                request, selected, MOVE_MEETING, partial(plan_move, destination=destination), result_url
            )
        times = meetings.times_in_same_room
        choices = _free_rooms(map_builder.availability(selected.booking.term.name), selected, meetings, times)
        choices = choices.without_room(selected.room_id)
        count = len(selected.editor.booking.dated_times(times).occurrences())
        context = _template_context(request, selected, meetings)
        context["swaps"] = list(swaps)
        return render_template(request, "rooms/move_meeting.html", choices=choices, count=count, **context)

    async def reschedule_meeting(request: Request, selected: SelectedMeeting, meetings: SelectedMeetings) -> Response:
        editor = selected.editor
        params = request.query_params
        translate = translations_for(request)
        values = _time_form_values(meetings, params)

        def render_form(errors: dict[str, str], choices: FreeRoomChoices | None = None) -> Response:
            return render_template(
                request,
                "rooms/reschedule_meeting.html",
                400 if errors else 200,
                values=values,
                separate_url=_separate_booking_url(selected, meetings, values) if errors else "",
                weekdays=DAYS if meetings.includes_later and meetings.weekdays else (),
                errors=errors,
                choices=choices,
                **_template_context(request, selected, meetings),
            )

        if "vista" not in params:
            return render_form({})
        try:
            day = (
                selected.day
                if meetings.includes_later
                else parse_date_in_term("dia", values["dia"], meetings.calendar, translate)
            )
            new_meeting = Occurrence(day, *parse_time_range(values["desde"], values["hasta"], translate))
            weekdays = [index for index, name in enumerate(DAYS) if name in values["dias"]]
            command = meetings.reschedule(new_meeting, weekdays)
        except InvalidField as error:
            return render_form({error.name: error.message})
        except InvalidCorrection as error:
            return render_form({_ERROR_FIELDS.get(error.code, "desde"): _error_sentence(error, translate)})
        added_times = editor.added_times(command)
        destination = ""
        # The servers choose the rooms of a booking that may need several at once, or that no single room can take.
        room_count = len(times_by_overlap_count(placement.times for placement in editor.booking.placements))
        if room_count <= 1 and not selected.booking.headcount:
            choices = _free_rooms(map_builder.availability(selected.booking.term.name), selected, meetings, added_times)
            free_ids = {room.id for room in (*choices.suitable, *choices.unsuitable)}
            if free_ids and selected.room_id not in free_ids:
                if params.get("destino") not in free_ids:
                    return render_form({}, choices)
                destination = params["destino"]
        reschedule = partial(plan_rescheduling, new=new_meeting, weekdays=weekdays, destination=destination)
        first = next(iter(meetings.calendar.occurrences(added_times)), new_meeting)
        result_url = meeting_url(selected.booking.number, first.day, first.start)
        return await redirect_to_preview(request, selected, RESCHEDULE_MEETING, reschedule, result_url)

    steps = (
        build_step_route("cancelar", preview_cancellation),
        build_step_route("mover", move_meeting),
        build_step_route("horario", reschedule_meeting),
    )
    return [*steps, PageRoute(f"{MEETING_PATH}/restaurar", preview_restoration, Access.FACULTIES)]


def _meeting_choice(request: Request, selected: SelectedMeeting) -> MeetingChoice:
    includes_later = request.query_params.get(SCOPE_FIELD) == LATER
    return MeetingChoice(selected.booking.number, selected.day, selected.start, selected.room_id, includes_later)


def _restoration_notes(restoration: Restoration, translate: Translations) -> tuple[str, ...]:
    notes = [note.text(translate) for note in restoration.notes]
    for key, meetings in (("meeting.blocked", restoration.blocked), ("meeting.separate", restoration.separate)):
        if days := list(dict.fromkeys(date_in_words(meeting.day, translate) for meeting in meetings)):
            notes.append(translate(key, count=len(meetings), days=join_with_and(days, translate)))
    return tuple(notes)


def _error_sentence(error: InvalidCorrection, translate: Translations) -> str:
    text = error.text(translate)
    return text[0].upper() + text[1:] + ("" if text.endswith((".", "?")) else ".")


def _redirect_with_error(request: Request, selected: SelectedMeeting, error: InvalidCorrection) -> Response:
    """Return to the booking's page, which shows the cause and the current state."""
    query = urlencode({"rechazo": "NOT_CHANGED", "detalle": _error_sentence(error, translations_for(request))})
    return RedirectResponse(f"{selected.url}&{query}", 303)


def _template_context(request: Request, selected: SelectedMeeting, meetings: SelectedMeetings) -> dict[str, Any]:
    scope = LATER if meetings.includes_later else ""
    return {
        "selected": selected,
        "fields": selected.query_parameters | {SCOPE_FIELD: scope, VERSION_FIELD: selected.editor.version},
        "includes_later": meetings.includes_later,
        "when": prevent_line_breaks(meeting_in_words(meetings.occurrence, translations_for(request))),
        "people": selected.editor.booking.requirements.seats_on(selected.day),
    }


def _free_rooms(
    availability: Availability, selected: SelectedMeeting, meetings: SelectedMeetings, times: Times
) -> FreeRoomChoices:
    """Return the rooms that the selected meetings could have at `times`, which may include their own room."""
    booking, catalog = selected.editor.booking, availability.catalog
    free = availability.free_during(times)
    as_lab = any(placement.as_lab for placement in booking.placements)
    position = catalog.ids.index(selected.room_id) if selected.rooms else None
    if position is not None:
        own_times = booking.rooms_during(booking.meetings).get(selected.rooms[0], NEVER)
        free |= catalog.bits[position] & availability.free_during(times - own_times)
        as_lab = any(placement.as_lab for placement in booking.placements if placement.room == position)
    if not is_operator(selected.editor.base_command.actor):
        free &= catalog.rooms_open_to(booking.faculty_id)
    if not as_lab:
        free &= ~catalog.labs
    requirements = requirements_for_move(selected.booking, position, meetings.times_in_same_room)
    own_rooms = preferred_department_rooms(catalog, selected.booking.course_names, requirements)
    suitable = suitable_rooms(catalog, free, requirements, own_rooms)
    suitable.sort(key=lambda room: as_lab and room.kind != LAB)
    suitable_ids = {room.id for room in suitable}
    others = [room for room in reversed(suitable_rooms(catalog, free, ANY)) if room.id not in suitable_ids]
    return FreeRoomChoices(suitable, others)


def _separate_booking_url(selected: SelectedMeeting, meetings: SelectedMeetings, values: Mapping[str, Any]) -> str:
    """Return the URL that books a meeting's new date if that is outside its term, which it cannot leave, or ""."""
    day = parse_date_or_none(values["dia"])
    if day is None or day in meetings.calendar:
        return ""
    fields = form_values_of_meeting(selected.booking, meetings.occurrence._replace(day=day))
    fields["recupera"] = dated_span_text(dated_span_of(meetings.occurrence))
    return url_with_query(BOOKING_PATH, fields | {"desde": values["desde"], "hasta": values["hasta"]})


def _time_form_values(meetings: SelectedMeetings, params: QueryParams) -> dict[str, Any]:
    """Return the values of the form for a new time: as submitted, or else the current ones."""
    day, start, end = meetings.occurrence
    current = {"dia": str(day), "desde": format_time_input(start), "hasta": format_time_input(end)}
    values: dict[str, Any] = {name: params.get(name, text).strip()[:20] for name, text in current.items()}
    is_submitted = "desde" in params
    values["dias"] = params.getlist("dias") if is_submitted else [DAYS[weekday] for weekday in meetings.weekdays]
    return values
