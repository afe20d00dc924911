"""The bookings and tokens that the clients compete for, and the record of their operations."""

import subprocess
import time
from collections import Counter
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from http.client import HTTPException
from itertools import count

from tests.links.history.checker import VALID, Operation
from tests.process.running_cluster import wait_for

TERM = "history"
WEEKS = (1, 2, 3)
ROOM_COUNT, HOUR_COUNT = 300, 22
CONTESTED = 3
"""The number of recent bookings, and of recent tokens, that clients choose from."""

_TODAY = datetime.now(UTC).date()


def monday(week):
    """Return a date of the term, which lies in the future so that no meeting is kept as past."""
    return _TODAY + timedelta(weeks=week + 1, days=-_TODAY.weekday())


class Booking:
    """A series on Mondays, in a room and at an hour of its own. `number` is known once it is confirmed."""

    def __init__(self, index):
        self.id, self.room, self.number = f"talk-{index:05}", f"R{index % ROOM_COUNT}", 0
        self.is_over = False
        hour = 1 + index // ROOM_COUNT % HOUR_COUNT
        self.start = f"{hour:02}:00"
        self.hours = f"MO {self.start}-{hour + 1:02}:00"

    def facts(self, weeks=WEEKS):
        return {(self.id, week) for week in weeks}


@dataclass
class Token:
    name: str
    secret: str
    is_revocation_started: bool = False

    def facts(self):
        return {(self.name, VALID)}


class Workload:
    def __init__(self, machines):
        """Open the term, and create the clients' token."""
        self.machines = machines
        self.operations, self.bookings, self.tokens = [], [], []
        self.missing_kinds = set()
        """The kinds of operation that clients prefer at the end of a run, because none was answered yet."""
        self.booking_indexes, self._operation_numbers = count(), count(1)
        rooms = "".join(f"R{index},Main,30,only-R{index}\n" for index in range(ROOM_COUNT))
        (machines.home("a") / "rooms.csv").write_text(f"Room,Building,Seats,Equipment\n{rooms}")
        self._set_up(f"aulario term open {TERM} --rooms rooms.csv --yes")
        self._set_up(f"aulario term dates {TERM} {monday(1)} {monday(9)}")
        self.secret = machines.run("a", "aulario web token new clients --as operator:local --as program:1/*").strip()

    def _set_up(self, command):
        """Repeat a command until it succeeds, because a busy host can cause a failover at any time."""
        wait_for(lambda: self.machines.attempt("a", command).returncode == 0, command)

    def contested_bookings(self):
        """Return the latest bookings, without those that a client found released."""
        return [booking for booking in self.bookings if not booking.is_over][-CONTESTED:] or self.bookings[-1:]

    @property
    def answers(self):
        return Counter(operation.kind for operation in self.operations if operation.is_answered)

    @contextmanager
    def record(self, kind, machine, name=None, **fields):
        """Record the operation that the block performs. A timeout or a lost connection leaves it unanswered."""
        name = name or f"op-{next(self._operation_numbers)}"
        operation = Operation(name, kind, time.monotonic(), machine=machine, **fields)
        self.operations.append(operation)
        with suppress(OSError, HTTPException, subprocess.TimeoutExpired):
            yield operation
        operation.returned = time.monotonic()
