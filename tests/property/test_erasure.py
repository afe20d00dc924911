"""Erasure removes the person and nothing else, in random histories of staff, lecturers and namesakes.

Every text has a unique number, and the history records what each erasure must do to it.
"""

from datetime import date
from itertools import count
from random import Random

import pytest

from ops.services.erasure.preview import PreviewingRewriter
from ops.services.erasure.rewrite import LogRewriter
from projections.rooms.commands import Amendment, CorrectPlacements, Release, Reserve, TermChangeResult
from projections.rooms.directory.erasure import find_erasure_orders
from projections.rooms.directory.events import MailPositionSaved
from projections.rooms.domain.attribution import OIDC, Attribution
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.requirements import EVENTS_PROGRAM
from projections.rooms.history.store import RequestHistory
from tests.replay.kept_logs import event_digest
from tests.unit.ops.services.erasure.campus import ErasureCampus, imported
from tests.unit.ops.services.erasure.rewriting import rewrite
from tests.unit.rooms.ruled_campus import TERM, on

pytestmark = pytest.mark.slow

NAMES = {
    "ana@example.edu": "Ana Zorbel",
    "gomez@example.edu": "Ana Zorbel Gómez",
    "juana@example.edu": "Juana Quilt",
    "zorbel@example.edu": "Ana Zorbel",
    "luis@example.edu": "Luis Vex",
}
ACCOUNTS = sorted(NAMES)


class RandomHistory(ErasureCampus):
    """`private_to` has the author of each text that their erasure blanks, and `entered_by` of other private texts."""

    def __init__(self, seed):
        super().__init__()
        self.random, self._numbers = Random(seed), count()
        self.private_to, self.entered_by, self._lecturers, self._owners = {}, {}, {}, {}
        actions = [self._add_class, self._add_event, self._add_request, self._amend, self._amend, self._release]
        for step in range(40):
            self._id, self._when = f"booking {step}", f"2031-03-{17 + step % 5} {10 + step // 5}:00-{11 + step // 5}:00"
            self.random.choice(actions if self._lecturers else actions[:3])(self.random.choice(ACCOUNTS))
        for account in ACCOUNTS:
            assert self.change(MailPositionSaved("cluster", "a", 1, 1, 5, f"owner:{account}"), "web:a") == "ACCEPTED"

    def _text(self, authors=None, author=None):
        text = f"text {next(self._numbers)} {self.random.choice([*NAMES.values(), *ACCOUNTS, *['plain'] * 5])} end"
        if authors is not None:
            authors[text] = author
        return text

    def _reserve(self, program, requirements, author, role="faculty:1"):
        request = Reserve(self._id, 1, "Science", 0, program, TERM, 1, 0, fit=requirements, planned="A1", accept=True)
        self.do(request._replace(by_name=True, attribution=Attribution(author, OIDC, role=role)))
        self._lecturers[self._id] = set(requirements.accounts)

    def _add_class(self, author):
        accounts = self.random.sample(ACCOUNTS, self.random.randint(1, 2))
        accounts = tuple(sorted({NAMES[account]: account for account in accounts}.values()))
        details = ("instructor", "; ".join(map(NAMES.get, accounts))), ("title", self._text())
        program = f"program of {self.random.choice([*NAMES.values(), 'Algebra'])}"
        self._reserve(program, imported(on(self._when, details=details, accounts=accounts)), author)

    def _add_event(self, author):
        details = ("contact", self._text(self.entered_by, author)), ("title", self._text())
        self._reserve(EVENTS_PROGRAM, on(self._when, details=details), author)

    def _add_request(self, author):
        title, note = self._text(self.private_to, author), self._text(self.private_to, author)
        self._reserve(title, on(self._when, details=(("note", note),)), author, "requester")
        assert self.answer(self._id).status == "ACCEPTED"
        self._lecturers[self._id], self._owners[self._id] = {author}, author

    def _reason(self, author, ids):
        is_own = any(author in self._lecturers[each] for each in ids)
        return self._text(self.private_to if is_own else self.entered_by, author)

    def _amend(self, author):
        ids, amendments = self.random.sample(sorted(self._lecturers), min(2, len(self._lecturers))), []
        for each in ids:
            details = dict(self.booking(each).requirements.details) | {"title": self._text()}
            amendments.append(Amendment(1, each, details=tuple(sorted(details.items())), name=self._text()))
        command = CorrectPlacements(
            self._id, TERM, "faculty:1", self._reason(author, ids), amendments=tuple(amendments)
        )
        result = self.do(command._replace(attribution=Attribution(author, OIDC, role="faculty:1")))
        assert isinstance(result, TermChangeResult)

    def _release(self, author):
        chosen = self.random.choice(sorted(self._lecturers))
        by = Attribution(author, OIDC, role="requester" if self._owners.get(chosen) == author else "faculty:1")
        assert (
            self.do(Release(chosen, 1, "faculty:1", self._reason(author, [chosen]), attribution=by)).code == "RELEASED"
        )
        del self._lecturers[chosen]


