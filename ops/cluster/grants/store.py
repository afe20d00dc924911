"""Create, find, redeem and revoke grants, with or without a primary.

A change is sent to the primary and also written to a file, so that it applies on this machine at once.
`forward_to_primary` sends what the primary did not confirm, and deletes each file once the local log has its contents.
"""

import secrets
from collections.abc import Collection, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Final, NamedTuple

from nodes.config.cluster import CURVE, ClusterConfig
from nodes.keys.key_file import KeysError
from nodes.keys.principals import Principal
from nodes.keys.public_keys import is_key_file_allowed
from ops.cluster.grants.files import GrantFiles
from ops.cluster.grants.log import GrantLog
from ops.cluster.grants.model import FEED_PATH, AccessGrant, ChangeRejected, NoPrimary, hash_secret, now_us
from ops.text.reasons import REVOKED
from projections.rooms.directory.grants import FEED, LINK, PERSON, TOKEN, grant_id_of
from projections.rooms.domain.attribution import OIDC, PROXY, Attribution

COMPROMISED: Final = "compromised"
SESSION_PREFIX: Final = "session_"


class NewFeed(NamedTuple):
    """A feed with the path of its URL. `is_shared` is the result of `GrantStore.create`."""

    feed: AccessGrant
    path: str
    is_shared: bool


