"""Abbreviate UUIDs and hashes in a terminal, and expand the abbreviations that users type."""

from __future__ import annotations

import re
from collections.abc import Iterable
from itertools import pairwise
from typing import Final

from ops.terminal.exit_codes import USAGE, CommandExit
from ops.terminal.wrapping import terminal_width

ID_CHARS_MIN: Final = 8
HASH_CHARS: Final = 12
CANDIDATES_SHOWN_MAX: Final = 10

_UUID: Final = re.compile(r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}")
_UUID_PREFIX: Final = re.compile(r"[0-9a-f]{8}(?:-[0-9a-f-]{0,26})?")


def short_hash(digest: str, *, err: bool = False) -> str:
    """Abbreviate a hexadecimal hash if stdout (with `err`, stderr) is a terminal."""
    return digest if terminal_width(err=err) is None else digest[:HASH_CHARS]


def short_ids(ids: Iterable[str], known_ids: Iterable[str]) -> dict[str, str]:
    """Map each id to its shortest prefix that none of the other `known_ids` starts with.

    Only UUIDs are abbreviated. Any other id was chosen by a user, and its end may be what identifies it.
    """
    ids = set(ids)
    lengths = {one: ID_CHARS_MIN for one in ids if _UUID.fullmatch(one)}
    prefixes = {one[:ID_CHARS_MIN] for one in lengths}
    rivals = {known for known in known_ids if known[:ID_CHARS_MIN] in prefixes}
    # In sorted order, the id that shares the longest prefix with another is next to it.
    for before, after in pairwise(sorted(rivals.union(lengths))):
        for one, neighbor in ((before, after), (after, before)):
            while one in lengths and lengths[one] < len(one) and neighbor.startswith(one[: lengths[one]]):
                lengths[one] += 1
    return {one: one[: lengths.get(one)] for one in ids}


def may_be_abbreviated(typed: str) -> bool:
    """Return whether text is the start of a UUID, and long enough to stand for it."""
    return _UUID_PREFIX.fullmatch(typed.lower()) is not None


def full_id(typed: str, known_ids: Iterable[str]) -> str:
    """Return the known UUID that `typed` abbreviates. If there is none, or `typed` is a known id, return it unchanged.

    Raise CommandExit if several UUIDs start with it.
    """
    if not may_be_abbreviated(typed):
        return typed
    prefix, candidates = typed.lower(), set()
    for known in known_ids:
        if known == typed:
            return typed
        if known.startswith(prefix) and _UUID.fullmatch(known):
            candidates.add(known)
    if len(candidates) > 1:
        listed = "".join(f"\n  {one}" for one in sorted(candidates)[:CANDIDATES_SHOWN_MAX])
        raise CommandExit(f"transaction id {typed} is ambiguous; {len(candidates)} ids start with it:{listed}", USAGE)
    return candidates.pop() if candidates else typed
