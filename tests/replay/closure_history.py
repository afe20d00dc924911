"""Random histories of overlapping closures, which are lifted one at a time and undone, in a term and its year."""

from collections import Counter
from dataclasses import replace
from datetime import date, timedelta
from random import Random

from ops.services.bookings.attempts import Attempt
from ops.services.bookings.correct import TermCorrection, plan_correction
from ops.services.closures.closing import plan_closure
from ops.services.closures.existing_closures import find_closures
from ops.services.closures.lifting import ClosureChoice
from ops.services.closures.reopening import plan_reopening
from ops.services.days import DayRange
from ops.services.errors import InvalidInput
from projections.rooms.commands import OpenTerm, Reserve, SetTermDates
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.periods import ALWAYS
from projections.rooms.domain.requirements import Requirements
from projections.rooms.queries.undo import UndoRefused, inverse_of
from tests.property.bookings.campus import OPERATOR, Campus, to_hours
from tests.property.bookings.histories import reporting_operations
from tests.replay.closure_operations import ACTOR, CONFIG
from tests.replay.probes import Probe

FIRST_MONDAY = date(2032, 3, 1)
TERM, YEAR = "closures", f"Year {FIRST_MONDAY}"
LAST_DAYS = {TERM: FIRST_MONDAY + timedelta(weeks=4), YEAR: FIRST_MONDAY + timedelta(weeks=8)}
ROOMS = tuple(Room(name, "classroom", "North", 40) for name in ("Ash", "Elm", "Oak", "Fir"))
CLOSED_ROOMS = "Ash", "Elm"
KINDS = "close", "close", "lift", "undo", "close", "lift", "lift", "undo"


class ClosureHistory:
    """It has the interface of `GeneratedHistory`. The campus audits every event."""

    def __init__(self, seed, new_campus=Campus):
        self.seed = seed
        self.log = []
        self.commands = []
        self.succeeded = Counter()
        self.campus = new_campus(FIRST_MONDAY - timedelta(7))
        self._random = Random(f"closures {seed}")
        self._step_count = 0
        self._correction_seqs = []
        for term, last in LAST_DAYS.items():
            self._send("open", OpenTerm(self.campus.new_id(), term, ROOMS, OPERATOR))
            self._send("dates", SetTermDates(self.campus.new_id(), term, OPERATOR, str(FIRST_MONDAY), str(last)))
        for weekday, room in enumerate(CLOSED_ROOMS):
            requirements = Requirements(hours=to_hours([(weekday, 480, 600), (weekday + 2, 480, 600)]))
            self._send(
                "book", Reserve(room, 1, "F1", 1, "P1", TERM, 1, 0, False, requirements, planned=room, accept=True)
            )

    def reporting_failures(self):
        return reporting_operations(f"closures with seed {self.seed}", self.log)

    def step(self):
        kind = KINDS[self._step_count % len(KINDS)]
        self._step_count += 1
        try:
            commands = getattr(self, f"_{kind}")()
        except InvalidInput, UndoRefused:
            return
        for command in commands:
            # The planners' ids are random, and a history must be repeatable.
            if seq := self._send(kind, command._replace(transaction_id=self.campus.new_id())):
                self._correction_seqs.append(seq)

    def probes(self):
        """Return retries, and the same commands under new ids, which later closures may have overtaken."""
        retries = self.commands[-3:]
        commands = [*retries, *(command._replace(transaction_id="probe") for command in retries)]
        return [Probe(command, {}, self.campus.history.head.ts_us, moment=self._now()) for command in commands]

    def _send(self, kind, command):
        self.log.append(f"{kind}: {command}")
        _, seq = self.campus.send(command, is_recorded=False)
        if seq:
            self.succeeded[kind] += 1
            self.commands.append(command)
        return seq

    def _now(self):
        return Moment(self.campus.today, 0)

    def _close(self):
        first = FIRST_MONDAY + timedelta(self._random.randrange(21))
        last = first + timedelta(self._random.choice([2, 6, 30]))
        rooms = tuple(self._random.sample(CLOSED_ROOMS, self._random.randint(1, 2)))
        correction = TermCorrection(term=TERM, days=DayRange(first, last), closes=rooms, move=True)
        return self._plan(plan_closure, correction, self._now())

    def _lift(self):
        history = self.campus.history
        closures = [closure for term in LAST_DAYS for closure in find_closures(history, term, CLOSED_ROOMS, ALWAYS)]
        if not closures:
            return []
        closure = self._random.choice(closures)
        first = self._random.choice(closure.when.occurrences()[:5]).day
        lifts = ClosureChoice((closure.seq,))
        correction = TermCorrection(term=closure.term, days=DayRange(first), reopens=closure.rooms, lifts=lifts)
        return self._plan(plan_reopening, replace(correction, returns=self._random.random() < 0.7), self.campus.today)

    def _undo(self):
        seqs = self._correction_seqs[-2:]
        return [inverse_of(self.campus.history, self._random.choice(seqs), "", OPERATOR, "undo")] if seqs else []

    def _plan(self, planner, correction, now):
        history = self.campus.history
        if plan := planner(history, replace(CONFIG, term=TERM), ACTOR, correction, "repairs", now):
            return [step.command for step in plan.corrections]
        return [plan_correction(history, ACTOR, correction, Attempt(reason="repairs")).command]
