"""`aulario program list`: what each program asked for in a term, and what it has."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from typing import Any, Final

import click

from ops.log.longest import from_longest_log, log_options
from ops.rooms.default_term import default_term, require_term, term_option
from ops.terminal.options import ClusterOptions
from ops.terminal.output import CSV, JSON, TABLE, XLSX, output_option, print_rows
from projections.rooms.campus import Campus
from projections.rooms.catalog import LAB
from projections.rooms.chronicle import DENIED, RESULTS, Chronicle
from projections.rooms.names import KnownNames

_Program = tuple[int, int]
"""The numbers of a faculty and of its program."""

COLUMNS: Final = (
    "faculty", "program", "requests", "denied", "asked_classrooms", "asked_labs", "classrooms", "labs", "alike"
)  # fmt: skip


@click.group()
def program() -> None:
    """Show what programs asked for.

    \b
    Examples:
      aulario program list --term 2026-1
    """


@program.command("list")
@log_options
@term_option
@output_option(TABLE, JSON, CSV, XLSX)
def list_programs(
    cluster: ClusterOptions, term: str | None, output: str
) -> None:
    """Show every program: how often it asked in a term, how often it was denied, how many rooms it asked for in all
    requests together, and how many it has. "alike" names programs of the same faculty that may be the same one, spelled
    differently.

    It is read from a log, as `aulario allocations` does.

    \b
    Examples:
      aulario program list --dir cluster
      aulario program list --term 2026-1 -o xlsx > programs.xlsx
    """

    def programs(past: Chronicle) -> Sequence[Mapping[str, Any]]:
        if term is not None:
            require_term(term, past.terms)
        return _rows(past, default_term(cluster, past.terms) if term is None else term)

    rows = from_longest_log(cluster, Chronicle(), programs)
    if output != JSON:
        rows = [{**row, "alike": ", ".join(row["alike"]) or None} for row in rows]
    print_rows(rows, COLUMNS, output)


def _rows(past: Chronicle, term: str) -> Sequence[Mapping[str, Any]]:
    counts: defaultdict[_Program, Counter[str]] = defaultdict(Counter)
    wishes = {number: wish for number, wish in enumerate(past.wishes.values) if wish.term == term}
    denied = RESULTS.index(DENIED)
    for row, number in enumerate(past.wish):
        if (wish := wishes.get(number)) is not None:
            asked = Counter(requests=1, denied=int(past.result[row] == denied),
                            asked_classrooms=wish.classrooms, asked_labs=wish.labs)  # fmt: skip
            counts[_program_of(past, row)].update(asked)
    if term in past.terms:
        labs = {room.id for room in past.terms[term].catalog.single if room.kind == LAB}
        for room, tenants in Campus(past).tenants(term).items():
            for program in {_program_of(past, past.row_of(one.request)) for one in tenants if not one.waits}:
                counts[program]["labs" if room in labs else "classrooms"] += 1
    names: defaultdict[int, KnownNames] = defaultdict(KnownNames)
    for (faculty_id, _), name in past.programs.items():
        names[faculty_id].add(name)
    return [
        {
            "faculty": past.faculties[key[0]], "program": name,
            **{column: counts[key][column] for column in COLUMNS[2:-1]}, "alike": names[key[0]].alike(name),
        }
        for key, name in sorted(past.programs.items())
    ]  # fmt: skip


def _program_of(past: Chronicle, row: int | None) -> _Program:
    assert row is not None, "a room is given by a request"
    return past.asker_of(row)[:2]
