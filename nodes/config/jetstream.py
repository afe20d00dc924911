"""The `[engine]` table of `aulario.toml`, which stores the log in NATS JetStream."""

from dataclasses import dataclass, field, replace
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

    urls: tuple[str, ...] = field(repr=False)  # they may contain passwords
    stream: str
    replicas: int = 3
    credentials: Path | None = None
    ca: Path | None = None

    def redacted(self) -> JetStreamConfig:
        """Return a copy that is safe to print or export, with the passwords and tokens in its URLs masked."""
        return replace(self, urls=tuple(map(_redact, self.urls)))


def _redact(url: str) -> str:
    scheme, _, remainder = url.partition("://")
    credentials, separator, address = remainder.rpartition("@")
    if not separator:
        return url
    user, colon, password = credentials.partition(":")
    return f"{scheme}://{user + colon if password else ''}***@{address}"  # a name without a password is a token
