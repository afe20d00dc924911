"""Abbreviate UUIDs and hashes in a terminal, and expand the abbreviations that users type."""

import re
from collections.abc import Iterable, Sequence
from itertools import pairwise
from typing import Final

from ops.commands.terminal.wrapping import terminal_width
from ops.errors import USAGE, OperationError
from ops.text.formatting import join_names
from ops.text.room_ranges import abbreviate_room_ids, join_room_ids

ID_CHARS_MIN: Final = 8
HASH_CHARS: Final = 12
CANDIDATES_SHOWN_MAX: Final = 10

_UUID: Final = re.compile(r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}")
_UUID_PREFIX: Final = re.compile(r"[0-9a-f]{8}(?:-[0-9a-f-]{0,26})?")


def short_hash(digest: str, *, err: bool = False) -> str:
    """Abbreviate a hexadecimal hash if stdout (with `err`, stderr) is a terminal."""
    return digest if terminal_width(err=err) is None else digest[:HASH_CHARS]


def abbreviate_ids(ids: Iterable[str], known_ids: Iterable[str]) -> dict[str, str]:
    """Map each id to its shortest prefix that none of the other `known_ids` starts with.

    Only UUIDs are abbreviated. Any other id was chosen by a user, and its end may be what identifies it.
    """
    ids = set(ids)
    lengths = {uuid: ID_CHARS_MIN for uuid in ids if _UUID.fullmatch(uuid)}
    prefixes = {uuid[:ID_CHARS_MIN] for uuid in lengths}
    similar_ids = {known_id for known_id in known_ids if known_id[:ID_CHARS_MIN] in prefixes}
    # In sorted order, the id that shares the longest prefix with another is next to it.
    for previous_id, next_id in pairwise(sorted(similar_ids.union(lengths))):
        for uuid, neighbor in ((previous_id, next_id), (next_id, previous_id)):
            while uuid in lengths and lengths[uuid] < len(uuid) and neighbor.startswith(uuid[: lengths[uuid]]):
                lengths[uuid] += 1
    return {uuid: uuid[: lengths.get(uuid)] for uuid in ids}


def may_be_abbreviated(typed_id: str) -> bool:
    """Return whether text is the start of a UUID, and long enough to stand for it."""
    return _UUID_PREFIX.fullmatch(typed_id.lower()) is not None


def expand_abbreviated_id(typed_id: str, known_ids: Iterable[str]) -> str:
    """Return the known UUID that `typed_id` abbreviates. Return a known id, or one without a match, unchanged.

    Raise OperationError if several UUIDs start with it.
    """
    if not may_be_abbreviated(typed_id):
        return typed_id
    prefix = typed_id.lower()
    candidates = set()
    for known_id in known_ids:
        if known_id == typed_id:
            return typed_id
        if known_id.startswith(prefix) and _UUID.fullmatch(known_id):
            candidates.add(known_id)
    if len(candidates) > 1:
        candidate_lines = "".join(f"\n  {uuid}" for uuid in sorted(candidates)[:CANDIDATES_SHOWN_MAX])
        raise OperationError(
            f"transaction id {typed_id} is ambiguous; {len(candidates)} ids start with it:{candidate_lines}", USAGE
        )
    return candidates.pop() if candidates else typed_id


def room_list(rooms: Sequence[str], *, err: bool = False) -> str:
    """Join room ids for stdout (with `err`, stderr): as ranges in a terminal, and in full for a pipe."""
    if terminal_width(err=err) is not None:
        return abbreviate_room_ids(rooms) or ""
    return join_room_ids(rooms) if err else join_names(rooms)  # scripts split stdout at spaces
