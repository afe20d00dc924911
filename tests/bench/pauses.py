"""Measure the longest pause of the primary for each type of request.

A pause is the processor time of deciding one command and applying its events.

Print the milliseconds of each command in its fastest round.

The primary answers no other request during a pause.

Results with Aulario 0.10.0 on two shared cores of a 2.6 GHz AMD EPYC:

\b
with 30 000 sections                  20 meeting times  500 meeting times
request, release or move one booking  1 to 4 ms         1 to 4 ms
refuse a move, naming the occupant    6 to 11 ms        9 ms
change the term's dates               8 to 18 ms        23 to 29 ms
replace the term's rooms              19 to 31 ms       19 to 24 ms

docs/internals/performance.md has the pause for closing a building.
"""

import gc
import json
import os
import pickle
import time
import traceback
from collections import defaultdict
from collections.abc import Iterator, Sequence
from datetime import UTC, datetime
from hashlib import sha256
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, NamedTuple

import click

from es.machine import Accepted, Decision
from nodes.rooms.wire.request_types import REQUEST_TYPES
from projections.rooms.commands import (
    Amendment,
    Answer,
    Change,
    CloseTerm,
    Correct,
    CorrectPlacements,
    OpenTerm,
    Reinstate,
    Release,
    Reserve,
    SetTermDates,
    SetTermRules,
)
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import CurrentTermChosen, FormatLevelRaised
from projections.rooms.directory.format_levels import NEWEST_LEVEL
from projections.rooms.domain.attribution import COMMAND, Attribution
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.events import OPERATOR_ACTOR
from projections.rooms.machine import RoomsMachine
from projections.rooms.policies.best_fit import catalog_index
from tests.bench.checkouts import against_option, alternating

TERM, TODAY = "spring", "2027-03-03"
NOW_US = int(datetime.fromisoformat(TODAY).replace(tzinfo=UTC).timestamp()) * 1_000_000
SECTIONS_PER_ROOM = 20
CLOSED_ROOMS = 60
NEVER_DECIDED = {"PositionRequest"}
"""The requests that the primary answers without calling the state machine."""
VARIANTS = {
    "weekly": "sections for the whole term, at 20 different times",
    "late": "as `weekly`, but imported after the term's start",
    "varied": "as `late`, but at 500 different times",
    "overlap": "as `weekly`, beside a term of the same size that has the rooms on weekends",
}


class Case(NamedTuple):
    name: str
    command: Any
    is_accepted: bool = True


def transaction_id(number: int) -> str:
    return f"{number:08x}-0000-4000-8000-000000000000"


def admin(kind: type[Any], *values: Any, term: str = TERM, **fields: Any) -> Any:
    return kind(f"{kind.__name__} {term} {len(values)}", term, OPERATOR_ACTOR, *values, **fields)


