"""A random sequence of log writes, the expected log content after each, and checks against that content.

A history has the writes that a server makes: batches of any size, commit point updates, replaced records and
truncations of uncommitted suffixes. Write n stores n in a record, so a log shows how many writes it contains.
"""

import random
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import NamedTuple

from es.codec import Batch, LogEntry, encode_batch
from es.errors import LogDamaged, LogError, LogMissing
from es.log.base import EMPTY, EventLog, LogHead, LogWrite, NodeIdentity
from es.log.chain_rules import CachedLogState, head_of
from es.log.lmdb_log import LmdbLog
from es.log.verify import verify_in_child

IDENTITY = NodeIdentity(cluster_id="proof", node="a", incarnation="5eed")
WRITES_RECORD = "writes"

BODY_BYTES = (8, 60, 200, 3_000)
"""Upper limits for event body sizes. A batch above about 2 kB uses LMDB overflow pages."""

TRUNCATING_SHARE = 0.08
BATCHES_PER_WRITE_MAX = 3
EVENTS_PER_BATCH_MAX = 5


class Step(NamedTuple):
    """A write, and the log's expected content once the write is durable."""

    write: LogWrite
    durable: CachedLogState
    chain: tuple[Batch, ...]


class History:
    """An unlimited sequence of writes, generated on demand. The same seed gives the same bytes."""

    def __init__(self, seed: int) -> None:
        self._rng = random.Random(f"history {seed}")
        self._steps = [Step(LogWrite(), CachedLogState(), ())]

    def step(self, number: int) -> Step:
        """Return write `number`, counted from 1. Step 0 is the empty log."""
        while len(self._steps) <= number:
            self._steps.append(self._next())
        return self._steps[number]

    def _next(self) -> Step:
        rng, previous_step = self._rng, self._steps[-1]
        commit_seq = previous_step.durable.commit_seq
        truncation_points = [batch for batch in previous_step.chain if batch.last_seq >= commit_seq][:-1]
        kept_batches = previous_step.chain
        truncate_after = None
        if truncation_points and rng.random() < TRUNCATING_SHARE:
            truncate_after = rng.choice(truncation_points).last_seq
            kept_batches = tuple(batch for batch in previous_step.chain if batch.last_seq <= truncate_after)
        kept_head = head_of(kept_batches[-1]) if kept_batches else EMPTY
        batches = tuple(_batches(rng, kept_head, rng.randint(0, BATCHES_PER_WRITE_MAX)))
        chain = kept_batches + batches
        commit_candidates = [batch.last_seq for batch in chain if batch.last_seq > commit_seq]
        new_commit_seq = rng.choice(commit_candidates) if commit_candidates and rng.random() < 0.6 else None
        records = [(WRITES_RECORD, b"%d" % len(self._steps))]
        if rng.random() < 0.3:
            records.append(("register", rng.randbytes(rng.randint(20, 120))))
        write = LogWrite(batches, truncate_after, new_commit_seq, tuple(records))
        return Step(write, previous_step.durable.after_write(write, kept_head), chain)


def _batches(rng: random.Random, head: LogHead, count: int) -> Iterator[Batch]:
    for _ in range(count):
        size = rng.choice(BODY_BYTES)
        entries = [
            LogEntry(offset, "rooms", "Reserved", 1, "faculty:3", "", rng.randbytes(rng.randint(1, size)))
            for offset in range(rng.randint(1, EVENTS_PER_BATCH_MAX))
        ]
        batch = encode_batch(head.epoch + (rng.random() < 0.1), head.seq + 1, head.hash, head.ts_us + 900, entries)
        yield batch
        head = head_of(batch)


def writes_in(log: EventLog) -> int:
    """Return the number of writes that the log contains, according to its own record."""
    return int(log.record(WRITES_RECORD) or b"0")


class LogFault(NamedTuple):
    """A fault in a log after a crash.

    `kind` is "lost" (an acknowledged write is missing), "altered" (the log contains data that was never written) or the
    code of the error that the log raised, such as `LOG_DAMAGED`.
    """

    kind: str
    what: str


def fault(log: EventLog, history: History, acknowledged: int, started: int) -> LogFault | None:
    """Describe what is wrong with the log, or return None if it is correct.

    A correct log contains exactly the first n writes, where `acknowledged` <= n <= `started`.
    """
    write_count = writes_in(log)
    if write_count < acknowledged:
        return LogFault("lost", f"the log has {write_count} writes, but {acknowledged} were acknowledged")
    if write_count > started:
        return LogFault("altered", f"the log has {write_count} writes, but only {started} were started")
    step = history.step(write_count)
    if (log.head(), log.commit_seq()) != (step.durable.head, step.durable.commit_seq):
        difference = f"the log ends at seq {log.head().seq}, not {step.durable.head.seq}"
        return LogFault("altered", f"after write {write_count} {difference}")
    for name, value in step.durable.records.items():
        if log.record(name) != value:
            return LogFault("altered", f"after write {write_count} the record {name} differs")
    if [batch.data for batch in log.batches()] != [batch.data for batch in step.chain]:
        return LogFault("altered", f"after write {write_count} the batches differ")
    return None


def fault_at(path: Path, history: History, acknowledged: int, started: int) -> LogFault | None:
    """Open the log in `path` and return its fault. If opening fails, the fault's kind is the error code."""
    try:
        with closing(LmdbLog.open(path)) as log:
            return fault(log, history, acknowledged, started)
    except LogError as error:
        return LogFault(error.code, str(error))


def fault_at_startup(path: Path, history: History, acknowledged: int) -> LogFault | None:
    """Verify the log as a starting server does, and return its fault, if any.

    The log must come from a single writer. If `acknowledged` is -1, its creation was not acknowledged and it may be
    missing.
    """
    try:
        verify_in_child(path)
    except LogMissing as error:
        return None if acknowledged < 0 else LogFault("lost", str(error))
    except LogDamaged as damage:
        return LogFault(damage.code, str(damage))
    return fault_at(path, history, max(acknowledged, 0), max(acknowledged, 0) + 1)
