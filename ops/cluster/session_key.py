"""The key with which every web interface signs the sessions of OpenID Connect.

Its holder can sign in as anyone, so it is neither in the log nor in backups. The log has only revoked fingerprints.
"""

import secrets
from hashlib import sha256
from pathlib import Path
from typing import Final, NamedTuple

from nodes.keys.key_file import check_private_permissions, malformed_key_error, parse_fields, read, store
from nodes.rooms import principals

SESSION_KEY_FILE: Final = "oidc/session-key.toml"
SESSION_KEY_OWNER: Final = principals.web("sessions")
"""The principal under which the log records a revocation of the key."""

_FIELD: Final = "session_key"
_KEY_BYTES: Final = 32


class SessionKey(NamedTuple):
    secret: str

    @property
    def fingerprint(self) -> str:
        return sha256(self.secret.encode()).hexdigest()[:16]

    def save(self, directory: Path) -> None:
        store(directory / SESSION_KEY_FILE, {_FIELD: self.secret}, directory_mode=0o700, mode=0o600)


def generate_session_key() -> SessionKey:
    return SessionKey(secrets.token_hex(_KEY_BYTES))


def read_session_key(directory: Path) -> SessionKey | None:
    """Return the key in a cluster's directory, or None if there is none. Raises KeysError."""
    path = directory / SESSION_KEY_FILE
    try:
        status, data = read(path)
    except FileNotFoundError:
        return None
    check_private_permissions(path, status)
    secret = parse_fields(path, data).get(_FIELD, "")
    if len(secret) != 2 * _KEY_BYTES:
        raise malformed_key_error(path, f"{_FIELD} must have {2 * _KEY_BYTES} digits")
    return SessionKey(secret)
