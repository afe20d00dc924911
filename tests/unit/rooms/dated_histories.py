"""Seeded random command sequences with term dates, date-limited corrections, amendments and undo."""

from datetime import date, timedelta
from random import Random

from projections.rooms.commands import (
    Amendment,
    Answer,
    CorrectPlacements,
    OpenTerm,
    PlacementChange,
    Release,
    Reserve,
    SetTermDates,
)
from projections.rooms.domain.catalog import Catalog, OwningFaculty, Room
from projections.rooms.domain.meeting_times import parse_meeting_times, parse_week_ranges
from projections.rooms.domain.periods import Period
from projections.rooms.domain.requirements import ANY, Requirements
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine
from projections.rooms.queries.placements import PlacementQuery
from projections.rooms.queries.undo import UndoRefused, inverse_of
from tests.unit.rooms.driver import Driver

TERM, OTHER_TERM, OPERATOR = "2026-2", "2026-2 short", "operator:ana"
ROOMS = (
    Room("A1", "classroom", "A", 30),
    Room("A2", "classroom", "A", 40),
    Room("A3", "classroom", "A", 70),
    Room("B1", "classroom", "B", 50, kept_for=(OwningFaculty(2, "F2"),)),
    Room("B2", "classroom", "B", 30),
    Room("L1", "lab", "B", 30),
    Room("A1+A2", "classroom", "A", 70, parts=("A1", "A2")),
)
IDS = [room.id for room in ROOMS]
HOURS = [
    parse_meeting_times(texts)
    for texts in (
        ["MO 08:00-10:00"],
        ["MO 08:00-10:00", "WE 08:00-10:00"],
        ["MO 09:00-11:00", "MO 11:00-12:00"],
        ["WE 09:30-10:30"],
        ["MO 08:00-10:00", "SU 08:00-09:00"],
    )
]
WEEKS = [parse_week_ranges(texts) for texts in (["2"], ["2-3"], ["1", "3"], ["4-6"])]
MONDAY = date(2026, 8, 31)


