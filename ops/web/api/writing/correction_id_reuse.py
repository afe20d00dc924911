"""Tell a repeated correction from another one that reuses its id.

The servers return the first reply to both, because commands compute their changes again for a retry. A caller that
chooses its own ids would then take a correction that was never applied for a success.
"""

from __future__ import annotations

from collections.abc import Sequence
from hashlib import sha256

import msgspec

from projections.rooms.commands import Change, CorrectPlacements, PlacementChange
from projections.rooms.events import Corrected
from projections.rooms.history.store import RequestHistory


def request_digest(body: msgspec.Struct) -> str:
    """Return a digest of a call's body that ignores its layout and the fields that have their defaults."""
    return sha256(msgspec.json.encode(body, order="sorted")).hexdigest()[:32]


def is_same_correction(
    history: RequestHistory,
    seq: int,
    digest: str,
    command: CorrectPlacements,
    applied: Sequence[Change | PlacementChange],
) -> bool:
    """Return whether event `seq`, which `applied` these changes, answers the call that has this digest."""
    attribution = history.attribution(seq)
    if attribution is not None and attribution.request_digest:
        return attribution.request_digest == digest
    # A cluster logs no digest before `aulario upgrade finish`. Compare what the event states directly.
    note = history.note(seq)
    if note is None or note.type != Corrected.__name__:
        return False
    logged = dict(note.body)
    counts = {"closed": command.closes, "reopened": command.reopens, "amended": command.amendments}
    moves = {change[:4] for change in applied}
    return (
        (logged["term"], logged["reason"]) == (command.term, command.reason)
        and all(logged.get(name, 0) <= len(requested) for name, requested in counts.items())
        and all(change[:4] in moves for change in command.changes if change.to not in (None, change.room))
    )
