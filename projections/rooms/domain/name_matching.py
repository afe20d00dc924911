"""Match names that are spelled differently, and detect rooms that were renamed in a term's new catalog.

The log stores every name exactly as it was sent. Matching is used to ask the user for confirmation and to find labels;
it never merges two programs.
"""

import re
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from typing import Final
from unicodedata import normalize

from es.name_validation import fold_for_search
from es.text_cache import text_cache
from projections.rooms.domain.catalog import Catalog, Room

_DASH: Final = re.compile(r" *[-\u2010-\u2015\u2212\u2e3a\u2e3b\u30a0] *")
_OPTIONAL_ZEROS: Final = re.compile(r"(?<![\d.,])0+(?=\d)|(?<=\d)[.,]0+(?!\d)")
_LEADING_ZEROS: Final = re.compile(r"(?<![\d.,])0+(?=\d)")
"""Zeros after a decimal separator are kept: room 2.05 is not room 2.5."""

_NUMBER: Final = re.compile(r"(\d{1,4000})")
"""`int` refuses more than 4,300 digits, which a search may have."""

_ROMAN: Final = re.compile(r"(?<![^\W_])i{1,3}$")
_CODE: Final = re.compile(r"(?=.*[a-z])(?=.*\d)[^\W_]+")
"""A course code such as CIT1000: one word with both letters and digits."""

_NUMBERS: Final = re.compile(r"\d+")
_WORDS: Final = re.compile(r"[^\W_]+")


@text_cache
def normalize_name(name: str) -> str:
    """Normalize a name, removing differences in case, accents, spacing, dash characters and leading zeros."""
    words = " ".join(fold_for_search(normalize("NFKC", name)).split())
    return _LEADING_ZEROS.sub("", _DASH.sub("-", words))


def distinct_names(names: Iterable[str]) -> list[str]:
    """Return the first spelling of each name, in natural order."""
    spellings: dict[str, str] = {}
    for name in names:
        spellings.setdefault(normalize_name(name), name)
    return sorted(spellings.values(), key=name_sort_key)


def search_key(text: str) -> str:
    """Reduce a text to its letters and digits, without case and accents, so that `bio101` finds `BIO 101`."""
    return "".join(filter(str.isalnum, fold_for_search(text))) or text


def search_words(text: str) -> list[str]:
    """Return the `search_key` of each word of a search. Punctuation counts only if there is nothing else."""
    return [key for key in map(search_key, text.split()) if key.isalnum()] or [search_key(text)]


def without_optional_zeros(name: str) -> str:
    """Remove the zeros that a spreadsheet drops or adds, as in `01` and `1.0`."""
    return _OPTIONAL_ZEROS.sub("", name)


def name_key(name: str) -> str:
    """Return a key for a section's name that ignores zeros, case and accents."""
    return without_optional_zeros(normalize_name(name.strip()))


@text_cache
def name_sort_key(name: str) -> tuple[str | int, ...]:
    """Return a natural sort key, which compares numbers by value: 1.2 sorts before 1.13."""
    return tuple(int(part) if index % 2 else part for index, part in enumerate(_NUMBER.split(fold_for_search(name))))


@text_cache
def normalize_term_name(term: str) -> str:
    """Normalize a term's name like `normalize_name`, also converting a trailing I, II or III to 1, 2 or 3."""
    return _ROMAN.sub(lambda numeral: str(len(numeral.group())), normalize_name(term))


def find_similar_term(name: str, terms: Iterable[str]) -> str | None:
    """Return a term whose name differs from `name` at most in case, accents, punctuation or leading zeros."""

    def spellings(term: str) -> set[str]:
        # Both are needed: 2028-01 resembles 202801 with its zero, and 2028.1 without it.
        return {search_key(term), search_key(normalize_term_name(" ".join(_WORDS.findall(term)) or term))}

    name_spellings = spellings(name)
    return next((term for term in terms if name_spellings & spellings(term)), None)


def are_alike(one: str, other: str) -> bool:
    """Return whether two program names are equal once normalized, or one is a course code that begins the other."""
    shorter, longer = sorted((normalize_name(one), normalize_name(other)), key=len)
    if shorter == longer:
        return True
    return bool(_CODE.fullmatch(shorter)) and longer.startswith(shorter) and not longer[len(shorter)].isalnum()


class SimilarNameIndex:
    """A set of names, indexed so that similar names can be found without a full scan."""

    def __init__(self, names: Iterable[str] = ()) -> None:
        self._names_by_key: dict[str, dict[str, None]] = {}
        for name in names:
            self.add(name)

    def add(self, name: str) -> None:
        self._names_by_key.setdefault(course_key(name), {})[name] = None

    def similar_names(self, name: str) -> Sequence[str]:
        """Return the known names that are similar to `name`, excluding `name` itself, in sorted order."""
        candidates = self._names_by_key.get(course_key(name), ())
        return sorted(other for other in candidates if other != name and are_alike(name, other))


