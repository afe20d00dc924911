"""/reunion/mover, /reunion/horario and /reunion/cancelar: the steps from a meeting's panel to a preview."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from typing import Any, NamedTuple
from uuid import uuid4

from starlette.datastructures import QueryParams
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response
from starlette.routing import BaseRoute, Route

from nodes.rooms.wire.schema import Res
from ops.rooms.services.meeting_changes import MeetingSelection
from ops.text.dates import meeting_in_words
from ops.text.meeting_times import unbroken
from ops.text.translations import Translations
from ops.web.rooms.actions.commands import speaker_for
from ops.web.rooms.actions.unconfirmed_corrections import (
    CANCEL_MEETING,
    MOVE_MEETING,
    RESCHEDULE_MEETING,
    CorrectionOrigin,
    CorrectionPreviews,
)
from ops.web.rooms.live.log_follower import LogFollower
from ops.web.rooms.views.date_fields import InvalidField, date_in_term, time_range
from ops.web.rooms.views.links import MEETING_PATH, clock_time, meeting_url, url_with
from ops.web.rooms.views.localization import refused_at
from ops.web.rooms.views.room_choice import suitable_rooms
from ops.web.rooms.views.room_map import RoomMapBuilder
from ops.web.rooms.views.selected_meeting import LATER, SCOPE_FIELD, SelectedMeeting, selected_meeting
from ops.web.server import page, texts_in
from ops.web.sessions import person_of
from projections.rooms.commands import Amendment, CorrectPlacements
from projections.rooms.domain.catalog import LAB, Room
from projections.rooms.domain.meeting_times import DAYS, are_hours
from projections.rooms.domain.name_matching import spelling
from projections.rooms.domain.periods import NEVER, Times
from projections.rooms.domain.placements import coverage
from projections.rooms.domain.requested_dates import seats_during
from projections.rooms.domain.requirements import ANY, Requirements
from projections.rooms.domain.term_calendar import InvalidDates, Occurrence, is_weekly
from projections.rooms.events import is_operator
from projections.rooms.queries.availability import Availability


class MeetingChange(NamedTuple):
    """What every step starts from. `base` is a correction that has only its id, term and actor."""

    selected: SelectedMeeting
    selection: MeetingSelection
    base: CorrectPlacements

    @property
    def fields(self) -> dict[str, str]:
        """The query parameters that name the meetings."""
        return self.selected.fields | {SCOPE_FIELD: LATER if self.selection.includes_later else ""}


class FreeRoomChoices(NamedTuple):
    """The free rooms that suit a booking, and those that are too small or lack a feature."""

    suitable: Sequence[Room]
    others: Sequence[Room]


Step = Callable[[Request, MeetingChange], Awaitable[Response]]


def routes(follower: LogFollower, map_builder: RoomMapBuilder, previews: CorrectionPreviews) -> Sequence[BaseRoute]:
    """Return the routes that prepare a change. They change nothing: the preview's page confirms it."""

    def route(name: str, step: Step) -> Route:
        async def endpoint(request: Request) -> Response:
            selected = selected_meeting(request, follower)
            actor = selected and speaker_for(person_of(request), selected.lifecycle)
            if selected is None or actor is None:
                raise HTTPException(403)
            if selected.meeting is None:  # the panel says that someone changed it in the meantime
                return RedirectResponse(selected.url, 303)
            if name != "mover" and not selected.booking.requirements.hours:
                return RedirectResponse(selected.url, 303)
            selection = selected.selection(includes_later=request.query_params.get(SCOPE_FIELD) == LATER)
            base = CorrectPlacements(str(uuid4()), selected.lifecycle.term, str(actor), "")
            return await step(request, MeetingChange(selected, selection, base))

        return Route(f"{MEETING_PATH}/{name}", endpoint)

    async def preview(request: Request, origin: CorrectionOrigin, command: CorrectPlacements) -> Response:
        translate = texts_in(request)
        result = await previews.preview(origin, command._replace(reason=translate(f"preview.reasons.{origin.kind}")))
        return refused_at(origin.url, result, translate) if isinstance(result, Res) else result

    async def cancel(request: Request, change: MeetingChange) -> Response:
        selected = change.selected
        origin = CorrectionOrigin(CANCEL_MEETING, selected.lifecycle.called, selected.url, selected.url, selected.url)
        return await preview(request, origin, change.selection.cancel(change.base))

    async def move(request: Request, change: MeetingChange) -> Response:
        selected, selection, base = change
        if destination := request.query_params.get("destino"):
            form_url = url_with(request.url.path, change.fields)
            result_url = meeting_url(selected.lifecycle.number, selected.day, selected.start, destination)
            origin = CorrectionOrigin(MOVE_MEETING, selected.lifecycle.called, form_url, result_url, selected.url)
            return await preview(request, origin, selection.move(base, destination))
        times = selection.times_in_room
        choices = _free_rooms(map_builder.availability(base.term), change, times)
        choices = FreeRoomChoices(*([room for room in rooms if room.id != selected.room_id] for rooms in choices))
        count = len(selection.booking.dated(times).occurrences())
        return page(request, "rooms/move_meeting.html", choices=choices, count=count, **_context(request, change))

    async def reschedule(request: Request, change: MeetingChange) -> Response:
        (selected, selection, base), params = change, request.query_params
        values = _time_values(selection, params)

        def form(errors: dict[str, str], choices: FreeRoomChoices | None = None) -> Response:
            return page(
                request,
                "rooms/reschedule_meeting.html",
                400 if errors else 200,
                values=values,
                weekdays=DAYS if selection.includes_later and selection.weekdays else (),
                errors=errors,
                choices=choices,
                **_context(request, change),
            )

        if "vista" not in params:
            return form({})
        try:
            meeting, amendment, new = _new_time(selection, values, texts_in(request))
        except InvalidField as error:
            return form({error.name: error.message})
        command = selection.amend(base, amendment)
        # The servers choose the rooms of a booking that needs several at once, or that no single room can take.
        if len(coverage(placement.times for placement in selection.booking.placements)) <= 1:
            choices = _free_rooms(map_builder.availability(base.term), change, selection.added_times(new))
            free_ids = {room.id for room in (*choices.suitable, *choices.others)}
            if free_ids and selected.room_id not in free_ids:
                if params.get("destino") not in free_ids:
                    return form({}, choices)
                command = selection.reschedule_into(base, new, params["destino"])
        typed = [(name, value) for name, value in params.multi_items() if name not in ("vista", "rechazo", "detalle")]
        result_url = meeting_url(selected.lifecycle.number, meeting.day, meeting.start)
        form_url = f"{request.url.path}?{QueryParams(typed)}"
        origin = CorrectionOrigin(RESCHEDULE_MEETING, selected.lifecycle.called, form_url, result_url, selected.url)
        return await preview(request, origin, command)

    return [route("cancelar", cancel), route("mover", move), route("horario", reschedule)]


