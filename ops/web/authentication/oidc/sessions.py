"""Sessions that begin at an OpenID Connect provider.

A session is a cookie that every machine can verify with the shared session key, so signing in logs no event. It holds
neither a role nor a token of the provider.
"""

import json
import logging
import secrets
import time
from contextlib import suppress
from pathlib import Path
from typing import Final

from itsdangerous import BadData, URLSafeTimedSerializer

from nodes.config.cluster import ClusterConfig
from nodes.config.oidc import OidcConfig
from nodes.config.text_encoding import decode_text
from nodes.keys.key_file import KeysError
from nodes.process.jobs import JobStatus
from ops.cluster.grants.model import ChangeRejected, NoPrimary, hash_secret
from ops.cluster.grants.store import GrantStore
from ops.cluster.session_key import SESSION_KEY_FILE, SESSION_KEY_OWNER, SessionKey, read_session_key
from ops.web.authentication.audit_trail import AuditTrail
from ops.web.authentication.cookies import SESSION_S, SignedOutCookies
from ops.web.authentication.oidc.claims import (
    Claims,
    account_from_claims,
    describe_claims,
    explain_rules,
    has_requester_claims,
)
from ops.web.authentication.oidc.errors import SignInRefused, SignInUnavailable
from ops.web.authentication.oidc.job import SignInJob
from ops.web.authentication.oidc.sign_outs import SignOutForwarder
from ops.web.authentication.roles import RoleResolver
from ops.web.authentication.user import BLOCKED, NO_ROLE, OTHER_SUBJECT, OidcSession, SignedInUser
lazy from ops.web.authentication.oidc.provider import ProviderClient

COOKIE_PREFIX: Final = "oidc1_"
_REMEMBERED_SESSIONS_MAX: Final = 1_000


