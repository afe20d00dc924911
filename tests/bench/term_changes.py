"""`python -m tests.bench.term_changes`: import a term into a real cluster, change it, and undo the import.

The cluster has the default timing, so run this on a quiet machine.
"""

from __future__ import annotations

import json
import resource
import subprocess
from datetime import UTC, datetime, timedelta
from pathlib import Path

import click

from ops.config.directory import load_next_start_config
from tests.bench.checkouts import THIS
from tests.bench.large_term import room_id, rooms_csv, sections_csv


def _day(offset: int) -> str:
    return str(datetime.now(UTC).date() + timedelta(offset))


def _children_seconds() -> float:
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])


@click.command()
@click.option("--sections", default=30_000, type=click.IntRange(3_000, 30_000), show_default=True)
def bench(sections: int) -> None:
    """Print each command's processor time and exit status (3 means UNKNOWN), and the primary and epoch after it."""
    with THIS.cluster("async", "--profile", "default") as directory:
        rooms, more_rooms, rows = (directory.parent / name for name in ("rooms.csv", "more.csv", "sections.csv"))
        rooms.write_text(rooms_csv(sections))
        more_rooms.write_text(rooms_csv(sections) + "Annex,classroom,B00,20\n")
        rows.write_text(sections_csv(load_next_start_config(directory), range(sections)))
        closure = *map(room_id, range(50)), "--move", "--allow-unplaced", "--reason", "flood"
        commands: dict[str, tuple[str | Path, ...]] = {
            "open": ("term", "open", "T", "--rooms", rooms, "--yes"),
            "dates": ("term", "dates", "T", _day(-21), _day(84)),
            "import": ("import", rows, "--term", "T", "--yes"),
            "holiday": ("term", "dates", "T", "--pause", f"{_day(10)} Holiday"),
            "shorter term": ("term", "dates", "T", _day(-21), _day(77)),
            "add a room": ("term", "open", "T", "--rooms", more_rooms, "--yes"),
            "rules": ("term", "rules", "T", "--lock-past"),
            "request": ("request", "Choir", "1", "0", "--faculty", "1", "--term", "T", "--when", "Su 8-10"),
            "close a building": ("room", "close", *closure, "--term", "T"),
            "undo the import": ("undo-import", "--yes"),
        }
        for name, words in commands.items():
            started_s = _children_seconds()
            process = THIS.start(*words, "--dir", directory, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
            errors = process.communicate()[1].decode()
            seconds = _children_seconds() - started_s
            servers = json.loads(THIS.aulario("status", "--wait", "--dir", directory, "-o", "json"))["servers"]
            primary = next(server for server in servers if server["role"] == "primary")
            click.echo(
                f"{name:18}{seconds:6.1f} s  exit {process.returncode}  {primary['name']}, epoch {primary['epoch']}"
            )
            if process.returncode and errors:
                click.echo(f"  {errors.splitlines()[-1]}")


if __name__ == "__main__":
    bench()
