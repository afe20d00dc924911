"""Named links, which operators create for other people.

A named link and its session are a grant (ops.cluster.grants). Until a cluster has first served, its cookie is the
link's signed hash, which only this machine can verify.
"""

from collections.abc import Sequence
from pathlib import Path
from typing import Final

from itsdangerous import BadData

from nodes.rooms.principals import Principal
from ops.cluster.grants.model import AccessGrant, now_us
from ops.cluster.grants.store import SESSION_PREFIX, GrantStore
from ops.cluster.sign_in_codes import (
    hash_sign_in_code,
    random_code,
)
from ops.web.authentication.audit_trail import AuditTrail
from ops.web.authentication.cookies import load_cookie_signer
from ops.web.authentication.local_keys import LocalKeys
from ops.web.authentication.user import SignedInUser
from projections.rooms.directory.grants import LINK

_LINK_LETTERS: Final = 28
"""140 bits, because the hash of a named link's code is in the log and in backups."""


class NamedLinks:
    def __init__(self, directory: Path, grants: GrantStore, keys: LocalKeys, audit_trail: AuditTrail) -> None:
        self._grants = grants
        self._keys = keys
        self._audit_trail = audit_trail
        self._signer = load_cookie_signer(directory, "invitation")

    def create(self, creator: SignedInUser | None, name: str, identities: Sequence[Principal]) -> str:
        """Create a named link and return its code. A command has no `creator`.

        Raises KeysError if an identity is not allowed here, or OSError.
        """
        keys = self._keys.key_fingerprints_for(identities, creator)
        code = random_code(_LINK_LETTERS)
        link = AccessGrant(LINK, hash_sign_in_code(code), name, now_us(), keys)
        if creator is None:
            self._grants.create(link)
            return code
        self._grants.create(link._replace(creator=creator.audit_name), creator.attribution)
        self._audit_trail.record(creator, "created a sign-in link", whose=name, principals=list(map(str, identities)))
        return code

    def sign_in(self, code: str) -> str | None:
        link = self._grants.find(LINK, hash_sign_in_code(code))
        if link is None:
            return None
        if self._grants.log.is_active:
            cookie = self._grants.redeem_link(link)
        else:
            cookie = self._signer.dumps(link.hash) if self._grants.files.try_mark_link_used(link) else None
        if cookie is not None:
            self._audit_trail.record(self._user_for_link(link), "signed in")
        return cookie

    def user_for_cookie(self, cookie: str) -> SignedInUser | None:
        link = self._grants.find_session(cookie) or self._link_of_signed_cookie(cookie)
        return None if link is None else self._user_for_link(link)

    def is_link_cookie(self, cookie: str) -> bool:
        """Return whether a cookie may belong to a named link's session, which is known only once the log is read."""
        return cookie.startswith(SESSION_PREFIX) or self._signed_link_hash(cookie) is not None

    def _signed_link_hash(self, cookie: str) -> str | None:
        try:
            return str(self._signer.loads(cookie))
        except BadData:
            return None

    def _link_of_signed_cookie(self, cookie: str) -> AccessGrant | None:
        link_hash = self._signed_link_hash(cookie)
        link = None if link_hash is None else self._grants.find(LINK, link_hash)
        if link is not None:
            self._grants.queue_cookie_for_logging(link, cookie)
        return link

    def _user_for_link(self, link: AccessGrant) -> SignedInUser:
        owner, fingerprint = next(iter(link.keys.items()))
        identities = self._keys.with_implied_roles(link.principals)
        return SignedInUser(owner, fingerprint, identities, grant=link, code_hash=link.hash)