def course_key(name: str) -> str:
    """Return what similar names share: the course code that begins a name, or else its whole normalized spelling."""
    normalized = normalize_name(name)
    word = _WORDS.match(normalized)
    return word.group() if word and _CODE.fullmatch(word.group()) else normalized


def find_renamed_rooms(before: Catalog, listed: Catalog, said: Iterable[tuple[str, str]] = ()) -> dict[str, str]:
    """Return the rooms that a new room list certainly renames, as a map from old to new ids.

    A rename is definite if the operator listed it in `said`, or if the ids differ only in a building-name prefix. The
    importer adds that prefix when several buildings use the same room number (`ops.lists.rooms`).
    """
    removed_rooms, added_rooms = _removed_and_added_rooms(before, listed)
    renames: dict[str, str] = {}
    for old_id, new_id in said:
        if old_id in removed_rooms and new_id in added_rooms and new_id not in renames.values():
            renames[old_id] = new_id
    numbers = {
        (room.building, _room_id_without_building(room)): name
        for name, room in added_rooms.items()
        if name not in renames.values()
    }
    for old_id, room in removed_rooms.items():
        if (
            old_id not in renames
            and (building_and_number := (room.building, _room_id_without_building(room))) in numbers
        ):
            renames[old_id] = numbers.pop(building_and_number)
    return renames


def find_renamed_buildings(before: Catalog, listed: Catalog, new_ids: Mapping[str, str]) -> dict[str, str]:
    """Return the new name of each renamed building. A building that was divided or merged is not renamed."""
    new_buildings = {room.id: room.building for room in listed.current_rooms}
    pairs = set()
    for room in before.current_rooms:
        if new_building := new_buildings.get(new_ids.get(room.id, room.id)):
            pairs.add((room.building, new_building))
    old_counts = Counter(old for old, _ in pairs)
    new_counts = Counter(new for _, new in pairs)
    return {old: new for old, new in sorted(pairs) if old != new and old_counts[old] == new_counts[new] == 1}


def guess_renamed_rooms(
    before: Catalog, listed: Catalog, known: Mapping[str, str], rooms: Iterable[str]
) -> dict[str, str]:
    """Guess the new ids of `rooms` that the new room list lacks.

    `known` holds the certain renames (`find_renamed_rooms`).
    """
    removed_rooms, added_rooms = _removed_and_added_rooms(before, listed)
    buildings = {room.building for room in listed.current_rooms}
    unmatched_rooms = {name: room for name, room in added_rooms.items() if name not in known.values()}
    renames: dict[str, str] = {}
    for old_room in (removed_rooms[name] for name in rooms if name in removed_rooms and name not in known):
        candidates = [
            name
            for name, room in unmatched_rooms.items()
            if room.kind == old_room.kind and (room.building == old_room.building or old_room.building not in buildings)
        ]
        is_only_change = len(candidates) == len(removed_rooms) - len(known) == 1
        matches = (
            candidates if is_only_change else [name for name in candidates if _are_similar_room_ids(old_room.id, name)]
        )
        if matches:
            renames[old_room.id] = matches[0]
            del unmatched_rooms[matches[0]]
    return renames


def _removed_and_added_rooms(old_catalog: Catalog, new_catalog: Catalog) -> tuple[dict[str, Room], dict[str, Room]]:
    """Return the rooms that a new room list removes and those that it adds, each keyed by id."""
    old_rooms = {room.id: room for room in old_catalog.current_rooms}
    new_rooms = {room.id: room for room in new_catalog.current_rooms}
    return (
        {name: room for name, room in old_rooms.items() if name not in new_rooms},
        {name: room for name, room in new_rooms.items() if name not in old_rooms},
    )


def _room_id_without_building(room: Room) -> str:
    """Return a room's id without the building-name prefix, which each part of a joined room may have."""
    return "+".join(part.strip().removeprefix(f"{room.building} ") for part in room.id.split("+"))


def _are_similar_room_ids(room_id: str, other_id: str) -> bool:
    """Return whether two room ids probably name the same room.

    They must contain the same numbers. If `room_id` has no numbers, either id must contain all words of the other.
    """
    if numbers := _NUMBERS.findall(normalize_name(room_id)):
        return numbers == _NUMBERS.findall(normalize_name(other_id))
    words = set(_WORDS.findall(normalize_name(room_id)))
    other_words = set(_WORDS.findall(normalize_name(other_id)))
    return words <= other_words or other_words <= words