class OidcSessions:
    """The settings, secret and key are read on each use, so that replacing them needs no restart."""

    def __init__(
        self, config: ClusterConfig, directory: Path, grants: GrantStore, roles: RoleResolver, audit_trail: AuditTrail
    ) -> None:
        self._config = config
        self._directory = directory
        self._grants = grants
        self._roles = roles
        self._audit_trail = audit_trail
        self._signed_out = SignedOutCookies(directory)
        self.sign_outs = SignOutForwarder(grants, self._user_for_session)
        self._provider: ProviderClient | None = None
        self._job = SignInJob(self._read_credentials, self._check_provider)
        self._claims_by_session: dict[str, dict[str, str]] = {}

    @property
    def settings(self) -> OidcConfig | None:
        return self._config.web.oidc

    # -- sessions

    def sign_in(self, claims: Claims) -> str:
        """Return the cookie of a new session. Raises SignInRefused or SignInUnavailable."""
        self.require_log()
        self._job.record_success()
        settings = self._require_settings()
        account = account_from_claims(settings, claims)
        session = OidcSession(
            id=secrets.token_urlsafe(12),
            account=account,
            subject_hash=hash_secret(json.dumps([settings.issuer, claims["sub"]])),
            has_requester_claims=has_requester_claims(settings, claims),
            generation=self._grants.log.directory.person(account).session_generation,
            expires_s=int(time.time()) + SESSION_S,
        )
        person = self._user_for_session(session)
        if person.refusal in (BLOCKED, OTHER_SUBJECT):
            raise SignInRefused(person.refusal, account=account)
        if person.refusal == NO_ROLE:
            logging.getLogger(__name__).warning("%s has no role: %s", account, explain_rules(settings, claims))
            self._claims_by_session[session.id] = describe_claims(claims)
            if len(self._claims_by_session) > _REMEMBERED_SESSIONS_MAX:
                del self._claims_by_session[next(iter(self._claims_by_session))]
        if person.identities:
            self._audit_trail.record(person, "signed in")
        return COOKIE_PREFIX + self.signer("session").dumps(session)

    def sign_out(self, session: OidcSession) -> bool:
        """End a session on this machine, and then its account's sessions on all. Return False if that must wait."""
        self._signed_out.add(session.id)
        return self.sign_outs.submit(session)

    def received_claims(self, session: OidcSession) -> dict[str, str]:
        """Return the claims of a recent session without a role. They are kept only in this process's memory."""
        return self._claims_by_session.get(session.id, {})

    def user_for_cookie(self, cookie: str) -> SignedInUser | None:
        session = self.verify_cookie(cookie)
        return None if session is None else self._user_for_session(session)._replace(oidc_cookie=cookie)

    def verify_cookie(self, cookie: str) -> OidcSession | None:
        """Return the session in a cookie, or None if it is invalid or has ended."""
        try:
            session = OidcSession(*self.signer("session").loads(cookie.removeprefix(COOKIE_PREFIX)))
        except BadData, SignInUnavailable:
            return None
        if session.expires_s <= time.time() or session.id in self._signed_out:
            return None
        is_current = session.generation == self._grants.log.directory.person(session.account).session_generation
        return session if is_current else None

    def _user_for_session(self, session: OidcSession) -> SignedInUser:
        person = self._roles.resolve_user(session.account, session)
        if self.bound_subject(session) not in ("", session.subject_hash):
            return person._replace(identities=(), refusal=OTHER_SUBJECT)
        return person

    def bound_subject(self, session: OidcSession) -> str:
        """Return the hash of the subject that the session's account is bound to, or an empty string."""
        return self._grants.log.directory.person(session.account).subject_hash

    def bind_subject(self, session: OidcSession) -> bool:
        """Bind the account to the session's subject, and return whether the primary accepted that. Raises NoPrimary."""
        try:
            if not self._grants.log.bind_subject(session.account, session.subject_hash):
                raise NoPrimary
        except ChangeRejected:
            return False
        return True

    # -- what signing in needs; these methods raise SignInUnavailable

    def provider(self) -> ProviderClient:
        settings = self._require_settings()
        secret = self._read_client_secret()
        if self._provider is None or (self._provider.settings, self._provider.client_secret) != (settings, secret):
            self._provider = ProviderClient(settings, secret)
        return self._provider

    def signer(self, purpose: str) -> URLSafeTimedSerializer:
        # Claims are checked only at sign-in, so other settings must end the sessions. So must a restore, which changes
        # the cluster's id.
        salt = [purpose, self._config.cluster_id, self._require_settings().access_settings()]
        return URLSafeTimedSerializer(self.load_key().secret, salt=json.dumps(salt, sort_keys=True))

    def load_key(self) -> SessionKey:
        path = self._directory / SESSION_KEY_FILE
        try:
            key = read_session_key(self._directory)
        except KeysError as error:
            raise SignInUnavailable(str(error)) from None
        if key is None:
            remedy = "copy it from another server's machine or, if none has it, run `aulario web oidc`"
            raise SignInUnavailable(f"the session key {path} is missing; {remedy}")
        if self._grants.is_key_revoked(SESSION_KEY_OWNER, key.fingerprint):
            raise SignInUnavailable(
                f"the session key {path} was revoked; copy the new key from another server's machine"
            )
        return key

    def require_log(self) -> None:
        if not self._grants.log.is_active:
            raise SignInUnavailable("could not read the people from the log; start the cluster")

    def _require_settings(self) -> OidcConfig:
        if self.settings is None:
            raise SignInUnavailable("aulario.toml has no table [web.oidc]")
        return self.settings

    def _read_client_secret(self) -> str:
        path = self._require_settings().client_secret_file
        remedy = "save the client secret there"
        try:
            secret = decode_text(path.read_bytes()).strip()
        except OSError as error:
            raise SignInUnavailable(f"could not read {path} ({error.strerror}); {remedy}") from None
        except UnicodeDecodeError:
            secret = ""
        if not (secret and secret.isascii() and secret.isprintable()):
            raise SignInUnavailable(f"{path} does not have one line of ASCII; {remedy}")
        return secret

    # -- monitoring

    def record_error(self, error: SignInUnavailable) -> None:
        self._provider = None  # the fix may change the provider's metadata or the CA file
        self._job.record_failure(error)

    def job(self) -> JobStatus:
        return self._job.status()

    def _read_credentials(self) -> object:
        """Return the settings and files that a connection to the provider and a new session need."""
        settings = self._require_settings()
        return settings.issuer, settings.client_id, settings.ca, self._read_client_secret(), self.load_key()

    async def _check_provider(self) -> None:
        self._provider = None
        await self.provider().check()
        self.require_log()

    def key_digests(self) -> dict[str, str]:
        with suppress(SignInUnavailable):  # `job` reports it
            self._require_settings()
            return {SESSION_KEY_FILE: self.load_key().fingerprint}
        return {}
