"""Limit an audit to some terms. A term's rules do not depend on the requests of other terms."""

from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass, field
from typing import Final

from es.codec import Batch, LogEntry, new_tuple
from projections.rooms import events
from projections.rooms.domain.transaction_ids import transaction_id_of
from projections.rooms.upcast import record_of

SKIPPED: Final = "skipped"
"""The application of the entry that replaces an event of another term, so that events keep their numbers."""

TERM_EVENT_PREFIX: Final = b"Term"
"""Only batches that contain this text matter to `outline_terms`."""

_TERM_EVENTS: Final = frozenset({"TermOpened", "TermDated", "TermClosed"})
_DECISIONS: Final = frozenset({"Reserved", "Denied"})
_LATER_STEPS: Final = frozenset({"Confirmed", "Rejected", "Expired", "Released", "Reinstated"})
_TERM_FIELD: Final = events.Reserved._fields.index("term")


@dataclass(slots=True)
class TermOutline:
    """When a term was closed, and the first and last day of each calendar that it has had."""

    number: int
    name: str
    closed_seq: int | None = None
    periods: list[tuple[str, str]] = field(default_factory=list)

    def overlaps(self, other: TermOutline) -> bool:
        for first, last in self.periods:
            if any(first <= other_last and other_first <= last for other_first, other_last in other.periods):
                return True
        return False


def outline_terms(batches: Iterable[Batch], last_seq: int) -> list[TermOutline]:
    """List the terms of a log up to event `last_seq`, in the order in which they were opened."""
    terms: dict[int, TermOutline] = {}
    for batch in batches:
        for entry in batch.entries[: last_seq - batch.first_seq + 1]:
            if entry.type not in _TERM_EVENTS or entry.application != events.NAME:
                continue
            match record := record_of(entry):
                case events.TermOpened():
                    terms[record.number] = TermOutline(record.number, record.term)
                # The checker reports an event of an unknown term.
                case events.TermDated() if record.number in terms:
                    terms[record.number].periods.append((record.first, record.last))
                case events.TermClosed() if record.number in terms:
                    terms[record.number].closed_seq = batch.first_seq + entry.offset
    return list(terms.values())


class TermFilter:
    """Replaces the requests and corrections of the terms with the `skipped` numbers. Pass it every batch, in order."""

    def __init__(self, skipped: Collection[int]) -> None:
        self._skipped_terms = skipped
        self._skipped_transactions: set[tuple[int, str | bytes]] = set()
        self.has_skipped_changes = False
        """Whether a skipped correction moved or amended a request."""

    def skipped_ids(self) -> Iterator[str]:
        """Yield the transaction ids of the skipped requests."""
        return (transaction_id_of(request_id) for _, request_id in self._skipped_transactions)

    def apply(self, batch: Batch) -> Batch:
        if not self._skipped_terms:
            return batch
        entries = []
        for entry in batch.entries:
            if entry.application == events.NAME and self._is_skipped(entry):
                entry = new_tuple(LogEntry, (entry.offset, SKIPPED, entry.type, entry.version, "", "", ()))
            entries.append(entry)
        return batch._replace(entries=tuple(entries))

    def _is_skipped(self, entry: LogEntry) -> bool:
        try:
            if entry.type in _LATER_STEPS:
                return (entry.body[0], entry.request_id) in self._skipped_transactions
            if entry.type in _DECISIONS:
                transaction = entry.body[0], entry.request_id
                if entry.body[_TERM_FIELD] in self._skipped_terms:
                    self._skipped_transactions.add(transaction)
                    return True
                self._skipped_transactions.discard(transaction)  # an id may be used again once its term is closed
                return False
            if entry.type != "Corrected" or entry.body[0] not in self._skipped_terms:
                return False
            correction = record_of(entry)
            if isinstance(correction, events.Corrected) and (correction.changes or correction.amendments):
                self.has_skipped_changes = True
            return True
        except LookupError, TypeError:
            return False  # the checker reports a malformed event
