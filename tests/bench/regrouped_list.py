"""Measure an import that divides a tenth of its sections by room, at two sizes.

The command and the server's decisions run in this process, without sockets or disks. The sizes take turns, and the
shortest processor time of each counts.
"""

from __future__ import annotations

import time
from pathlib import Path

import click

from tests.laws.campus import TERM, opened_campus, run_command

SECTIONS_PER_ROOM = 10


@click.command(help=__doc__)
@click.option("--sections", type=click.IntRange(1_000, 15_000), default=12_000, show_default=True)
@click.option("--rounds", type=click.IntRange(1), default=2, show_default=True)
def main(sections: int, rounds: int) -> None:
    sizes = sections // 10, sections
    small_s, large_s = map(min, zip(*(list(map(_measure, sizes)) for _ in range(rounds)), strict=True))
    click.echo(f"{sizes[0]} sections: {small_s:.1f} s; {sizes[1]}: {large_s:.1f} s; ratio {large_s / small_s:.1f}")


def _measure(size: int) -> float:
    room_count = size // SECTIONS_PER_ROOM + 1
    with opened_campus() as campus:
        names = [f"R{number}" for number in range(room_count)] + [f"S{number}" for number in range(0, room_count, 10)]
        Path("rooms.csv").write_text("Room,Seats\n" + "".join(f"{name},40\n" for name in names))
        run_command("term", "open", TERM, "--rooms", "rooms.csv", "--yes")
        _send(size, divides=False)
        seq, start_s = campus.history.seq, time.process_time()
        _send(size, divides=True)
        elapsed_s = time.process_time() - start_s
        if campus.history.seq - seq < size // 10:
            raise click.ClickException("the sections were not divided")
        return elapsed_s


def _send(size: int, *, divides: bool) -> None:
    lines = ["Faculty,Course,Section,Students,Hours,Room"]
    for number in range(size):
        room, slot = divmod(number, SECTIONS_PER_ROOM)
        for day, building in (("Mo", "R"), ("Th", "S" if divides and room % 10 == 0 else "R")):
            lines.append(f"{1 + room % 2},Course {room},{slot},30,{day} {8 + slot}:00-{9 + slot}:00,{building}{room}")
    Path("list.csv").write_text("\n".join(lines))
    outcome = run_command("import", "list.csv", "--yes", "--keep-rooms", "--release-missing")
    if outcome.status:
        raise click.ClickException(f"the import failed: {outcome.stderr[-500:]}")


if __name__ == "__main__":
    main()
