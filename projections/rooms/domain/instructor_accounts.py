"""Read the accounts of a booking's instructors as people type them."""

import re
from typing import Final

from es.name_validation import clean_text
from projections.rooms.domain.accounts import ACCOUNT_CHARS_MAX, account_of
from projections.rooms.domain.limits import ACCOUNTS_MAX

_NAMED_ADDRESS: Final = re.compile(r"(?:^|[,;]|(?<=>))[^<>;@]{0,200}<([^<>]*)>")
"""An address as mail programs copy it: `Ruiz, Ana <ana@example.edu>`."""


class InvalidAccounts(ValueError):
    """`value` is not an address or, if it is empty, there are too many."""

    def __init__(self, value: str = "") -> None:
        self.value = value[:ACCOUNT_CHARS_MAX]

    def __str__(self) -> str:
        if self.value:
            return f"{self.value} is not a full email address; write one such as ana@example.edu"
        return f"a booking may have at most {ACCOUNTS_MAX} accounts; remove some"


def parse_accounts(*texts: str) -> tuple[str, ...]:
    """Return the sorted accounts in texts that each list any number of addresses. Raises InvalidAccounts."""
    accounts = set()
    for text in texts:
        for item in re.split(r"[,;|/]", _NAMED_ADDRESS.sub(r";\1;", clean_text(text))):
            for word in item.split():
                account = account_of(word.removeprefix("mailto:"))
                if not account:
                    raise InvalidAccounts(item.strip())
                accounts.add(account)
    if len(accounts) > ACCOUNTS_MAX:
        raise InvalidAccounts
    return tuple(sorted(accounts))
