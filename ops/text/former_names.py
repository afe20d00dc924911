"""Tell a reader that the room they asked for has another name."""

from ops.text.translations import Translations
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.room_lookup import find_room


def rename_in_words(history: RequestHistory, text: str | None, term: str | None, translate: Translations) -> str:
    """Return a sentence with a room's name today or in `term`, or "" unless that differs from the name in `text`."""
    room = find_room(history, text, term) if text else None
    if room is None:
        return ""
    name = room.name if term is None else room.name_in(term)
    if name in (None, room.requested_name):
        return ""
    key = "former_names.now" if name == room.name else "former_names.in_term"
    return translate(key, room=room.requested_name, name=name)
