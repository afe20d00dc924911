"""Random histories in which days are exchanged and restored among bookings, in rooms whose departments change."""

from collections import Counter
from datetime import date, timedelta
from random import Random

from projections.rooms.commands import OpenTerm, Release, Reserve, SetTermDates
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.requirements import Requirements
from projections.rooms.history.columns import CONFIRMED
from tests.property.bookings.campus import OPERATOR, Campus, to_hours
from tests.property.bookings.histories import reporting_operations
from tests.replay.probes import Probe

TERM = "exchanges"
FIRST_MONDAY = date(2034, 3, 6)
WEEKS = 6
DEPARTMENTS = "ART", "BIO", "MATH"
KINDS = "book_series", "exchange", "book_date", "restore_days", "release", "relist", "book_series", "exchange"


class ExchangedDayHistory:
    """It has the interface of `GeneratedHistory`. The campus audits every event."""

    def __init__(self, seed, new_campus=Campus):
        self.seed = seed
        self.log = []
        self.commands = []
        self.succeeded = Counter()
        self.campus = new_campus(FIRST_MONDAY - timedelta(7))
        self._random = Random(f"exchanges {seed}")
        self._step_count = 0
        self._send("relist", self._relist())
        last = FIRST_MONDAY + timedelta(weeks=WEEKS, days=-1)
        self._send("dates", SetTermDates(self.campus.new_id(), TERM, OPERATOR, str(FIRST_MONDAY), str(last)))

    def reporting_failures(self):
        return reporting_operations(f"exchanges with seed {self.seed}", self.log)

    def step(self):
        kind = KINDS[self._step_count % len(KINDS)]
        self._step_count += 1
        if command := getattr(self, f"_{kind}")():
            self._send(kind, command)

    def probes(self):
        """Return new commands, which depend on the exchanges and the departments."""
        commands = filter(None, (self._exchange(), self._restore_days(), self._book_date(), self._book_series()))
        now_us = self.campus.history.head.ts_us
        return [Probe(command, {}, now_us, moment=Moment(self.campus.today, 0)) for command in commands]

    def _send(self, kind, command):
        self.log.append(f"{kind}: {command}")
        if self.campus.send(command, is_recorded=False)[1]:
            self.succeeded[kind] += 1
            self.commands.append(command)

    def _exchange(self):
        holiday = FIRST_MONDAY + timedelta(weeks=self._random.randrange(WEEKS), days=self._random.randrange(3))
        target = self._random.choice([holiday + timedelta(1), self._any_day()])
        pauses = ((str(holiday), str(holiday), "Holiday", str(target)),)
        return SetTermDates(self.campus.new_id(), TERM, OPERATOR, pauses=pauses)

    def _restore_days(self):
        if not (exchanges := self._exchanges()):
            return None
        holiday, _ = self._random.choice(exchanges)
        return SetTermDates(self.campus.new_id(), TERM, OPERATOR, drops=(str(holiday),))

    def _book_series(self):
        return self._request(Requirements(30, hours=to_hours([(self._random.randrange(3), 480, 600)])))

    def _book_date(self):
        exchanged_days = [day for days in self._exchanges() for day in days]
        day = self._random.choice([*exchanged_days, self._any_day()])
        return self._request(Requirements(30, dates=((str(day), 540, 660),)))

    def _release(self):
        bookings = list(self.campus.history.bookings(TERM, [CONFIRMED]))
        return Release(bookings[-1].transaction_id, 1, OPERATOR, "test") if bookings else None

    def _relist(self):
        rooms = []
        for name in ("Ash", "Elm", "Oak"):
            departments = sorted(self._random.sample(DEPARTMENTS, self._random.randint(0, 2)))
            rooms.append(Room(name, "classroom", "North", 40, departments=tuple(departments)))
        return OpenTerm(self.campus.new_id(), TERM, tuple(rooms), OPERATOR)

    def _request(self, requirements):
        program_id = self._random.randint(1, len(DEPARTMENTS))
        program = f"{DEPARTMENTS[program_id - 1]} 101"
        return Reserve(self.campus.new_id(), 1, "F1", program_id, program, TERM, 1, 0, False, requirements, accept=True)

    def _exchanges(self):
        return self.campus.calendar(TERM).exchanges

    def _any_day(self):
        return FIRST_MONDAY + timedelta(self._random.randrange(7 * WEEKS))
