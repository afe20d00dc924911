"""Check the account name of a requester's link or token. Bookings belong to the name, so a misspelling loses them."""

from __future__ import annotations

import re
from collections.abc import Iterable
from difflib import get_close_matches
from typing import Final

from es.name_validation import is_name
from projections.rooms.domain.name_matching import search_key

ACCOUNT_CHARS_MAX: Final = 80
_ACCOUNT: Final = re.compile(r"\w[\w.+'-]*(@[\w.-]+)?")
_SIMILARITY_MIN: Final = 0.85


def is_account_name(name: str) -> bool:
    """Return whether a name can be a user name or an email address."""
    return len(name) <= ACCOUNT_CHARS_MAX and is_name(name) and _ACCOUNT.fullmatch(name) is not None


def find_similar_account(name: str, known_names: Iterable[str]) -> str | None:
    """Return a known account that a new name resembles. Return None if the name itself is known."""
    owners = {known.lower() for known in known_names}
    if name.lower() in owners:
        return None
    # The domain is left out: it is often omitted, and would make all addresses similar.
    owners_by_key = {_user_key(owner): owner for owner in sorted(owners)}
    matches = get_close_matches(_user_key(name), owners_by_key, n=1, cutoff=_SIMILARITY_MIN)
    return owners_by_key[matches[0]] if matches else None


def _user_key(account: str) -> str:
    return search_key(account.partition("@")[0])
