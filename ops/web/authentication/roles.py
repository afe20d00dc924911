"""Internal: the roles of a person whom the university's sign-in has identified."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from operator import not_
from typing import Final

from es.name_validation import normalize_nfc
from nodes.chat.principals import KINDS as MESSENGER_KINDS
from nodes.chat.principals import PERSONS
from nodes.config.cluster import ClusterConfig, ConfigError
from nodes.keys.principals import PrincipalKind, principal
from nodes.rooms.principals import KINDS, REQUESTER, Principal
from ops.cluster.grants.model import ROLES
from ops.cluster.grants.store import GrantStore
from ops.web.authentication.local_keys import LocalKeys
from ops.web.authentication.user import SignedInUser

_NAMED_KINDS: Final = {
    **KINDS,
    REQUESTER.kind: PrincipalKind(not_, REQUESTER.kind),
    **{kind: MESSENGER_KINDS[kind] for kind in PERSONS},
}
"""Principal kinds allowed in `[web.people]`: those of the rooms application and the chat roles."""

_UNLISTED_USERS: Final = "*"


class RoleResolver:
    def __init__(self, config: ClusterConfig, grants: GrantStore, keys: LocalKeys) -> None:
        self._grants = grants
        self._keys = keys
        self.set_proxy_users(config.web.people)

    def set_proxy_users(self, people: Mapping[str, Iterable[str]]) -> None:
        """Apply a `[web.people]` table. Raises ConfigError, and then changes nothing."""
        self._principals_by_proxy_user = dict(_parse_people(people))

    def user_for_proxy_name(self, name: str) -> SignedInUser:
        """Return the SignedInUser for a user name authenticated by the university's proxy."""
        listed, default = entries = self.proxy_entries(name)
        roles = [identity for identity in self._keys.local_principals() if identity in listed]
        if self._grants.log.is_active:  # the web key acts for the user, whose own secret key need not be here
            keys = {owner: self._keys.allowed_fingerprint(owner) for owner in listed if owner.kind in ROLES}
            roles += [owner for owner, key in keys.items() if key and owner not in roles]
            roles = [owner for owner in roles if not self._grants.is_key_revoked(owner, keys[owner])]
        if not roles and REQUESTER in (*listed, *default):
            roles = [REQUESTER]
        chat_roles = [identity for identity in listed if identity.kind in PERSONS]
        return SignedInUser(None, "", (*self._keys.with_implied_roles(roles), *chat_roles), name, proxy_entries=entries)

    def proxy_entries(self, name: str) -> tuple[tuple[Principal, ...], tuple[Principal, ...]]:
        people = self._principals_by_proxy_user
        return people.get(_proxy_user_key(name), ()), people.get(_UNLISTED_USERS, ())


def _proxy_user_key(name: str) -> str:
    """Return the key of a user in `[web.people]`. Providers keep an address's capitals, which mean nothing."""
    # Other names are compared exactly: a password file may have both `Ana` and `ana`.
    return name.lower() if "@" in name and name.isascii() else normalize_nfc(name)


def _parse_people(people: Mapping[str, Iterable[str]]) -> Iterable[tuple[str, tuple[Principal, ...]]]:
    for name, identities in people.items():
        try:
            yield _proxy_user_key(name), tuple(principal(text, _NAMED_KINDS) for text in identities)
        except ValueError as error:
            raise ConfigError(f"web.people.{name}", str(error)) from None
