"""`python -m tests.property.bookings.whole_terms`: check that what took place stays as it was.

The clock advances between imports, corrections and both kinds of undo, and the term is closed at the end. The oracle
compares each day's schedule before and after an operation, without the product's comparison of ended meetings.
"""

from __future__ import annotations

from contextlib import suppress
from datetime import date, datetime, time, timedelta
from typing import NamedTuple

from ops.services.bookings.correction_scope import CorrectionScope, InvalidCorrection
from ops.services.bookings.corrections import CorrectionBuilder
from projections.rooms.audit.checker import check_rooms
from projections.rooms.commands import CloseTerm, CorrectPlacements, TermChangeResult
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import FormatLevelRaised
from projections.rooms.directory.format_levels import NEWEST_LEVEL
from projections.rooms.domain.moment import Moment
from projections.rooms.queries.placements import PlacementQuery
from projections.rooms.queries.undo import UndoRefused, inverse_of, last_correction
from tests.property.bookings.histories import run_histories
from tests.property.test_successive_lists import FIRST_DAY, HEADER, Story, crn_of
from tests.prove.command import command, start
from tests.unit.rooms.planning.campus import TERM
from tests.unit.rooms.planning.registrar import OPERATOR, Registrar

NAME = "property.bookings.whole_terms"
HISTORY_LENGTH = 40
CLASS_DAYS = [FIRST_DAY + timedelta(weeks=week, days=day) for week in range(16) for day in range(3)]
ROOMS = ("computers", "plain", "large")
WEIGHTS = {
    "import_list": 6, "undo_import": 4, "book": 1, "amend": 3, "move": 3, "close_room": 2, "reopen_room": 1.5,
    "undo_correction": 4, "wait": 8,
}  # fmt: skip
KINDS = (*WEIGHTS, "close_term", "late undo_import", "late undo_correction", "late reinstatement", "returning row")


class Meeting(NamedTuple):
    day: date
    start: int
    end: int
    room: str | None
    transaction_id: str
    crn: str

    @property
    def end_time(self):
        return datetime.combine(self.day, time()) + timedelta(minutes=self.end)


class Change(NamedTuple):
    """An import or a correction, by its id or event, with the term's meetings before and after it."""

    key: str | int
    time: datetime
    before: set[Meeting]
    after: set[Meeting]
    last_seq: int


