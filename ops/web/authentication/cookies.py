"""Sign session cookies, and remember those that were signed out.

web/key.toml               this machine's secret for signing cookies
web/signed-out/HASH        a session that has ended, named by the SHA-256 of its cookie or id
web/chat-signed-out/HASH   the same for the messenger, whose sessions last longer
"""

import os
import secrets
import time
from contextlib import suppress
from pathlib import Path
from typing import Final

from itsdangerous import URLSafeTimedSerializer

from nodes.keys.key_file import parse_fields, read, store
from ops.cluster.grants.model import hash_secret
from ops.cluster.sign_in_codes import (
    web_directory,
)

SESSION_S: Final = 12 * 3600
_KEY: Final = "session_key"


class SignedOutCookies:
    """The signed cookies that this machine no longer accepts."""

    def __init__(self, directory: Path, folder: str = "signed-out", session_s: int = SESSION_S) -> None:
        self._directory = web_directory(directory) / folder
        self._session_s = session_s

    def __contains__(self, cookie: str) -> bool:
        return os.path.exists(f"{self._directory}/{hash_secret(cookie)}")

    def add(self, cookie: str) -> None:
        """Add a cookie, and forget those that have expired. Raises OSError."""
        store(self._directory / hash_secret(cookie), {}, directory_mode=0o700, mode=0o600)
        for path in self._directory.iterdir():
            with suppress(FileNotFoundError):
                if time.time() - path.stat().st_mtime > self._session_s:
                    path.unlink()


def load_cookie_signer(directory: Path, purpose: str = "itsdangerous") -> URLSafeTimedSerializer:
    """Return a cluster's cookie signer. Cookies signed for one `purpose` are valid for no other. Raises OSError."""
    return URLSafeTimedSerializer(_load_or_create_signing_key(web_directory(directory) / "key.toml"), salt=purpose)


def _load_or_create_signing_key(path: Path) -> str:
    """Return the signing key stored at `path`, creating it if necessary, so that sessions survive a restart."""
    if not path.exists():
        store(path, {_KEY: secrets.token_hex(32)}, directory_mode=0o700, mode=0o600)
    return parse_fields(path, read(path)[1])[_KEY]
