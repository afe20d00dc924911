"""Console sessions, which begin with a code from `aulario web link`.

A console session is only a signed cookie, so it needs no primary. It ends when a key that it is tied to is revoked.
Unless its code was restricted, it may act as every local principal.
"""

from pathlib import Path

from itsdangerous import BadData

from nodes.keys.principals import principal
from nodes.rooms.principals import KINDS
from ops.cluster.sign_in_codes import (
    hash_sign_in_code,
    redeem_sign_in_code,
)
from ops.web.authentication.audit_trail import AuditTrail
from ops.web.authentication.cookies import SESSION_S, load_cookie_signer
from ops.web.authentication.local_keys import LocalKeys
from ops.web.authentication.user import SignedInUser


class ConsoleSessions:
    def __init__(self, directory: Path, keys: LocalKeys, audit_trail: AuditTrail) -> None:
        self._directory = directory
        self._keys = keys
        self._audit_trail = audit_trail
        self._signer = load_cookie_signer(directory)

    def sign_in(self, code: str) -> str | None:
        """Redeem a code and return the session's cookie, or None if it is invalid. Raises KeysError or OSError."""
        restricted_to = redeem_sign_in_code(self._directory, code)
        if restricted_to is None:
            return None
        (owner, fingerprint), *other_keys = map(self._keys.key_for_new_session, restricted_to.split("\n"))
        self._audit_trail.record(SignedInUser(owner, fingerprint, ()), "signed in")
        others = [[str(other), key] for other, key in other_keys]
        return self._signer.dumps([str(owner), fingerprint, bool(restricted_to), *others, hash_sign_in_code(code)])

    def user_for_cookie(self, cookie: str) -> SignedInUser | None:
        try:
            text, fingerprint, is_restricted, *others = self._signer.loads(cookie, max_age=SESSION_S)
            code_hash = others.pop() if others and isinstance(others[-1], str) else ""  # older cookies have none
            owner = principal(text, KINDS)
            other_keys = {principal(other, KINDS): key for other, key in others}
        except BadData, ValueError, TypeError:
            return None
        if not self._keys.are_keys_allowed({owner: fingerprint} | other_keys):
            return None
        identities = (owner, *other_keys) if is_restricted else self._keys.local_principals()
        return SignedInUser(owner, fingerprint, identities, other_keys=tuple(other_keys.items()), code_hash=code_hash)
