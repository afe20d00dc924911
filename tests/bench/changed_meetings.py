"""`python -m tests.bench.changed_meetings`: the manual's report of changed meetings, on a generated log."""

from __future__ import annotations

from pathlib import Path
from tempfile import TemporaryDirectory

import click

from projections.rooms.commands import Amendment
from tests.bench.checkouts import against_option
from tests.bench.replay import compare_readers
from tests.unit.ops.log.test_replay_command import store
from tests.unit.rooms.decisions.test_dates import Campus

TIMES = [f"MO {hour}:00-{hour + 1}:00" for hour in range(10, 20)]


@click.command()
@against_option
@click.option("--changes", default=1_000, show_default=True, help="The sections, each with one cancelled meeting.")
@click.option("--rounds", default=3, show_default=True)
def bench(against: Path | None, changes: int, rounds: int) -> None:
    campus = Campus(*[40] * (changes // len(TIMES) + 1))
    for number in range(changes):
        campus.book(name := f"section-{number}", TIMES[number % len(TIMES)])
        campus.correct(first="2026-10-12", last="2026-10-12", amendments=(Amendment(1, name, cancels=True),))
    with TemporaryDirectory(prefix="aulario-bench-") as root:
        log = store(Path(root) / "log", campus.batches)
        compare_readers(log, against, {"report": ["docs/examples/changed_meetings.py"]}, rounds)


if __name__ == "__main__":
    bench()