def texts_in(values):
    for value in values:
        if isinstance(value, str):
            yield value
        elif isinstance(value, tuple | list):
            yield from texts_in(value)


def stored_texts(batches, prefixes=""):
    return [text for batch in batches for text in texts_in(batch.entries) if text.startswith(prefixes)]


@pytest.mark.parametrize("seed", range(25))
def test_only_the_person_is_erased_and_the_preview_tells_all(seed):
    campus = RandomHistory(seed)
    account = campus.random.choice(ACCOUNTS)
    name, previewed_batches = NAMES[account], campus.batches.copy()
    seq = campus.order(account, (name,))
    orders = find_erasure_orders(campus.batches)
    previewer = PreviewingRewriter(orders)
    shorter = list(map(previewer.rewrite, previewed_batches))
    preview = previewer.finish(date(2031, 3, 12))

    batches = rewrite(campus.batches, seq, orders[seq])  # it compares the allocations and the event digests
    assert batches[: len(shorter)] == shorter
    length = campus.random.randrange(len(batches))
    assert rewrite(campus.batches[:length], seq, orders[seq]) == batches[:length]

    def erased(text):
        is_private = campus.private_to.get(text) == account
        return "*" if is_private else text.replace(f" {name} ", " * ").replace(f" {account} ", " * ")

    typed = stored_texts(campus.batches, "text")
    assert stored_texts(batches, "text") == [text for text in map(erased, typed) if text != "*"]
    assert stored_texts(batches, "program") == stored_texts(campus.batches, "program")
    changes = {(text, erased(text)) for text in typed}
    for old, new in zip(*(RequestHistory.of(log).bookings(TERM) for log in (campus.batches, batches)), strict=True):
        if accounts := old.requirements.accounts:
            expected = "; ".join("*" if each == account else NAMES[each] for each in accounts)
            assert {dict(step.after.requirements.details)["instructor"] for step in new.timeline()} == {expected}
            assert new.origin == Origin.of(new.at(0).requirements)._replace(times=old.origin.times)
            changes.add((dict(old.requirements.details)["instructor"], expected))

    assert {change for change in preview.changes if change[0] != account} == {(a, b) for a, b in changes if a != b}
    assert not any(account in text.replace(":", " ").split() for text in stored_texts(batches))
    assert preview.matching_texts == {text for text in stored_texts(batches) if name in text}
    assert preview.staff_texts == {erased(text) for text, author in campus.entered_by.items() if author == account}


@pytest.mark.parametrize("seed", range(15))
def test_orders_give_the_same_log_together_as_one_by_one(seed):
    campus = RandomHistory(seed)
    seqs = [campus.order(account, (NAMES[account],)) for account in campus.random.sample(ACCOUNTS, 4)]
    batches = campus.batches
    for seq in seqs:
        batches = list(map(LogRewriter({seq: find_erasure_orders(batches)[seq]}).rewrite, batches))
    assert list(map(LogRewriter(find_erasure_orders(campus.batches)).rewrite, campus.batches)) == batches
    assert event_digest(batches) == event_digest(campus.batches)
