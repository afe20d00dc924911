"""The roles of a person whom a proxy or an OpenID Connect provider has identified."""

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
from ops.web.authentication.user import BLOCKED, NO_ROLE, OidcSession, SignedInUser
from projections.rooms.domain.accounts import account_of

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
        self.set_configured_people(config.web.people)

    def set_configured_people(self, people: Mapping[str, Iterable[str]]) -> None:
        """Apply a `[web.people]` table. Raises ConfigError, and then changes nothing."""
        configured = dict(_parse_people(people))
        users_by_chat_name: dict[str, list[str]] = {}
        for user, identities in configured.items():
            for identity in identities:
                if identity.kind in PERSONS:
                    users_by_chat_name.setdefault(identity.name, []).append(user)
        self._configured, self._users_by_chat_name = configured, users_by_chat_name

    def resolve_user(self, name: str, oidc_session: OidcSession | None = None) -> SignedInUser:
        """Return a person with their current roles. Without `oidc_session`, they are a proxy's user.

        The first of these decides: a block, the roles in the log, those in `[web.people]`, and the default.
        """
        user = SignedInUser(None, "", (), name, role_sources=self.role_sources(name), oidc_session=oidc_session)
        logged = self._grants.log.directory.person(name)
        if logged.is_blocked:
            return user._replace(refusal=BLOCKED)

        configured = self._configured_identities(name)
        roles = [principal(role, _NAMED_KINDS) for role in logged.roles] or self._usable_roles(configured)
        if not roles and self._is_requester_by_default(name, oidc_session):
            roles = [REQUESTER]
        if not roles:  # both proxies and providers also sign in students
            user = user._replace(refusal=NO_ROLE)
        chat_roles = [identity for identity in configured if identity.kind in PERSONS]
        return user._replace(identities=(*self._keys.with_implied_roles(roles), *chat_roles))

    def configured_roles(self) -> dict[str, list[str]]:
        """Return the roles of each person in `[web.people]`, without their chat identities."""
        roles = {}
        for name, identities in self._configured.items():
            if name != _UNLISTED_USERS:
                roles[name] = [str(identity) for identity in identities if identity.kind not in PERSONS]
        return roles

    def role_sources(self, name: str) -> tuple[object, ...]:
        """Return the entries that a person's roles come from. Comparing them is cheap enough for each live update."""
        directory = self._grants.log.directory
        logged = directory.person(name)
        configured = self._configured_identities(name)
        default = self._configured_identities(_UNLISTED_USERS)
        # A revoked key can make a configured role unusable.
        revoked_key_count = len(directory.revoked_keys) if configured else 0
        return logged.roles, logged.access_generation, configured, default, revoked_key_count

    def chat_session_generation(self, chat_name: str) -> int | None:
        """Return a number that rises when a user of a chat identity is removed, or None if all of them are blocked."""
        users = self._users_by_chat_name.get(chat_name, [chat_name])
        people = [self._grants.log.directory.person(user) for user in users]
        if all(person.is_blocked for person in people):
            return None
        return sum(person.access_generation for person in people)

    def _configured_identities(self, name: str) -> tuple[Principal, ...]:
        return self._configured.get(_user_key(name), ())

    def _usable_roles(self, configured: tuple[Principal, ...]) -> list[Principal]:
        """Return the configured roles that have an allowed key or need none."""
        if not configured:
            return []
        roles = [identity for identity in self._keys.local_principals() if identity in configured]
        if self._grants.log.is_active:  # the web key acts for the user, whose own secret key need not be here
            keys = {owner: self._keys.allowed_fingerprint(owner) for owner in configured if owner.kind in ROLES}
            roles += [owner for owner, key in keys.items() if key and owner not in roles]
            roles = [owner for owner in roles if not self._grants.is_key_revoked(owner, keys[owner])]
        return [REQUESTER] if not roles and REQUESTER in configured else roles

    def _is_requester_by_default(self, name: str, oidc_session: OidcSession | None) -> bool:
        if oidc_session is None:
            is_admitted = REQUESTER in self._configured_identities(_UNLISTED_USERS)
        else:
            is_admitted = oidc_session.has_requester_claims
        return is_admitted or self._grants.log.teaches_in_open_term(account_of(name))


def _user_key(name: str) -> str:
    """Return the key of a user in `[web.people]`. Providers keep an address's capitals, which mean nothing."""
    # Other names are compared exactly: a password file may have both `Ana` and `ana`.
    return name.lower() if "@" in name and name.isascii() else normalize_nfc(name)


def _parse_people(people: Mapping[str, Iterable[str]]) -> Iterable[tuple[str, tuple[Principal, ...]]]:
    for name, identities in people.items():
        try:
            yield _user_key(name), tuple(principal(text, _NAMED_KINDS) for text in identities)
        except ValueError as error:
            raise ConfigError(f"web.people.{name}", str(error)) from None
