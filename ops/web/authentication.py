"""Web sessions, and the identities (principals, such as `faculty:1`) that each signed-in person may act as.

    web/key.toml          the secret that signs cookies
    web/signed-out/HASH   a console session that has ended, named by the SHA-256 of its cookie
    web/acts.jsonl        people's actions on this machine

A named link and its session are a grant (ops.cluster.grants). Before the activation, its cookie is the link's signed
hash, which only this machine can verify.

A console session begins with a code from `aulario web link`, and is only a signed cookie, so it needs no primary. It
ends when a key that it is tied to is revoked. Unless its code was restricted, it may act as every local principal.

People authenticated by the university's proxy have no session. They may act as the principals listed for them in the
configuration, provided that those are allowed. A person who is left without any is a reader, or a requester if the
entry `*` says so.
"""

from __future__ import annotations

import errno
import json
import logging
import os
import secrets
import time
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from datetime import UTC, datetime
from operator import not_
from pathlib import Path
from typing import Any, Final, NamedTuple

from itsdangerous import BadData, URLSafeTimedSerializer

from es.durable_files import DISK_REFUSES
from es.name_validation import normalize_nfc
from nodes.chat.principals import KINDS as MESSENGER_KINDS
from nodes.chat.principals import PERSONS
from nodes.config.cluster import CURVE, ClusterConfig, ConfigError
from nodes.keys.key_file import parse_fields, read, store
from nodes.keys.principals import PrincipalKind, principal
from nodes.keys.public_keys import KeysError, file_name, is_principal_revoked, list_allow_list_files, owner_of
from nodes.keys.secret_keys import has_secret, load_secret, secret_directory
from nodes.rooms.principals import EVERY_PROGRAM, KINDS, REQUESTER, Principal, faculty, program
from ops.cluster.grants.log import GrantLog
from ops.cluster.grants.model import LINK, ROLES, AccessGrant, hash_secret, now_us
from ops.cluster.grants.store import SESSION_PREFIX, GrantStore
from ops.cluster.sign_in_codes import (
    hash_sign_in_code,
    random_code,
    redeem_sign_in_code,
    sign_in_link_command,
    web_directory,
)
from ops.terminal.options import pasteable_command, pasteable_option
from ops.text.reasons import SIGNED_OUT
from projections.rooms.domain import term_rules
from projections.rooms.domain.attribution import CONSOLE, PROXY, Attribution

_KEY: Final = "session_key"
_NAMED_KINDS: Final = {
    **KINDS,
    REQUESTER.kind: PrincipalKind(not_, REQUESTER.kind),
    **{kind: MESSENGER_KINDS[kind] for kind in PERSONS},
}
"""Principal kinds allowed in `[web.people]`: those of the rooms application and the chat roles."""

_UNLISTED_USERS: Final = "*"

SESSION_S: Final = 12 * 3600
_LINK_LETTERS: Final = 28
"""140 bits, because the hash of a named link's code is in the log and in backups."""


class SignedInUser(NamedTuple):
    """The holder of a `grant`, a console session tied to the key of `principal`, or a `name` from the proxy.

    `code_hash` identifies the link that began a session. `proxy_entries` are the entries of `[web.people]` that
    applied, so that an edit ends the person's open connections.
    """

    principal: Principal | None
    fingerprint: str
    identities: tuple[Principal, ...]
    name: str | None = None
    other_keys: tuple[tuple[Principal, str], ...] = ()
    grant: AccessGrant | None = None
    code_hash: str = ""
    proxy_entries: tuple[tuple[Principal, ...], ...] = ()

    @property
    def audit_name(self) -> str:
        """The name under which the person's actions are recorded."""
        return self.name or (self.grant.name if self.grant else str(self.principal))

    @property
    def grant_id(self) -> str | None:
        """The id of the person's link or token. A console session and a proxy's user have none."""
        return self.grant.id if self.grant else None

    @property
    def attribution(self) -> Attribution:
        """How the log names this person."""
        if self.grant is not None:
            return Attribution(self.grant.name, self.grant.kind, self.grant.id)
        return Attribution(self.audit_name, CONSOLE if self.name is None else PROXY)

    @property
    def operator(self) -> Principal | None:
        """The operator that this person may act as, or None."""
        return next((identity for identity in self.identities if identity.kind == "operator"), None)

    @property
    def is_requester(self) -> bool:
        """Whether this person may only ask for rooms. A requester has no other role."""
        return REQUESTER in self.identities

    @property
    def owner(self) -> str:
        """The owner of a requester's bookings. It is empty for other people."""
        return term_rules.owner_of(self.attribution.name) if self.is_requester else ""

    @property
    def role(self) -> str:
        """The role in which a term's rules apply to this person."""
        if self.is_requester:
            return term_rules.REQUESTER_ROLE
        return term_rules.OPERATOR_ROLE if self.operator else term_rules.FACULTY_ROLE

    def actor_for_faculty(self, faculty_id: int) -> Principal | None:
        """Return the identity with which to change a faculty's requests: an operator, the faculty, or None."""
        return self.operator or (faculty(faculty_id) if self.may_act_as(faculty(faculty_id)) else None)

    def may_act_as(self, identity: Principal) -> bool:
        """Return whether this person may act as the identity `identity`.

        A faculty-wide program key covers each program.
        """
        faculty_id = identity.name.partition("/")[0]
        return identity in self.identities or (
            identity.kind == "program" and Principal("program", f"{faculty_id}/{EVERY_PROGRAM}") in self.identities
        )


