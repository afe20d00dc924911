"""Grants: the sign-in links with their sessions, API tokens and calendar feeds that give access to a web interface."""

from typing import Final, NamedTuple

LINK: Final = "link"
TOKEN: Final = "token"
FEED: Final = "feed"

PERSON: Final = "person"
"""The subject of a personal feed. Its name is the person's, as `term_rules.owner_of` gives it."""

VISITOR_ROLE: Final = "visitor"
"""The only principal of a token that reads the published timetable and nothing else."""

FEED_REPLACED: Final = "replaced"
"""The reason for the revocation of a person's previous feed."""

GRANTS_MAX: Final = {LINK: 5_000, TOKEN: 5_000, FEED: 50_000}
"""Maximum number of grants of each kind that have neither expired nor been revoked."""

GRANTS_EVER_MAX: Final = 1_000_000
"""Includes revoked grants, because their ids are stored permanently."""

REVOKED_AT_ONCE_MAX: Final = 2_000
SCOPE_MAX: Final = 250
"""Maximum number of ids in a revocation and of principals in a scope, so that each fits in one event."""

ID_LENGTH: Final = 10


def grant_id_of(secret_hash: str) -> str:
    """Return the id of the grant whose secret has this SHA-256 (hex). The id gives no access."""
    return secret_hash[:ID_LENGTH]


class Grant(NamedTuple):
    """A sign-in link, API token or calendar feed. Hashes are SHA-256 in hex, and times are µs since the epoch.

    - `name`: the person, the token's name, or the room, building, program or person (`subject`) of a feed
    - `scope`: the principals that it may act as, each with the fingerprint of the key that it depends on, or ""
    - `machine`: the machine on which it was created
    - `expires_us`: the end of the link, or of its session once it is redeemed; 0 means never
    - `session_hash`: the hash of the session's secret, once the link is redeemed
    """

    id: str
    kind: str
    name: str
    secret_hash: str
    scope: tuple[tuple[str, str], ...] = ()
    creator: str = ""
    machine: str = ""
    created_us: int = 0
    expires_us: int = 0
    subject: str = ""
    redeemed_us: int = 0
    session_hash: str = ""

    @property
    def principals(self) -> tuple[str, ...]:
        return tuple(principal for principal, _ in self.scope)

    @property
    def is_for_operator(self) -> bool:
        return any(principal.startswith("operator:") for principal, _ in self.scope)

    @property
    def is_personal_feed(self) -> bool:
        return self.kind == FEED and self.subject == PERSON

    def is_expired(self, now_us: int) -> bool:
        return 0 < self.expires_us <= now_us
