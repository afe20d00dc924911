"""`aulario room week`: the meetings in rooms, by day and time."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from pathlib import Path
from typing import Any, Final

import click

from ops.log.log_point import LogPoint, at_option
from ops.log.longest import from_longest_log, log_options
from ops.log.reader import LOG_DIRECTORY, is_standalone_log
from ops.rooms.calendar_file import calendar_file
from ops.rooms.default_term import default_term, require_term, term_option
from ops.terminal.exits import USAGE, Stopped
from ops.terminal.options import DATE, NAME, ClusterOptions
from ops.terminal.output import CSV, JSON, TABLE, XLSX, output_option, print_rows
from projections.rooms.chronicle import Chronicle
from projections.rooms.hours import DAYS, clock
from projections.rooms.names import spelling
from projections.rooms.week import Meeting, week_of
from projections.rooms.weeks import week_texts

ICS: Final = "ics"
COLUMNS: Final = ("day", "start", "end", "room", "building", "program", "group", "seats", "faculty", "weeks")


@click.command()
@click.argument("room", type=NAME, required=False)
@log_options
@at_option
@click.option("--building", type=NAME, help="The rooms of this building.")
@click.option("--program", type=NAME, help="The rooms of this program.")
@term_option
@click.option("--from", "first", type=DATE, metavar="DATE", help="With -o ics: the term's first day, 2026-08-03.")
@click.option("--to", "last", type=DATE, metavar="DATE", help="With -o ics: its last day.")
@output_option(TABLE, JSON, CSV, XLSX, ICS)
def week(
    room: str | None,
    at: LogPoint | None,
    building: str | None,
    program: str | None,
    term: str | None,
    first: datetime | None,
    last: datetime | None,
    cluster: ClusterOptions,
    output: str,
) -> None:
    """Show the week of ROOM, of a building or of a program, or else of all rooms: who has which room on which day, from
    when to when.

    A calendar file (-o ics) has the same as weekly events. Terms have no dates, so it needs the first and the last day.

    It is read from a log, as `aulario allocations` does.

    \b
    Examples:
      aulario room week A-101
      aulario room week A-101 /backups/aulario --at 2026-08-03
      aulario room week --building "Bloque A" -o xlsx > week.xlsx
      aulario room week --program "Cálculo I" -o ics --from 2026-08-03 --to 2026-11-28 > calculo.ics
    """
    if output != ICS and (first or last):
        raise click.UsageError("--from and --to are for calendar files: -o ics")
    if output == ICS and (first is None or last is None or first > last):
        raise click.UsageError("a calendar file needs the term's first and last day: --from 2026-08-03 --to 2026-11-28")
    if room is not None and cluster.data_dir is None and is_standalone_log(Path(room)):  # DATA_DIR without ROOM
        room, cluster = None, cluster._replace(data_dir=LOG_DIRECTORY.convert(room, None, None))

    def read(past: Chronicle) -> tuple[Sequence[Mapping[str, Any]], str]:
        wanted = default_term(cluster, past.terms) if term is None else term
        meetings = _week(past, wanted, room, building, program)
        calendar = "" if first is None or last is None else calendar_file(past, meetings, first.date(), last.date())
        return [row_of(one) for one in meetings], calendar

    rows, calendar = from_longest_log(cluster, Chronicle(), read, at=at)
    if output == ICS:
        click.echo(calendar.encode(), nl=False)
    elif output == TABLE:
        empty = [column for column in ("group", "weeks") if not any(row[column] for row in rows)]
        shown = [column for column in COLUMNS if column not in empty]
        print_rows(({**row, "day": row["day"] or "all week"} for row in rows), shown, output)
    else:
        print_rows(rows, COLUMNS, output)


def _week(
    past: Chronicle, term: str, room: str | None, building: str | None, program: str | None
) -> Sequence[Meeting]:
    """The meetings of what was typed. Raises Stopped for a name that the term does not have."""
    require_term(term, past.terms)
    rooms = past.terms[term].catalog.single
    return week_of(
        past, term,
        room=_meant("room", room, [one.id for one in rooms]),
        building=_meant("building", building, [one.building for one in rooms]),
        program=_meant("program", program, past.programs.values()),
    )  # fmt: skip


def _meant(what: str, typed: str | None, names: Iterable[str]) -> str | None:
    """The name of `names` that is spelled like the typed one. Raises Stopped if there is none."""
    if typed is None or typed in names:
        return typed
    found = next((name for name in names if spelling(name) == spelling(typed)), None)
    if found is None:
        raise Stopped(f"there is no {what} {typed}", USAGE)
    return found


def row_of(meeting: Meeting) -> Mapping[str, Any]:
    """The values of COLUMNS for a meeting."""
    is_all_week = meeting.day is None
    return {
        "day": None if meeting.day is None else DAYS[meeting.day],
        "start": None if is_all_week else clock(meeting.start),
        "end": None if is_all_week else clock(meeting.end),
        "room": meeting.room.id, "building": meeting.room.building,
        "program": meeting.program, "group": meeting.group or None, "seats": meeting.seats or None,
        "faculty": meeting.faculty, "weeks": ", ".join(week_texts(meeting.weeks)) or None,
    }  # fmt: skip
