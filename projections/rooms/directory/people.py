"""The people in the directory, with their roles, blocks and bindings to an identity provider."""

from typing import Final, NamedTuple

from projections.rooms.directory.grants import LINK, TOKEN, Grant
from projections.rooms.domain.accounts import account_of

PEOPLE_MAX: Final = 200_000
"""Includes removed people, because their blocks are stored permanently."""


class Person(NamedTuple):
    """The logged state of an account.

    - `roles`: principals, such as `faculty:3`, sorted. They depend on no key, and a blocked person has none
    - `subject_hash`: the SHA-256 of the issuer and subject that the account is bound to, or ""
    - `session_generation`: increases when the person is removed or unbound, which ends all earlier sessions
    """

    account: str
    roles: tuple[str, ...] = ()
    is_blocked: bool = False
    subject_hash: str = ""
    session_generation: int = 0

    @property
    def is_operator(self) -> bool:
        return any(role.startswith("operator:") for role in self.roles)

    @property
    def is_staff(self) -> bool:
        return any(role != "requester" for role in self.roles)


def ends_with_removal(grant: Grant, account: str) -> bool:
    """Return whether a grant is the person's own, or a token or unused link whose secret they may have kept."""
    if account_of(grant.name) == account:
        return True
    is_secret_usable = grant.kind == TOKEN or (grant.kind == LINK and not grant.redeemed_us)
    return is_secret_usable and account_of(grant.creator) == account
