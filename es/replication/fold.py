"""The state of all applications at one log position, computed only from the events up to it (I8)."""

from collections.abc import Iterable
from typing import Any

from es.codec import Batch, LogEntry, Plain, new_tuple
from es.exception_summary import summarize_exception
from es.machine import Event, EventNotApplicable, Machine, UnknownEvent, get_evolve_pair
from es.replication import events
from es.replication.events import OutageExtended


class Fold:
    """The state of all applications after event `seq`.

    A primary applies events before they commit, so its state may include uncommitted events. This class implements
    `es.log.snapshot.Projection`.
    """

    name = "state"

    def __init__(self, machines: Iterable[Machine]) -> None:
        self.machines = {machine.name: machine.fresh() for machine in machines}
        self.seq = 0

    def fresh(self) -> Fold:
        """Return a new `Fold` with the same applications, each in its initial state."""
        return Fold(self.machines.values())

    @property
    def layout(self) -> str:
        """The applications' names and snapshot format versions."""
        return ", ".join(f"{name} {machine.layout}" for name, machine in self.machines.items())

    def apply(self, batch: Batch) -> None:
        """Apply the next batch. Raise UnknownEvent if an event cannot be applied; the node must then halt."""
        assert batch.first_seq == self.seq + 1, "batches must be applied without gaps"
        entries = batch.entries
        index = 0
        last_index = len(batch.entries) - 1
        while index <= last_index:
            if index < last_index and self._evolve_pair(entries[index], entries[index + 1], batch.ts_us):
                index += 2
            else:
                self.evolve(entries[index], batch.ts_us)
                index += 1

    def _evolve_pair(self, first: LogEntry, second: LogEntry, ts_us: int) -> bool:
        """Apply the next two events in one step if their application can, and return whether it did."""
        if first.request_id != second.request_id or first.application != second.application:
            return False
        machine = self.machines.get(first.application)
        if machine is None or (evolve_pair := get_evolve_pair(machine)) is None:
            return False
        first_event = new_tuple(Event, first[2:])
        second_event = new_tuple(Event, second[2:])
        try:
            is_applied = evolve_pair(machine, first_event, second_event, self.seq + 1, ts_us)
        except Exception as error:  # noqa: BLE001 - application code can raise anything
            self.seq += 1
            raise self._wrap_error(first, error) from None
        if is_applied:
            self.seq += 2
        return is_applied

    def evolve(self, entry: LogEntry, ts_us: int) -> None:
        """Apply the next event. Raise UnknownEvent, or EventNotApplicable for any other error of the application."""
        self.seq += 1
        try:
            if entry.application == events.APPLICATION:
                event = events.decode_event(entry)
                if isinstance(event, OutageExtended):
                    for machine in self.machines.values():
                        machine.extend(event.by_us)
            elif entry.application in self.machines:
                self.machines[entry.application].evolve(new_tuple(Event, entry[2:]), self.seq, ts_us)
            else:
                raise UnknownEvent(f"unknown application {entry.application!r}")
        except Exception as error:  # noqa: BLE001 - application code can raise anything
            raise self._wrap_error(entry, error) from None

    def _wrap_error(self, entry: LogEntry, error: Exception) -> UnknownEvent:
        failure = error if isinstance(error, UnknownEvent) else EventNotApplicable(summarize_exception(error))
        failure.where = (
            f"event {self.seq} (application {entry.application!r}, type {entry.type!r}, version {entry.version!r})"
        )
        return failure

    def to_plain(self) -> Plain:
        """Return the state of all applications as plain data."""
        return tuple(machine.to_plain() for machine in self.machines.values())

    def restore(self, plain: Any) -> None:
        """Load a state returned by `to_plain`."""
        for machine, state in zip(self.machines.values(), plain, strict=True):
            machine.restore(state)

    def next_deadline(self) -> int | None:
        """Return the earliest deadline of any application in log time, or None."""
        deadlines = []
        for machine in self.machines.values():
            deadline = machine.next_deadline()
            if deadline is not None:
                deadlines.append(deadline)
        return min(deadlines, default=None)
