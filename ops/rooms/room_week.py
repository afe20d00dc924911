"""`aulario room week`: show the weekly timetable of a room, building or program."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import datetime
from functools import update_wrapper
from pathlib import Path
from typing import Any

import click

from ops.log.log_point import LogPoint, at_option
from ops.log.most_recent_log import from_longest_log, log_options
from ops.log.reader import LOG_DIRECTORY, is_standalone_log
from ops.rooms.options.default_term import default_term, require_term, term_option
from ops.rooms.services.calendar_sections import TermSections, find_subject, select_sections
from ops.rooms.services.export_rows import COLUMNS, ICS
from ops.rooms.services.placement_fields import used_columns
from ops.rooms.services.timetable import (
    APPENDED_COLUMNS,
    TimetableFilters,
    UnknownName,
    break_notes,
    closure_notes,
    resolve_filters,
    timetable_row,
    unplaced_notes,
)
from ops.terminal.exit_codes import USAGE, CommandExit
from ops.terminal.listing import print_listing
from ops.terminal.options import DATE, NAME, ClusterOptions, Command
from ops.terminal.output import CSV, JSON, TABLE, XLSX, output_option, print_rows, printable
from ops.terminal.time_zone import warn_if_zone_is_unknown
from ops.terminal.wrapping import echo
from ops.text.translations import texts_of
from projections.rooms.domain.term_calendar import InvalidDates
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
@click.option("--from", "first", type=DATE, metavar="DATE", help="With -o ics: weekly events from this day on.")
@click.option("--to", "last", type=DATE, metavar="DATE", help="With -o ics: weekly events until this day.")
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

    With -o ics, write a calendar file with one event for each meeting date. With --from and --to it has weekly events
    instead; a term without dates requires them as its first and last day.

    Like `aulario allocations`, this command reads a log.

    \b
    Examples:
      aulario room week A-101
      aulario room week A-101 /backups/aulario --at 2026-08-03
      aulario room week --building "Bloque A" -o xlsx > week.xlsx
      aulario room week A-101 -o ics > A-101.ics
      aulario room week --program "Cálculo I" -o ics --from 2026-08-03 --to 2026-11-28 > calculo.ics
    """
    if output != ICS and (first or last):
        raise click.UsageError("--from and --to require -o ics")
    if output == ICS:
        click.echo(_calendar(cluster, at, term, first, last, room=room, building=building, program=program), nl=False)
        return

    def read(history: RequestHistory) -> tuple[Sequence[Mapping[str, Any]], Sequence[str]]:
        term_name = default_term(cluster, history.terms) if term is None else term
        meetings, notes = _week(history, term_name, room, building, program)
        return [timetable_row(history, meeting, texts_of("en")) for meeting in meetings], notes

    rows, notes = from_longest_log(cluster, RequestHistory(), read, at=at)
    _print_week(rows, notes, output)


def _print_week(rows: Sequence[Mapping[str, Any]], notes: Sequence[str], output: str) -> None:
    """Print the meetings, followed by the notes, which go to stderr if the output is for a program."""
    columns = [*COLUMNS, *used_columns(rows, APPENDED_COLUMNS)]
    if output == TABLE:
        empty = [column for column in ("group", "weeks") if not any(row[column] for row in rows)]
        shown = [column for column in columns if column not in empty]
        rows = [{**row, "day": row["day"] or "all week"} for row in rows]
        kept_columns = "day", "start", "end", "room", "program", "group", "dates"
        print_listing(rows, shown, keep=kept_columns, optional=("seats", "faculty", "building", "also"))
    else:
        print_rows(rows, columns, output)
    for note in notes:
        echo(printable(note), err=output != TABLE)


def _calendar(
    cluster: ClusterOptions, at: LogPoint | None, term: str | None, first: datetime | None, last: datetime | None,
    **filters: str | None,
) -> bytes:  # fmt: skip
    """Return the calendar file for a room, building or program: weekly if `first` and `last` are given."""
    from ops.rooms.services.calendar_files import dated_calendar, weekly_calendar

    if (first is None) != (last is None) or (first and last and first > last):
        raise click.UsageError("give both days, the earlier one first: --from 2026-08-03 --to 2026-11-28")

    def read(history: RequestHistory) -> TermSections:
        term_name = default_term(cluster, history.terms) if term is None else term
        require_term(term_name, history.terms)
        names = {}
        for kind, name in filters.items():
            names[kind] = name and find_subject(history, kind, name, [term_name])
            if name and not names[kind]:
                raise CommandExit(f"there is no {kind} {name}", USAGE)
        return select_sections(history, term_name, **names)

    sections = from_longest_log(cluster, RequestHistory(), read, at=at)
    if first and last:
        try:
            return weekly_calendar(sections, first.date(), last.date())
        except InvalidDates as error:
            raise click.UsageError(str(error)) from None
    if sections.calendar is None:
        raise click.UsageError(
            "the term has no dates: set them with `aulario term dates`, or give --from 2026-08-03 --to 2026-11-28"
        )
    warn_if_zone_is_unknown()
    return dated_calendar([sections])


def _week(
    history: RequestHistory, term: str, room: str | None, building: str | None, program: str | None
) -> tuple[Sequence[Meeting], Sequence[str]]:
    """Return the meetings that match the filters, and notes on breaks, closures and meetings without a room.

    Raise CommandExit for an unknown term, room, building or program.
    """
    require_term(term, history.terms)
    rooms, say = history.terms[term].catalog.single, texts_of("en")
    try:
        room, building, program = resolve_filters(history, term, rooms, TimetableFilters(room, building, program))
    except UnknownName as error:
        raise CommandExit(str(error), USAGE) from None
    meetings = week_of(history, term, room=room, building=building, program=program)
    breaks = break_notes(history.terms[term].calendar_at(history.seq), say)
    if program is not None:
        return meetings, breaks + unplaced_notes(history, term, program, say)
    shown = {
        candidate.id for candidate in rooms if room in (None, candidate.id) and building in (None, candidate.building)
    }
    return meetings, breaks + closure_notes(history, term, shown, say)
