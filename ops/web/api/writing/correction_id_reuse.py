"""Tell a repeated correction from another one that reuses its id.

The servers return the first reply to both, because commands compute their changes again for a retry. A caller that
chooses its own ids would then take a correction that was never applied for a success.
"""

from hashlib import sha256

import msgspec

from ops.services.bookings.correct import TermCorrection
from projections.rooms.events import Corrected
from projections.rooms.history.store import RequestHistory


def request_digest(body: msgspec.Struct) -> str:
    """Return a digest of a call's body that ignores its layout and the fields that have their defaults."""
    return sha256(msgspec.json.encode(body, order="sorted")).hexdigest()[:32]


def was_event_caused_by_call(
    history: RequestHistory, seq: int, digest: str, correction: TermCorrection, reason: str
) -> bool:
    """Return whether event `seq` answers the call that has this digest."""
    attribution = history.attribution(seq)
    if attribution is not None and attribution.request_digest:
        return attribution.request_digest == digest
    # A command's event has no digest, and neither has one in an old log.
    note = history.event_summary(seq)
    if note is None or note.type != Corrected.__name__:
        return False
    logged = dict(note.body)
    if (logged["term"], logged["reason"]) != (correction.term, reason):
        return False
    requested = {"closed": correction.closes, "reopened": correction.reopens, "amended": correction.amendments}
    return all(logged.get(name, 0) <= len(items) for name, items in requested.items())
