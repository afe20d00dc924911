"""The rules by which one order erases its person from an event."""

from collections import defaultdict
from collections.abc import Callable, Sequence
from functools import partial
from typing import Final

from es.codec import LogEntry
from ops.lists.answers import meanings
from ops.lists.tables.cells import value_key
from ops.services.erasure.event_parts import EventPart, requirements_in, rewrite_part, with_fields
from ops.services.erasure.mentions import ERASED_TEXT, Mentions, redact_phrases
from ops.text.reasons import is_own_reason
from projections.rooms import events
from projections.rooms.directory.erasure import PSEUDONYM_SUFFIX, pseudonym_of
from projections.rooms.directory.events import (
    DIRECTORY_TYPES,
    ErasureOrdered,
    GrantCreated,
    ImportAnswersSaved,
    SubjectBound,
)
from projections.rooms.directory.grants import FEED, Grant
from projections.rooms.domain.origin import Origin, short_digest
from projections.rooms.domain.requirements import is_class_link
from projections.rooms.domain.term_rules import REQUESTER_ROLE
from projections.rooms.domain.transaction_ids import transaction_id_of
from projections.rooms.event_encoding import attribution_of, stamp_of
from projections.rooms.history.booking import Booking
from projections.rooms.personal_data import ACCOUNT, DIGEST, NAME, PersonalField, rewrite_event
from projections.rooms.upcast import record_of

_ERASED_DIGEST: Final = short_digest(ERASED_TEXT)


