"""Tell a repeated correction from another one that reuses its id.

The servers return the first reply to both, because commands compute their changes again for a retry. A caller that
chooses its own ids would then take a correction that was never applied for a success.
"""

import asyncio
from hashlib import sha256
from typing import Final
from weakref import WeakValueDictionary

import msgspec

from ops.services.bookings.correct import TermCorrection
from ops.web.api.handler_context import ApiContext
from projections.rooms.events import Corrected

DIGESTS_MAX: Final = 100_000


def request_digest(body: msgspec.Struct) -> str:
    """Return a digest of a call's body that ignores its layout and the fields that have their defaults."""
    return sha256(msgspec.json.encode(body, order="sorted")).hexdigest()[:32]


class CorrectionCalls:
    """Match calls with the events that answer them.

    The log has each call's digest only after `aulario upgrade finish`. Until then, this process remembers them.
    """

    def __init__(self, api: ApiContext) -> None:
        self._history = api.history
        self._body_digests_by_seq: dict[int, str] = {}
        self._locks: WeakValueDictionary[str, asyncio.Lock] = WeakValueDictionary()

    def lock_for_id(self, correction_id: str) -> asyncio.Lock:
        """Return the lock to hold from sending to `was_event_caused_by_call`, so that the call that caused an event
        claims it first.
        """
        return self._locks.setdefault(correction_id, asyncio.Lock())

    def was_event_caused_by_call(self, seq: int, digest: str, correction: TermCorrection, reason: str) -> bool:
        """Return whether event `seq` answers the call that has this digest."""
        attribution = self._history.attribution(seq)
        note = self._history.event_summary(seq)
        if attribution is not None and attribution.request_digest:
            return attribution.request_digest == digest
        # The event may be older than this process, or come from a command.
        if note is None or note.type != Corrected.__name__:
            return False
        logged = dict(note.body)
        requested = {"closed": correction.closes, "reopened": correction.reopens, "amended": correction.amendments}
        if (logged["term"], logged["reason"]) != (correction.term, reason):
            return False
        if any(logged.get(name, 0) > len(items) for name, items in requested.items()):
            return False
        if len(self._body_digests_by_seq) > DIGESTS_MAX:
            del self._body_digests_by_seq[next(iter(self._body_digests_by_seq))]
        return self._body_digests_by_seq.setdefault(seq, digest) == digest
