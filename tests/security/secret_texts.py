"""Search data for a cluster's secret keys in any common encoding."""

import tomllib
from base64 import b64encode
from collections.abc import Iterator
from pathlib import Path

from zmq.utils import z85


def secret_texts(keys: Path) -> frozenset[bytes]:
    """Return every secret key under `keys` as raw bytes and in Z85, hexadecimal and Base64."""
    return frozenset(text for path in (keys / "secret").glob("*.toml") for text in _texts(path))


def _texts(path: Path) -> Iterator[bytes]:
    fields = tomllib.loads(path.read_text())
    secrets = [z85.decode(fields["curve_secret"])]
    if "signing_seed" in fields:
        secrets.append(bytes.fromhex(fields["signing_seed"]))
    for secret in secrets:
        yield from (secret, secret.hex().encode(), secret.hex().upper().encode(), b64encode(secret), z85.encode(secret))


def contains_secret(data: bytes, texts: frozenset[bytes]) -> bool:
    return any(text in data for text in texts)
