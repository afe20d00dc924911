"""Rewrite a log's events without a person, following the declaration in `projections.rooms.personal_data`.

A batch's rewrite depends only on the order and on earlier events. Each server can therefore rewrite its own log, and
logs of different lengths remain prefixes of each other.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator
from functools import partial
from typing import Final

import msgpack

from es.codec import GENESIS_HASH, Batch, LogEntry, encode_batch
from es.limits import BATCH_BYTES_MAX, ENTRY_BYTES_MAX
from ops.errors import REFUSED, OperationError
from ops.lists.tables.cells import value_key
from ops.lists.values import meanings
from ops.services.erasure.mentions import ERASED_TEXT, Mentions
from ops.text.reasons import is_own_reason
from projections.rooms import events
from projections.rooms.directory.erasure import pseudonym_of
from projections.rooms.directory.events import (
    DIRECTORY_TYPES,
    ErasureOrdered,
    GrantCreated,
    ImportAnswersSaved,
    MailPositionSaved,
    SubjectBound,
)
from projections.rooms.directory.grants import FEED, Grant
from projections.rooms.domain.origin import Origin, short_digest
from projections.rooms.domain.requirements import ANY, Requirements
from projections.rooms.event_encoding import attribution_of
from projections.rooms.history.store import RequestHistory
from projections.rooms.personal_data import ACCOUNT, DIGEST, TEXT, TITLE, PersonalField, rewrite_event
from projections.rooms.upcast import record_of

_ERASED_DIGEST: Final = short_digest(ERASED_TEXT)


class LogRewriter:
    """Pass every batch of a log to `rewrite`, in order.

    history          the history of the original batches
    own_texts        the free text that the person wrote, by the request id of its booking
    matches          other texts that mention the person, with the number of their occurrences
    mention_count    the number of events that named the person
    """

    def __init__(self, order_seq: int, order: ErasureOrdered) -> None:
        self.history = RequestHistory()
        self.own_texts = defaultdict[str | bytes, set[str]](set)
        self.matches = Counter[str]()
        self.mention_count = 0
        self._order_seq, self._mentions = order_seq, Mentions(order_seq, order)
        self._mentions_in_keys = Mentions(
            order_seq, ErasureOrdered(value_key(order.account), tuple(map(value_key, order.names)))
        )
        self._prev_hash = GENESIS_HASH
        self._mail_position: MailPositionSaved | None = None
        # The new digest of each rewritten value, by whether it is a detail's and by its old digest. A row can name the
        # person although no event does, if a manual edit overrides it.
        self._new_digests = {(True, short_digest(text)): _ERASED_DIGEST for text in (order.account, *order.names)}
        self._new_digests[False, short_digest(order.account)] = short_digest(pseudonym_of(order_seq))
        self._has_mention = False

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
        self._has_mention = False
        new_entry = rewrite_event(entry, self._replace_mentions)
        if entry.type in DIRECTORY_TYPES:
            new_entry = self._repair_directory_event(seq, entry, new_entry)
            self.mention_count += self._has_mention
            return new_entry
        self.mention_count += self._has_mention
        if self._has_mention:
            self._record_new_digests(entry, new_entry)
            new_entry = rewrite_event(entry, partial(self._replace_mentions, counts_matches=False))
            self._record_own_texts(seq, entry)
        if self.own_texts:
            new_entry = self._redact_own_texts(entry, new_entry)
        return new_entry

    # -- the address and the names

    def _replace_mentions(self, field: PersonalField, text: str, counts_matches: bool = True) -> str:
        if field.record is ImportAnswersSaved:  # see `_without_answers_about_person`
            return text
        if field.data_class is DIGEST:
            if field.key:
                return self._replace_origin_digest(field, text)
            # Nothing tells whether a list or an API call named the person. A binding does name its account.
            return text if field.record is SubjectBound and not self._has_mention else ""
        if field.data_class is ACCOUNT:
            new_text = self._mentions.pseudonymize(text)
        else:
            new_text = text if is_own_reason(text) else self._mentions.redact(text)
        if new_text != text:
            self._has_mention = True
            if counts_matches and text.lower() != self._mentions.account and field.record is not MailPositionSaved:
                self.matches[text] += 1
        return new_text

    def _replace_origin_digest(self, field: PersonalField, text: str) -> str:
        # A second digest, such as that of the instructors' periods, covers the first one's value too.
        is_detail, digests, is_affected = field.key.startswith("#"), [], False
        for digest in text.split(" "):
            digests.append(self._new_digests.get((is_detail, digest), _ERASED_DIGEST if is_affected else digest))
            is_affected |= digests[-1] != digest
        return " ".join(digests)

    def _record_new_digests(self, entry: LogEntry, new_entry: LogEntry) -> None:
        """Map the digests of rewritten values. Recomputing all of an origin's digests would hide manual edits."""
        for old, new in zip(_requirements_in(entry), _requirements_in(new_entry), strict=True):
            new_origin = dict(Origin.of(new).to_stored())
            for key, text in Origin.of(old).to_stored():
                for digest, new_digest in zip(text.split(" "), new_origin[key].split(" "), strict=True):
                    if new_digest != digest:
                        self._new_digests[key.startswith("#"), digest] = new_digest

    # -- the person's free text

    def _record_own_texts(self, seq: int, entry: LogEntry) -> None:
        author = attribution_of(entry)
        if author is None or not self._mentions.is_person(author.name) or author.import_id or author.undone_import_id:
            return  # an import's texts come from its list
        texts = set()

        def collect(field: PersonalField, text: str) -> str:
            if _is_free_text(field) and not is_own_reason(text):
                texts.add(text)
            return text

        rewrite_event(entry, collect)
        # An amendment or an undo logs again what other people wrote about the booking.
        for step in self.history.steps_at(seq):
            for earlier_seq in (step.after.number, *step.after.revision_seqs):
                if earlier_seq < seq:
                    earlier = step.after.at(earlier_seq).requirements
                    texts -= {earlier.name, *dict(earlier.details).values()}
        for request_id in _request_ids_in(entry):
            self.own_texts[request_id].update(map(self._mentions.redact, texts))

    def _redact_own_texts(self, entry: LogEntry, new_entry: LogEntry) -> LogEntry:
        """Redact the person's texts, also where another person's amendment repeats them."""
        texts = {text for request_id in _request_ids_in(entry) for text in self.own_texts.get(request_id, ())}
        if not texts:
            return new_entry
        return rewrite_event(
            new_entry, lambda field, text: ERASED_TEXT if _is_free_text(field) and text in texts else text
        )

    # -- the directory

    def _repair_directory_event(self, seq: int, entry: LogEntry, new_entry: LogEntry) -> LogEntry:
        """Correct the fields for which replacing text is not enough."""
        old, new = record_of(entry), record_of(new_entry)
        fields: tuple[object, ...] = ()
        if isinstance(old, ErasureOrdered):
            # Another person's order must remain as it is, so that it can still be carried out.
            is_same_person = old.account == self._mentions.account
            fields = (
                ErasureOrdered(pseudonym_of(self._order_seq), (), seq == self._order_seq) if is_same_person else old
            )
        elif isinstance(old, GrantCreated) and isinstance(new, GrantCreated):
            grant = Grant(*old.grant)
            if grant.kind == FEED and not grant.is_personal_feed:  # its name selects a room, building or program
                fields = (Grant(*new.grant)._replace(name=grant.name)[: len(old.grant)],)
        elif isinstance(old, ImportAnswersSaved):
            fields = (old.header, old.faculty_ids, old.columns, self._without_answers_about_person(old))
        elif isinstance(old, MailPositionSaved) and isinstance(new, MailPositionSaved):
            if new.recipient != old.recipient:
                # Recipients are served in sorted order, which a pseudonym would break, so the position stays behind.
                previous = self._mail_position
                is_same_range = previous is not None and previous.first_seq == new.first_seq
                new = new._replace(recipient=previous.recipient if previous and is_same_range else "")
            fields = self._mail_position = new
        return new_entry._replace(body=(*fields, *new_entry.body[len(fields) :]))

    def _without_answers_about_person(self, answers: ImportAnswersSaved) -> tuple[tuple[str, str, str], ...]:
        """Drop the answers that mention the person. With `*` as its value, one would apply to all other values."""
        kept = []
        for column, value, meaning in answers.meanings:
            kind, _, argument = meaning.partition(":")
            # Values are kept without accents, so the names must be compared in that form too.
            texts = (value, argument) if kind == meanings.TEXT else (value,)
            if all(self._mentions_in_keys.redact(key) == key for key in map(value_key, texts)):
                kept.append((column, value, meaning))
            else:
                self._has_mention = True
                self.matches[f"{column}:{value}={meaning}"] += 1
        return tuple(kept)


def _is_free_text(field: PersonalField) -> bool:
    return field.data_class in (TEXT, TITLE) and field.name != "origin"


def _amendments_in(entry: LogEntry) -> list[events.Amended]:
    record = record_of(entry) if entry.type == events.Corrected.__name__ else None
    return [events.Amended(*each) for each in record.amendments] if isinstance(record, events.Corrected) else []


def _request_ids_in(entry: LogEntry) -> list[str | bytes]:
    return [entry.request_id, *(amendment.request_id for amendment in _amendments_in(entry))]


def _requirements_in(entry: LogEntry) -> Iterator[Requirements]:
    if isinstance(record := record_of(entry), events.Reserved | events.Denied):
        yield events.recorded_requirements_of(record) or ANY
    for amendment in _amendments_in(entry):
        yield amendment.applied_to(ANY)


def _check_size(seq: int, old_bytes: int, new_bytes: int, bytes_max: int) -> None:
    if new_bytes > max(old_bytes, bytes_max):
        raise OperationError(
            f"cannot erase this person: the pseudonym would make the log's record at event {seq} larger than "
            f"{bytes_max} bytes; block the account with `aulario people remove` instead",
            REFUSED,
        )
