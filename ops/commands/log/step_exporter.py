"""Export events together with what they changed for a booking, for a terminal's table."""

from collections.abc import Iterator
from typing import Any

from es.codec import Batch
from ops.text.formatting import format_count
from ops.text.timeline import step_in_words
from ops.text.translations import get_translations
from projections.rooms.history.export import EventExporter
from projections.rooms.history.store import RequestHistory


class StepExporter(EventExporter):
    """An exporter that adds `step` to an event of bookings: the first one's transaction id, and what happened to it.

    `history` may be ahead of the first batch.
    """

    def __init__(self, history: RequestHistory) -> None:
        super().__init__()
        self._history = history

    def skip(self, batch: Batch) -> None:
        super().skip(batch)
        if batch.first_seq > self._history.seq:
            self._history.apply(batch)

    def export_batch(self, batch: Batch) -> Iterator[dict[str, Any]]:
        if batch.first_seq > self._history.seq:
            self._history.apply(batch)
        for event in super().export_batch(batch):
            if steps := self._history.logged_steps_at(event["seq"]):
                first, *others = steps
                # The row of the proposal has already named the rooms that a confirmation grants.
                changes = first.kind != "Confirmed" and "; ".join(step_in_words(first, get_translations("en")))
                text = f"{first.before.name}: {changes}" if changes else first.before.name
                if others:
                    text += f"; and {format_count(len(others), 'other booking')}"
                event["step"] = first.after.transaction_id, text
            yield event