class GrantStore:
    """The grants that this machine knows. Methods raise OSError, or KeysError for a damaged file.

    Methods that change a grant block until the primary replies. `by` is the person who acts; if the primary rejects
    that person's own grant, they raise GrantRefused and change nothing.
    """

    def __init__(self, config: ClusterConfig, directory: Path, log: GrantLog) -> None:
        self.log = log
        self.files = GrantFiles(directory)
        self._keys_directory = config.keys if config.security == CURVE else None
        self._pending_secrets_by_link_id: dict[str, str] = {}
        """Session secrets by link id, for a retry after the primary's reply was lost."""
        self._unlogged_cookie_hashes: dict[str, str] = {}
        """The hashes of cookies from before the activation, by the hash of their link."""

    # -- reading

    def find(self, kind: str, secret_hash: str) -> AccessGrant | None:
        """Return a grant without its revoked keys, or None if it gives no access."""
        grant = self._find_current_grant(kind, secret_hash)
        return grant if grant is not None and (kind == FEED or grant.keys) else None

    def find_session(self, cookie: str) -> AccessGrant | None:
        """Return the link whose logged session has this cookie, or None if there is none or it has ended."""
        link_hash = self.log.find_link_hash(hash_secret(cookie))
        return None if link_hash is None else self.find(LINK, link_hash)

    def list_valid_grants(self, kind: str | None = None) -> list[AccessGrant]:
        """Return the grants that have not expired or been revoked, oldest first. Some may have no keys left."""
        names = (
            self.files.list_kinds_and_hashes()
        )  # before the log, because `forward_to_primary` moves grants from the files to the log
        names += self.log.list_kinds_and_hashes()
        grants = [self._find_current_grant(*name) for name in dict.fromkeys(names) if kind in (None, name[0])]
        return sorted(filter(None, grants), key=lambda grant: grant.created_us)

    def grants_created_on_machine(self, machine: str) -> list[AccessGrant]:
        """Return the logged grants that were created on the machine of this server."""
        return [grant for grant in self.list_valid_grants() if grant.machine == machine]

    def tokens_tied_to_keys(self, owner: Principal, fingerprints: Collection[str]) -> list[AccessGrant]:
        """Return the tokens that depend on these keys, even if the keys have just left the allow-list."""
        tokens = []
        for kind, secret_hash in dict.fromkeys(self.files.list_kinds_and_hashes() + self.log.list_kinds_and_hashes()):
            grant_id = grant_id_of(secret_hash)
            if kind == TOKEN and not self.is_revoked(grant_id):
                with suppress(KeysError):  # a damaged file must not delay a revocation
                    token = self.log.get(grant_id) or self.files.get(kind, secret_hash)
                    if token is not None and token.keys.get(owner) in fingerprints:
                        tokens.append(token)
        return tokens

    def is_revoked(self, grant_id: str) -> bool:
        return self.files.is_revoked(grant_id) or self.log.is_revoked(grant_id)

    def is_key_revoked(self, owner: Principal, fingerprint: str) -> bool:
        return self.files.is_key_revoked(fingerprint) or self.log.is_key_revoked(owner, fingerprint)

    def is_key_allowed(self, owner: Principal, fingerprint: str) -> bool:
        """Return whether a key is on this machine's allow-list, or no key is needed."""
        if self._keys_directory is None or not fingerprint:
            return True
        return is_key_file_allowed(self._keys_directory, owner, fingerprint)

    def _find_current_grant(self, kind: str, secret_hash: str) -> AccessGrant | None:
        grant_id = grant_id_of(secret_hash)
        if self.is_revoked(grant_id):
            return None
        logged = self.log.get(grant_id)
        grant = logged or self.files.get(kind, secret_hash)
        if grant is None or (grant.kind, grant.hash) != (kind, secret_hash) or grant.has_expired:
            return None
        if logged is None and self._has_blocked_holder(grant):
            return None
        # A logged grant ignores the allow-list, so that it survives the replacement of the machine that created it.
        keys = {owner: key for owner, key in grant.keys.items() if not self.is_key_revoked(owner, key)}
        if logged is None:
            keys = {owner: key for owner, key in keys.items() if self.is_key_allowed(owner, key)}
        if kind == LINK and len(keys) < len(grant.keys):
            keys = {}  # a session ends with any of its keys, whereas a token only loses that principal
        return grant._replace(keys=keys)

    def _has_blocked_holder(self, grant: AccessGrant) -> bool:
        return bool(self.log.directory.find_blocked_holder(grant.kind, grant.name, grant.creator))

    def _needs_primary_check(self, by: Attribution | None) -> bool:
        """Return whether the person who acts depends on a grant or on logged roles, which may be outdated here."""
        if by is None or not self.log.is_active:
            return False
        is_listed = by.via in (PROXY, OIDC) and bool(self.log.directory.person(by.name).roles)
        return is_listed or bool(by.grant_id)

    # -- changing

    def create(self, grant: AccessGrant, by: Attribution | None = None) -> bool:
        """Store a new grant, and return whether every machine will accept it.

        Raises NoPrimary if `by` has a grant or role that no primary could check.
        """
        is_logged = self.log.is_active and self.log.create(grant, by)
        # Only the primary can revoke the feed that a personal feed replaces.
        needs_primary = grant.subject == PERSON or self._needs_primary_check(by)
        if needs_primary and not is_logged:
            raise NoPrimary
        self.files.write(grant)
        if grant.kind == LINK:
            self._delete_expired_links()
        return is_logged or not self.log.is_active

    def _delete_expired_links(self) -> None:
        for kind, secret_hash in self.files.list_kinds_and_hashes():
            if kind == LINK and (link := self.files.get(kind, secret_hash)) is not None and link.has_expired:
                self.files.delete(link)

    def create_feed(self, subject: str, name: str, creator: str = "", by: Attribution | None = None) -> NewFeed:
        """Create the feed of a room, building, program or person, like `create`."""
        code = secrets.token_hex(16)
        feed = AccessGrant(FEED, hash_secret(code), name, now_us(), subject=subject, creator=creator)
        return NewFeed(feed, f"{FEED_PATH}{code}.ics", self.create(feed, by))

    def redeem_link(self, link: AccessGrant) -> str | None:
        """Start a link's session in an activated cluster. Return its secret, or None if the link was already used.

        Raises NoPrimary: only the primary can rule out that another machine accepts the same link.
        """
        if link.used_us is not None and link.id not in self._pending_secrets_by_link_id:
            return None
        if not self.copy_to_log(link):
            raise NoPrimary
        # `pop` gives an unconfirmed secret to only one of several simultaneous attempts.
        secret = self._pending_secrets_by_link_id.pop(link.id, None) or SESSION_PREFIX + secrets.token_urlsafe(24)
        try:
            is_first = self.log.redeem_link(link._replace(used_us=now_us(), session_hash=hash_secret(secret)))
        except NoPrimary:
            self._pending_secrets_by_link_id[link.id] = secret
            raise
        return secret if is_first else None

    def queue_cookie_for_logging(self, link: AccessGrant, cookie: str) -> None:
        """Have `forward_to_primary` log the hash of a cookie that only this machine can verify, once the cluster is
        activated.
        """
        if not link.session_hash:
            self._unlogged_cookie_hashes[link.hash] = hash_secret(cookie)

    def revoke(self, grants: Sequence[AccessGrant], by: Attribution | None = None, reason: str = REVOKED) -> bool:
        """Revoke grants on this machine, and return False if other machines still accept them."""
        send = partial(self.log.revoke, [grant.id for grant in grants], reason, by)
        needs_check = self._needs_primary_check(by)  # other revocations do not wait for the primary
        is_logged = needs_check and send()
        for grant in grants:
            self.files.add_revocation(grant.id, reason, by or self.log.user)
            self.files.delete(grant)
        return is_logged if needs_check else not self.log.is_active or send()

    def revoke_keys(self, owner: Principal, fingerprints: Sequence[str]) -> bool:
        """End the sessions that depend on these keys, and remove the keys from tokens, like `revoke`."""
        for fingerprint in fingerprints:
            self.files.add_key_revocation(owner, fingerprint)
        return not self.log.is_active or all(self.log.revoke_key(owner, key) for key in fingerprints)

    # -- moving files into the log

    def is_unlogged(self, grant: AccessGrant) -> bool:
        """Return whether a grant must be copied to the log before its holder can write."""
        return self.log.is_active and self.log.get(grant.id) is None

    def copy_to_log(self, grant: AccessGrant) -> bool:
        """Log a grant unless the log has it, so that the primary can check it. Return False if no primary replied."""
        try:
            return not self.is_unlogged(grant) or self.log.create(grant)
        except ChangeRejected:
            return True  # for example, it was revoked; the primary will then reject its requests too

    def forward_to_primary(self) -> None:
        """Send this machine's files to the primary, revocations first. Stop when it does not reply."""
        if self.log.is_active and self._forward_revocations() and self._forward_grants():
            self._forward_cookies()

    def _forward_revocations(self) -> bool:
        for grant_id, (reason, by) in self.files.revocations().items():
            if self.log.is_revoked(grant_id):
                self.files.delete_revocation(grant_id)
            elif not self._forward_revocation(grant_id, reason, by):
                return False
        for fingerprint, owner in self.files.key_revocations().items():
            if self.log.is_key_revoked(owner, fingerprint):
                self.files.delete_key_revocation(fingerprint)
            elif not self.log.revoke_key(owner, fingerprint):
                return False
        return True

    def _forward_revocation(self, grant_id: str, reason: str, by: Attribution | None) -> bool:
        try:
            return self.log.revoke([grant_id], reason, by)
        except ChangeRejected:
            # Its author has lost the role since, but the revocation already applies on this machine.
            return self.log.revoke([grant_id], reason)

    def _forward_grants(self) -> bool:
        for kind, secret_hash in self.files.list_kinds_and_hashes():
            try:
                stored = self.files.get(kind, secret_hash)
            except KeysError:
                continue  # its holder gets the error, and it must not hold up the other files
            if stored is None:
                continue
            if (
                self.log.get(stored.id) is not None
                or self.log.is_revoked(stored.id)
                or self._has_blocked_holder(stored)
            ):
                self.files.delete(stored)
            elif (grant := self.find(kind, secret_hash)) is not None and not self.copy_to_log(grant):
                return False
        return True

    def _forward_cookies(self) -> None:
        for link_hash, session_hash in list(self._unlogged_cookie_hashes.items()):
            if (link := self.find(LINK, link_hash)) is not None:
                try:
                    self.log.redeem_link(link._replace(session_hash=session_hash))
                except NoPrimary:
                    return
            del self._unlogged_cookie_hashes[link_hash]