class DatedHistory:
    """Generates random commands that refer to the current state, so that many of them succeed."""

    def __init__(self, seed):
        self.random = Random(seed)
        self.driver = Driver(RoomsMachine(Catalog.in_given_order(ROOMS)))
        self.history = RequestHistory()
        self.corrections = []
        self._count = 0

    def play(self, steps):
        for _ in range(steps):
            self.do(self.next_command())
        return self

    def do(self, command):
        batch_count = len(self.driver.batches)
        decision = self.driver.decide(command)
        if isinstance(command, Reserve) and self.random.random() < 0.9:
            self.driver.do(Answer(command.transaction_id, command.faculty_id, accept=True))
        for batch in self.driver.batches[batch_count:]:
            self.history.apply(batch)
            if batch.entries[-1].type == "Corrected" and command.term == TERM:
                self.corrections.append(batch.last_seq)
        return decision

    def new_id(self):
        self._count += 1
        return f"{self._count:0{self.random.choice((1, 60))}}"

    def sections(self):
        return PlacementQuery(self.history, TERM).sections if TERM in self.history.terms else []

    def next_command(self):
        if not self.sections():
            return self._request()
        weights = self._weights()
        return self.random.choices(list(weights), list(weights.values()))[0]()

    def _weights(self):
        return {
            self._request: 5,
            self._dates: 3,
            self._close: 4,
            self._reopen: 1,
            self._move: 4,
            self._amend: 3,
            self._undo: 2,
            self._release: 0.5,
            self._relist: 0.5,
        }

    def _request(self):
        choice = self.random.choice
        hours = choice([*HOURS, *HOURS, ()])
        weeks = choice([0, 0, choice(WEEKS)]) if hours else 0
        requirements = Requirements(choice([0, 25, 35]), (), (), hours, "", weeks, choice([(), (), ("BIOL 3560 B",)]))
        counts = choice([(1, 0), (1, 0), (1, 0), (2, 0), (1, 1), (0, 1)])
        return Reserve(
            self.new_id(),
            choice([1, 2]),
            "F",
            1,
            "P",
            TERM,
            *counts,
            False,
            None if requirements == ANY else requirements,
        )

    def _dates(self):
        choice, command = self.random.choice, SetTermDates(self.new_id(), TERM, OPERATOR)
        calendar = self.history.terms[TERM].calendar_at(self.history.seq)
        if calendar is None or choice([True, False, False]):
            first, last = MONDAY + timedelta(choice([0, 0, 2, -1, 7])), MONDAY + timedelta(choice([18, 25, 39]))
            return command._replace(first=str(first), last=str(last))
        if calendar.breaks and choice([True, False]):
            return command._replace(drops=(str(choice(calendar.breaks).first),))
        first = MONDAY + timedelta(choice([7, 9, 14]))
        return command._replace(pauses=((str(first), str(first + timedelta(choice([0, 4]))), "Holiday"),))

    def _period(self):
        choice = self.random.choice
        hours = choice([parse_meeting_times(["MO 09:00-09:30"]), parse_meeting_times(["WE 00:00-24:00"])])
        return choice([Period((), choice(WEEKS)), Period(hours, choice(WEEKS)), Period(hours)])

    def _correction(self, **fields):
        at = self.random.choice([None, (self._period(),), (self._period(),), (self._period(), self._period())])
        defaults = {"at": at, "allow_unplaced": self.random.random() < 0.5}
        return CorrectPlacements(self.new_id(), TERM, OPERATOR, "repair", **defaults | fields)

    def _close(self):
        rooms = self.random.sample(self.history.terms[TERM].catalog.ids, self.random.choice([1, 1, 2]))
        command = self._correction(closes=tuple(rooms))
        changes = PlacementQuery(self.history, TERM).changes_to_vacate(rooms, command.at)
        return command._replace(changes=tuple(changes) if self.random.random() < 0.85 else ())

    def _reopen(self):
        return self._correction(reopens=(self.random.choice(IDS),))

    def _move(self):
        choice, changes = self.random.choice, []
        for section in self.random.choices(self.sections(), k=choice([1, 1, 2])):
            room = choice([*(placement.room for placement in section.placements), *([""] if section.revisions else [])])
            period = choice([Period(), Period(), self._period()])
            to = choice([None, "", choice(IDS), choice(IDS), choice(IDS)])
            changes.append(PlacementChange(section.faculty_id, section.transaction_id, room, to, *period))
        command = self._correction(changes=tuple(changes))
        is_by_faculty = len(changes) == 1 and choice([True, False])
        return command._replace(actor=f"faculty:{changes[0].faculty_id}") if is_by_faculty else command

    def _amend(self):
        choice = self.random.choice
        amendments = [
            Amendment(
                section.faculty_id,
                section.transaction_id,
                choice([None, 20, 45, 62, 90]),
                choice([None, choice(HOURS), choice([*HOURS, ()])]),
                choice([None, None, 0, choice(WEEKS)]),
            )
            for section in self.random.choices(self.sections(), k=choice([1, 1, 2]))
        ]
        command = self._correction(at=None, amendments=tuple(amendments))
        is_by_faculty = len(amendments) == 1 and choice([True, False])
        return command._replace(actor=f"faculty:{amendments[0].faculty_id}") if is_by_faculty else command

    def _undo(self):
        seq = self.random.choice(self.corrections or [0])
        try:
            return inverse_of(self.history, seq, self.new_id(), OPERATOR, "undo")
        except UndoRefused:
            return self._move()

    def _release(self):
        section = self.random.choice(self.sections())
        return Release(section.transaction_id, section.faculty_id, OPERATOR, "canceled")

    def _relist(self):
        removed_room = self.random.choice(["A3", "B2", "A1+A2", None])
        return OpenTerm(self.new_id(), TERM, tuple(room for room in ROOMS if room.id != removed_room), OPERATOR)