class Campus:
    """A term in which three quarters of the rooms are fully booked."""

    def __init__(self, sections: int, variant: str) -> None:
        self.sections, self.variant, self.seq = sections, variant, 0
        self.rooms = tuple(
            Room(f"R{number}", "classroom", f"B{number // 50}", 40) for number in range(sections // 15 + 20)
        )
        self.machine = RoomsMachine(Catalog.in_given_order(self.rooms))

    def execute(self, command: Any, is_accepted: bool = True) -> Decision:
        decision = self.machine.decide(command, NOW_US)
        assert isinstance(decision, Accepted) == is_accepted, decision.answer
        for event in decision.events if isinstance(decision, Accepted) else ():
            self.seq += 1
            self.machine.evolve(event, self.seq, NOW_US)
        return decision

    def section(self, number: int, weekdays: Sequence[Sequence[str]] = (("MO", "WE", "FR"), ("TU", "TH"))) -> Reserve:
        room, slot = divmod(number % self.sections, SECTIONS_PER_ROOM)
        start, end = (room % 5 * 5, 35 + room // 5 % 5 * 5) if self.variant == "varied" else (0, 50)
        hour = 8 + slot // 2
        hours = parse_meeting_times(f"{day} {hour:02}:{start:02}-{hour:02}:{end}" for day in weekdays[slot % 2])
        fit = Requirements(
            30, hours=hours, group=str(number), since="2027-02-10" if self.variant in ("late", "varied") else ""
        )
        course = number % self.sections // 4
        return Reserve(
            transaction_id(number),
            1,
            "Science",
            course + 1,
            f"Course {course}",
            TERM,
            1,
            0,
            fit=fit,
            planned=f"R{room}",
            accept=True,
        )

    def setup_commands(self) -> Iterator[Any]:
        yield ChangeDirectory("level", FormatLevelRaised(NEWEST_LEVEL), OPERATOR_ACTOR)
        yield OpenTerm("open", TERM, self.rooms, OPERATOR_ACTOR)
        yield admin(SetTermDates, "2027-02-01", "2027-05-28")
        yield from map(self.section, range(self.sections))
        if self.variant == "overlap":
            yield OpenTerm("open weekends", "weekends", self.rooms[::-1], OPERATOR_ACTOR)
            yield admin(SetTermDates, "2027-03-01", "2027-07-30", term="weekends")
            for number in range(self.sections, 2 * self.sections):
                room = self.rooms[CLOSED_ROOMS + number % self.sections // SECTIONS_PER_ROOM]
                yield self.section(number, (("SA",), ("SU",)))._replace(term="weekends", planned=room.id)
        yield self.section(1)._replace(transaction_id="held", accept=False, planned=self.rooms[-1].id)
        attribution = Attribution("ana", COMMAND, import_id="bench")
        yield Release(
            transaction_id(self.sections - 1), 1, OPERATOR_ACTOR, "dropped", by_import=True, attribution=attribution
        )

    def cases(self) -> list[Case]:
        """Return commands that are each valid after `setup_commands`, with the most costly forms of each type."""
        rooms, released = self.rooms, transaction_id(self.sections - 1)
        names = tuple(room.id for room in rooms)
        moves = tuple(
            Change(1, transaction_id(number), names[number // SECTIONS_PER_ROOM], None) for number in range(1_200)
        )
        refused_move = moves[0]._replace(to=names[self.sections // SECTIONS_PER_ROOM - 1])
        evenings = [
            parse_meeting_times([f"{day} {hour}:00-{hour}:50"])
            for day in ("MO", "TU", "WE", "TH", "FR")
            for hour in range(18, 22)
        ]
        amendments = tuple(
            Amendment(1, transaction_id(number), hours=evenings[number % len(evenings)]) for number in range(1_400)
        )
        renamed_rooms = tuple(room._replace(id=f"{room.building} {room.id}") for room in rooms)

        def correction(**fields: Any) -> Any:
            return admin(CorrectPlacements, "flood", since=TODAY, **fields)

        def room_list(new_rooms: tuple[Room, ...]) -> OpenTerm:
            return OpenTerm("list", TERM, new_rooms, OPERATOR_ACTOR)

        return [
            Case("request, checked for duplicates", self.section(2 * self.sections)._replace(checks=True)),
            Case("accept a proposal", Answer("held", 1, accept=True)),
            Case("release", Release(transaction_id(0), 1, OPERATOR_ACTOR, "dropped", since=TODAY)),
            Case("reinstate", Reinstate(released, 1, OPERATOR_ACTOR, "undo", released_seq=self.seq)),
            Case("move", correction(changes=moves[:1])),
            Case("refused move", correction(changes=(refused_move,)), is_accepted=False),
            Case("choose the current term", ChangeDirectory("current", CurrentTermChosen(TERM), OPERATOR_ACTOR)),
            Case("holiday", admin(SetTermDates, pauses=(("2027-04-12", "2027-04-12", "Holiday"),))),
            Case("shorter term", admin(SetTermDates, last="2027-05-21")),
            Case("longer term", admin(SetTermDates, last="2027-06-11")),
            Case("add a room", room_list((*rooms, Room("Annex", "classroom", "B0", 20)))),
            Case("rename every room", room_list(renamed_rooms)),
            Case("refused room list", room_list(rooms[-10:]), is_accepted=False),
            Case(
                "rules that name 300 rooms",
                admin(SetTermRules, request_rooms=names[-150:], without_approval=names[-150:]),
            ),
            Case("500 moves for the whole term", admin(Correct, "flood", changes=moves[:500])),
            Case("close a building, 1,200 moves", correction(closes=names[:CLOSED_ROOMS], changes=moves)),
            Case("200 amendments", correction(amendments=amendments[:200])),
            Case("1,400 amendments, refused", correction(amendments=amendments), is_accepted=False),
            Case("close the term", CloseTerm(TERM, OPERATOR_ACTOR, drops_meetings=True)),
        ]


def check_request_types(cases: Sequence[Case]) -> None:
    measured = {type(case.command) for case in cases}
    for request, row in REQUEST_TYPES.items():
        if (row.command or request) not in measured and request.__name__ not in NEVER_DECIDED:
            raise click.ClickException(f"no case measures {request.__name__}; add one to Campus.cases")


def load_campus(sections: int, variant: str, states: Path) -> Campus:
    campus, path = Campus(sections, variant), states / f"{variant}-{sections}-{NEWEST_LEVEL}.pickle"
    if path.exists():
        campus.seq, snapshot = pickle.loads(path.read_bytes())
        campus.machine.restore(snapshot)
        catalog_index(campus.machine.inventory.terms[TERM].catalog)  # as the first request would
    else:
        for command in campus.setup_commands():
            campus.execute(command)
        path.write_bytes(pickle.dumps((campus.seq, campus.machine.to_plain())))
    return campus


def _print_pause(campus: Campus, case: Case) -> None:
    """Run a case in a child process, so that it leaves neither events nor cached results for the next."""
    if child := os.fork():
        if os.waitpid(child, 0)[1]:
            raise SystemExit(2)
        return
    try:
        gc.collect()  # touches most pages, whose copying would otherwise count as part of the pause
        started_s = time.process_time()
        decision = campus.execute(case.command, case.is_accepted)
        pause_ms = (time.process_time() - started_s) * 1_000
        result = decision.answer, [tuple(event) for event in getattr(decision, "events", ())]
        click.echo(json.dumps([case.name, pause_ms, sha256(repr(result).encode()).hexdigest()]))
    except Exception:  # noqa: BLE001 - the child must not return to its parent's loop
        traceback.print_exc()
        os._exit(2)
    os._exit(0)


@click.command(help=__doc__, epilog="\b\n" + "\n".join(f"{name}: {text}" for name, text in VARIANTS.items()))
@against_option
@click.option("--sections", "sizes", type=click.IntRange(3_000, 30_000), multiple=True, default=(3_000, 30_000))
@click.option("--variant", "variants", type=click.Choice(list(VARIANTS)), multiple=True, default=list(VARIANTS))
@click.option("--rounds", default=3, show_default=True)
@click.option(
    "--states",
    type=click.Path(exists=True, resolve_path=True, path_type=Path),
    help="Keep the terms here for later runs.",
)
@click.option("--child", is_flag=True, hidden=True)
def bench(
    against: Path | None, sizes: Sequence[int], variants: Sequence[str], rounds: int, states: Path | None, child: bool
) -> None:
    if child and states:
        gc.disable()  # servers freeze their long-lived objects, so they do not pay for collecting them either
        campus = load_campus(sizes[0], variants[0], states)
        cases = campus.cases()
        check_request_types(cases)
        for case in cases:
            _print_pause(campus, case)
        return
    with TemporaryDirectory(prefix="aulario-bench-") as scratch:
        for sections in sizes:
            _print_table(against, sections, variants, rounds, states or Path(scratch))


def _print_table(against: Path | None, sections: int, variants: Sequence[str], rounds: int, states: Path) -> None:
    pauses: dict[str, dict[tuple[str, str], list[float]]] = defaultdict(lambda: defaultdict(list))
    results = defaultdict(set)
    for variant in variants:
        for checkout in alternating(against, rounds):
            output = checkout.python(
                __file__, "--child", "--variant", variant, "--sections", str(sections), "--states", states
            )
            for name, pause_ms, digest in map(json.loads, output.splitlines()):
                pauses[name][variant, checkout.name].append(pause_ms)
                results[name, variant].add(digest)
    width = 16 if against else 8
    click.echo(f"{sections:,} sections".ljust(32) + "".join(variant.rjust(width) for variant in variants))
    if against:
        click.echo(" " * 32 + "   other    this" * len(variants))
    for name, columns in pauses.items():
        click.echo(f"{name:32}" + "".join(f"{min(column):8.1f}" for column in columns.values()))
    for (name, variant), digests in results.items():
        if len(digests) > 1:
            click.echo(f"the answers or events differ: {name} ({variant})")


if __name__ == "__main__":
    bench()
