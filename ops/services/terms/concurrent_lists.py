"""Combine a user's room list with the changes that others have saved since the user read the term's rooms."""

from collections.abc import Iterable
from typing import Final

from ops.services.plans import Note
from ops.services.terms.opening import TermRoomList
from ops.services.terms.room_names import rooms_by_name
from projections.rooms.domain.catalog import Catalog, CatalogInvalid, Room
from projections.rooms.domain.name_matching import find_renamed_rooms
from projections.rooms.history.records import TermRoomHistory
from projections.rooms.history.store import RequestHistory

ATTEMPTS_MAX: Final = 5
"""How often a sender plans and sends its lists while others keep changing the same terms."""

_NAMED_MAX: Final = 10


def reapply_changes(history: RequestHistory, rooms: TermRoomList, read_seq: int) -> TermRoomList:
    """Return a term's newest list with the changes that `rooms` makes in its list after event `read_seq`.

    Where both changed the same value, `rooms` prevails, so the user must see the result: see `find_overlaps`.
    """
    term = history.terms.get(rooms.term)
    if term is None or term.catalog.is_sample or max([term.opened_seq, *term.catalog_change_seqs]) <= read_seq:
        return rooms
    base = term.catalog_at(read_seq)
    old_rooms = {} if term.opened_seq > read_seq or base.is_sample else rooms_by_name(base)
    own_names = find_renamed_rooms(base, rooms.catalog, rooms.renamed) if old_rooms else {}
    own_rooms = dict(rooms_by_name(rooms.catalog))
    merged = dict(rooms_by_name(term.catalog))
    renamed = []
    for position, old_room in enumerate(base.rooms):
        if old_room.id not in old_rooms:
            continue
        latest_name = term.latest_id(position, read_seq)
        own_room = own_rooms.pop(own_names.get(old_room.id, old_room.id), None)
        if own_room is None:
            if latest_name not in own_rooms:  # otherwise the list's rename is already saved
                merged.pop(latest_name, None)
        elif own_room != old_room:
            merged[latest_name] = _merge_room(old_room, own_room, merged.get(latest_name, old_room))
            if merged[latest_name].id != latest_name:
                renamed.append((latest_name, merged[latest_name].id))
    # Names that only other terms have are not in `own_names`.
    renamed += [(old, new) for old, new in rooms.renamed if old not in own_names]
    try:
        catalog = Catalog.in_given_order(({room.id: room for room in merged.values()} | own_rooms).values())
    except CatalogInvalid:  # as when one list joins a room that the other removes; the user then sees what is reverted
        return rooms
    return TermRoomList(rooms.term, catalog, tuple(renamed))


def _merge_room(old: Room, own: Room, latest: Room) -> Room:
    own_changes = {field: value for field, value in own._asdict().items() if value != getattr(old, field)}
    return latest._replace(**own_changes)


def find_overlaps(history: RequestHistory, lists: Iterable[TermRoomList], read_seq: int) -> list[Note]:
    """Describe what others have changed since event `read_seq` in the rooms and terms that these lists change."""
    notes = []
    for rooms in lists:
        term = history.terms.get(rooms.term)
        if term is None or not (own_changes := _changed_names(term.catalog, rooms.catalog)):
            continue
        if term.opened_seq > read_seq:
            notes.append(Note("room_lists.opened_meanwhile", {"term": term.name}))
        elif names := sorted(own_changes & _names_changed_since(term, read_seq)):
            listed = ", ".join(names[:_NAMED_MAX]) + ("…" if names[_NAMED_MAX:] else "")
            notes.append(Note("room_lists.changed_meanwhile", {"term": term.name, "rooms": listed}))
    return notes


def _names_changed_since(term: TermRoomHistory, seq: int) -> set[str]:
    return _changed_names(term.catalog_at(seq), term.catalog)


def _changed_names(old: Catalog, new: Catalog) -> set[str]:
    return {room.id for room in set(old.current_rooms) ^ set(new.current_rooms)}


def changes_any_room(history: RequestHistory, lists: Iterable[TermRoomList]) -> bool:
    terms = history.terms
    return any(each.term not in terms or _changed_names(terms[each.term].catalog, each.catalog) for each in lists)