class PersonEraser:
    """It must get, in order, every part of an event that mentions the person or has a key that it passed to `watch`.

    A key is a digest or a transaction id. It reads no texts from the bookings, because earlier orders may have changed
    those. `own_texts` collects what the person wrote and was blanked.
    """

    def __init__(self, order_seq: int, order: ErasureOrdered, watch: Callable[[str], None]) -> None:
        self.own_texts: set[str] = set()
        self._order_seq = order_seq
        self._account = order.account
        self._watch = watch
        self._mentions = Mentions(order_seq, order)
        self._address = Mentions(order_seq, order._replace(names=()))
        self._mentions_in_keys = Mentions(
            order_seq, ErasureOrdered(value_key(order.account), tuple(map(value_key, order.names)))
        )
        self._own_bookings: set[int] = set()
        self._request_texts = defaultdict[int, set[str]](set)
        # By booking and by the digest of its instructors' names: what those become.
        self._new_names: dict[tuple[int, str], str] = {}
        self._is_namesake: dict[str, bool] = {}
        # The new digest of each rewritten value, by whether it is a detail's and by its old digest. A row can name the
        # person although no event does, if a manual edit overrides it.
        self._new_digests = {(True, short_digest(text)): _ERASED_DIGEST for text in (order.account, *order.names)}
        self._new_digests[False, short_digest(order.account)] = short_digest(pseudonym_of(order_seq))
        for _, digest in self._new_digests:
            watch(digest)

    def rewrite(self, seq: int, part: EventPart, bookings: Sequence[Booking]) -> EventPart:
        """Rewrite a part of event `seq`, given the bookings that it names."""
        if isinstance(part, LogEntry) and part.type in DIRECTORY_TYPES:
            return self._rewrite_directory_event(seq, part)
        requirements = requirements_in(part)
        number = bookings[0].number if bookings else 0
        if self._account in requirements.instructors:
            self._own_bookings.add(number)
        if names := dict(requirements.details).get("instructor"):
            self._new_names[number, short_digest(names)] = self._rewrite_instructor_names(
                names, requirements.accounts, bookings[0]
            )
        replace = partial(self._replace, number, isinstance(part, LogEntry) and self._is_personal(part, bookings))
        if bookings and not bookings[0].owner:  # a row may have the same words as a lecturer's note
            self._record_new_digests(part, rewrite_part(part, replace))
        return rewrite_part(part, replace)

    def _is_personal(self, entry: LogEntry, bookings: Sequence[Booking]) -> bool:
        """Return whether the person wrote an event as a lecturer, or gave its reason about a class of their own."""
        author = attribution_of(entry)
        stamp = stamp_of(entry)
        record = record_of(entry)
        if author is None or not self._mentions.is_person(author.name) or author.import_id or author.undone_import_id:
            return False
        numbers = [booking.number for booking in bookings]
        if stamp is not None and stamp.role == REQUESTER_ROLE:
            self._own_bookings.update(numbers)
            self._watch(transaction_id_of(entry.request_id))
            return True
        is_closure = isinstance(record, events.Corrected) and (record.closed or record.closures)  # it is about a room
        is_new = isinstance(record, events.Reserved | events.Denied)
        return not (is_closure or is_new or self._own_bookings.isdisjoint(numbers))

    def _replace(self, number: int, is_personal: bool, field: PersonalField, text: str) -> str:
        if field.data_class is ACCOUNT:
            return self._mentions.pseudonymize(text)
        if field.data_class is DIGEST:
            return self._replace_digests(number, field, text)
        is_reason = field.name == "reason"
        if is_reason and is_own_reason(text):
            return text
        if field.name == "details" and is_class_link(field.key, text):  # students would lose their make-up class
            return text
        if is_personal:
            self.own_texts.add(text)
            if not is_reason:  # another person's amendment logs all of a booking's details again
                self._request_texts[number].add(text)
            return ERASED_TEXT
        if field.data_class is NAME and field.key:
            return self._new_names[number, short_digest(text)]
        return self._mentions.redact(text if is_reason else redact_phrases(text, self._request_texts.get(number, ())))

    def _rewrite_instructor_names(self, text: str, accounts: Sequence[str], booking: Booking) -> str:
        """Erase the person from names that are separated by `;`, unless the accounts beside them show a namesake."""
        names = text.split(";")
        earlier = self._new_names.get((booking.number, short_digest(text)))
        if self._mentions.redact(text) == text:
            return text
        # An earlier erasure of the person may have missed this spelling.
        is_left_over = sum(account.endswith(PSEUDONYM_SUFFIX) for account in accounts) > text.count(ERASED_TEXT)
        # An exam copies all names from its class, but only the accounts of those who teach the lecture.
        is_own = not self._own_bookings.isdisjoint((booking.number, booking.requirements.class_booking or None))
        may_be_own = is_own or is_left_over or not (accounts or earlier)
        if may_be_own and any(map(self._mentions.is_person, names)):
            self._own_bookings.add(booking.number)
            return ";".join(
                (self._mentions if self._mentions.is_person(name) else self._address).redact(name) for name in names
            )
        if earlier:
            return earlier  # the accounts may have changed, but the name still means the same person
        is_namesake = self._account not in (booking.requirements.accounts or [self._account])
        if accounts:
            self._is_namesake[text] = is_namesake and self._is_namesake.get(text, True)
        else:
            is_namesake = self._is_namesake.get(text, is_namesake)
        return (self._address if is_namesake else self._mentions).redact(text)

    def _replace_digests(self, number: int, field: PersonalField, text: str) -> str:
        if field.key == "#instructor" and (number, text) in self._new_names:
            return short_digest(self._new_names[number, text])
        # A second digest, such as that of the instructors' periods, covers the first one's value too.
        is_detail = field.key.startswith("#")
        digests = []
        is_affected = False
        for digest in text.split(" "):
            digests.append(self._new_digests.get((is_detail, digest), _ERASED_DIGEST if is_affected else digest))
            is_affected |= digests[-1] != digest
        return " ".join(digests)

    def _record_new_digests(self, part: EventPart, new_part: EventPart) -> None:
        """Map the digests of rewritten values. Recomputing all of an origin's digests would hide manual edits."""
        new_origin = dict(Origin.of(requirements_in(new_part)).to_stored())
        for key, text in Origin.of(requirements_in(part)).to_stored():
            for digest, new_digest in zip(text.split(" "), new_origin[key].split(" "), strict=True):
                if new_digest != digest:
                    self._new_digests[key.startswith("#"), digest] = new_digest
                    self._watch(digest)

    def _rewrite_directory_event(self, seq: int, entry: LogEntry) -> LogEntry:
        """Replace the mentions, and correct the fields for which that is not enough."""
        new_entry = rewrite_event(entry, partial(self._replace, 0, False))
        old = record_of(entry)
        new = record_of(new_entry)
        if isinstance(old, ErasureOrdered):
            # Another person's order must remain as it is, so that it can still be carried out.
            own = ErasureOrdered(pseudonym_of(self._order_seq), (), seq == self._order_seq)
            return with_fields(new_entry, **(own if old.account == self._account else old)._asdict())
        if isinstance(old, SubjectBound) and old.account == self._account:
            return with_fields(new_entry, subject_hash="")
        if isinstance(old, GrantCreated) and isinstance(new, GrantCreated):
            grant = Grant(*old.grant)
            if grant.kind == FEED and not grant.is_personal_feed:  # its name selects a room, building or program
                return with_fields(new_entry, grant=Grant(*new.grant)._replace(name=grant.name)[: len(old.grant)])
        if isinstance(old, ImportAnswersSaved):
            return with_fields(new_entry, meanings=self._without_answers_about_person(old))
        return new_entry

    def _without_answers_about_person(self, answers: ImportAnswersSaved) -> tuple[tuple[str, str, str], ...]:
        """Drop the answers that mention the person. With `*` as its value, one would apply to all other values."""
        kept = []
        for column, value, meaning in answers.meanings:
            kind, _, argument = meaning.partition(":")
            # Values are kept without accents, so the names must be compared in that form too.
            texts = (value, argument) if kind == meanings.TEXT else (value,)
            if all(self._mentions_in_keys.redact(key) == key for key in map(value_key, texts)):
                kept.append((column, value, meaning))
        return tuple(kept)
