"""Join room ids for people, optionally abbreviated with ranges."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Final

from ops.text.formatting import join_names

RANGE_MIN: Final = 3
"""The minimum number of consecutive rooms that is abbreviated to a range."""

TO: Final = "\N{EN DASH}"


def join_room_ids(rooms: Iterable[str]) -> str:
    """Join room ids with commas, or with semicolons if an id contains a comma."""
    rooms = tuple(rooms)
    return ("; " if any("," in room for room in rooms) else ", ").join(rooms)


def abbreviate_room_ids(rooms: Sequence[str], join: Callable[[Iterable[str]], str] = join_room_ids) -> str | None:
    """Join room ids, abbreviating consecutively numbered rooms to a range. Return None if there are none."""
    if len(rooms) < 2:
        return rooms[0] if rooms else None
    return join(rooms if len(rooms) < RANGE_MIN else _collapse_into_ranges(rooms)) or None


def room_cell(rooms: Sequence[str]) -> str | None:
    """Like `abbreviate_room_ids`, with the separators that the manual promises for the tables of commands."""
    return abbreviate_room_ids(rooms, join_names)


def _collapse_into_ranges(rooms: Sequence[str]) -> Iterator[str]:
    run: list[str] = []
    for room in (*rooms, None):
        if run and room != _next_room_id(run[-1]):
            yield from run if len(run) < RANGE_MIN else (f"{run[0]}{TO}{run[-1]}",)
            run = []
        if room is not None:
            run.append(room)


def _next_room_id(room: str) -> str:
    """Return a room id with its trailing number incremented, or unchanged if it does not end in a digit."""
    stem = room.rstrip("0123456789")
    digits = room[len(stem) :]
    return f"{stem}{int(digits) + 1:0{len(digits)}}" if digits.isascii() and digits else room
