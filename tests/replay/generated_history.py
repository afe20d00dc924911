"""The generator of the replay tests: random operations of every kind, with random values."""

from datetime import datetime, time, timedelta
from random import Random
from unittest.mock import patch

from projections.rooms.domain.moment import Moment
from tests.property.bookings.campus import Campus
from tests.property.bookings.histories import MixedHistory
from tests.property.bookings.operations import NotApplicable
from tests.replay import directory_operations, exam_operations, ruled_operations
from tests.replay.probes import Probe

WEIGHTS = directory_operations.WEIGHTS | ruled_operations.WEIGHTS | exam_operations.WEIGHTS


class GeneratedHistory(MixedHistory):
    """A `MixedHistory` that also changes the directory and the terms with rules."""

    def __init__(self, seed, new_campus=Campus):
        super().__init__(seed, new_campus)
        # With its own random numbers, a change to one generator leaves the other's operations as they are.
        self._random = Random(f"directory {seed}")
        self._now = datetime.combine(ruled_operations.FIRST_MONDAY + timedelta(self._random.randint(-3, 7)), time())
        self._methods = {}
        for generator, kinds in (
            (directory_operations.DirectoryOperations(self._random, self.campus), directory_operations.WEIGHTS),
            (ruled_operations.RuledOperations(self._random, self.campus), ruled_operations.WEIGHTS),
            (exam_operations.ExamOperations(self._random, self.campus), exam_operations.WEIGHTS),
        ):
            self._methods |= {kind: getattr(generator, kind) for kind in kinds}
        self.commands = []
        """The logged commands of these generators."""

    def step(self):
        for _ in range(self._random.randint(0, 4)):
            self._now += timedelta(minutes=self._random.randrange(60))
            kind, command = self._draw()
            self.log.append(f"{kind} at {self._now}: {command}")
            with patch.multiple(self.campus, today=self._now.date(), time_of_day=self._now.time()):
                _, seq = self.campus.send(command, is_recorded=False)
            if seq:
                self.succeeded[kind] += 1
                self.commands.append(command)
        return super().step()

    def probes(self):
        """Return new commands and retries, which all copies must decide alike."""
        commands = [self._draw()[1] for _ in range(4)] + self.commands[-2:]
        commands += self._random.sample(self.commands, min(2, len(self.commands)))
        now_us = self.campus.history.head.ts_us
        return [Probe(command, {}, now_us, moment=Moment.of(self._now)) for command in commands]

    def _draw(self):
        weights = self._favoring_new_kinds(WEIGHTS)
        while True:
            [kind] = self._random.choices(list(weights), list(weights.values()))
            try:
                return kind, self._methods[kind]()
            except NotApplicable:
                continue
