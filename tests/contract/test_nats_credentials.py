"""Logging in to NATS with a credentials file, generated here in the format of NATS's own tools."""

import asyncio
import json
from base64 import b32encode, urlsafe_b64encode
from binascii import crc_hqx
from pathlib import Path
from typing import Any, Final

import pytest
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from nodes.config.cluster import ConfigError
from nodes.config.jetstream import JetStreamConfig
from nodes.jetstream.credentials import read_credentials
from nodes.jetstream.stream import LogStream
from tests.contract.nats_server import NatsServer
from tests.waiting import WITHIN_S

SEED, OPERATOR, ACCOUNT, USER = (number << 3 for number in (18, 14, 0, 20))
UNLIMITED: Final = dict.fromkeys(("subs", "data", "payload", "imports", "exports", "conn", "leaf"), -1)
STORES: Final = {"mem_storage": -1, "disk_storage": -1, "streams": -1, "consumer": -1}


class KeyPair:
    """An operator's, account's or user's key pair, encoded as NATS nkeys."""

    def __init__(self, kind: int) -> None:
        self.key = Ed25519PrivateKey.generate()
        self.name = encode_nkey(bytes([kind]), self.key.public_key().public_bytes_raw())
        self.seed = encode_nkey(bytes([SEED | kind >> 5, (kind & 31) << 3]), self.key.private_bytes_raw())

    def token(self, subject: KeyPair, **claims: Any) -> str:
        """Return a JWT with `claims` about `subject`, signed by this key."""
        payload = {"jti": "1", "iat": 1, "iss": self.name, "sub": subject.name, "nats": claims | {"version": 2}}
        parts = [base64url(json.dumps(part).encode()) for part in ({"typ": "JWT", "alg": "ed25519-nkey"}, payload)]
        return ".".join([*parts, base64url(self.key.sign(".".join(parts).encode()))])


def encode_nkey(kind: bytes, key: bytes) -> str:
    data = kind + key
    return b32encode(data + crc_hqx(data, 0).to_bytes(2, "little")).decode().rstrip("=")


def base64url(data: bytes) -> str:
    return urlsafe_b64encode(data).decode().rstrip("=")


def test_a_server_signs_in_with_a_credentials_file_and_reads_it_again_to_reconnect(tmp_path: Path) -> None:
    operator, system, account = KeyPair(OPERATOR), KeyPair(ACCOUNT), KeyPair(ACCOUNT)
    configuration = {
        "operator": operator.token(operator, type="operator"),
        "system_account": system.name,
        "resolver": "MEMORY",
        "resolver_preload": {
            system.name: operator.token(system, type="account", limits=UNLIMITED),
            account.name: operator.token(account, type="account", limits=UNLIMITED | STORES),
        },
    }
    credentials = tmp_path / "nats.creds"

    def issue_credentials(issuer: KeyPair) -> None:
        user = KeyPair(USER)
        credentials.write_text(
            f"-----BEGIN NATS USER JWT-----\n{issuer.token(user, type='user', subs=-1, data=-1, payload=-1)}\n"
            f"------END NATS USER JWT------\n\nkeep this secret\n\n"
            f"-----BEGIN USER NKEY SEED-----\n{user.seed}\n------END USER NKEY SEED------\n"
        )

    issue_credentials(account)
    server = NatsServer(tmp_path, configuration)

    async def lengths() -> int:
        events: asyncio.Queue[str] = asyncio.Queue()

        async def wait_for_event(text: str) -> None:
            async with asyncio.timeout(WITHIN_S):
                while text not in await events.get():
                    pass

        async def on_error(error: Exception) -> None:
            events.put_nowait(str(error))

        async def on_reconnected() -> None:
            events.put_nowait("reconnected")

        stream = LogStream(JetStreamConfig((server.url,), "log", 1, credentials), "test", on_error)
        await stream.connect(on_reconnected)
        await stream.create()
        credentials.write_text("half written")
        server.stop()
        server.start()
        await wait_for_event("is not a NATS credentials file")
        issue_credentials(KeyPair(ACCOUNT))
        await wait_for_event("Authorization Violation")
        issue_credentials(account)
        await wait_for_event("reconnected")
        length = await stream.length()
        await stream.close()
        return length

    try:
        assert asyncio.run(lengths()) == 0
    finally:
        server.stop()


def test_missing_or_invalid_credentials_file_is_reported_with_its_path(tmp_path: Path) -> None:
    damaged_file = tmp_path / "damaged"
    damaged_file.write_text("-----BEGIN NATS USER JWT-----\na.b.c\n-----BEGIN USER NKEY SEED-----\nSUA1\n")
    for path in (tmp_path / "missing", Path(__file__), damaged_file):
        with pytest.raises(ConfigError, match=f"engine.credentials: {path}"):
            read_credentials(path)
