"""/aulas/editar, the form for one room's name, seats, features, reservations and departments."""

from collections.abc import Sequence
from contextlib import suppress

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from nodes.config.cluster import ClusterConfig
from ops.services.errors import InvalidInput
from ops.services.terms.name_conflicts import TwoRoomNames
from ops.services.terms.room_edits import (
    RoomEdit,
    TypedRoom,
    find_earlier_room,
    find_editable_room,
    parse_room_edit,
    possible_owners,
)
from ops.services.terms.term_lists import plan_term_lists
from ops.web.actions.commands import parse_displayed_seq
from ops.web.actions.room_edit_link import ROOM_EDIT_PATH, room_edit_url
from ops.web.forms import read_form
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.pages.administration.pending_lists import PATH as PREVIEW_PATH
from ops.web.rooms.pages.administration.pending_lists import PendingEdit, PendingLists
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from ops.web.views.date_fields import parse_date_or_none
from ops.web.views.links import url_with_query
from projections.rooms.domain.catalog import SEATS_MAX, Room
from projections.rooms.queries.room_lookup import find_name_in_term
from projections.rooms.queries.years import is_year


def build_routes(config: ClusterConfig, follower: LogFollower, pending_lists: PendingLists) -> Sequence[PageRoute]:
    history = follower.history

    def requested_room(request: Request) -> tuple[str, Room]:
        term = request.query_params.get("periodo", "")
        name = find_name_in_term(history, term, request.query_params.get("aula", ""))
        room = find_editable_room(history, term, name)
        if room is None:
            raise HTTPException(404, translations_for(request)("room_edit.not_found"))
        return term, room

    def week_url(request: Request, term: str, name: str) -> str:
        day = request.query_params.get("fecha", "")
        # Between terms, the date alone selects the week that the user came from.
        shown_term = "" if day and is_year(history, term) else term
        return url_with_query("/aulas/semana", {"periodo": shown_term, "aula": name, "fecha": day})

    def render_form(request: Request, typed: TypedRoom, seq: int, error: InvalidInput | None = None) -> Response:
        term, room = requested_room(request)
        return render_template(
            request,
            "rooms/room_edit.html",
            400 if error else 200,
            term=term,
            room=room,
            typed=typed,
            seq=seq,
            errors={error.field: error.text(translations_for(request))} if error else {},
            owners=possible_owners(config, room),
            seats_max=SEATS_MAX,
            week_url=week_url(request, term, room.id),
        )

    async def show_form(request: Request) -> Response:
        _, room = requested_room(request)
        earlier = pending_lists.get(request.query_params.get("anterior", ""))
        if isinstance(earlier, PendingEdit):
            return render_form(request, TypedRoom.of(earlier.edit.edited), earlier.shown_seq)
        return render_form(request, TypedRoom.of(room), history.seq)

    async def preview_edit(request: Request) -> Response:
        form = await read_form(request)
        term, room = requested_room(request)
        shown_seq = parse_displayed_seq(form, follower)
        shown = find_earlier_room(history, term, room, shown_seq)
        typed = TypedRoom(
            name=str(form.get("nombre", shown.id)),
            seats=str(form.get("puestos", "")),
            features=str(form.get("caracteristicas", "")),
            owner_ids=TypedRoom.of(shown).owner_ids if room.parts else list(map(str, form.getlist("facultad"))),
            departments=str(form.get("departamentos", TypedRoom.of(shown).departments)),
        )
        try:
            edit = RoomEdit(term, shown, parse_room_edit(config, shown, typed))
            rooms = edit.room_list(history, changes_joined=False)
            # The preview reports conflicts, and offers to repair them. A taken name needs this form instead.
            with suppress(TwoRoomNames):
                plan_term_lists(history, config, rooms, later_terms=False)
        except InvalidInput as error:
            return render_form(request, typed, shown_seq, error)
        day = request.query_params.get("fecha", "")
        since = parse_date_or_none(day) if is_year(history, term) else None
        new_name = dict(rooms.renamed).get(room.id, room.id)
        form_url = room_edit_url(term, room.id, day)
        key = pending_lists.store(PendingEdit(edit, shown_seq, form_url, week_url(request, term, new_name), since))
        return RedirectResponse(f"{PREVIEW_PATH}/{key}", 303)

    return [
        PageRoute(ROOM_EDIT_PATH, show_form, Access.OPERATORS),
        PageRoute(ROOM_EDIT_PATH, preview_edit, Access.OPERATORS, methods=["POST"]),
    ]
