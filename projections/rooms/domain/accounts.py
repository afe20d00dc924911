"""Internal: accounts, which identify people. An account is a full email address in lower case."""

from __future__ import annotations

import re
from typing import Final

ACCOUNT_CHARS_MAX: Final = 100
ACCOUNT_RULE: Final = f"must be a full email address in lower case, of at most {ACCOUNT_CHARS_MAX} ASCII characters"

_ACCOUNT: Final = re.compile(r"[a-z0-9_][a-z0-9_.+'#&=-]*@[a-z0-9-]+(\.[a-z0-9-]+)*")


def is_account(text: str) -> bool:
    return len(text) <= ACCOUNT_CHARS_MAX and _ACCOUNT.fullmatch(text) is not None


def account_of(name: str) -> str:
    """Return the account for an address in any case, or "" for another name, such as `ana`."""
    address = name.strip()
    # Lowercasing other characters could produce someone else's account: the Kelvin sign becomes `k`.
    if address.isascii() and is_account(address.lower()):
        return address.lower()
    return ""
