"""Measure how long it takes to send a list of sections whose faculties alternate.

The time runs from the first to the last request event in the log, so it excludes planning and the preview.
"""

import csv
import json
import os
from collections import Counter, defaultdict
from pathlib import Path
from random import Random
from statistics import median
from typing import Final

import click

from tests.bench.checkouts import FACULTIES, THIS, against_option, alternating, busy_processes

DAYS: Final = ("Mo We", "Tu Th", "We Fr", "Mo Th", "Tu Fr", "Mo", "Tu", "We", "Th", "Fr")
SECTIONS_PER_COURSE: Final = 3


def write_list(path: Path, sections: int, faculties: int) -> None:
    """Write an import file of sections that meet once or twice a week, for 1 to 3 hours between 7:00 and 21:00."""
    random = Random(sections)
    with path.open("w", encoding="utf-8", newline="") as file:
        rows = csv.writer(file)
        rows.writerow(["faculty", "course", "group", "students", "hours"])
        for number in range(sections):
            index, faculty = divmod(number, faculties)
            course, group = divmod(index, SECTIONS_PER_COURSE)
            start, length = random.randint(7, 18), random.choice([1, 2, 2, 2, 3])
            hours = f"{random.choice(DAYS)} {start:02}:00-{start + length:02}:00"
            rows.writerow([faculty + 1, f"MA{course:04}", f"G{group + 1}", random.randint(10, 30), hours])


@click.command(help=__doc__)
@against_option
@click.option("--sections", default=3_000, show_default=True)
@click.option("--faculties", type=click.IntRange(1, FACULTIES), default=FACULTIES, show_default=True)
@click.option("--busy", default=0, show_default=True, help="Processes that compete for the processor.")
@click.option("--pattern", type=click.Choice(["async", "lbb", "both"]), default="async", show_default=True)
@click.option("--in-order", is_flag=True, help="Make no plan, and check that all runs assign the same rooms.")
@click.option("--rounds", default=3, show_default=True)
def main(
    against: Path | None, sections: int, faculties: int, busy: int, pattern: str, in_order: bool, rounds: int
) -> None:
    seconds, assignments = defaultdict[str, list[float]](list), set()
    for checkout in alternating(against, rounds):
        # Releases without a planner lack the option. Those with `aulario import` hide it in the help of `request`.
        help_text = checkout.aulario("request", "--help")
        has_planner = "--in-order" in help_text or "aulario import" in " ".join(help_text.split())
        options = ["--in-order"] if in_order and has_planner else []
        with checkout.cluster(pattern) as directory:
            write_list(file := directory.with_name("sections.csv"), sections, faculties)
            with busy_processes(busy):
                output = checkout.aulario("import", "--dir", directory, file, "--yes", "-o", "json", *options)
            log = checkout.aulario("log", "export", directory / "server-a", "-o", "json")
        results, events = (list(map(json.loads, text.splitlines())) for text in (output, log))
        times_us = [event["ts"] for event in events if event["type"] in ("Reserved", "Confirmed", "Denied")]
        seconds[checkout.name].append((times_us[-1] - times_us[0]) / 1e6)
        assignments.add(tuple((result["line"], *result.get("aulas", ())) for result in results))
        click.echo(
            f"{checkout.name}: {dict(Counter(result['status'] for result in results))} in "
            f"{seconds[checkout.name][-1]:.1f} s, load average {os.getloadavg()[0]:.0f}"
        )
    click.echo(f"\nSending {sections} sections of {faculties} faculties ({pattern}), beside {busy} busy processes")
    for name, times in seconds.items():
        click.echo(f"{name}: median {median(times):.1f} s, {median(times) / median(seconds[THIS.name]):.1f} times")
    if in_order:
        click.echo(f"all runs assigned the same rooms: {'yes' if len(assignments) == 1 else 'NO'}")


if __name__ == "__main__":
    main()