class UserSessions:
    """Authenticate the users of a cluster's web interface and record their actions."""

    def __init__(self, config: ClusterConfig, directory: Path, log: GrantLog | None = None) -> None:
        """Set up authentication for the cluster in `directory`. Raises ConfigError or OSError.

        Without `log`, only the grants in files are known.
        """
        self._config = config
        self.set_proxy_users(config.web.people)
        self._directory = directory
        self._signed_out_directory = web_directory(directory) / "signed-out"
        self._cookie_signer = load_cookie_signer(directory)
        self._link_signer = load_cookie_signer(directory, "invitation")
        self.grants = GrantStore(config, directory, log or GrantLog(config))

    def set_proxy_users(self, people: Mapping[str, Iterable[str]]) -> None:
        """Apply a `[web.people]` table. Raises ConfigError, and then changes nothing."""
        self._principals_by_proxy_user = dict(_parse_people(people))

    @property
    def sign_in_link_command(self) -> str:
        """The shell command that prints a sign-in link."""
        return sign_in_link_command(self._directory)

    def create_named_link(self, creator: SignedInUser | None, name: str, identities: Sequence[Principal]) -> str:
        """Create a named link and return its code. A command has no `creator`.

        Raises KeysError if an identity is not allowed here, or OSError.
        """
        keys = self.key_fingerprints_for(identities, creator)
        code = random_code(_LINK_LETTERS)
        link = AccessGrant(LINK, hash_sign_in_code(code), name, now_us(), keys)
        if creator is None:
            self.grants.create(link)
            return code
        self.grants.create(link._replace(creator=creator.audit_name), creator.attribution)
        self.record_in_audit_trail(creator, "created a sign-in link", whose=name, principals=list(map(str, identities)))
        return code

    def sign_in(self, code: str) -> str | None:
        """Redeem a sign-in code and return the new session's cookie, or None if the code is invalid.

        Raises NoPrimary, KeysError if this host has no allowed key, or OSError.
        """
        restricted_to = redeem_sign_in_code(self._directory, code)
        if restricted_to is None:
            return self._redeem_link(code)
        (owner, fingerprint), *other_keys = map(self.key_for_new_session, restricted_to.split("\n"))
        self.record_in_audit_trail(SignedInUser(owner, fingerprint, ()), "signed in")
        others = [[str(other), key] for other, key in other_keys]
        return self._cookie_signer.dumps(
            [str(owner), fingerprint, bool(restricted_to), *others, hash_sign_in_code(code)]
        )

    def _redeem_link(self, code: str) -> str | None:
        link = self.grants.find(LINK, hash_sign_in_code(code))
        if link is None:
            return None
        if self.grants.log.is_active:
            cookie = self.grants.redeem_link(link)
        else:
            cookie = self._link_signer.dumps(link.hash) if self.grants.files.try_mark_link_used(link) else None
        if cookie is not None:
            self.record_in_audit_trail(self._user_for_link(link), "signed in")
        return cookie

    def sign_out(self, person: SignedInUser, cookie: str) -> bool:
        """End a session, and return False if other machines still accept it. Raises OSError."""
        self.record_in_audit_trail(person, "signed out")
        if person.grant is not None:
            return self.grants.revoke([person.grant], person.attribution, SIGNED_OUT)
        store(self._signed_out_directory / hash_secret(cookie), {}, directory_mode=0o700, mode=0o600)
        for path in self._signed_out_directory.iterdir():
            with suppress(FileNotFoundError):
                if time.time() - path.stat().st_mtime > SESSION_S:
                    path.unlink()
        return True

    def user_for_cookie(self, cookie: str) -> SignedInUser | None:
        """Return the person that a session cookie belongs to, or None if it is invalid, expired or revoked."""
        if not cookie:
            return None
        try:
            text, fingerprint, is_restricted, *others = self._cookie_signer.loads(cookie, max_age=SESSION_S)
            code_hash = others.pop() if others and isinstance(others[-1], str) else ""  # older cookies have none
            owner = principal(text, KINDS)
            other_keys = {principal(other, KINDS): key for other, key in others}
        except (BadData, ValueError, TypeError):
            link = self.grants.find_session(cookie) or self._link_of_signed_cookie(cookie)
            return None if link is None else self._user_for_link(link)
        if not self._are_keys_allowed({owner: fingerprint} | other_keys):
            return None
        if os.path.exists(f"{self._signed_out_directory}/{hash_secret(cookie)}"):
            return None
        speaks_as = (owner, *other_keys) if is_restricted else self.local_principals()
        return SignedInUser(owner, fingerprint, speaks_as, other_keys=tuple(other_keys.items()), code_hash=code_hash)

    def is_link_cookie(self, cookie: str) -> bool:
        """Return whether a cookie may belong to a named link's session, which is known only once the log is read."""
        return cookie.startswith(SESSION_PREFIX) or self._signed_link_hash(cookie) is not None

    def _signed_link_hash(self, cookie: str) -> str | None:
        try:
            return str(self._link_signer.loads(cookie))
        except BadData:
            return None

    def _link_of_signed_cookie(self, cookie: str) -> AccessGrant | None:
        link_hash = self._signed_link_hash(cookie)
        link = None if link_hash is None else self.grants.find(LINK, link_hash)
        if link is not None:
            self.grants.queue_cookie_for_logging(link, cookie)
        return link

    def _user_for_link(self, link: AccessGrant) -> SignedInUser:
        owner, fingerprint = next(iter(link.keys.items()))
        speaks_as = self._with_implied_roles(link.principals)
        return SignedInUser(owner, fingerprint, speaks_as, grant=link, code_hash=link.hash)

    def _with_implied_roles(self, roles: Sequence[Principal]) -> tuple[Principal, ...]:
        """Let an operator book for every faculty, including those that are added later."""
        if not any(role.kind == "operator" for role in roles):
            return tuple(roles)
        implied = [identity for identity in self.local_principals() if identity.kind != "operator"]
        return tuple(dict.fromkeys([*roles, *implied]))

    def user_for_proxy_name(self, name: str) -> SignedInUser:
        """Return the SignedInUser for a user name authenticated by the university's proxy."""
        listed, default = entries = self._proxy_entries(name)
        roles = [identity for identity in self.local_principals() if identity in listed]
        if self.grants.log.is_active:  # the web key acts for the user, whose own secret key need not be here
            keys = {owner: self._allowed_fingerprint(owner) for owner in listed if owner.kind in ROLES}
            roles += [owner for owner, key in keys.items() if key and owner not in roles]
            roles = [owner for owner in roles if not self.grants.is_key_revoked(owner, keys[owner])]
        if not roles and REQUESTER in (*listed, *default):
            roles = [REQUESTER]
        chat_roles = [identity for identity in listed if identity.kind in PERSONS]
        return SignedInUser(None, "", (*self._with_implied_roles(roles), *chat_roles), name, proxy_entries=entries)

    def _proxy_entries(self, name: str) -> tuple[tuple[Principal, ...], tuple[Principal, ...]]:
        people = self._principals_by_proxy_user
        return people.get(_proxy_user_key(name), ()), people.get(_UNLISTED_USERS, ())

    def is_session_valid(self, person: SignedInUser) -> bool:
        """Return whether a person's session is still valid, that is, its grant and keys have not been revoked."""
        if person.grant is not None:
            return self.grants.find(person.grant.kind, person.grant.hash) is not None
        if person.principal is None:
            return person.proxy_entries == self._proxy_entries(person.name or "")
        return self._are_keys_allowed({person.principal: person.fingerprint, **dict(person.other_keys)})

    def _are_keys_allowed(self, keys: Mapping[Principal, str]) -> bool:
        grants = self.grants
        return all(grants.is_key_allowed(*key) and not grants.is_key_revoked(*key) for key in keys.items())

    def record_in_audit_trail(self, person: SignedInUser, act: str, **details: Any) -> None:
        """Append an action to the audit trail. Raises OSError, unless the cluster's log records who acted."""
        entry = {
            "at": datetime.now(UTC).isoformat(timespec="milliseconds"),
            "who": person.audit_name,
        }
        line = json.dumps(entry | {"key": person.fingerprint, "act": act} | details, ensure_ascii=False)
        path = web_directory(self._directory) / "acts.jsonl"
        try:
            _append_line(path, line)
        except OSError as error:
            # A full disk on this machine must not stop bookings. Before the activation, this is the only record.
            if error.errno not in DISK_REFUSES or not self.grants.log.is_active:
                raise
            logging.getLogger(__name__).warning("could not append to %s: %s: %s", path, error.strerror, line)

    def key_fingerprints_for(
        self, identities: Sequence[Principal], creator: SignedInUser | None
    ) -> dict[Principal, str]:
        """Return the fingerprints of the keys that a new link or token is tied to. Raises KeysError."""
        held = dict(creator.grant.keys) if creator and creator.grant else {}
        held[REQUESTER] = ""  # this role depends on no key
        if creator is not None and self.grants.log.is_active:
            # A proxy's user may act as an operator whose secret key is on another machine.
            remote = set(creator.identities) - set(self.local_principals()) - held.keys()
            held |= {owner: self._allowed_fingerprint(owner) for owner in remote}
        return {
            owner: held[owner] if owner in held else self.key_for_new_session(str(owner))[1] for owner in identities
        }

    def key_for_new_session(self, restricted_to: str) -> tuple[Principal, str]:
        """Return the owner and fingerprint of the key that a new session is tied to.

        This is the first allowed key on this host or, if `restricted_to` names an owner, that owner's key. Raises
        KeysError if there is none.
        """
        candidates = [identity for identity in self.local_principals() if restricted_to in ("", str(identity))]
        if candidates and self._config.security != CURVE:
            return candidates[0], ""
        for owner in candidates:
            if not has_secret(self._config.keys, owner):
                return owner, self._allowed_fingerprint(owner)
            fingerprint = load_secret(self._config.keys, owner).public.fingerprint
            if self._are_keys_allowed({owner: fingerprint}):
                return owner, fingerprint
        owner_text = restricted_to or "an operator, auditor, faculty or program"
        command = pasteable_command("keys new", ("operator:NAME",), pasteable_option("--dir", self._directory))
        raise KeysError(f"no allowed key for {owner_text} in {self._config.keys}; run `{command}` to create one")

    def _allowed_fingerprint(self, owner: Principal) -> str:
        """Return the fingerprint of one of a principal's allowed keys, or an empty string if it has none."""
        if self._config.security != CURVE:
            return ""
        keys = [key for name, key in list_allow_list_files(self._config.keys) if name == file_name(owner)]
        # A key that was revoked on another machine stays on this allow-list until it is revoked here too.
        return min(keys, key=lambda key: self.grants.is_key_revoked(owner, key), default="")

    def local_principals(self) -> tuple[Principal, ...]:
        """Return the key owners that have an allowed key on this host, or all of them if the cluster uses no keys.

        In an activated cluster, faculties and their programs need no key here, but must not have been revoked.
        """
        ids = self._config.faculty_names()
        of_faculties = [*map(faculty, ids), *map(program, ids)]
        if self._config.security != CURVE:
            return (Principal("operator", "local"), Principal("auditor", "local"), *of_faculties)
        keys_dir = self._config.keys
        allowed_names = {name for name, _ in list_allow_list_files(keys_dir)}
        try:
            names = {Path(name).stem for name in os.listdir(secret_directory(keys_dir))}
        except FileNotFoundError:
            return ()
        owners = set(_parse_principals(names & allowed_names))
        if self.grants.log.is_active:
            owners.update(
                [owner for owner in of_faculties if owner not in owners and not is_principal_revoked(keys_dir, owner)]
            )
        return tuple(sorted(owners, key=lambda identity: (ROLES.index(identity.kind), identity.name)))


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


def _parse_principals(names: Iterable[str]) -> Iterable[Principal]:
    return (owner for name in names if (owner := owner_of(name, KINDS)) is not None and owner.kind in ROLES)


def load_cookie_signer(directory: Path, purpose: str = "itsdangerous") -> URLSafeTimedSerializer:
    """Return a cluster's cookie signer. Cookies signed for one `purpose` are valid for no other. Raises OSError."""
    return URLSafeTimedSerializer(_load_or_create_signing_key(web_directory(directory) / "key.toml"), salt=purpose)


def _load_or_create_signing_key(path: Path) -> str:
    """Return the signing key stored at `path`, creating it if necessary, so that sessions survive a restart."""
    if not path.exists():
        store(path, {_KEY: secrets.token_hex(32)}, directory_mode=0o700, mode=0o600)
    return parse_fields(path, read(path)[1])[_KEY]


def _append_line(path: Path, line: str) -> None:
    """Append a whole line to a private file, or nothing. Raises OSError."""
    data = f"{line}\n".encode()
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o600)
    try:
        written = os.write(descriptor, data)
        if written < len(data):
            os.ftruncate(descriptor, os.fstat(descriptor).st_size - written)
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC), str(path))
    finally:
        os.close(descriptor)
