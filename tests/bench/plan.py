"""Measure the results, processor time and memory of the room planner on real lists.

DIRECTORY holds pairs of files: `NAME.csv` with sections and `NAME-rooms.csv` with rooms. Every figure about a plan is
counted from its rooms, after checking them against the server's own rules.

Plan five scenarios of each list in DIRECTORY in both modes, then the longest list and ten copies of it, without and
with departments.

The planner has no time limit. Each list is planned with all, 90 % and 80 % of its rooms. The first two scenarios are
repeated with enrollments 10 % higher ("+10 %"). A section that fits in no room is not counted.

Results with Aulario 0.10.0 on two shared cores of a 2.6 GHz AMD EPYC:

The last three columns count the sections left without a room. The figures are for the timetables of five universities,
which are not part of this repository. The table omits the 11 scenarios in which row order serves every section, and
three more of Udine's, where planning also gains nothing.

\b
list      scenario                  sections  in row order  by default        --ignore-order
ISCTE     90 %                      1 457     6             4                 4
          80 %                      1 457     57            41                31 (at least 28)
          +10 %                     1 457     1             0                 0
          90 %, +10 %               1 457     14            5                 5
St. Olaf  90 %, +10 %               672       1             1                 1
Udine     80 %                      283       12            12                12
Univalle  all rooms                 400       18            0                 0
          90 %                      400       21            0                 0
          80 %                      400       28            11 (at least 10)  10
          all rooms or 90 %, +10 %  388       26            6                 6

The planner proves each result optimal, except the two that show its bound in parentheses. The planner prefers keeping
a course in one building to filling seats. With all of ISCTE's rooms, the number of courses in several buildings falls
from 234 to 8, while empty seat-hours rise from 47 000 to 75 000.

Planning ISCTE with all its 99 rooms takes 0.3 s of processor time and 45 MB, and its slowest scenario 1.7 s. A list
ten times that size takes 7.7 s and 55 MB.
"""

import resource
import time
import zlib
from collections import defaultdict
from collections.abc import Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor
from itertools import product
from multiprocessing import get_context
from pathlib import Path
from typing import Final, NamedTuple

import click

from ops.config.catalog_file import load_catalog
from ops.lists.list_options import ListOptions
from ops.lists.requests import read_list
from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.limits import BUILDINGS_MAX
from projections.rooms.domain.meeting_times import SLOT_MINUTES, slots
from projections.rooms.planning.solver.plan_types import Plan, Section
from projections.rooms.planning.solver.planner import plan_rooms
from projections.rooms.planning.solver.term_rooms import TermRooms
from projections.rooms.state.term import Term
from projections.rooms.state.write_model import WriteModel

SCENARIOS: Final = {
    "all rooms": (100, 100),
    "90 %": (90, 100),
    "80 %": (80, 100),
    "+10 %": (100, 110),
    "90 %, +10 %": (90, 110),
}
"""The percentage of rooms that remain, and of each section's enrollment."""

MODES: Final = {"default": False, "--ignore-order": True}
COPIES: Final = 10
ROOMS_PER_DEPARTMENT: Final = 3
ROW: Final = "{:<9} {:<11} {:>5} {:>8} {:>10} {:>8} {:>6} {:>15} {:>17} {:>13} {:>7}"
TITLES: Final = (
    "list", "scenario", "rooms", "sections", "unassigned", "at least", "proven", "student-hours", "empty seat-hours",
    "split courses", "seconds",
)  # fmt: skip


class Scenario(NamedTuple):
    """A planning problem: a set of rooms, and the sections that fit in at least one of them."""

    catalog: Catalog
    sections: Sequence[Section]


class Quality(NamedTuple):
    """The measures by which room assignments are compared."""

    unassigned: int
    unassigned_student_hours: int
    empty_seat_hours: int
    split_courses: int


@click.command(help=__doc__)
@click.argument("directory", type=click.Path(exists=True, file_okay=False, path_type=Path))
def bench(directory: Path) -> None:
    names = sorted(path.name.removesuffix("-rooms.csv") for path in directory.glob("*-rooms.csv"))
    lists = {name: _read(directory, name) for name in names if (directory / f"{name}.csv").exists()}
    if not lists:
        raise click.ClickException(f"{directory} has no pair of files NAME.csv and NAME-rooms.csv")
    for mode, ignore_order in MODES.items():
        click.echo(f"{mode} (pairs are: in order → plan)\n{ROW.format(*TITLES)}")
        for name, full_list in lists.items():
            for title, percentages in SCENARIOS.items():
                click.echo(ROW.format(name, title, *_compared(_scenario(full_list, *percentages), ignore_order)))
        click.echo()
    longest = max(lists, key=lambda name: len(lists[name].sections))
    for copies, has_departments in product((1, COPIES), (False, True)):
        # A new process, so that its peak memory is that of this plan.
        with ProcessPoolExecutor(1, mp_context=get_context("spawn")) as process:
            click.echo(process.submit(_cost, directory, longest, copies, has_departments).result())


