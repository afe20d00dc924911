"""One entry point to all ways of signing in."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any

from nodes.config.cluster import ClusterConfig
from nodes.rooms.principals import Principal
from ops.cluster.grants.log import GrantLog
from ops.cluster.grants.store import GrantStore
from ops.cluster.sign_in_codes import (
    sign_in_link_command,
)
from ops.text.reasons import SIGNED_OUT
from ops.web.authentication.audit_trail import AuditTrail
from ops.web.authentication.console import ConsoleSessions
from ops.web.authentication.cookies import SignedOutCookies
from ops.web.authentication.local_keys import LocalKeys
from ops.web.authentication.named_links import NamedLinks
from ops.web.authentication.oidc.sessions import COOKIE_PREFIX, OidcSessions
from ops.web.authentication.roles import RoleResolver
from ops.web.authentication.user import SignedInUser


class UserSessions:
    """Authenticate the users of a cluster's web interface and record their actions."""

    def __init__(self, config: ClusterConfig, directory: Path, log: GrantLog | None = None) -> None:
        """Set up authentication for the cluster in `directory`. Raises ConfigError or OSError.

        Without `log`, only the grants in files are known.
        """
        self._directory = directory
        self.grants = GrantStore(config, directory, log or GrantLog(config))
        self.keys = LocalKeys(config, directory, self.grants)
        self.roles = RoleResolver(config, self.grants, self.keys)
        self._audit_trail = AuditTrail(directory, self.grants.log)
        self._signed_out = SignedOutCookies(directory)
        self._console = ConsoleSessions(directory, self.keys, self._audit_trail)
        self.links = NamedLinks(directory, self.grants, self.keys, self._audit_trail)
        self.oidc = OidcSessions(config, directory, self.grants, self.roles, self._audit_trail)

    @property
    def sign_in_link_command(self) -> str:
        """The shell command that prints a sign-in link."""
        return sign_in_link_command(self._directory)

    def local_principals(self) -> tuple[Principal, ...]:
        return self.keys.local_principals()

    def create_named_link(self, creator: SignedInUser | None, name: str, identities: Sequence[Principal]) -> str:
        return self.links.create(creator, name, identities)

    def record_in_audit_trail(self, person: SignedInUser, act: str, **details: Any) -> None:
        self._audit_trail.record(person, act, **details)

    def sign_in(self, code: str) -> str | None:
        """Redeem a sign-in code and return the new session's cookie, or None if the code is invalid.

        Raises NoPrimary, KeysError if this host has no allowed key, or OSError.
        """
        return self._console.sign_in(code) or self.links.sign_in(code)

    def sign_out(self, person: SignedInUser, cookie: str) -> bool:
        """End a session, and return False if the sign-out has yet to reach the primary. Raises OSError."""
        if not person.refusal:
            self.record_in_audit_trail(person, "signed out")
        if person.grant is not None:
            return self.grants.revoke([person.grant], person.attribution, SIGNED_OUT)
        if person.oidc_session is not None:
            return self.oidc.sign_out(person.oidc_session)
        self._signed_out.add(person.code_hash or cookie)  # only this machine accepts a console session
        return True

    def forward_to_primary(self) -> None:
        """Send the revocations, grants and sign-outs that are only in this machine's files."""
        self.grants.forward_to_primary()
        self.oidc.sign_outs.forward_pending()

    def user_for_cookie(self, cookie: str) -> SignedInUser | None:
        """Return the person that a session cookie belongs to, or None if it is invalid, expired or revoked."""
        if not cookie:
            return None
        if cookie.startswith(COOKIE_PREFIX):
            return self.oidc.user_for_cookie(cookie)
        person = self._console.user_for_cookie(cookie)
        if person is None:
            return self.links.user_for_cookie(cookie)
        return None if cookie in self._signed_out or person.code_hash in self._signed_out else person

    def user_for_proxy_name(self, name: str) -> SignedInUser:
        return self.roles.resolve_user(name)

    def is_session_valid(self, person: SignedInUser) -> bool:
        """Return whether a person's session is still valid, with the same roles."""
        if person.grant is not None:
            return self.grants.find(person.grant.kind, person.grant.hash) is not None
        if person.oidc_cookie and self.oidc.verify_cookie(person.oidc_cookie) is None:
            return False
        if person.principal is None:
            return person.role_sources == self.roles.role_sources(person.name or "")
        if person.code_hash in self._signed_out:
            return False
        return self.keys.are_keys_allowed({person.principal: person.fingerprint, **dict(person.other_keys)})
