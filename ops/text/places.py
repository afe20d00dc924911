"""Name the place of a meeting: its rooms and their buildings."""

import re
from collections.abc import Callable, Iterable, Sequence
from functools import lru_cache
from typing import Final, NamedTuple

from es.name_validation import fold_for_search
from ops.text.room_ranges import abbreviate_room_ids
from projections.rooms.domain.catalog import NO_BUILDING, Room

_LETTERS_OR_DIGITS: Final = re.compile(r"[^\W\d_]+|\d+")


class Place(NamedTuple):
    """The part of a `Room` that tells people where to go."""

    id: str
    building: str = NO_BUILDING


def place_in_words(rooms: Iterable[Room | Place], join: Callable[[Sequence[str]], str | None] = ", ".join) -> str:
    """Name rooms, each with its building unless its name has it: `B01-C01` or `203, 204 (Ciencias); 310 (Library)`."""
    return "; ".join(f"{join(ids)}{suffix}" for suffix, ids in _ids_by_suffix(rooms).items())


def split_place(rooms: Iterable[Room | Place]) -> list[tuple[str, str]]:
    """Return `place_in_words` in pieces, so that a page can link each room: its id, and the text that follows it."""
    pieces = []
    for suffix, ids in _ids_by_suffix(rooms).items():
        pieces += [(room_id, ", ") for room_id in ids[:-1]]
        pieces.append((ids[-1], f"{suffix}; "))
    if pieces:
        room_id, text = pieces[-1]
        pieces[-1] = room_id, text.removesuffix("; ")
    return pieces


def abbreviated_place(rooms: Iterable[Room]) -> str:
    """Like `place_in_words`, with ranges for consecutively numbered rooms."""
    return place_in_words(rooms, abbreviate_room_ids)


def _ids_by_suffix(rooms: Iterable[Room | Place]) -> dict[str, list[str]]:
    ids_by_suffix: dict[str, list[str]] = {}
    for room in rooms:
        suffix = "" if _is_building_implied(room.id, room.building) else f" ({room.building})"
        ids_by_suffix.setdefault(suffix, []).append(room.id)
    return ids_by_suffix


@lru_cache(maxsize=4_096)
def _is_building_implied(room_id: str, building: str) -> bool:
    if building == NO_BUILDING:
        return True
    # Whole words and numbers are compared, because "Hall 2" is not in building A, nor "210" in building 1.
    return _spaced_words(building) in _spaced_words(room_id)


def _spaced_words(text: str) -> str:
    words = _LETTERS_OR_DIGITS.findall(fold_for_search(text))
    return f" {' '.join(words)} "
