"""The link from a room's week to the form that edits the room."""

from typing import Final

from starlette.requests import Request

from ops.services.terms.room_edits import find_editable_room
from ops.web.actions.commands import operator_principal
from ops.web.sessions import current_user
from ops.web.views.links import url_with_query
from projections.rooms.history.store import RequestHistory

ROOM_EDIT_PATH: Final = "/aulas/editar"


def room_edit_url(term: str, room: str, day: str = "") -> str:
    """Return the URL of the form. `day` is a date in the week to which it leads back."""
    return url_with_query(ROOM_EDIT_PATH, {"periodo": term, "aula": room, "fecha": day})


def offered_edit_url(request: Request, history: RequestHistory, term: str, room: str, day: str = "") -> str:
    """Return the URL of the form, or "" unless the user can edit the room."""
    if operator_principal(current_user(request)) is None or find_editable_room(history, term, room) is None:
        return ""
    return room_edit_url(term, room, day)
