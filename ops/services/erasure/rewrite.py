"""Rewrite a log's events without some people, following the declaration in `projections.rooms.personal_data`.

A batch's rewrite depends only on the orders and on earlier events. Each server can therefore rewrite its own log, and
logs of different lengths remain prefixes of each other. Each event passes through the orders in sequence, so the result
is the same whether they are carried out together or one by one.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from functools import partial

import msgpack

from es.codec import GENESIS_HASH, Batch, LogEntry, encode_batch
from es.limits import BATCH_BYTES_MAX, ENTRY_BYTES_MAX
from ops.errors import REFUSED, OperationError
from ops.services.erasure.event_parts import EventPart, join_parts, rewrite_part, split_event, with_fields
from ops.services.erasure.mentions import MentionIndex
from ops.services.erasure.person import PersonEraser
from projections.rooms import events
from projections.rooms.directory.events import ErasureOrdered, ImportAnswersSaved, MailPositionSaved, SubjectBound
from projections.rooms.domain.origin import PERSONAL_DIGESTS
from projections.rooms.domain.transaction_ids import transaction_id_of
from projections.rooms.history.booking import Booking
from projections.rooms.history.store import RequestHistory
from projections.rooms.personal_data import DIGEST, PersonalField
from projections.rooms.upcast import record_of


class LogRewriter:
    """Pass every batch of a log to `rewrite`, in order. `history` is that of the original batches."""

    def __init__(self, orders: Mapping[int, ErasureOrdered]) -> None:
        self.history = RequestHistory()
        self.mentions = MentionIndex(orders)
        self._orders_by_key = defaultdict[str, set[int]](set)
        self._erasers = {seq: PersonEraser(seq, order, partial(self._watch, seq)) for seq, order in orders.items()}
        self._prev_hash = GENESIS_HASH
        self._mail_position: MailPositionSaved | None = None
        self._bookings: dict[tuple[int, str], Booking] = {}

    @property
    def own_texts(self) -> set[str]:
        """The texts that were blanked, with their mentions redacted."""
        return {self.mentions.redact(text) for eraser in self._erasers.values() for text in eraser.own_texts}

    def rewrite(self, batch: Batch) -> Batch:
        """Return the batch that replaces the next one. Raises OperationError if it would be too large."""
        self.history.apply(batch)
        entries = []
        for seq, entry in enumerate(batch.entries, batch.first_seq):
            new_entry = self._rewrite_entry(seq, entry) if entry.application == events.NAME else entry
            if new_entry is not entry:
                _check_size(seq, len(msgpack.packb(entry.body)), len(msgpack.packb(new_entry.body)), ENTRY_BYTES_MAX)
            entries.append(new_entry)
        new_batch = encode_batch(batch.epoch, batch.first_seq, self._prev_hash, batch.ts_us, entries)
        _check_size(batch.first_seq, len(batch.data), len(new_batch.data), BATCH_BYTES_MAX)
        self._prev_hash = new_batch.hash
        return new_batch

    def _rewrite_entry(self, seq: int, entry: LogEntry) -> LogEntry:
        parts = split_event(entry)
        self._bookings = {}
        new_parts = [self._rewrite_part(seq, part) for part in parts]
        new_entry = entry if new_parts == parts else join_parts(entry, new_parts)
        return self._keep_mail_order(entry, new_entry) if entry.type == MailPositionSaved.__name__ else new_entry

    def _rewrite_part(self, seq: int, part: EventPart) -> EventPart:
        order_seq = 0
        amended_id = transaction_id_of(part.request_id) if isinstance(part, events.Amended) else ""
        while True:  # an order changes the texts and digests that the next ones look for
            matching = set(self._orders_by_key.get(amended_id, ()))
            part = rewrite_part(part, partial(self._scan, matching))
            if not (order_seq := min((later for later in matching if later > order_seq), default=0)):
                return part
            part = self._erasers[order_seq].rewrite(seq, part, self._bookings_in(seq, part))

    def _scan(self, matching: set[int], field: PersonalField, text: str) -> str:
        """Collect the orders that a text may concern, and blank the digests that every order blanks."""
        if field.record is ImportAnswersSaved:  # its values are normalized
            matching.update(self._erasers)
        elif field.data_class is not DIGEST:
            matching.update(self.mentions.find_orders(text))
        elif field.key == PERSONAL_DIGESTS:  # the log has no value to compare them with; the next import asks again
            return ""
        elif field.key:
            matching.update(*(self._orders_by_key.get(digest, ()) for digest in text.split(" ")))
        elif field.record is not SubjectBound:  # nothing tells whom a list or an API call named
            return ""
        return text

    def _watch(self, order_seq: int, key: str) -> None:
        self._orders_by_key[key].add(order_seq)

    def _bookings_in(self, seq: int, part: EventPart) -> Sequence[Booking]:
        self._bookings = self._bookings or {step.after.key: step.after for step in self.history.steps_at(seq)}
        if isinstance(part, events.Amended):
            return [self._bookings[part.faculty_id, transaction_id_of(part.request_id)]]
        return list(self._bookings.values())

    def _keep_mail_order(self, entry: LogEntry, new_entry: LogEntry) -> LogEntry:
        """Recipients are served in sorted order, which a pseudonym would break, so the position stays behind."""
        old = record_of(entry)
        new = record_of(new_entry)
        previous = self._mail_position
        assert isinstance(old, MailPositionSaved) and isinstance(new, MailPositionSaved)
        if new.recipient != old.recipient:
            new = new._replace(recipient=previous.recipient if previous and previous.first_seq == new.first_seq else "")
        self._mail_position = new
        return with_fields(new_entry, recipient=new.recipient)


def _check_size(seq: int, old_bytes: int, new_bytes: int, bytes_max: int) -> None:
    if new_bytes > max(old_bytes, bytes_max):
        raise OperationError(
            f"cannot erase: a pseudonym would make the log's record at event {seq} larger than "
            f"{bytes_max} bytes; block the account with `aulario people remove` instead",
            REFUSED,
        )
