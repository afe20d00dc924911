"""`aulario room week`: show the weekly timetable of a room, building or program."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from functools import update_wrapper
from pathlib import Path
from typing import Any

import click

from ops.log.log_point import LogPoint, at_option
from ops.log.most_recent_log import from_longest_log, log_options
from ops.log.reader import LOG_DIRECTORY, is_standalone_log
from ops.rooms.options.default_term import default_term, require_term, term_option
from ops.rooms.services.exports import COLUMNS, ICS, calendar_file, row_of
from ops.terminal.exit_codes import USAGE, CommandExit
from ops.terminal.options import DATE, NAME, ClusterOptions, Command
from ops.terminal.output import CSV, JSON, TABLE, XLSX, output_option, print_rows
from projections.rooms.domain.name_matching import spelling
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.timetable import Meeting, week_of


def _optional_room(command: Command) -> Command:
    """Add the optional argument ROOM before DATA_DIR. A lone argument that names a log is taken as DATA_DIR."""

    def run(*, room: str | None, data_dir: Path | None, **options: Any) -> Any:
        if room is not None and data_dir is None and is_standalone_log(Path(room)):
            room, data_dir = None, LOG_DIRECTORY.convert(room, None, None)
        return command(room=room, data_dir=data_dir, **options)

    wrapped: Any = update_wrapper(run, command)
    return click.argument("room", type=NAME, required=False)(wrapped)  # type: ignore[no-any-return]


@click.command()
@_optional_room
@log_options
@at_option
@click.option("--building", type=NAME, help="Only the rooms of this building.")
@click.option("--program", type=NAME, help="Only the meetings of this program.")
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
    """Show the weekly timetable of ROOM, a building, a program, or all rooms.

    With -o ics, write the timetable as a calendar file with weekly events. Terms have no dates, so this requires --from
    and --to.

    Like `aulario allocations`, this command reads a log.

    \b
    Examples:
      aulario room week A-101
      aulario room week A-101 /backups/aulario --at 2026-08-03
      aulario room week --building "Bloque A" -o xlsx > week.xlsx
      aulario room week --program "Cálculo I" -o ics --from 2026-08-03 --to 2026-11-28 > calculo.ics
    """
    if output != ICS and (first or last):
        raise click.UsageError("--from and --to require -o ics")
    if output == ICS and (first is None or last is None or first > last):
        raise click.UsageError("a calendar file needs the term's first and last day: --from 2026-08-03 --to 2026-11-28")

    def read(history: RequestHistory) -> tuple[Sequence[Mapping[str, Any]], str]:
        wanted = default_term(cluster, history.terms) if term is None else term
        meetings = _week(history, wanted, room, building, program)
        calendar = "" if first is None or last is None else calendar_file(history, meetings, first.date(), last.date())
        return [row_of(one) for one in meetings], calendar

    rows, calendar = from_longest_log(cluster, RequestHistory(), read, at=at)
    if output == ICS:
        click.echo(calendar.encode(), nl=False)
    elif output == TABLE:
        empty = [column for column in ("group", "weeks") if not any(row[column] for row in rows)]
        shown = [column for column in COLUMNS if column not in empty]
        print_rows(({**row, "day": row["day"] or "all week"} for row in rows), shown, output)
    else:
        print_rows(rows, COLUMNS, output)


def _week(
    history: RequestHistory, term: str, room: str | None, building: str | None, program: str | None
) -> Sequence[Meeting]:
    """Return the meetings that match the filters. Raise CommandExit for an unknown term, room, building or program."""
    require_term(term, history.terms)
    rooms = history.terms[term].catalog.single
    return week_of(
        history, term,
        room=_resolve_name("room", room, [one.id for one in rooms]),
        building=_resolve_name("building", building, [one.building for one in rooms]),
        program=_resolve_name("program", program, history.programs.values()),
    )  # fmt: skip


def _resolve_name(what: str, typed: str | None, names: Iterable[str]) -> str | None:
    """Return the entry of `names` that matches `typed`, ignoring spelling variants. Raise CommandExit if none does."""
    if typed is None or typed in names:
        return typed
    found = next((name for name in names if spelling(name) == spelling(typed)), None)
    if found is None:
        raise CommandExit(f"there is no {what} {typed}", USAGE)
    return found
