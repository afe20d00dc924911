"""Random histories of a year and two or three overlapping terms, which are checked against a naive model."""

from collections import Counter
from datetime import timedelta
from random import Random

from projections.rooms.domain.moment import Moment
from tests.property.bookings.campus import Campus
from tests.property.bookings.histories import reporting_operations
from tests.property.bookings.operations import NotApplicable
from tests.replay import closure_operations, overlap_operations
from tests.replay.expected_occupancy import ExpectedOccupancy, Meeting
from tests.replay.overlap_probes import OverlapProbes
from tests.replay.overlap_situations import situations_of_change, situations_of_plan, situations_of_refusal
from tests.replay.probes import Probe

WEIGHTS = overlap_operations.WEIGHTS | closure_operations.WEIGHTS | {"advance_clock": 4}
OPERATIONS_PER_STEP = 2


class OverlapHistory:
    """It has the interface of `GeneratedHistory`. `succeeded` also counts each `Situation` that occurs."""

    weights = WEIGHTS
    new_operations = overlap_operations.OverlapOperations

    def __init__(self, seed, new_campus=Campus):
        self.seed = seed
        self.log = []
        self.commands = []
        self.succeeded = Counter()
        self._random = Random(f"overlap {seed}")
        self.campus = new_campus(overlap_operations.DAYS[self._random.randrange(14)])
        self._operations = self.new_operations(self._random, self.campus)
        self._closures = closure_operations.ClosureOperations(self._random, self.campus)
        # With their own random numbers, probes leave the history as it is without them.
        self._probe_random = Random(f"probes {seed}")
        for command in self._operations.first_commands():
            answer, seq = self.campus.send(command)
            assert seq, answer
        self._occupancy = self._probed_occupancy = ExpectedOccupancy(self.campus.history)

    def reporting_failures(self):
        return reporting_operations(f"overlapping terms with seed {self.seed}", self.log)

    @property
    def occupancy(self):
        if self._occupancy.seq != self.campus.history.seq:
            self._occupancy = ExpectedOccupancy(self.campus.history)
        return self._occupancy

    def step(self):
        for _ in range(OPERATIONS_PER_STEP):
            self._run_random_operation()

    def probes(self):
        """Return commands with predicted outcomes, and new commands and retries that all copies must decide alike."""
        campus, random = self.campus, self._probe_random
        probes = list(OverlapProbes(campus.history, self.occupancy, self._probed_occupancy, campus.today, random))
        self._probed_occupancy = self.occupancy
        retries = self.commands[-2:] + random.sample(self.commands, min(2, len(self.commands)))
        return probes + [Probe(each, {}, campus.history.head.ts_us, moment=Moment(campus.today, 0)) for each in retries]

    def _run_random_operation(self):
        while True:
            [kind] = self._random.choices(list(self.weights), list(self.weights.values()))
            try:
                if kind == "advance_clock":
                    return self._advance_clock()
                if kind in closure_operations.WEIGHTS:
                    return self._run_plan(kind, *getattr(self._closures, kind)(self.occupancy))
                self._operations.choose_term(self.occupancy)
                drawn = getattr(self._operations, kind)()
                return self._run_commands(kind, drawn if isinstance(drawn, list) else [drawn])
            except NotApplicable:
                continue

    def _advance_clock(self):
        self.campus.today += timedelta(self._random.choice([1, 2, 5]))
        self.succeeded["advance_clock"] += 1
        self.log.append(f"advance_clock to {self.campus.today}")
        self.campus.wait(2_000)  # until the shortest holds expire

    def _send(self, kind, command):
        self.log.append(f"{kind} on {self.campus.today}: {command}")
        answer, seq = self.campus.send(command, is_recorded=False)
        if seq:
            self.succeeded[kind] += 1
            self.commands.append(command)
            for uses in self.occupancy.uses.values():
                collision = self.occupancy.find_collision(uses)
                assert collision is None, f"two terms use a room at the same time: {collision}"
        else:
            self.log[-1] = f"{kind} had no effect: {answer}"
        return answer, seq

    def _run_commands(self, kind, commands):
        for command in commands:
            before = self.occupancy
            answer, seq = self._send(kind, command)
            if seq:
                self.succeeded.update(situations_of_change(kind, command, answer, before, self.occupancy))
            else:
                self.succeeded.update(situations_of_refusal(command, answer))

    def _run_plan(self, kind, correction, commands):
        for command in commands:
            answer, seq = self._send(kind, command)
            assert seq, f"the dry run succeeded, but the answer is {answer}"
        self._check_rooms_after(correction)
        self.succeeded.update(situations_of_plan(correction, commands))

    def _check_rooms_after(self, correction):
        """Assert that a closure has closed its rooms on all its days, and that a reopening has left no closure."""
        first, last = correction.days.start, correction.days.end
        for day in (first + timedelta(number) for number in range((last - first).days + 1)):
            for room in (*correction.closes, *correction.reopens):
                uses = self.occupancy.uses_during(correction.term, room, Meeting(day, 0, 1_440))
                is_closed = any(use.booking is None for use in uses)
                assert is_closed == bool(correction.closes), f"after {correction}, {room} has on {day}: {uses}"
