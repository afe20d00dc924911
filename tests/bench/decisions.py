"""`python -m tests.bench.decisions`: the processor time of deciding and applying sections, without any I/O."""

from __future__ import annotations

import gc
import json
import time
from collections import defaultdict
from collections.abc import Iterator, Sequence
from datetime import timedelta
from functools import partial
from hashlib import sha256
from pathlib import Path
from random import Random
from types import SimpleNamespace
from typing import Any, Final
from zoneinfo import ZoneInfo

import click

from es.codec import GENESIS_HASH, BatchBuilder, decode_batch
from es.log.snapshot import encode_state
from es.replication.application_runner import ApplicationRunner
from es.replication.fold import Fold
from nodes.config.today import current_time
from projections.rooms.commands import ACCEPTED, Reserve, SetTermRules
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import FormatLevelRaised
from projections.rooms.directory.format_levels import MOMENTS_LEVEL
from projections.rooms.domain.attribution import COMMAND, Attribution
from projections.rooms.domain.catalog import CLASSROOM, Catalog, Room
from projections.rooms.domain.meeting_times import SLOT_MINUTES, SLOTS_A_DAY, sorted_hours
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import NAME, RoomsMachine
from tests.bench.checkouts import FACULTIES, against_option, alternating
from tests.bench.comparison import workloads

VARIANTS: Final = {
    "undated": "through a faculty, in a term without dates",
    "dated": "through a faculty, in a term with dates",
    "rules": "as `dated`, in a term that locks the past",
    "direct": "as `dated`, but attributed and by program name, as an import sends it",
    "irregular": "as `dated`, but each section has random times",
    "ranges": "as `irregular`, and every tenth section has a random first and last day",
}
STEPS: Final = ("primary", "backup", "snapshot")
TERM: Final = "bench"
CALENDAR: Final = TermCalendar.from_plain("2027-02-01", "2027-05-28", [("2027-03-22", "2027-03-26", "Easter")])
BEFORE_TERM_US: Final = 1_799_000_000_000_000
BATCH_SIZE: Final = 20
BUILDINGS: Final = 20


@click.command(epilog="\b\n" + "\n".join(f"{name}: {text}" for name, text in VARIANTS.items()))
@against_option
@click.option("--variant", "variants", type=click.Choice(list(VARIANTS)), multiple=True, default=list(VARIANTS))
@click.option("--scale", default=1, type=click.IntRange(1, 10), help="Multiply the sections and rooms.")
@click.option("--rounds", default=3, show_default=True)
@click.option("--child", is_flag=True, hidden=True)
def bench(against: Path | None, variants: Sequence[str], scale: int, rounds: int, child: bool) -> None:
    """Print the microseconds for each section in the fastest round, and a hash of the answers, log and snapshots."""
    if child:
        click.echo(json.dumps(_measure(variants[0], scale)))
        return
    for variant in variants:
        results = defaultdict(list)
        for checkout in alternating(against, rounds):
            output = checkout.python(__file__, "--child", "--variant", variant, "--scale", str(scale))
            results[checkout.name].append(json.loads(output))
        for name, runs in results.items():
            times = "  ".join(f"{step} {min(run[step] for run in runs):6.1f}" for step in STEPS)
            hashes = " ".join({run["hash"] for run in runs})
            click.echo(f"{variant:10}{times}  accepted {runs[0]['accepted']}  hash {hashes}  {name}")


def _measure(variant: str, scale: int) -> dict[str, Any]:
    capacities = workloads.CAPACITIES * min(scale, 5)  # a catalog has at most 2,048 rooms
    rooms = [Room(f"R{room}", CLASSROOM, f"B{room % BUILDINGS}", seats) for room, seats in enumerate(capacities)]
    machine = RoomsMachine(
        Catalog.in_given_order(rooms),
        calendars=None if variant == "undated" else {TERM: CALENDAR},
        local_time=partial(current_time, ZoneInfo("America/Bogota")),
    )
    node: Any = SimpleNamespace(fold=Fold([machine]), out=[])
    runner, count = ApplicationRunner(node), workloads.SECTIONS_PER_TERM * scale
    commands = list(_commands(variant, count))
    last_hash, log, answers = GENESIS_HASH, [], []
    gc.disable()  # servers freeze their long-lived objects, so they do not pay for collecting them either

    started_s = time.process_time()
    for start in range(0, len(commands), BATCH_SIZE):
        builder = BatchBuilder(1, node.fold.seq + 1, last_hash, BEFORE_TERM_US + start)
        for command in commands[start : start + BATCH_SIZE]:
            answers.append(runner.decide(builder, None, NAME, command, 1).answer)
        batch = builder.seal()
        last_hash = batch.hash
        log.append(batch.data)
    decided_s = time.process_time()
    backup = node.fold.fresh()
    for data in log:
        backup.apply(decode_batch(data))
    applied_s = time.process_time()
    snapshots = encode_state(backup), encode_state(RequestHistory.of(map(decode_batch, log)))
    seconds = decided_s - started_s, applied_s - decided_s, time.process_time() - applied_s

    assert not node.out and snapshots[0] == encode_state(node.fold)
    occupancy = backup.machines[NAME].inventory.to_plain()
    return {
        **{step: step_s / count * 1e6 for step, step_s in zip(STEPS, seconds, strict=True)},
        "accepted": sum(getattr(answer, "status", None) == ACCEPTED for answer in answers),
        "hash": sha256(repr((answers, last_hash, snapshots, occupancy)).encode()).hexdigest()[:12],
    }


def _commands(variant: str, count: int) -> Iterator[Any]:
    yield ChangeDirectory("upgrade", FormatLevelRaised(MOMENTS_LEVEL), "operator")
    if variant == "rules":
        yield SetTermRules("rules", TERM, "operator", lock_past=True)
    random = Random(1)
    for number in range(count):
        _, course, enrollment, pattern = workloads.section(number)
        if variant in ("irregular", "ranges"):
            start, days = random.randrange(7 * 60, 19 * 60, SLOT_MINUTES), random.sample(range(6), random.randint(1, 3))
            pattern = workloads.Pattern(tuple(days), start, start + random.randrange(30, 180, SLOT_MINUTES))
        start, end = pattern.start // SLOT_MINUTES, pattern.end // SLOT_MINUTES
        hours = sorted_hours((day * SLOTS_A_DAY + start, day * SLOTS_A_DAY + end) for day in pattern.days)
        requirements = Requirements(enrollment, hours=hours, group=f"{number // workloads.COURSES:02}")
        if variant == "ranges" and number % 10 == 0:
            first = CALENDAR.first + timedelta(random.randrange(60))
            requirements = requirements._replace(first=str(first), last=str(first + timedelta(random.randint(14, 55))))
        faculty_id = number % FACULTIES + 1
        requester = faculty_id, f"Faculty {faculty_id}", course + 1, f"Course {course}"
        transaction_id = f"{number:08x}-0000-4000-8000-000000000000"
        command = Reserve(transaction_id, *requester, TERM, 1, 0, fit=requirements, accept=True)
        if variant == "direct":
            attribution = Attribution("ana", COMMAND, import_id="bench", role=f"program:{faculty_id}/*")
            command = command._replace(program_id=0, by_name=True, attribution=attribution)
        yield command


if __name__ == "__main__":
    bench()
