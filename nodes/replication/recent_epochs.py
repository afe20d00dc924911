"""Keep the latest committed `EpochStarted` events for `/status`, where `aulario up` reads them."""

from collections.abc import Sequence
from typing import Any, Final

from es.codec import Batch
from es.replication import events

EPOCHS_MAX: Final = 8


class RecentEpochs:
    """The last `EPOCHS_MAX` epochs that this process saw commit, oldest first."""

    def __init__(self) -> None:
        self._epoch = 0
        self.status: tuple[dict[str, Any], ...] = ()  # replaced, never mutated: the exporter's thread reads it

    def on_committed(self, batches: Sequence[Batch]) -> None:
        for batch in batches:
            if batch.epoch == self._epoch:
                continue
            self._epoch = batch.epoch
            first = batch.entries[0]
            event = events.decode_event(first) if first.application == events.APPLICATION else None
            if isinstance(event, events.EpochStarted):
                entry = {"epoch": batch.epoch, "seq": batch.first_seq, "ts_us": batch.ts_us, **event._asdict()}
                self.status = (*self.status, entry)[-EPOCHS_MAX:]
