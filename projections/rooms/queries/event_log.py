"""Queries for the paged list of log events, newest first."""

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from itertools import islice, takewhile
from typing import Any, NamedTuple

from projections.rooms.history.store import RequestHistory


class LogEvent(NamedTuple):
    """An event as shown in the list.

    `request` is the number of the request that the event belongs to. For other events it is None, and `body` holds the
    event's fields by name (`RequestHistory.event_summary`).
    """

    seq: int
    epoch: int
    ts_us: int
    type: str
    actor: str
    request: int | None
    body: Mapping[str, Any]


class Leader(NamedTuple):
    """The current primary, with the epoch and time at which it took that role."""

    name: str
    epoch: int
    since_us: int


class EventLogReader:
    """Look up and filter the events in a `RequestHistory`."""

    def __init__(self, chronicle: RequestHistory) -> None:
        self._history = chronicle

    def event(self, seq: int) -> LogEvent | None:
        """Return the event with this sequence number, or None."""
        history = self._history
        if not 1 <= seq <= history.seq:
            return None
        event_position = seq, history.epoch(seq), history.ts_us(seq)
        if note := history.event_summary(seq):
            return LogEvent(*event_position, note.type, note.actor, None, dict(note.body))
        [step] = history.steps_at(seq)
        return LogEvent(*event_position, step.kind, step.actor, step.after.number, {})

    def events(
        self,
        *,
        types: Collection[str] | None = None,
        faculty_ids: Collection[int] | None = None,
        before: int | None = None,
        limit: int = 50,
        after: int = 0,
        matches: Callable[[int], bool] | None = None,
    ) -> Sequence[LogEvent]:
        """Return up to `limit` events, newest first.

        `types` filters by event type, `faculty_ids` by the faculty of the event's request, and `matches` by any test of
        the sequence number. `before` and `after` are exclusive limits for the sequence number.
        """
        seqs = self._history.event_seqs(None if before is None else max(before - 1, 0), types, faculty_ids)
        seqs = takewhile(lambda seq: seq > after, seqs)
        if matches is not None:
            seqs = filter(matches, seqs)
        page = map(self.event, islice(seqs, limit))
        return [event for event in page if event is not None]

    def moves(self, seq: int) -> Iterator[tuple[str, str, str | None]]:
        """Yield (program and section, old room, new room) for each change of a correction.

        The new room is None if the old one was released. The old room is empty if the section had none.
        """
        for _, row, room, destination in self._history.moves_at(seq):
            booking = self._history.booking(row)
            ids = booking.term.catalog.ids
            yield booking.name, "" if room is None else ids[room], None if destination is None else ids[destination]

    def current_primary(self) -> Leader | None:
        """Return the primary as of the latest event.

        `since_us` is when it became primary; later epochs that only add or remove in-sync backups do not reset it.
        """
        history = self._history
        for seq, epoch in reversed(history.epochs):
            note = history.event_summary(seq)
            epoch_fields = {} if note is None else dict(note.body)
            if epoch_fields.get("cause") not in ("shrink", "grow"):
                return Leader(str(epoch_fields.get("primary")), epoch, history.ts_us(seq))
        return None
