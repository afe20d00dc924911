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
    - `session_generation`: increases when the person signs out, or is removed or unbound. Earlier sessions then end
    - `sign_out_count`: how many of these increases were sign-outs
    """

    account: str
    roles: tuple[str, ...] = ()
    is_blocked: bool = False
    subject_hash: str = ""
    session_generation: int = 0
    sign_out_count: int = 0

    @property
    def access_generation(self) -> int:
        """A number that increases when the person is removed or unbound, but not when they sign out."""
        return self.session_generation - self.sign_out_count

    @property
    def is_operator(self) -> bool:
        return any(role.startswith("operator:") for role in self.roles)

    @property
    def is_staff(self) -> bool:
        return any(role != "requester" for role in self.roles)

    def to_plain(self) -> tuple[object, ...]:
        """Omit an unused `sign_out_count`, so that the digest of a stored log does not change."""
        return tuple(self) if self.sign_out_count else self[:-1]


def ends_with_removal(grant: Grant, account: str) -> bool:
    """Return whether a grant is the person's own, or a token or unused link whose secret they may have kept."""
    if account_of(grant.name) == account:
        return True
    is_secret_usable = grant.kind == TOKEN or (grant.kind == LINK and not grant.redeemed_us)
    return is_secret_usable and account_of(grant.creator) == account
