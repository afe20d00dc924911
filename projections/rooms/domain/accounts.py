"""Accounts, which identify people. An account is a full email address in lower case."""

import re
from collections.abc import Collection, Iterable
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


def is_within_domain(account: str, domain: str | None) -> bool:
    """Return whether an account belongs to a domain or one of its subdomains."""
    return domain is not None and account.endswith((f"@{domain.lower()}", f".{domain.lower()}"))


def find_outside_accounts(accounts: Iterable[str], domains: Collection[str]) -> list[str]:
    """Return the accounts that belong to none of the domains. If no domain is known, no account is outside."""
    if not domains:
        return []
    return [account for account in accounts if not any(is_within_domain(account, domain) for domain in domains)]
