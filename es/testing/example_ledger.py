"""A minimal application for testing the kernel: idempotent credits and their running total."""

from collections.abc import Sequence
from typing import Any, NamedTuple

from es.codec import Plain
from es.machine import Accepted, Decision, Event, ReadResult, Refused, UnknownEvent

CREDIT_MAX = 1_000_000


class Credit(NamedTuple):
    """Command to add `amount` to the total. Repeating the same `request_id` has no further effect."""

    request_id: str
    amount: int


class ReadTotal(NamedTuple):
    """Command to read the total."""


class Credited(NamedTuple):
    """Reply to `Credit` with the total right after it was applied. Retries get the same reply."""

    request_id: str
    total: int


class Ledger:
    """A `Machine` that sums credits and remembers their request ids."""

    name = "ledger"
    layout = 1

    def __init__(self) -> None:
        self.total = 0
        self.credited: dict[str, tuple[int, int]] = {}
        """The sequence number of each credit and the total after it, by request id."""

    def fresh(self) -> Ledger:
        return Ledger()

    def decide(self, command: Credit | ReadTotal, now_us: int) -> Decision:
        if isinstance(command, ReadTotal):
            return ReadResult(self.total)
        if not 0 <= command.amount <= CREDIT_MAX:
            return Refused("amount out of range")
        earlier_result = self.credited.get(command.request_id)
        if earlier_result is not None:
            seq, total = earlier_result
            return ReadResult(Credited(command.request_id, total), seq)
        event = Event("Credited", 1, "client", command.request_id, (command.amount,))
        return Accepted((event,), Credited(command.request_id, self.total + command.amount))

    def evolve(self, event: Event, seq: int, ts_us: int) -> None:
        if (event.type, event.version) != ("Credited", 1):
            raise UnknownEvent(f"{event.type} version {event.version}")
        assert isinstance(event.request_id, str) and event.request_id not in self.credited
        self.total += event.body[0]
        self.credited[event.request_id] = (seq, self.total)

    def next_deadline(self) -> int | None:
        return None

    def due(self, now_us: int, events_max: int) -> Sequence[Event]:
        return ()

    def extend(self, by_us: int) -> None:
        """Do nothing: a ledger has no deadlines."""

    def to_plain(self) -> Plain:
        return (self.total, tuple(sorted(self.credited.items())))

    def restore(self, plain: Any) -> None:
        self.total, credited = plain
        self.credited = dict(credited)
