"""Web sessions, and the identities (principals, such as `faculty:1`) that each signed-in person may act as.

    web/key.toml       the secret that signs cookies
    web/acts.jsonl     audit trail of people's actions; the event log records only keys

A session is tied to a key: the first operator, auditor, faculty or program key on this host. It ends when that key is
revoked. Unless its sign-in code was restricted, the session may act as every principal that has a key on this host. A
session that is restricted to several principals is tied to the key of each, and one that began with an invitation
(ops.web.invitations) also ends when that is revoked.

People authenticated by the university's proxy have no session. They may act as the principals listed for them in the
configuration, provided that those have keys on this host.
"""

from __future__ import annotations

import json
import os
import secrets
from collections.abc import Iterable, Mapping, Sequence
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, Final, NamedTuple

from itsdangerous import BadData, URLSafeTimedSerializer

from es.name_validation import composed
from nodes.chat.principals import KINDS as MESSENGER_KINDS
from nodes.chat.principals import PERSONS
from nodes.config.cluster import CURVE, ClusterConfig, ConfigError
from nodes.keys.key_file import read, store, strings_in
from nodes.keys.principals import principal
from nodes.keys.public_keys import KeysError, allowed_directory, allowed_files, file_name, owner_of
from nodes.keys.secret_keys import load_secret, secret_directory
from nodes.rooms.principals import EVERY_PROGRAM, KINDS, Principal, faculty, program
from ops.cluster.sign_in_codes import link_command, take, web_directory
from ops.terminal.options import pasteable_command, pasteable_option
from ops.web.invitations import DAY_S, SESSION_DAYS, Invitation, InvitationStore

_KEY: Final = "session_key"
_NAMED_KINDS: Final = {**KINDS, **{kind: MESSENGER_KINDS[kind] for kind in PERSONS}}
"""Principal kinds allowed in `[web.people]`: those of the rooms application and the chat roles."""

SESSION_S: Final = 12 * 3600
INVITED_SESSION_S: Final = SESSION_DAYS * DAY_S
ROLES: Final = ("operator", "auditor", "faculty", "program")
"""Principal kinds that people can act as, in order of preference for a session's key."""


class SignedInUser(NamedTuple):
    """A signed-in person: either a session tied to the key of `principal`, or a `name` authenticated by the proxy."""

    principal: Principal | None
    fingerprint: str
    speaks_as: tuple[Principal, ...]
    name: str | None = None
    other_keys: tuple[tuple[Principal, str], ...] = ()
    invitation: Invitation | None = None

    @property
    def label(self) -> str:
        """The name under which the person's actions are recorded."""
        return self.name or (self.invitation.name if self.invitation else str(self.principal))

    @property
    def grant_id(self) -> str | None:
        """The id of the person's link or token. A console session and a proxy's user have none."""
        return self.invitation.id[:10] if self.invitation else None

    def may_be(self, identity: Principal) -> bool:
        """Return whether this person may act as the identity `identity`.

        A faculty-wide program key covers each program.
        """
        faculty_id = identity.name.partition("/")[0]
        return identity in self.speaks_as or (
            identity.kind == "program" and Principal("program", f"{faculty_id}/{EVERY_PROGRAM}") in self.speaks_as
        )


