"""Random histories in which people sign out, and are added, removed, unbound and erased in between."""

from collections import Counter
from contextlib import suppress
from random import Random

from projections.rooms.domain.moment import Moment
from tests.property.bookings.campus import Campus
from tests.property.bookings.histories import reporting_operations
from tests.property.bookings.operations import NotApplicable
from tests.replay.directory_operations import DirectoryOperations
from tests.replay.probes import Probe
from tests.replay.ruled_operations import FIRST_MONDAY

OTHER_KINDS = "assign_roles", "remove_person", "bind_subject", "clear_binding", "order_erasure"


class PeopleHistory:
    """It has the interface of `GeneratedHistory`. The campus audits every event."""

    def __init__(self, seed):
        self.seed = seed
        self.log = []
        self.commands = []
        self.succeeded = Counter()
        self.campus = Campus(FIRST_MONDAY)
        self._random = Random(f"people {seed}")
        self._operations = DirectoryOperations(self._random, self.campus)

    def reporting_failures(self):
        return reporting_operations(f"people with seed {self.seed}", self.log)

    def step(self):
        self._send("sign_out")
        with suppress(NotApplicable):
            self._send(self._random.choice(OTHER_KINDS))

    def probes(self):
        """Return a new sign-out and a retry."""
        commands = [self._operations.sign_out(), *self.commands[-1:]]
        now_us = self.campus.history.head.ts_us
        return [Probe(command, {}, now_us, moment=Moment(self.campus.today, 0)) for command in commands]

    def _send(self, kind):
        command = getattr(self._operations, kind)()
        self.log.append(f"{kind}: {command}")
        if self.campus.send(command, is_recorded=False)[1]:
            self.succeeded[kind] += 1
            self.commands.append(command)
