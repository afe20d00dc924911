"""Measure the manual's report of changed meetings, on a generated log."""

from __future__ import annotations

from contextlib import closing
from pathlib import Path
from tempfile import TemporaryDirectory

import click

from es.log.base import LogWrite, NodeIdentity
from es.log.lmdb_log import LmdbLog
from projections.rooms.commands import Amendment, CorrectPlacements
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.machine import RoomsMachine
from tests.bench.checkouts import against_option
from tests.bench.replay import compare_readers
from tests.unit.rooms.driver import Driver

TERM, DAY = "2026-2", "2026-10-12"
TIMES = [f"MO {hour}:00-{hour + 1}:00" for hour in range(10, 20)]


@click.command(help=__doc__)
@against_option
@click.option("--changes", default=1_000, show_default=True, help="The sections, each with one cancelled meeting.")
@click.option("--rounds", default=3, show_default=True)
def bench(against: Path | None, changes: int, rounds: int) -> None:
    rooms = [Room(f"A-{number}", "classroom", "A", 40) for number in range(changes // len(TIMES) + 1)]
    calendar = TermCalendar.from_plain("2026-08-31", "2026-12-18", [])
    driver = Driver(RoomsMachine(Catalog.in_given_order(rooms), calendars={TERM: calendar}))
    for number in range(changes):
        name, hours = f"section-{number}", parse_meeting_times([TIMES[number % len(TIMES)]])
        driver.reserve(name, 1, 0, term=TERM, fit=Requirements(hours=hours), accept=True)
        correction = CorrectPlacements(f"change-{number}", TERM, "operator:admin", "ill", first=DAY, last=DAY)
        driver.do(correction._replace(amendments=(Amendment(1, name, cancels=True),)))
    click.echo(f"{len(driver.events('Corrected'))} changes")
    with TemporaryDirectory(prefix="aulario-bench-") as root:
        with closing(LmdbLog.create(log := Path(root) / "log", NodeIdentity("bench", "a", "a1"))) as stored:
            stored.write(LogWrite(driver.batches, commit_seq=driver.batches[-1].last_seq))
        compare_readers(log, against, {"report": ["docs/examples/changed_meetings.py"]}, rounds)


if __name__ == "__main__":
    bench()