class RunningTermHistory(DatedHistory):
    """A random command sequence in which days pass, commands have dates, and a second term overlaps the first."""

    def __init__(self, seed):
        super().__init__(seed)
        self.today = MONDAY - timedelta(2)
        self.driver = Driver(RoomsMachine(Catalog.in_given_order(ROOMS), today=lambda _: self.today))
        for term, first in ((TERM, self.random.choice([0, 0, 2, -1])), (OTHER_TERM, self.random.choice([6, 7, 15]))):
            if self.random.random() < 0.85:
                self.do(SetTermDates(self.new_id(), term, OPERATOR, str(MONDAY + timedelta(first)), "2026-10-09"))

    def next_command(self):
        self.today += timedelta(self.random.choice([0, 0, 1, 2]))
        return super().next_command()

    def _weights(self):
        return super()._weights() | {
            self._amend_dates: 6,
            self._release: 1.5,
            self._dismiss: 0.5,
            self._change_other_term: 3,
            self._dates: 2,
        }

    def _day(self):
        """Return a Monday or a Wednesday, on which most requests meet."""
        return str(MONDAY + timedelta(self.random.choice([0, 2]), weeks=self.random.randrange(6)))

    def _meetings(self):
        starts = self.random.choices([8 * 60, 9 * 60, 14 * 60], k=self.random.choice([1, 1, 3]))
        return tuple(sorted({(self._day(), start, start + 90) for start in starts}))

    def _days(self):
        day, (first, last) = self._day(), sorted((self._day(), self._day()))
        scopes = [
            {},
            {},
            {},
            {"first": day},
            {"first": day, "last": day},
            {"first": first, "last": last},
            {"last": day},
        ]
        return {"since": str(self.today)} | self.random.choice(scopes)

    def _request(self):
        command, choice = super()._request(), self.random.choice
        if self.random.random() < 0.2:
            return command  # as an older release sends it
        requirements = (command.fit or ANY)._replace(
            skips_breaks=choice([True, True, False]),
            term_start=str(MONDAY),
            details=choice([(), (("title", "Genética"),)]),
            **self._days() if command.fit and command.fit.hours else {"since": str(self.today)},
        )
        if self.random.random() < 0.2:
            requirements = requirements._replace(hours=(), weeks=0, first="", last="", dates=self._meetings())
        if self.random.random() < 0.15:
            requirements = requirements._replace(origin=(("row", "7"),), seats=choice([25, 500]))
        return command._replace(fit=requirements)

    def _correction(self, **fields):
        if self.random.random() < 0.2:
            return super()._correction(**fields)
        return super()._correction(**{"at": None} | self._days() | fields)

    def _close(self):
        rooms = self.random.sample(self.history.terms[TERM].catalog.ids, self.random.choice([1, 1, 2]))
        changes = tuple(
            PlacementChange(section.faculty_id, section.transaction_id, placement.room, None)
            for section in self.sections()
            for placement in section.placements
            if placement.room in rooms
        )
        return self._correction(closes=tuple(rooms), changes=changes)

    def _amend_dates(self):
        choice, section = self.random.choice, self.random.choice(self.sections())
        values = choice(
            [
                {"cancels": True},
                {"dates": self._meetings()},
                {"first": self._day()},
                {"last": self._day()},
                {"skips_breaks": choice([True, False])},
                {"seats": choice([20, 45])},
                {"hours": choice(HOURS)},
                {"details": (("note", choice(["", "Quiz"])),)},
            ]
        )
        return self._correction(at=None, amendments=(Amendment(section.faculty_id, section.transaction_id, **values),))

    def _release(self):
        return super()._release()._replace(since=str(self.today), by_import=self.random.random() < 0.2)

    def _dismiss(self):
        denied = [(entry.body[0], entry.request_id) for entry in self.driver.events("Denied")]
        return self._correction(dismisses=(self.random.choice(denied),)) if denied else self._request()

    def _change_other_term(self):
        make_command = self.random.choice([self._request, self._request, self._request, self._reopen, self._dates])
        command = make_command()._replace(term=OTHER_TERM)
        if isinstance(command, CorrectPlacements) and self.random.random() < 0.6:
            return command._replace(closes=command.reopens, reopens=())
        return command