def _read(directory: Path, name: str) -> Scenario:
    """Read a list of sections without their room preferences, which would reveal the rooms that they really had."""
    requests = read_list(
        (directory / f"{name}.csv").read_bytes(), ListOptions("bench", {1: "Faculty"}, faculty_id=1)
    ).requests
    courses: dict[str, int] = {}
    sections = [
        Section(
            1, courses.setdefault(request.program, len(courses)), request.fit._replace(wishes=()), bool(request.labs)
        )
        for request in requests
        if request.fit is not None and request.fit.hours
    ]
    return Scenario(load_catalog(directory / f"{name}-rooms.csv"), sections)


def _scenario(full_list: Scenario, rooms_percent: int, seats_percent: int) -> Scenario:
    """Build a scenario by removing rooms in an arbitrary but fixed order and scaling the enrollments."""
    rooms = full_list.catalog.rooms
    by_hash = sorted(rooms, key=lambda room: zlib.crc32(f"0{room.id}".encode()))
    removed = set(by_hash[: len(rooms) - round(len(rooms) * rooms_percent / 100)])
    catalog = Catalog.in_given_order(room for room in rooms if room not in removed)
    grown = [
        section._replace(fit=section.fit._replace(seats=-(-section.fit.seats * seats_percent // 100)))
        for section in full_list.sections
    ]
    return Scenario(catalog, list(filter(TermRooms(Term("bench", 0, catalog)).suitable_rooms, grown)))


def _planned(scenario: Scenario, ignore_order: bool) -> tuple[Plan, float]:
    """Plan without a time limit. Return the plan and the processor seconds."""
    started = time.process_time()
    plan = plan_rooms(WriteModel(), Term("bench", 0, scenario.catalog), scenario.sections, ignore_order=ignore_order)
    return plan, time.process_time() - started


def _compared(scenario: Scenario, ignore_order: bool) -> Sequence[object]:
    plan, seconds = _planned(scenario, ignore_order)
    in_order = list(_in_order(scenario))
    if not ignore_order and any(old and not new for old, new in zip(in_order, plan.rooms, strict=True)):
        raise click.ClickException("the plan leaves out a section that file order serves")
    before, after = _quality(scenario, in_order), _quality(scenario, plan.rooms)
    unassigned, *other_measures = (f"{old:,} → {new:,}" for old, new in zip(before, after, strict=True))
    fewest, proven = len(plan.rooms) - plan.upper_bound, "yes" if plan.is_optimal else "no"
    return len(scenario.catalog.rooms), len(plan.rooms), unassigned, fewest, proven, *other_measures, f"{seconds:.1f}"


def _in_order(scenario: Scenario) -> Iterator[str | None]:
    rooms = TermRooms(Term("bench", 0, scenario.catalog))
    for section in scenario.sections:
        if (position := rooms.best_fit(section)) is not None:
            rooms.take(section, position)
        yield None if position is None else scenario.catalog.ids[position]


def _quality(scenario: Scenario, room_ids: Sequence[str | None]) -> Quality:
    """Measure the quality of a room assignment. Raises ClickException if the server would refuse one of its rooms."""
    catalog, rooms = scenario.catalog, TermRooms(Term("bench", 0, scenario.catalog))
    buildings = defaultdict[int, set[str]](set)
    student_hours = empty_hours = 0.0
    for section, room_id in zip(scenario.sections, room_ids, strict=True):
        hours = len(list(slots(section.fit.hours))) * SLOT_MINUTES / 60
        if room_id is None:
            student_hours += section.fit.seats * hours
            continue
        position = catalog.ids.index(room_id)
        if not rooms.available_rooms(section) >> position & 1:
            raise click.ClickException(f"room {room_id} is not suitable and free for {section}")
        rooms.take(section, position)
        empty_hours += (catalog.rooms[position].seats - section.fit.seats) * hours
        buildings[section.program_id].add(catalog.rooms[position].building)
    split = sum(len(used) > 1 for used in buildings.values())
    return Quality(room_ids.count(None), round(student_hours), round(empty_hours), split)


def _cost(directory: Path, name: str, copies: int, has_departments: bool) -> str:
    """Measure the planner on a list enlarged by copying its rooms, buildings and courses.

    Any section may use the rooms of any copy. Rooms and courses are divided among departments arbitrarily.
    """
    catalog, sections = _read(directory, name)
    # Copies share buildings if a catalog could not hold them all.
    building_copies = BUILDINGS_MAX // len({room.building for room in catalog.rooms})
    rooms = [
        room._replace(id=f"{room.id}/{copy}", building=f"{room.building}/{copy % building_copies}")
        for copy in range(copies)
        for room in catalog.rooms
    ]
    copied = [
        section._replace(program_id=section.program_id * copies + copy)
        for copy in range(copies)
        for section in sections
    ]
    if has_departments:
        count = max(1, len(rooms) // ROOMS_PER_DEPARTMENT)
        masks = [sum(1 << position for position in range(first, len(rooms), count)) for first in range(count)]
        copied = [section._replace(department_rooms=masks[section.program_id % count]) for section in copied]
    scenario = Scenario(Catalog.in_given_order(rooms), copied)
    name += " with departments" if has_departments else ""
    plan, seconds = _planned(scenario, ignore_order=False)
    megabytes = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024
    return (
        f"{name} x {copies}: {len(copied):,} sections, {len(rooms)} rooms, {_quality(scenario, plan.rooms).unassigned} "
        f"unassigned, {seconds:.1f} s of processor time, {megabytes:.0f} MB"
    )


if __name__ == "__main__":
    bench()
