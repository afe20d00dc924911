"""The command that changes the directory, and the result codes that concern the directory."""

from typing import Final, NamedTuple

from projections.rooms.directory.events import DirectoryChange
from projections.rooms.domain.attribution import Attribution

NOT_ACTIVATED: Final = "NOT_ACTIVATED"
"""The command needs a higher format level, which `aulario upgrade finish` activates."""

NOT_ACTIVATED_REASON: Final = "the upgrade of this cluster is not finished; run `aulario upgrade finish`"

INVALID_GRANT: Final = "INVALID_GRANT"
"""The grant that the command names is unknown, expired, revoked or a used link, or its person was removed."""

REMOVED_REASON: Final = "this person was removed; an operator must add them again"

SUPERSEDED: Final = "SUPERSEDED"
"""The command belongs to an import that a later one has superseded."""


class ChangeDirectory(NamedTuple):
    """Log `change` if the directory allows it. A change that is already in effect succeeds without an event."""

    transaction_id: str
    change: DirectoryChange
    actor: str
    attribution: Attribution | None = None
    expected: str = ""
