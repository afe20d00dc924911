"""Queries for the paged list of log events, newest first."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from itertools import islice
from typing import Any, NamedTuple

from projections.rooms.domain.requirements import display_name
from projections.rooms.events import SYSTEM_ACTOR, faculty_actor
from projections.rooms.history.store import KINDS, NOTE, RequestHistory


class LogEvent(NamedTuple):
    """An event as shown in the list.

    `request` is the number of the request that the event belongs to. For other events it is None, and `body` holds the
    event's fields by name (`RequestHistory.notes`).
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
        kind, row = KINDS[history.kinds[seq - 1]], history.subjects[seq - 1]
        return LogEvent(*event_position, kind, self._actor(kind, row, seq), history.decided[row], {})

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
        last_seq = self._history.seq if before is None else min(before - 1, self._history.seq)
        seqs = self._matching_seqs(range(last_seq, after, -1), types, faculty_ids)
        if matches is not None:
            seqs = filter(matches, seqs)
        return [event for seq in islice(seqs, limit) if (event := self.event(seq)) is not None]

    def moves(self, seq: int) -> Iterator[tuple[str, str, str | None]]:
        """Yield (program and section, old room, new room) for each change of a correction.

        The new room is None if the old one was released. The old room is empty if the section had none.
        """
        history = self._history
        for _, row, room, destination in (move for move in history.moves if move.seq == seq):
            parameters, program = history.parameters_of(row), history.program_of(row)
            ids = history.terms[parameters.term].catalog.ids
            yield (
                display_name(program, parameters.fit),
                "" if room is None else ids[room],
                None if destination is None else ids[destination],
            )

    def moved_requests(self, seq: int) -> Collection[int]:
        """Return the numbers of the requests whose rooms a correction changed, without duplicates."""
        history = self._history
        return dict.fromkeys(history.decided[move.row] for move in history.moves if move.seq == seq).keys()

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

    def _matching_seqs(
        self, seqs: range, types: Collection[str] | None, faculty_ids: Collection[int] | None
    ) -> Iterator[int]:
        history = self._history
        kinds = {kind for kind, name in enumerate(KINDS) if kind != NOTE and (types is None or name in types)}
        notes, requesters = history.notes.values, history.askers.values
        for seq in seqs:
            kind, subject = history.kinds[seq - 1], history.subjects[seq - 1]
            if kind == NOTE:
                if faculty_ids is None and (types is None or notes[subject].type in types):
                    yield seq
            elif kind in kinds and (
                faculty_ids is None or requesters[history.asker[subject]].faculty_id in faculty_ids
            ):
                yield seq

    def _actor(self, event_type: str, row: int, seq: int) -> str:
        """Return the actor of a request's event.

        This is its faculty (requirement A18), except for expirations, releases and reinstatements.
        """
        history = self._history
        if event_type == "Expired":
            return SYSTEM_ACTOR
        if event_type in ("Released", "Reinstated"):
            return history.release_record(row, seq).actor
        return faculty_actor(history.requester_of(row).faculty_id)
