"""`python -m tests.property.bookings.histories`: apply random operations to the real code and a naive model.

These properties are checked after each operation:

1. The meetings are those that the model predicts, and the preview and the answer list exactly the changes.
2. No room is double-booked, in any term.
3. No past meeting has changed, unless the user gave its date explicitly. The preview and the answer name each that has.
4. `aulario today` lists exactly the sections that lack a room or seats from today on.
5. Timetables, feeds, the audit, a replay and a restored snapshot agree. Some of this is checked less often.
"""

import os
import re
import time
from collections import Counter
from contextlib import contextmanager
from datetime import date, timedelta
from random import Random
from typing import NamedTuple
from unittest.mock import patch

from nodes.config.today import NOW_VARIABLE
from ops.lab.check_results import CheckFailure, RunSeriesSummary
from ops.services.bookings.correction_effects import DryRunResult, applied_effects, dry_run, require_previewed_outcome
from ops.services.bookings.correction_scope import InvalidCorrection
from ops.services.bookings.new_requests import booked_times
from projections.rooms.commands import ACCEPTED, DENIED, NOT_FREE, CorrectPlacements, Reserve, SetTermDates
from projections.rooms.domain.ended_meetings import with_altered_past
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.term_calendar import InvalidDates
from projections.rooms.planning.correction_preview import preview_change
from projections.rooms.queries.undo import UndoRefused
from tests.property.bookings import checks, lifecycles
from tests.property.bookings.campus import OPERATOR, Campus, meetings_of
from tests.property.bookings.model import Model, Term
from tests.property.bookings.operations import NotApplicable, Operation, Operations
from tests.prove.command import command, replay, start

NAME = "property.bookings.histories"
HISTORY_LENGTH = 50
STEPS_BETWEEN_VIEWS = 10
EMPTY_FIELD = re.compile(r", \w+=(None|False|''|\(\))")
TERMS = {
    "spring": Term(date(2027, 2, 22), date(2027, 3, 26), ((date(2027, 3, 8), date(2027, 3, 12)),)),
    "evening": Term(date(2027, 2, 28), date(2027, 4, 1), ((date(2027, 3, 17), date(2027, 3, 17)),)),
}
"""The weeks of the second term begin on Sunday."""
WEIGHTS = {
    "new_series": 6, "new_part_term": 3, "new_dates": 3, "new_all_week": 0.7, "new_without_day": 2,
    "move": 7, "swap": 3, "close": 5, "reopen": 4, "release_room": 1.5, "find_room": 2,
    "amend_seats": 5, "amend_details": 1.5, "amend_hours": 7, "amend_weeks": 3, "amend_first_or_last": 4,
    "move_meeting": 5, "cancel_meetings": 3, "end_series": 1.5, "release": 1.5, "release_without_day": 0.5,
    "reschedule_one_meeting": 3, "cancel_one_meeting": 3, "restore_meeting": 4,
    "undo": 5, "late_undo": 7, "change_term_dates": 5, "advance_clock": 5,
}  # fmt: skip


@contextmanager
def reporting_operations(name, log):
    """Add the name of a history and its operations so far to any exception."""
    try:
        yield
    except Exception as error:
        # Most fields of a command are empty, and would push the others out of a shortened line.
        lines = [f"  {number}. {EMPTY_FIELD.sub('', operation)}" for number, operation in enumerate(log, 1)]
        error.add_note("\n".join((f"{name}, last operation first:", *reversed(lines))))
        raise


class Correction(NamedTuple):
    """A correction that was logged as event `seq`, which a later operation may reverse."""

    seq: int
    operation: Operation
    before: Model
    after: Model
    changed_requirements: set[str]


