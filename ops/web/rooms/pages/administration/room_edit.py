"""/aulas/editar, the form for one room's seats, features and reservations."""

from collections.abc import Sequence
from typing import NamedTuple

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from nodes.config.cluster import ClusterConfig
from ops.services.errors import InvalidInput
from ops.services.terms.room_changes import RoomRevision, apply_room_changes
from ops.services.terms.room_edits import TypedRoom as Typed
from ops.services.terms.room_edits import find_editable_room, parse_room_edit, possible_owners
from ops.web.actions.room_edit_link import ROOM_EDIT_PATH, room_edit_url
from ops.web.forms import read_form
from ops.web.rooms.pages.administration.pending_lists import PATH as PREVIEW_PATH
from ops.web.rooms.pages.administration.pending_lists import PendingLists, RoomEdit
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from ops.web.views.date_fields import parse_date_or_none
from ops.web.views.links import url_with_query
from projections.rooms.domain.catalog import SEATS_MAX, CatalogInvalid, Room
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.years import is_year


class TypedRoom(NamedTuple):
    """The values of the form's fields."""

    seats: str
    features: str
    owner_ids: Sequence[str]

    @staticmethod
    def of(room: Room) -> TypedRoom:
        owner_ids = [str(owner.faculty_id) for owner in room.kept_for]
        return TypedRoom(str(room.seats or ""), ", ".join(room.labels), owner_ids)


def build_routes(config: ClusterConfig, history: RequestHistory, pending_lists: PendingLists) -> Sequence[PageRoute]:
    def requested_room(request: Request) -> tuple[str, Room]:
        term = request.query_params.get("periodo", "")
        room = find_editable_room(history, term, request.query_params.get("aula", ""))
        if room is None:
            raise HTTPException(404, translations_for(request)("room_edit.not_found"))
        return term, room

    def week_url(request: Request, term: str, room: Room) -> str:
        day = request.query_params.get("fecha", "")
        # Between terms, the date alone selects the week that the user came from.
        shown_term = "" if day and is_year(history, term) else term
        return url_with_query("/aulas/semana", {"periodo": shown_term, "aula": room.id, "fecha": day})

    def render_form(request: Request, typed: TypedRoom, error: InvalidInput | None = None) -> Response:
        term, room = requested_room(request)
        return render_template(
            request,
            "rooms/room_edit.html",
            400 if error else 200,
            term=term,
            room=room,
            typed=typed,
            errors={error.field: error.text(translations_for(request))} if error else {},
            owners=possible_owners(config, room),
            seats_max=SEATS_MAX,
            week_url=week_url(request, term, room),
        )

    async def show_form(request: Request) -> Response:
        _, room = requested_room(request)
        earlier = pending_lists.get(request.query_params.get("anterior", ""))
        return render_form(request, TypedRoom.of(earlier.change.new if isinstance(earlier, RoomEdit) else room))

    async def preview_edit(request: Request) -> Response:
        form = await read_form(request)
        term, room = requested_room(request)
        owner_ids = [str(value) for value in form.getlist("facultad")]
        typed = TypedRoom(str(form.get("puestos", "")), str(form.get("caracteristicas", "")), owner_ids)
        try:
            change = RoomRevision(room, parse_room_edit(config, room, Typed(room.id, *typed)))
            apply_room_changes(history.terms[term].catalog, [change])
        except InvalidInput as error:
            return render_form(request, typed, error)
        except CatalogInvalid:
            return render_form(request, typed, InvalidInput("features", "room_edit.too_large"))
        day = request.query_params.get("fecha", "")
        since = parse_date_or_none(day) if is_year(history, term) else None
        form_url = room_edit_url(term, room.id, day)
        key = pending_lists.store(RoomEdit(term, change, form_url, week_url(request, term, room), since))
        return RedirectResponse(f"{PREVIEW_PATH}/{key}", 303)

    return [
        PageRoute(ROOM_EDIT_PATH, show_form, Access.OPERATORS),
        PageRoute(ROOM_EDIT_PATH, preview_edit, Access.OPERATORS, methods=["POST"]),
    ]
