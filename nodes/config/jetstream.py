"""The `[engine]` table of `aulario.toml`, which stores the log in NATS JetStream."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

ENGINE_REPLICAS = (1, 3, 5)


@dataclass(frozen=True, slots=True)
class JetStreamConfig:
    """Settings for the NATS JetStream stream that stores the log.

    urls         the URLs of the NATS servers
    stream       the stream's name, also the prefix of its subjects
    replicas     the number of NATS servers that store the stream
    credentials  a file with the account's JWT and seed; None if the URLs contain the credentials or none are needed
    ca           the CA certificate file for verifying the NATS servers; None uses the system's trusted CAs
    """

    urls: tuple[str, ...]
    stream: str
    replicas: int = 3
    credentials: Path | None = None
    ca: Path | None = None