class History:
    """A random sequence of operations, applied to both the real code and the model.

    `log` describes the steps so far, for failure reports.
    """

    DAYS_TO_BEGIN = 25
    """A history begins on one of this many days, of which the first is shortly before the terms."""

    def __init__(self, seed, new_campus=Campus):
        self.seed, self.random, self.log = seed, Random(seed), []
        today = date(2027, 2, 19) + timedelta(self.random.randrange(self.DAYS_TO_BEGIN))
        self.campus = new_campus(today)
        self.model = Model(today, dict(TERMS), closed=dict.fromkeys(TERMS, frozenset()))
        self._corrections, self._weights = [], WEIGHTS
        for name, term in TERMS.items():
            breaks = tuple((str(first), str(last), "Holiday") for first, last in term.breaks)
            self.campus.send(SetTermDates(name, name, OPERATOR, str(term.first), str(term.last), breaks))

    def step(self):
        """Try one random operation. Return its kind, and whether it changed anything."""
        os.environ[NOW_VARIABLE] = str(self.model.today)
        while True:
            [kind] = self.random.choices(list(self._weights), list(self._weights.values()))
            if kind == "advance_clock":
                self._advance_clock()
                return kind, True
            try:
                operation = getattr(Operations(self.random, self.campus, self.model, self._corrections), kind)()
            except NotApplicable:
                continue
            except InvalidCorrection, InvalidDates, UndoRefused:
                return kind, False
            self.log.append(f"{kind} on {self.model.today}: {operation.command}")
            is_request = isinstance(operation.command, Reserve)
            has_changed = self._request(operation) if is_request else self._change(operation)
            if not has_changed:
                self.log[-1] = f"{kind} had no effect"
            return kind, has_changed

    def reporting_failures(self):
        return reporting_operations(f"seed {self.seed}", self.log)

    def _advance_clock(self):
        self.model = self.model.copy()
        self.model.today = self.campus.today = self.model.today + timedelta(self.random.choice([1, 1, 2, 5, 9]))
        for term in self.model.terms:
            checks.check_today(self.campus, self.model, term)

    def _request(self, operation):
        answer, _ = self.campus.send(operation.command)
        if answer.status != ACCEPTED:
            assert answer.status != DENIED or not operation.must_find_rooms, f"rooms are free, but: {answer}"
            self._check_unchanged()
            return False
        self._adopt(operation)
        rooms = frozenset((*answer.classrooms, *answer.labs, *answer.mobile))
        actual = self.model.rooms[answer.transaction_id]
        if when := booked_times(answer.fit, self.campus.calendar(operation.command.term)):
            checks.assert_same(set(meetings_of(when, not answer.fit.hours)), set(actual), "the answer")
        assert set(actual.values()) <= {rooms}, f"the answer names other rooms: {answer}"
        return True

    def _change(self, operation):
        campus, before, sent = self.campus, self.model, operation.command
        now = Moment(before.today, 0)
        if self.random.random() < 0.2:
            preview = dry_run(campus.restored(), sent, now)
        else:  # the core of `dry_run`, which needs no copy of the state
            answer, effects, _ = preview_change(campus.machine, sent, before.today)
            preview = DryRunResult(answer, [with_altered_past(effect, now) for effect in effects], alternatives={})
        if isinstance(sent, CorrectPlacements) and not preview.refusal and self.random.random() < 0.5:
            sent = require_previewed_outcome(sent, preview)  # as the pages do after a confirmation
        last_seq, state = campus.history.seq, campus.machine.to_plain() if preview.refusal else None
        answer, seq = campus.send(sent)
        if preview.refusal:
            assert (answer, seq) == (preview.refusal, 0), f"the preview was refused, but the answer is {answer}"
            if campus.history.seq == last_seq:  # otherwise a proposal expired or the primary changed meanwhile
                assert campus.machine.to_plain() == state, "a refused operation changed the state"
            assert answer.code != NOT_FREE or not operation.must_find_rooms, f"rooms are free, but: {answer}"
            return False
        assert type(answer) is type(preview.answer), f"the preview succeeded, but the answer is {answer}"
        self._adopt(operation)
        effects = applied_effects(campus.history, sent, seq, before.today)
        checks.check_report(preview.effects, before, self.model, "the preview")
        checks.check_report(effects, before, self.model, "the answer")
        checks.check_named_past(preview.effects, before, self.model, "the preview")
        checks.check_named_past(effects, before, self.model, "the answer")
        if seq and isinstance(sent, CorrectPlacements):
            amended = {effect.transaction_id for effect in effects if effect.requirements != effect.old_requirements}
            self._corrections.append(Correction(seq, operation, before, self.model, amended))
        return bool(seq)

    def _adopt(self, operation):
        before, self.model = self.model, operation.expected
        if operation.kept_days:
            checks.read_late_undo(self.campus, before, self.model, operation.kept_days)
        checks.read_rooms(self.campus, before, self.model)
        operation.check_rooms(before, self.model)
        self.model.owners()
        checks.check_past(before, self.model, operation.stated_days)
        term = getattr(operation.command, "term", None) or self.model.sections[operation.command.transaction_id].term
        checks.check_closures(self.campus, self.model, term)
        checks.check_today(self.campus, self.model, term)

    def _check_unchanged(self):
        after = self.model.copy()
        checks.read_rooms(self.campus, self.model, after)
        assert after.rooms == self.model.rooms, "a refused request changed a booking"


class MixedHistory(History):
    """A `History` mixed with the operations of `Lifecycles`. It favors the kinds that have not succeeded yet."""

    def __init__(self, seed, new_campus=Campus):
        super().__init__(seed, new_campus)
        self._lifecycles = lifecycles.Lifecycles(self.random, self.campus, self.log)
        self.succeeded = Counter()

    def step(self):
        if self.random.random() < 0.5:
            kind, has_changed = self._lifecycles.step(self._favoring_new_kinds(lifecycles.WEIGHTS))
        else:
            self._weights = self._favoring_new_kinds(WEIGHTS)
            with patch.dict(os.environ):
                kind, has_changed = super().step()
        if has_changed:
            self.succeeded[kind] += 1
        return kind, has_changed

    def _favoring_new_kinds(self, weights):
        return {kind: weight if self.succeeded[kind] else weight + 5 for kind, weight in weights.items()}


def play(history, steps):
    """Run one random sequence of operations, and count the successful ones by kind."""
    succeeded = Counter()
    with patch.dict(os.environ):
        for step in range(1, steps + 1):
            kind, has_changed = history.step()
            succeeded[kind] += has_changed
            if step % STEPS_BETWEEN_VIEWS == 0 or step == steps:
                checks.check_views(history.campus, history.model)
    return succeeded


def histories(count, seed):
    """Apply `count` random operations in total, divided into sequences with consecutive seeds."""
    return run_histories(NAME, History, HISTORY_LENGTH, WEIGHTS, count, seed)


def run_histories(name, new_history, length, kinds, count, seed):
    began_s, succeeded, failures = time.monotonic(), Counter(), []
    for history_seed, done in enumerate(range(0, count, length), seed):
        history = new_history(history_seed)
        try:
            succeeded += play(history, min(length, count - done))
        except Exception as error:  # noqa: BLE001 - deciding must never raise, so any exception is a finding
            failures.append(CheckFailure(f"{error!r} after {history.log[-1]}", replay(name, length, history_seed)))
    details = {"seed": seed} | {kind: succeeded[kind] for kind in kinds}
    return RunSeriesSummary(name, count, tuple(failures), round(time.monotonic() - began_s, 1), details)


if __name__ == "__main__":
    start(command(NAME, histories, count=10_000, what="Compare random operations on bookings with a naive model."))
