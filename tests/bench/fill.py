"""`python -m tests.bench.fill DIR --transactions N`: fill the logs of a new cluster with generated transactions.

DIR must come from `aulario init`, and no server may have run in it. The rooms application decides each request at its
log time, and every server gets the same batches. The batches are as large as those of a busy server, and the last one
has the current time. The servers can be started afterwards.
"""

import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import ExitStack
from dataclasses import replace
from itertools import islice
from pathlib import Path
from typing import Final

import click

from es.codec import Batch, BatchBuilder
from es.log.base import EMPTY, LogHead, LogWrite
from es.log.chain_rules import head_of
from es.log.lmdb_log import LmdbLog
from es.machine import Accepted
from es.replication import events as kernel
from nodes.config.cluster import ClusterConfig, FacultyConfig
from nodes.replication.datadir import FIRST_EPOCH
from ops.config.catalog_file import create_configured_machine
from ops.config.directory import load_next_start_config
from projections.rooms.commands import Answer, CloseTerm, Command, Proposal, Release, Reserve
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.events import OPERATOR_ACTOR, faculty_actor
from projections.rooms.machine import RoomsMachine

PER_TERM: Final = 179
"""Transactions of a term. They take most of its 380 classrooms and 60 labs. The number shares no factor with that of
the faculties, so that each opens some terms: none may open them all."""

RELEASED_EVERY: Final = 10
"""Every n-th allocation is released."""

OPEN_TERMS: Final = 2_000
"""A term is closed once so many newer ones are open."""

PER_BATCH: Final = 2
"""Requests of a batch, which also has as many answers. An event then takes 70 bytes, as with 780 requests a second."""

BATCH_US: Final = 2_500
"""The time from one batch to the next."""

WRITTEN_BATCHES: Final = 1_000
"""Batches that are written at once."""


@click.command()
@click.argument("directory", type=click.Path(exists=True, file_okay=False, path_type=Path))
@click.option("--transactions", type=click.IntRange(1), required=True, help="How many.")
def fill(directory: Path, transactions: int) -> None:
    """Fill the logs of the servers in DIRECTORY with confirmed transactions."""
    config = load_next_start_config(directory)
    load = _Load(config.faculties)
    events = write_logs(config, transactions, load.request, load.ended)
    click.echo(f"{transactions} transactions, {events} events")


def write_logs(
    config: ClusterConfig,
    transactions: int,
    request: Callable[[int], Reserve],
    before: Callable[[Sequence[int]], Iterable[Command | ChangeDirectory]] = lambda _numbers: (),
) -> int:
    """Process generated requests, write their events to all servers' empty logs, and return the number of events.

    `before` takes request numbers and returns extra commands to run before those requests.
    """
    first_us = time.time_ns() // 1_000 - (transactions // PER_BATCH + 2) * BATCH_US
    with ExitStack() as stack:
        logs = [LmdbLog.open(server.data) for server in config.servers]
        for server, log in zip(config.servers, logs, strict=True):
            stack.callback(log.close)
            if log.head() != EMPTY:
                raise click.UsageError(f"the log in {server.data} is not empty")
        names = tuple(server.name for server in config.servers)
        started = kernel.EpochStarted(config.preferred, names, "start", silence_ms=0, promote_ms=0)
        rooms = create_configured_machine(replace(config, time_zone=config.time_zone or "UTC"))  # dates need a zone
        batches = _History(rooms, first_us).batches(started, transactions, request, before)
        while portion := tuple(islice(batches, WRITTEN_BATCHES)):
            for log in logs:
                log.write(LogWrite(portion, commit_seq=portion[-1].last_seq))
        return logs[0].head().seq


class _History:
    """Builds the batches that a primary would write."""

    def __init__(self, rooms: RoomsMachine, first_us: int) -> None:
        self._rooms = rooms
        self._end = LogHead(0, FIRST_EPOCH, EMPTY.hash, first_us)

    def batches(
        self,
        started: kernel.EpochStarted,
        transactions: int,
        request: Callable[[int], Reserve],
        before: Callable[[Sequence[int]], Iterable[Command | ChangeDirectory]],
    ) -> Iterator[Batch]:
        """Yield the batches of a log that starts an epoch and then contains all transactions.

        Each proposal is accepted one batch after its request.
        """
        builder = self._next()
        builder.add(kernel.APPLICATION, kernel.encode_event(started))
        yield self._sealed(builder)
        proposed: list[Reserve] = []
        for first in range(0, transactions + PER_BATCH, PER_BATCH):
            numbers = range(first, min(first + PER_BATCH, transactions))
            answers = [Answer(reserve.transaction_id, reserve.faculty_id, accept=True) for reserve in proposed]
            builder = self._next()
            for command in (*answers, *before(numbers)):
                self._do(builder, command)
            proposed = [
                reserve for reserve in map(request, numbers) if isinstance(self._do(builder, reserve), Proposal)
            ]
            if answers or numbers:
                yield self._sealed(builder)

    def _next(self) -> BatchBuilder:
        return BatchBuilder(self._end.epoch, self._end.seq + 1, self._end.hash, self._end.ts_us + BATCH_US)

    def _sealed(self, builder: BatchBuilder) -> Batch:
        batch = builder.seal()
        self._end = head_of(batch)
        return batch

    def _do(self, builder: BatchBuilder, command: Command | ChangeDirectory) -> object:
        decision = self._rooms.decide(command, builder.ts_us)
        assert isinstance(decision, Accepted), decision
        for event in decision.events:
            builder.add(self._rooms.name, event)
            self._rooms.evolve(event, builder.last_seq, builder.ts_us)
        return decision.answer


class _Load:
    """Generates small room requests from all faculties, spread over many terms."""

    def __init__(self, faculties: Sequence[FacultyConfig]) -> None:
        self._faculties = faculties

    def request(self, number: int) -> Reserve:
        faculty = self._faculties[number % len(self._faculties)]
        program_id = number // len(self._faculties) % 5 + 1
        return Reserve(
            f"{number:08x}-0000-4000-8000-{faculty.id:012x}",
            faculty.id,
            faculty.name,
            program_id,
            f"Programa {program_id}",
            _term(number // PER_TERM),
            1 + number % 3,
            int(number % 3 == 0),
        )

    def ended(self, numbers: Sequence[int]) -> Iterator[Command]:
        """Yield the commands that release rooms and close a term before these requests are sent."""
        for number in numbers:
            if number % RELEASED_EVERY == 0 and number >= RELEASED_EVERY:
                old = self.request(number - RELEASED_EVERY)
                yield Release(old.transaction_id, old.faculty_id, faculty_actor(old.faculty_id), "")
            if number % PER_TERM == 0 and number >= OPEN_TERMS * PER_TERM:
                yield CloseTerm(_term(number // PER_TERM - OPEN_TERMS), OPERATOR_ACTOR, drops_meetings=True)


def _term(number: int) -> str:
    return f"{2000 + number // 2}-{number % 2 + 1}"


if __name__ == "__main__":
    fill()
