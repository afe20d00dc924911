"""Check and compare the names that operators type for links and tokens.

A misspelled name loses a requester's bookings, and keeps its session when the person is removed.
"""

import re
from collections.abc import Iterable
from difflib import get_close_matches
from typing import Final

from es.name_validation import is_name
from projections.rooms.domain.name_matching import search_key
from projections.rooms.domain.term_rules import owner_of

ACCOUNT_CHARS_MAX: Final = 80
_ACCOUNT: Final = re.compile(r"\w[\w.+'-]*(@[\w.-]+)?")
_SIMILARITY_MIN: Final = 0.85


def is_account_name(name: str) -> bool:
    """Return whether a name can be a user name or an email address."""
    return len(name) <= ACCOUNT_CHARS_MAX and is_name(name) and _ACCOUNT.fullmatch(name) is not None


def find_similar_account(name: str, known_names: Iterable[str]) -> str | None:
    """Return a known account that a new name resembles. Return None if the name itself is known."""
    owners = set(map(owner_of, known_names))
    if owner_of(name) in owners:
        return None
    # The domain is left out: it is often omitted, and would make all addresses similar.
    owners_by_key = {_user_key(owner): owner for owner in sorted(owners)}
    matches = get_close_matches(_user_key(name), owners_by_key, n=1, cutoff=_SIMILARITY_MIN)
    return owners_by_key[matches[0]] if matches else None


def is_same_person(name: str, other: str) -> bool:
    """Return whether two names differ only in case and spacing. Accents count: Peña and Pena may be two people."""
    return person_key(name) == person_key(other)


def person_key(name: str) -> str:
    return " ".join(name.lower().split())


def find_other_spellings(name: str, known_names: Iterable[str]) -> list[str]:
    """Return the known names that resemble `name`, but that `is_same_person` tells apart from it."""
    others = sorted({known for known in known_names if not is_same_person(known, name)})
    key = _user_key(name)
    return [other for other in others if get_close_matches(key, [_user_key(other)], cutoff=_SIMILARITY_MIN)]


def _user_key(account: str) -> str:
    return search_key(account.partition("@")[0])
