"""A minimal kernel that decides commands, writes batches and applies them, without replication."""

from collections.abc import Iterator
from datetime import UTC, datetime
from typing import Any

from es.codec import GENESIS_HASH, Batch, LogEntry, decode_batch, encode_batch
from es.machine import Accepted, Decision, Event
from es.replication import events as kernel
from projections.rooms.commands import Answer, Proposal, Reserve, Result
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import FormatLevelRaised
from projections.rooms.directory.format_levels import NEWEST_LEVEL
from projections.rooms.events import OPERATOR_ACTOR
from projections.rooms.machine import RoomsMachine

START = kernel.EpochStarted("a", ("a", "b"), "start", silence_ms=0, promote_ms=0)


class Driver:
    """One state machine and its log. The test advances the log's clock, `now_us`."""

    format_level = NEWEST_LEVEL
    """Like the primary, it raises the log's level before the first command. A lower one imitates an old log."""

    def __init__(self, machine: RoomsMachine, now_us: int = 1_000_000) -> None:
        self.machine = machine
        self.now_us = now_us
        self.batches: list[Batch] = []

    def do(self, command: Any, *, expire_first: bool = True) -> Any:
        """Decide `command`, commit its events and return its answer."""
        return self.decide(command, expire_first=expire_first).answer

    def decide(self, command: Any, *, expire_first: bool = True) -> Decision:
        self.raise_format_level()
        if expire_first:
            self.expire()
        return self._decide(command)

    def raise_format_level(self) -> None:
        """Raise the log to `format_level`, unless it has that level already."""
        if self.machine.inventory.directory.format_level < self.format_level:
            self._decide(ChangeDirectory("activate", FormatLevelRaised(self.format_level), OPERATOR_ACTOR))

    def _decide(self, command: Any) -> Decision:
        decision = self.machine.decide(command, self.now_us)
        if isinstance(decision, Accepted):
            self._commit([(self.machine.name, event) for event in decision.events])
        return decision

    def set_log_time(self, time: str) -> None:
        """Set the log's clock to a time in UTC, such as `2027-03-10 09:00`."""
        self.now_us = int(datetime.fromisoformat(time).replace(tzinfo=UTC).timestamp()) * 1_000_000

    def expire(self) -> None:
        """Commit every expiry that is due."""
        while due := self.machine.due(self.now_us, 3):
            self._commit([(self.machine.name, event) for event in due])

    def begin_epoch(self, started: kernel.EpochStarted = START) -> None:
        """Commit an EpochStarted event, with which every cluster's log begins."""
        self._commit([(kernel.APPLICATION, kernel.encode_event(started))])

    def extend(self, by_us: int) -> None:
        """Commit an outage that extends all deadlines by `by_us`."""
        self._commit([(kernel.APPLICATION, kernel.encode_event(kernel.OutageExtended(by_us)))])

    def commit(self, application: str, event: Event) -> None:
        """Commit an event that no command caused."""
        self._commit([(application, event)])

    def _commit(self, events: list[tuple[str, Event]]) -> None:
        entries = [LogEntry(offset, application, *event) for offset, (application, event) in enumerate(events)]
        first_seq = self.batches[-1].last_seq + 1 if self.batches else 1
        previous_hash = self.batches[-1].hash if self.batches else GENESIS_HASH
        batch = encode_batch(1, first_seq, previous_hash, self.now_us, entries)
        self.batches.append(decode_batch(batch.data))
        fold(self.machine, batch)

    def events(self, *types: str) -> list[LogEntry]:
        """Return the log entries of these types, or all entries."""
        return [entry for batch in self.batches for entry in batch.entries if not types or entry.type in types]

    def reserve(self, transaction_id: str, classrooms: int, labs: int, **fields: Any) -> Any:
        return self.do(request(transaction_id, classrooms, labs, **fields))

    def accept(self, transaction_id: str, faculty_id: int | None = 1) -> Result:
        result = self.do(Answer(transaction_id, faculty_id, accept=True))
        assert isinstance(result, Result)
        return result

    def reject(self, transaction_id: str, faculty_id: int | None = 1) -> Result:
        result = self.do(Answer(transaction_id, faculty_id, accept=False))
        assert isinstance(result, Result)
        return result

    def allocate(self, transaction_id: str, classrooms: int, labs: int, **fields: Any) -> Result:
        """Reserve rooms and accept the proposal."""
        assert isinstance(self.reserve(transaction_id, classrooms, labs, **fields), Proposal)
        return self.accept(transaction_id, fields.get("faculty_id", 1))


def fold(machine: RoomsMachine, batch: Batch) -> None:
    """Apply a batch to the machine, as every node does."""
    for entry in batch.entries:
        if entry.application == kernel.APPLICATION:
            event = kernel.decode_event(entry)
            if isinstance(event, kernel.OutageExtended):
                machine.extend(event.by_us)
        else:
            machine.evolve(Event(*entry[2:]), batch.first_seq + entry.offset, batch.ts_us)


def replays(machine: RoomsMachine, batches: list[Batch]) -> Iterator[RoomsMachine]:
    """Replay the encoded batches on a new machine, and yield it after each batch."""
    replayed_machine = machine.fresh()
    for batch in batches:
        fold(replayed_machine, decode_batch(batch.data))
        yield replayed_machine


def with_format_level(batches: list[Batch], level: int) -> list[Batch]:
    """Return a copy of a log that was raised only to `level`, to audit its events as those of an old log."""
    copies, previous_hash = [], GENESIS_HASH
    for batch in batches:
        entries = [
            entry._replace(body=(level,)) if entry.type == "FormatLevelRaised" else entry for entry in batch.entries
        ]
        copies.append(encode_batch(batch.epoch, batch.first_seq, previous_hash, batch.ts_us, entries))
        previous_hash = copies[-1].hash
    return copies


def request(transaction_id: str, classrooms: int, labs: int, **fields: Any) -> Reserve:
    values: dict[str, Any] = {
        "faculty_id": 1,
        "faculty": "Ingeniería",
        "program_id": 1,
        "program": "Sistemas",
        "term": "2025-2",
        "partial": False,
    } | fields
    return Reserve(transaction_id=transaction_id, classrooms=classrooms, labs=labs, **values)


def receipt(driver: Driver, event_type: str, occurrence: int = 0) -> tuple[int, str]:
    """Return the seq and batch hash of an event."""
    return [
        (batch.first_seq + entry.offset, batch.hash.hex())
        for batch in driver.batches
        for entry in batch.entries
        if entry.type == event_type
    ][occurrence]