def _context(request: Request, change: MeetingChange) -> dict[str, Any]:
    selected, selection, _ = change
    return {
        "selected": selected,
        "fields": change.fields,
        "includes_later": selection.includes_later,
        "when": unbroken(meeting_in_words(selection.meeting, texts_in(request))),
        "people": selected.booking.requirements.seats_on(selected.day),
    }


def _free_rooms(availability: Availability, change: MeetingChange, times: Times) -> FreeRoomChoices:
    """Return the rooms that the selected meetings could have at `times`, which may include their own room."""
    selected, selection, base = change
    booking, catalog = selection.booking, availability.catalog
    free = availability.free_during(times)
    as_lab = any(placement.as_lab for placement in booking.placements)
    if selected.rooms:
        position = catalog.ids.index(selected.room_id)
        own_times = booking.rooms_during(booking.meetings).get(selected.rooms[0], NEVER)
        free |= catalog.bits[position] & availability.free_during(times - own_times)
        as_lab = any(placement.as_lab for placement in booking.placements if placement.room == position)
    if not is_operator(base.actor):
        free &= catalog.open_to(booking.faculty_id)
    if not as_lab:
        free &= ~catalog.labs
    # A booking that asked for one particular room has no such requirement for the next.
    room_names = {spelling(room) for room in catalog.ids}
    requirements = Requirements(
        seats=seats_during(booking.requirements, selection.times_in_room, selection.calendar),
        needs=tuple(need for need in booking.requirements.needs if spelling(need) not in room_names),
    )
    suitable = suitable_rooms(catalog, free, requirements)
    suitable.sort(key=lambda room: as_lab and room.kind != LAB)
    suitable_ids = {room.id for room in suitable}
    others = [room for room in reversed(suitable_rooms(catalog, free, ANY)) if room.id not in suitable_ids]
    return FreeRoomChoices(suitable, others)


def _time_values(selection: MeetingSelection, params: QueryParams) -> dict[str, Any]:
    """Return the values of the form for a new time: as submitted, or else the current ones."""
    day, start, end = selection.meeting
    current = {"dia": str(day), "desde": clock_time(start), "hasta": clock_time(end)}
    values: dict[str, Any] = {name: params.get(name, text).strip()[:20] for name, text in current.items()}
    is_submitted = "desde" in params
    values["dias"] = params.getlist("dias") if is_submitted else [DAYS[weekday] for weekday in selection.weekdays]
    return values


def _new_time(
    selection: MeetingSelection, values: dict[str, Any], translate: Translations
) -> tuple[Occurrence, Amendment, Requirements]:
    """Return the first meeting at the new time, the amendment, and its result. Raises InvalidField."""
    calendar, old = selection.calendar, selection.booking.requirements
    day = selection.meeting.day if selection.includes_later else date_in_term("dia", values["dia"], calendar, translate)
    meeting = Occurrence(day, *time_range(values["desde"], values["hasta"], translate))
    if is_weekly(old.times) and (term_break := calendar.break_on(day)):
        raise InvalidField("dia", translate("meeting.wrong.in_break", name=term_break.name))
    weekdays = [index for index, name in enumerate(DAYS) if name in values["dias"]]
    if selection.includes_later and selection.weekdays and not weekdays:
        raise InvalidField("dias", translate("meeting.wrong.no_weekday"))
    amendment = selection.new_time(meeting, weekdays)
    try:
        if not are_hours(amendment.hours or ()):
            raise InvalidField("desde", translate("meeting.wrong.overlap"))
        new = selection.result_of(amendment)
    except InvalidDates:
        raise InvalidField("desde", translate("meeting.wrong.overlap")) from None
    if selection.booking._replace(requirements=new).meetings == selection.booking.meetings:
        raise InvalidField("desde", translate("meeting.wrong.unchanged"))
    added = calendar.occurrences(selection.added_times(new))
    return added[0] if added else meeting, amendment, new
