"""Read a NATS credentials file, which contains a user JWT and the seed of the user's signing key."""

import re
from base64 import b32decode, b64encode
from collections.abc import Callable
from pathlib import Path
from typing import Any, Final

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from nats.errors import Error as NatsError

from nodes.config.cluster import ConfigError

_SECTION: Final = re.compile(r"-----BEGIN NATS USER JWT-+\s+(\S+).*-----BEGIN USER NKEY SEED-+\s+(\S+)", re.DOTALL)
_SEED: Final = slice(2, 34)
"""The key bytes of a decoded seed, between a two-byte type prefix and a two-byte checksum."""


def read_credentials(path: Path) -> dict[str, Callable[..., Any]]:
    """Return the `nats.connect` arguments that authenticate with the credentials in `path`.

    The file is read again at every connection attempt, so that it can be renewed while the client runs. Raise
    ConfigError if it is unreadable or invalid now.
    """
    jwt, key = _load(path)

    def sign(nonce: str) -> bytes:
        nonlocal jwt, key
        try:
            jwt, key = _load(path)  # the client asks for the signature first, so the JWT always matches it
        except ConfigError as error:
            raise NatsError(str(error)) from None  # any other exception would stop the client from retrying
        return b64encode(key.sign(nonce.encode()))

    def current_jwt() -> bytes:
        return jwt.encode()

    return {"user_jwt_cb": current_jwt, "signature_cb": sign}


def _load(path: Path) -> tuple[str, Ed25519PrivateKey]:
    try:
        match = _SECTION.search(path.read_text(encoding="ascii"))
    except (OSError, UnicodeError) as error:
        raise ConfigError("engine.credentials", f"{path}: {getattr(error, 'strerror', error)}") from None
    if match is None:
        raise ConfigError("engine.credentials", f"{path} is not a NATS credentials file; create one with `nsc`")
    jwt, seed = match.groups()
    try:
        key = Ed25519PrivateKey.from_private_bytes(b32decode(seed + "=" * (-len(seed) % 8))[_SEED])
    except ValueError:
        reason = f"{path} contains an invalid secret key (seed); create the file again with `nsc`"
        raise ConfigError("engine.credentials", reason) from None
    return jwt, key
