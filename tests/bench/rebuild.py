"""Measure how long the primary blocks to rebuild its state after a failed event.

An event fails when the application's `evolve` method raises. The benchmark runs the rooms application in one process
with the log in memory, and prints CPU time. A real server also reads the snapshot from disk and verifies it.

Results with Aulario 0.10.0 on two shared cores of a 2.6 GHz AMD EPYC:

With 100 000 transactions in open terms, a rebuild takes 0.7 s.
"""

import gc
import time
from typing import Any, Final

import click
import msgpack

from es.codec import GENESIS_HASH, BatchBuilder
from es.log.base import LogWrite, NodeIdentity
from es.log.memory import MemoryLog
from es.log.snapshot import Snapshot, restore
from es.machine import Accepted, Event
from es.replication.application_runner import ApplicationRunner
from es.replication.clock_reading import ClockReading
from es.replication.data_node import DataNode
from es.replication.digests import SNAPSHOT_EVENTS
from es.replication.fold import Fold
from es.replication.timing import Timing
from projections.rooms.commands import Answer, Reserve
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.events import NAME
from projections.rooms.machine import RoomsMachine

PER_TERM: Final = 300
PER_BATCH: Final = 20


class BuggyRooms(RoomsMachine):
    """The rooms application with a deliberate bug: the command None produces an event that cannot be applied."""

    def decide(self, command: Any, now_us: int) -> Any:
        if command is None:
            return Accepted([Event("Confirmed", 1, "bench", "", ())], None)
        return super().decide(command, now_us)


def measure(transactions: int) -> tuple[int, float]:
    """Return the number of events and the seconds of one state rebuild from the oldest snapshot a server would have."""
    machines = [BuggyRooms(default_catalog())]
    log = MemoryLog(NodeIdentity("bench", "a", "1"))
    snapshot: Snapshot | None = None

    def initial_state() -> Fold:
        fold = Fold(machines)
        if snapshot is not None:
            restore(fold, snapshot)
        return fold

    node = DataNode(log, machines, Timing(), ClockReading(0, 0), initial_state)
    runner = ApplicationRunner(node)
    batch = BatchBuilder(1, 1, GENESIS_HASH, 1)
    for first in range(0, transactions, PER_BATCH):
        if first and first == transactions - SNAPSHOT_EVENTS // 2:
            snapshot = Snapshot(node.fold.seq, b"", msgpack.packb(node.fold.to_plain()))
        for number in range(first, first + PER_BATCH):
            name, faculty = f"t{number}", 1 + number // PER_TERM % 10
            reserve = Reserve(name, faculty, f"F{faculty}", 1, "Physics", f"term {number // PER_TERM}", 1, 0)
            for command in reserve, Answer(name, faculty, True):
                runner.decide(batch, None, NAME, command, 0)
        sealed = batch.seal()
        log.write(LogWrite([sealed]))
        node.chain.append(sealed)
        node.chain.durable = node.chain.head
        node.chain.evict_committed(sealed.last_seq)
        batch = BatchBuilder(1, sealed.last_seq + 1, sealed.hash, sealed.ts_us + 1)
    before, began_s = node.fold, time.process_time()
    runner.decide(batch, None, NAME, None, 0)
    seconds = time.process_time() - began_s
    assert node.fold is not before and node.fold.seq == before.seq, "the state was not rebuilt"
    return node.fold.seq, seconds


@click.command(help=__doc__)
def main() -> None:
    gc.disable()  # a server scans each object only once
    for transactions in 1_000, 10_000, 100_000, 300_000:
        events, seconds = measure(transactions)
        click.echo(f"{transactions} transactions, {events} events: {seconds * 1_000:.0f} ms")


if __name__ == "__main__":
    main()
