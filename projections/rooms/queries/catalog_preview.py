"""Preview the effect of replacing the room list of an open term."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import NamedTuple

from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.name_matching import perhaps_renamed, renamed
from projections.rooms.history.store import RequestHistory


class CatalogPreview(NamedTuple):
    """The effect of a new room list on an open term.

    `renamed` maps old to new ids for definite renames. `questions` does the same for probable renames of occupied
    rooms, which a user must confirm. If the term has the sample rooms (`is_sample`), `losing` counts the requests that
    would lose their rooms.
    """

    renamed: Mapping[str, str]
    questions: Mapping[str, str]
    is_sample: bool
    losing: int


def preview_of(
    past: RequestHistory, name: str, listed: Catalog, said: Iterable[tuple[str, str]] = ()
) -> CatalogPreview | None:
    """Return the preview for the term `name`, or None if it is not open. `said` lists the operator's renames."""
    term = past.terms.get(name)
    if term is None or term.closed_seq is not None:
        return None
    before, holders = term.catalog, sorted(past.holders(term, past.seq))
    names = renamed(before, listed, said)
    if before.is_sample:
        kinds = {room.id: room.kind for room in listed.single}
        removed = {position for position, room in enumerate(before.rooms) if kinds.get(room.id) != room.kind}
        losing = {holder.row for holder in holders if holder.position in removed}
        return CatalogPreview(names, {}, is_sample=True, losing=len(losing))
    taken = [before.ids[holder.position] for holder in holders]
    return CatalogPreview(names, perhaps_renamed(before, listed, names, taken), is_sample=False, losing=0)