class UserSessions:
    """Authenticate the users of a cluster's web interface and record their actions."""

    def __init__(self, config: ClusterConfig, directory: Path) -> None:
        """Set up authentication for the cluster in `directory`. Raises ConfigError or OSError."""
        self._config = config
        self._configured_people = dict(_parse_people(config.web.people))
        self._directory = directory
        self._allowed_dir = str(allowed_directory(config.keys))
        self._signer = signer_of(directory)
        self._invitation_signer = signer_of(directory, "invitation")
        self.invitations = InvitationStore(directory)

    @property
    def link_command(self) -> str:
        """The shell command that prints a sign-in link."""
        return link_command(self._directory)

    def sign_in(self, code: str) -> str | None:
        """Redeem a sign-in code and return the new session's cookie, or None if the code is invalid.

        Raises KeysError if this host has no allowed key, or OSError.
        """
        restricted_to = take(self._directory, code)
        if restricted_to is None:
            return self._accept_invitation(code)
        (owner, fingerprint), *other_keys = map(self.own_key, restricted_to.split("\n"))
        self.note(SignedInUser(owner, fingerprint, ()), "signed in")
        others = [[str(other), key] for other, key in other_keys]
        return self._signer.dumps([str(owner), fingerprint, bool(restricted_to), *others])

    def invite(self, creator: SignedInUser, name: str, identities: Sequence[Principal]) -> str:
        """Create an invitation and return its code. Raises KeysError if an identity has no key here, or OSError."""
        keys = dict(self.own_key(str(identity)) for identity in identities)
        self.note(creator, "created a sign-in link", whose=name, principals=list(map(str, identities)))
        return self.invitations.create(name, keys, creator.label)

    def person(self, cookie: str) -> SignedInUser | None:
        """Return the person that a session cookie belongs to, or None if it is invalid, expired or revoked."""
        try:
            text, fingerprint, is_restricted, *others = self._signer.loads(cookie, max_age=SESSION_S)
            owner = principal(text, KINDS)
            other_keys = {principal(other, KINDS): key for other, key in others}
        except (BadData, ValueError, TypeError):
            return self._invited_person(cookie)
        if not self.are_allowed({owner: fingerprint} | other_keys):
            return None
        speaks_as = (owner, *other_keys) if is_restricted else self.local_principals()
        return SignedInUser(owner, fingerprint, speaks_as, other_keys=tuple(other_keys.items()))

    def _accept_invitation(self, code: str) -> str | None:
        invitation = self.invitations.redeem(code)
        if invitation is None:
            return None
        cookie = self._invitation_signer.dumps(invitation.id)
        if (person := self._invited_person(cookie)) is None:
            return None
        self.note(person, "signed in")
        return cookie

    def _invited_person(self, cookie: str) -> SignedInUser | None:
        try:
            invitation = self.invitations.get(self._invitation_signer.loads(cookie))
        except BadData:
            return None
        if invitation is None or not self.are_allowed(invitation.keys):
            return None
        (owner, fingerprint), *other_keys = invitation.keys.items()
        speaks_as = tuple(invitation.keys)
        if owner.kind == "operator":  # an operator books for every faculty, including those that are added later
            speaks_as += tuple(identity for identity in self.local_principals() if identity.kind != "operator")
        return SignedInUser(owner, fingerprint, speaks_as, other_keys=tuple(other_keys), invitation=invitation)

    def named(self, name: str) -> SignedInUser:
        """Return the SignedInUser for a user name authenticated by the university's proxy."""
        configured_people = self._configured_people.get(composed(name), ())
        chat_roles = tuple(identity for identity in configured_people if identity.kind in PERSONS)
        return SignedInUser(
            None,
            "",
            (*(identity for identity in self.local_principals() if identity in configured_people), *chat_roles),
            name,
        )

    def lasts(self, person: SignedInUser) -> bool:
        """Return whether a person's session is still valid, that is, its keys and invitation have not been revoked."""
        if person.invitation is not None and self.invitations.get(person.invitation.id) is None:
            return False
        if person.principal is None:
            return True
        return self.are_allowed({person.principal: person.fingerprint, **dict(person.other_keys)})

    def are_allowed(self, keys: Mapping[Principal, str]) -> bool:
        """Return whether none of these keys, given as fingerprints by owner, has been revoked."""
        return all(self._is_allowed(owner, fingerprint) for owner, fingerprint in keys.items())

    def note(self, person: SignedInUser, act: str, **details: Any) -> None:
        """Append an action to the audit trail. Raises OSError."""
        entry = {
            "at": datetime.now(UTC).isoformat(timespec="milliseconds"),
            "who": person.label,
        }
        line = json.dumps(entry | {"key": person.fingerprint, "act": act} | details, ensure_ascii=False)
        path = web_directory(self._directory) / "acts.jsonl"
        descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o600)
        try:
            os.write(descriptor, f"{line}\n".encode())
        finally:
            os.close(descriptor)

    def own_key(self, restricted_to: str) -> tuple[Principal, str]:
        """Return the owner and fingerprint of the key that a new session is tied to.

        This is the first allowed key on this host or, if `restricted_to` names an owner, that owner's key. Raises
        KeysError if there is none.
        """
        candidates = [identity for identity in self.local_principals() if restricted_to in ("", str(identity))]
        if candidates and self._config.security != CURVE:
            return candidates[0], ""
        for owner in candidates:
            fingerprint = load_secret(self._config.keys, owner).public.fingerprint
            if self._is_allowed(owner, fingerprint):
                return owner, fingerprint
        owner_text = restricted_to or "an operator, auditor, faculty or program"
        command = pasteable_command("keys new", ("operator:NAME",), pasteable_option("--dir", self._directory))
        raise KeysError(f"no allowed key for {owner_text} in {self._config.keys}; run `{command}` to create one")

    def _is_allowed(self, owner: Principal, fingerprint: str) -> bool:
        if self._config.security != CURVE:
            return True
        return os.path.exists(f"{self._allowed_dir}/{file_name(owner)}.{fingerprint}.toml")  # every request gets here

    def local_principals(self) -> tuple[Principal, ...]:
        """Return the key owners that have an allowed key on this host, or all of them if the cluster uses no keys."""
        if self._config.security != CURVE:
            ids = [entry.id for entry in self._config.faculties]
            people = Principal("operator", "local"), Principal("auditor", "local")
            return (*people, *map(faculty, ids), *map(program, ids))
        allowed_names = {name for name, _ in allowed_files(self._config.keys)}
        try:
            names = {Path(name).stem for name in os.listdir(secret_directory(self._config.keys))}
        except FileNotFoundError:
            return ()
        return tuple(
            sorted(_key_owners(names & allowed_names), key=lambda identity: (ROLES.index(identity.kind), identity.name))
        )


def _parse_people(people: Mapping[str, Iterable[str]]) -> Iterable[tuple[str, tuple[Principal, ...]]]:
    for name, identities in people.items():
        try:
            yield composed(name), tuple(principal(text, _NAMED_KINDS) for text in identities)
        except ValueError as error:
            raise ConfigError(f"web.people.{name}", str(error)) from None


def _key_owners(names: Iterable[str]) -> Iterable[Principal]:
    return (owner for name in names if (owner := owner_of(name, KINDS)) is not None and owner.kind in ROLES)


def signer_of(directory: Path, purpose: str = "itsdangerous") -> URLSafeTimedSerializer:
    """Return a cluster's cookie signer. Cookies signed for one `purpose` are valid for no other. Raises OSError."""
    return URLSafeTimedSerializer(_session_key(web_directory(directory) / "key.toml"), salt=purpose)


def _session_key(path: Path) -> str:
    """Return the signing key stored at `path`, creating it if necessary, so that sessions survive a restart."""
    if not path.exists():
        store(path, {_KEY: secrets.token_hex(32)}, directory_mode=0o700, mode=0o600)
    return strings_in(path, read(path)[1])[_KEY]
