"""A grant, as pages and commands see it."""

import time
from collections.abc import Mapping
from hashlib import sha256
from typing import Final, NamedTuple

from es.errors import EsError
from nodes.keys.principals import Principal
from projections.rooms.directory.grants import LINK, grant_id_of

ROLES: Final = ("operator", "auditor", "faculty", "program")
"""Principal kinds that people can act as, in order of preference for a session's key."""

FEED_PATH: Final = "/calendario/"
LINK_DAYS: Final = 7
SESSION_DAYS: Final = 30
DAY_US: Final = 24 * 3600 * 1_000_000


class GrantRefused(Exception):
    """The primary rejected the sender's grant, because it has expired or was revoked. Nothing was changed."""


class ChangeRejected(EsError):
    """The primary rejected a change of grants. Nothing was changed."""

    code = "CHANGE_REJECTED"


class NoPrimary(Exception):
    """No primary confirmed a change that cannot be made on one machine alone."""


class AccessGrant(NamedTuple):
    """A sign-in link with its session, an API token or a calendar feed.

    - `name`: the person, the token's name, or the room, building or program (`subject`) of a feed
    - `keys`: its principals with their keys' fingerprints, which are empty for a principal without a key
    - `creator`: the person who created it; empty for a command
    - `machine`: the server on whose machine it was created
    - `used_us`, `session_hash`: when a link was used, and the hash of its session's cookie once the log has it
    """

    kind: str
    hash: str
    name: str
    created_us: int
    keys: Mapping[Principal, str] = frozendict()
    subject: str = ""
    creator: str = ""
    machine: str = ""
    used_us: int | None = None
    session_hash: str = ""

    @property
    def id(self) -> str:
        """The start of the secret's hash. It gives no access, and every machine derives the same id from a file."""
        return grant_id_of(self.hash)

    @property
    def principals(self) -> tuple[Principal, ...]:
        return tuple(self.keys)

    @property
    def expires_us(self) -> int:
        """The end of a link's validity or, once it has been used, of its session. It is 0 for other grants."""
        if self.kind != LINK:
            return 0
        if self.used_us is None:
            return self.created_us + LINK_DAYS * DAY_US
        return self.used_us + SESSION_DAYS * DAY_US

    @property
    def has_expired(self) -> bool:
        return 0 < self.expires_us <= now_us()

    def describe(self) -> str:
        """Return the grant's id, kind and name, for a line of output."""
        return f"{self.id}  {self.subject or ('session' if self.used_us else self.kind)} {self.name}"


def hash_secret(secret: str) -> str:
    return sha256(secret.encode()).hexdigest()


def now_us() -> int:
    return time.time_ns() // 1_000