class TermHistory(Story):
    """Each operation returns the meetings of earlier days that it was asked to change."""

    def __init__(self, seed):
        super().__init__(seed)
        self.seed, self.registrar = seed, Registrar(has_dates=True)
        self.registrar.driver.do(ChangeDirectory("upgrade", FormatLevelRaised(NEWEST_LEVEL), OPERATOR))
        self.registrar.now = datetime.combine(FIRST_DAY + timedelta(self.random.randint(-9, 20)), time(7))
        self.today, self.log = self.registrar.now.date(), []
        self.schedule, self.imports, self.corrections = set(), [], []

    def read_schedule(self):
        query, meetings = PlacementQuery(self.registrar.history, TERM), set()
        for day in CLASS_DAYS:
            for _, begin, end, room, section in query.meetings_on(day):
                if room is not None:
                    crn = dict(section.fit.origin).get("id", "")
                    meetings.add(Meeting(day, begin, end, room, section.transaction_id, crn))
        return meetings

    def play(self, length):
        for _ in range(length - 1):
            [kind] = self.random.choices(list(WEIGHTS), list(WEIGHTS.values()))
            self.step(kind)
        self.step("close_term")
        assert check_rooms(self.registrar.driver.batches) == []
        return self.done

    def step(self, kind):
        self.log.append(f"{kind} at {self.registrar.now}")
        before, seq = self.schedule, self.registrar.seq
        asked = getattr(self, kind)() or set()
        if self.registrar.seq > seq or kind == "wait":
            self.done[kind] += 1
        self.schedule = self.read_schedule() if self.registrar.seq > seq else before
        changed = {meeting for meeting in before ^ self.schedule if meeting.day < self.today}
        assert not changed - asked, f"the past has changed: {min(changed - asked)}"
        if kind in ("amend", "move", "close_room", "reopen_room", "undo_correction"):
            event = last_correction(self.registrar.history) or 0
            if event > seq:
                self.corrections.append(Change(event, self.registrar.now, before, self.schedule, event))

    def wait(self):
        self.registrar.now += timedelta(hours=self.random.choice((0.5, 1, 2, 22, 25, 100, 170, 340)))
        # The lists' classes meet by day, so most operations should happen while they do.
        if self.registrar.now.hour > 14:
            self.registrar.now += timedelta(hours=16)
        self.today = self.registrar.now.date()

    def import_list(self):
        """A row asks for the past only by stating its weeks, and only for meetings that its section never had."""
        registrar, seq, before = self.registrar, self.registrar.seq, self.schedule
        active = {dict(section.fit.origin).get("id") for section in registrar.sections()}
        self.edit_list()
        text = "\n".join(row.line(name) for name, row in self.rows.items())
        options = {"replaces": True, "releases_missing": self.random.random() < 0.7, "again": True}
        preview = registrar.send(text, HEADER, since=str(self.today), **options)
        after = self.read_schedule()
        if after != before:
            self.imports.append(Change(registrar.import_id, registrar.now, before, after, registrar.seq))
        has_met = {meeting.crn for meeting in before if meeting.day < self.today}
        asking = set()
        for (name, row), previewed in zip(self.rows.items(), preview.rows, strict=True):
            crn, has_new_times = crn_of(name), any(change.field == "times" for change in previewed.changes)
            is_addition = not (previewed.is_known or previewed.former)  # such as an exam beside its class
            if row.weeks != (1, 16) and (crn not in has_met or (crn in active and (has_new_times or is_addition))):
                asking.add(crn)
            self.done["returning row"] += crn in has_met - active and previewed.has_room and registrar.seq > seq
        return {meeting for meeting in after - before if meeting.crn in asking}

    def book(self):
        """A booking by hand states its week, or else begins today."""
        known_ids = set(self.hand_ids)
        self.book_by_hand()
        stated_ids = {key for key, section in self.bookings().items() if section.fit.weeks} & self.hand_ids - known_ids
        return {meeting for meeting in self.read_schedule() if meeting.transaction_id in stated_ids}

    def amend(self):
        self.correct_by_hand()

    def move(self):
        with suppress(InvalidCorrection):  # the room is not in use
            self.registrar.driver.do(self._builder().move(self.random.choice(ROOMS), None))

    def close_room(self):
        self.registrar.driver.do(self._builder().close([self.random.choice(ROOMS)], move=True))

    def reopen_room(self):
        self.registrar.driver.do(self._builder().reopen(ROOMS))

    def _builder(self):
        now = Moment.of(self.registrar.now)
        base = CorrectPlacements(f"room {len(self.log)}", TERM, OPERATOR, "test")
        return CorrectionBuilder(self.registrar.history, base, CorrectionScope(today=now.day, minute=now.minute))

    def undo_import(self):
        if not self.imports:
            return None
        change, registrar = self.imports.pop(), self.registrar
        is_last, reinstated = change.last_seq == registrar.seq, registrar.count("Reinstated")
        registrar.import_id = change.key
        is_complete = not registrar.undo(Moment.of(registrar.now))
        asked, is_late = self._check_undo(change, restores_all=is_last and is_complete)
        self.done["late undo_import"] += is_late
        self.done["late reinstatement"] += is_late and registrar.count("Reinstated") > reinstated
        return asked

    def undo_correction(self):
        if not self.corrections:
            return None
        if self.random.random() < 0.6:
            self.wait()
        change, registrar = self.corrections.pop(-self.random.choice((1, 1, len(self.corrections)))), self.registrar
        is_last, name = change.last_seq == registrar.seq, f"undo {len(self.log)}"
        try:
            undo = inverse_of(registrar.history, change.key, name, OPERATOR, "undo", Moment.of(registrar.now))
        except UndoRefused:
            return None
        is_accepted = isinstance(registrar.driver.do(undo), TermChangeResult)
        asked, is_late = self._check_undo(change, restores_all=is_last and is_accepted)
        self.done["late undo_correction"] += is_late
        return asked

    def _check_undo(self, change, *, restores_all):
        """Return the meetings that had ended before the change altered them, and whether others have ended since."""

        def ended_since(meetings):
            return {meeting for meeting in meetings if change.time < meeting.end_time <= self.registrar.now}

        after, kept = self.read_schedule(), ended_since(self.schedule)
        assert ended_since(after) == kept, f"the undo has changed {min(ended_since(after) ^ kept)}"
        if restores_all:
            expected = change.before - ended_since(change.before)
            assert after - kept <= expected, f"the undo has left {min(after - kept - expected)}"
            for lost in expected - after:
                assert any(_overlap(lost, other) for other in kept), f"the undo has not restored {lost}"
        altered = change.before ^ change.after
        is_late = bool(ended_since(altered)) and after != self.schedule
        times = {(meeting.day, meeting.start, meeting.transaction_id) for meeting in altered}
        return {one for one in self.schedule ^ after if (one.day, one.start, one.transaction_id) in times}, is_late

    def close_term(self):
        self.registrar.driver.do(CloseTerm(TERM, OPERATOR))
        begun = {one for one in self.schedule if (one.day, one.start) <= tuple(Moment.of(self.registrar.now))}
        assert self.read_schedule() <= begun, "a meeting takes place after its term was closed"


def _overlap(one, other):
    is_same_day = (one.day, one.transaction_id) == (other.day, other.transaction_id)
    return is_same_day and one.start < other.end and other.start < one.end


def whole_terms(count, seed):
    return run_histories(NAME, TermHistory, HISTORY_LENGTH, KINDS, count, seed, play=TermHistory.play)


if __name__ == "__main__":
    start(command(NAME, whole_terms, count=5_000, what="Check that past meetings change only on request."))
