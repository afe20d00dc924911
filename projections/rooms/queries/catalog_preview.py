"""Preview the effect of replacing the room list of an open term."""

from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from projections.rooms.domain.catalog import Catalog, CatalogInvalid
from projections.rooms.domain.name_matching import find_renamed_rooms
from projections.rooms.history.store import RequestHistory


class CatalogPreview(NamedTuple):
    """The effect of a new room list on an open term.

    `renamed` maps old to new ids. If the term has the sample rooms (`is_sample`), `losing` counts the requests that
    would lose their rooms.
    """

    renamed: Mapping[str, str]
    is_sample: bool
    losing: int


def preview_catalog(
    past: RequestHistory, name: str, listed: Catalog, said: Iterable[tuple[str, str]] = ()
) -> CatalogPreview | None:
    """Return the preview for the term `name`, or None if it is not open. `said` lists the operator's renames."""
    term = past.terms.get(name)
    if term is None or term.closed_seq is not None:
        return None
    old_catalog = term.catalog
    said = tuple(said)
    names = find_renamed_rooms(old_catalog, listed, said)
    if old_catalog.is_sample:
        return CatalogPreview(names, is_sample=True, losing=len(requests_losing_rooms(past, name, listed, said)))
    return CatalogPreview(names, is_sample=False, losing=0)


def find_blocked_rooms(
    past: RequestHistory, name: str, listed: Catalog, new_ids: Mapping[str, str]
) -> dict[str, list[int]]:
    """Return the occupied rooms that a list removes or turns into another kind, with the numbers of their requests.

    The primary refuses such a list, unless the rooms are samples.
    """
    term = past.terms[name]
    old = term.catalog
    holders = sorted(past.room_occupants(term, past.seq))
    if old.is_sample or not holders:
        return {}
    try:
        new = old.with_room_list(listed, new_ids)
    except CatalogInvalid:  # the primary refuses the list with that reason
        return {}
    numbers_by_room: dict[str, set[int]] = {}
    for holder in holders:
        if not new.has_unchanged_room(holder.position, old):
            numbers_by_room.setdefault(old.ids[holder.position], set()).add(past.booking(holder.row).number)
    return {room: sorted(numbers) for room, numbers in numbers_by_room.items()}


def requests_losing_rooms(
    past: RequestHistory, name: str, listed: Catalog, said: Iterable[tuple[str, str]] = (), seq: int | None = None
) -> Sequence[int]:
    """Return the numbers of the requests that would lose sample rooms if the term `name` got the rooms `listed`.

    The allocations are those after event `seq`, by default the newest.
    """
    term = past.terms.get(name)
    if term is None or term.closed_seq is not None or not term.catalog.is_sample:
        return ()
    names = find_renamed_rooms(term.catalog, listed, said)
    kinds = {room.id: room.kind for room in listed.single_rooms}
    is_retained = [kinds.get(names.get(room.id, room.id)) == room.kind for room in term.catalog.rooms]
    holders = past.room_occupants(term, past.seq if seq is None else seq)
    return sorted({past.booking(holder.row).number for holder in holders if not is_retained[holder.position]})
