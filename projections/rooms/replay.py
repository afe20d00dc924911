"""Rebuild the state and the request history from the first event, checking every event on the way (A17)."""

from __future__ import annotations

from es.codec import Batch, decode_batch, is_canonical
from es.machine import UnknownEvent
from es.replication.fold import Fold
from es.replication.history import BrokenRule, History
from projections.rooms.catalog import default_catalog
from projections.rooms.checker import RoomsChecker
from projections.rooms.chronicle import Chronicle
from projections.rooms.machine import Rooms


class VerifiedReplay:
    """The server's state machine and the request history, fed only with events that pass the independent checkers."""

    def __init__(self) -> None:
        self.state = Fold([Rooms(default_catalog())])  # the settings affect decisions only, and a replay makes none
        self.history = Chronicle()
        self._epochs = History()
        self._rooms = RoomsChecker()

    def apply(self, batch: Batch) -> BrokenRule | None:
        """Apply the next batch, or return the first rule that it breaks; the replay cannot continue after that.

        Raise UnknownEvent for an event written by a newer version.
        """
        if not is_canonical(batch) and not is_canonical(decode_batch(batch.data)):  # the last batch may have been cut
            return BrokenRule(batch.first_seq, "encoding", "the batch is not encoded canonically")
        try:
            broken = [*self._epochs.broken_by(batch), *self._rooms.broken_by(batch)]
            if broken:
                return min(broken, key=lambda rule: rule.seq)
            self.state.apply(batch)
            self.history.apply(batch)
        except (AssertionError, AttributeError, LookupError, TypeError, ValueError) as error:
            # Hashes can be recomputed, so a forged event may have a valid hash and any content.
            return BrokenRule(self._failed_seq(batch), "state", f"the event cannot be applied ({error!r})")
        except UnknownEvent as error:
            raise UnknownEvent(f"{error.args[0]} (seq {self._failed_seq(batch)})") from None
        return None

    def _failed_seq(self, batch: Batch) -> int:
        """Return the event at which the state machine or, before it, the checker has stopped."""
        return self.state.seq if self.state.seq >= batch.first_seq else max(self._rooms.seq, batch.first_seq)
