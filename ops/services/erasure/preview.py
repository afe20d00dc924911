"""Find what an erasure would change and what it would leave, by rewriting a log without storing it."""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date
from functools import partial
from pathlib import Path
from typing import Any

from es.codec import LogEntry
from ops.log.reader import open_log_readonly
from ops.log.subprocess_reader import call_in_child_process
from ops.services.erasure.event_parts import EventPart, personal_texts_in
from ops.services.erasure.logs import Progress, read_chunks
from ops.services.erasure.mentions import ERASED_TEXT
from ops.services.erasure.rewrite import LogRewriter
from ops.text.reasons import is_own_reason
from projections.rooms.directory.events import ErasureOrdered, ImportAnswersSaved, MailPositionSaved
from projections.rooms.directory.state import Directory
from projections.rooms.domain.requirements import is_class_link
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED, DENIED
from projections.rooms.personal_data import ACCOUNT, DIGEST, TEXT
from projections.rooms.upcast import record_of


@dataclass
class ErasurePreview:
    """`changes` counts each text and its replacement. The last four fields list what remains."""

    directory: Directory
    unknown_accounts: set[str]
    changes: Counter[tuple[str, str]] = field(default_factory=Counter)
    staff_texts: set[str] = field(default_factory=set)
    matching_texts: set[str] = field(default_factory=set)
    other_names: set[str] = field(default_factory=set)
    listed_classes: set[str] = field(default_factory=set)


def preview_erasure(data: Path, orders: Sequence[ErasureOrdered], today: date, progress: Progress) -> ErasurePreview:
    """Raises OperationError if the orders could not be carried out."""
    return call_in_child_process(data, partial(_preview_log, data, orders, today, progress))


def _preview_log(data: Path, orders: Sequence[ErasureOrdered], today: date, progress: Progress) -> ErasurePreview:
    with open_log_readonly(data) as log:
        # These numbers give pseudonyms that are at least as long as the real ones.
        rewriter = PreviewingRewriter(dict(enumerate(orders, 10 * (log.head().seq + len(orders)))))
        for batches in read_chunks(log, progress, "searching events"):
            for batch in batches:
                rewriter.rewrite(batch)
    return rewriter.finish(today)


class PreviewingRewriter(LogRewriter):
    def __init__(self, orders: Mapping[int, ErasureOrdered]) -> None:
        super().__init__(orders)
        self._people = {person.account: person for person in self.mentions.by_order.values()}
        self._preview = ErasurePreview(self.history.directory, set(self._people))

    def finish(self, today: date) -> ErasurePreview:
        for account in self._people:
            for booking in self.history.bookings_of_instructor(account):
                is_coming = booking.state in (CONFIRMED, DENIED) and not (
                    booking.calendar and booking.calendar.last < today
                )
                versions = [step.after for step in booking.timeline() if step.import_id or step.seq == booking.number]
                if is_coming and booking.origin and account in versions[-1].requirements.accounts:
                    self._preview.listed_classes.add(f"{account}: {booking.name} in {booking.term.name}")
        return self._preview

    def _rewrite_part(self, seq: int, part: EventPart) -> EventPart:
        new_part = super()._rewrite_part(seq, part)
        self._preview.matching_texts.update(text for text in _texts_in(new_part) if self.mentions.redact(text) != text)
        if new_part != part:
            self._preview.changes.update(self._find_changes(part, new_part))
        for booking in (bookings := self._bookings_in(seq, part)):
            self._record_other_names(booking)
        author = self.history.attribution(seq)
        if author and self.mentions.is_person(author.name) and not (author.import_id or author.undone_import_id):
            # An amendment also repeats the details that other people entered.
            earlier = [each.at(seq - 1).requirements.details for each in bookings if each.number < seq]
            for place, text in personal_texts_in(part):
                is_typed = place.data_class is TEXT and place.name in ("reason", "details") and not is_own_reason(text)
                is_new = not any((place.key, text) in details for details in earlier)
                if is_typed and is_new and not is_class_link(place.key, text):
                    self._preview.staff_texts |= {dict(personal_texts_in(new_part))[place]} - {ERASED_TEXT}
        return new_part

    def _find_changes(self, part: EventPart, new_part: EventPart) -> Iterator[tuple[str, str]]:
        old = record_of(part) if isinstance(part, LogEntry) else part
        new = record_of(new_part) if isinstance(new_part, LogEntry) else new_part
        if isinstance(old, ImportAnswersSaved) and isinstance(new, ImportAnswersSaved):
            yield from (("{}:{}={}".format(*answer), "(dropped)") for answer in {*old.meanings} - {*new.meanings})
        new_texts = personal_texts_in(new_part)
        for place, text in set(personal_texts_in(part)).difference(new_texts):
            is_meaning = place.record is ImportAnswersSaved and place.name == "meanings"
            if place.data_class is ACCOUNT and place.record is not MailPositionSaved:
                self._preview.unknown_accounts.discard(text.lower())
                yield text, "(a pseudonym)"
            elif place.data_class not in (ACCOUNT, DIGEST) and place.record is not ErasureOrdered and not is_meaning:
                yield text, dict(new_texts)[place]

    def _record_other_names(self, booking: Booking) -> None:
        accounts = booking.requirements.accounts
        for account in filter(self._people.__contains__, accounts):
            names = [name.strip() for name in dict(booking.requirements.details).get("instructor", "").split(";")]
            others = [name for name in names if not self._people[account].is_person(name)]
            if others == names or len(names) > len(accounts):  # otherwise they are the other accounts' names
                self._preview.other_names.update(f"{account}: {name}" for name in others if name.strip(ERASED_TEXT))


def _texts_in(values: tuple[Any, ...]) -> Iterator[str]:
    for value in values:
        if isinstance(value, str):
            yield value
        elif isinstance(value, tuple):
            yield from _texts_in(value)
