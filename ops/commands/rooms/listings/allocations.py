"""`aulario allocations` and `aulario term list`: the allocations and terms in a log."""

from pathlib import Path
from typing import Any

import click

from ops.commands.log.options import at_option, log_options
from ops.commands.log.queries import listed_history, print_note_if_renamed
from ops.commands.rooms.listings.allocation_output import format_time_cell, print_allocations, print_records
from ops.commands.rooms.options.allocation_filter import add_filter_options
from ops.commands.rooms.options.default_term import default_term
from ops.commands.rooms.options.known_faculty import require_known_faculty
from ops.commands.rooms.options.write_back_option import WriteBackOptions, add_write_back_options, print_file_with_rooms
from ops.commands.terminal.exit_codes import OK
from ops.commands.terminal.listing import print_compact_table
from ops.commands.terminal.options import FILE_THERE
from ops.commands.terminal.output import output_option
from ops.config.cluster_options import ClusterOptions
from ops.errors import REFUSED
from ops.log.log_point import LogPoint
from ops.services.listings import AllocationFilter, viewed_day
from ops.services.terms.term_dates import calendar_json_fields, describe_term_break, find_term_calendar
from ops.text.output_formats import CSV, JSON, TABLE, XLSX
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.queries.allocations import AllocationHistory, TermSummary
lazy from ops.commands.rooms.listings.grid_rows import print_grid_rows

TERM_COLUMNS = ("term", "state", "opened", "closed", "allocations", "classrooms", "labs")
DATE_FIELDS = ("first", "last", "pauses")
TERM_FIELDS = (
    "term", "state", "opened", "closed", "closed_by", "allocations", "classrooms", "labs", "classrooms_total",
    "labs_total",
)  # fmt: skip


@click.command()
@log_options
@at_option
@add_filter_options
@add_write_back_options
@click.option("--grid", type=FILE_THERE, metavar="FILE", help="Print the exams or make-up classes of this grid.")
@output_option(TABLE, JSON, CSV, XLSX)
def allocations(
    cluster: ClusterOptions,
    at: LogPoint | None,
    selected: AllocationFilter,
    into: WriteBackOptions,
    grid: Path | None,
    output: str,
) -> None:
    """Show every confirmed allocation: which program has which rooms.

    DATA_DIR is a server's data directory, a copy of one, or a backup. Without it, the cluster's longest log on this
    machine is read, whether or not its server is running. The log and the last event read are reported on stderr.

    A running term is described from today on (with --at, from that day on): a section that was moved has only its new
    room. --whole-term adds the rooms of past meetings. The allocations of a closed term have ended; --all shows them.

    With --all and --room, show the room's history: one row for each period in which a program had it. "confirmed" and
    its event are then the start of that period, which may be a move.

    With --into, print a copy of a file that was imported with `aulario import`, with the columns "Aulario room" and
    "Aulario note" added. --term defaults to the current term, and --faculty is that of rows that name none.

    With --grid, print the list that an exam grid or a make-up day gives the term's classes, and exit with status 1 if a
    class matches no row. `aulario import FILE --grid` books it.

    The table shows consecutive rooms as a range. In a terminal it has one row per allocation, with an abbreviated
    transaction id; piped output has every column in full.

    JSON, CSV and XLSX list every room, the faculty and program
    ids, and the event that the receipt names (epoch, seq, hash). Their times are µs since the Unix epoch, except in
    XLSX, where they are dates in the time zone named in the column title. CSV and XLSX end with the enrollment.

    \b
    Some columns and JSON fields appear only if they have a value:
      asked_as       the name in the request, if the program was first registered
                     under another (older versions did not record it)
      hours, weeks   the meeting times, and the weeks of the term they apply to
      group          the section
      corrected      the time of the last correction of the rooms
      moved_from,    in a room's history: where the program came from, and
      moved_to       where it went
      also           the names of cross-listed sections
      dates          the dates of a booking, or each room with its dates if the
                     rooms differ between meetings. If its hours change, `hours`
                     has the latest, and this has every period with its hours
      placements     in JSON, the same as data: room (null: none), times, days
      past           the rooms and dates of a released section's past meetings
      details        texts such as a title; except in JSON, one column
                     "detail:NAME" for each

    \b
    Examples:
      aulario allocations --dir cluster --term 2037-2
      aulario allocations --faculty 3 -o csv
      aulario allocations --program "Ingeniería de Sistemas" --at 2026-08-03
      aulario allocations cluster/server-a --room B01-L01 --all
      aulario allocations --into fall.xlsx > fall-rooms.xlsx
    """
    if grid is not None:
        if any(into._replace(encoding=None)) or any(selected._replace(term=None)):
            raise click.UsageError("--grid cannot be combined with --into or with filters other than --term")
        history = listed_history(cluster, at)
        term = selected.term or default_term(cluster, history)
        is_complete = print_grid_rows(grid, history, term, into.encoding, output)
        raise click.exceptions.Exit(OK if is_complete else REFUSED)
    into.check(selected, output)
    history = listed_history(cluster, at)
    require_known_faculty(selected.faculty_id, cluster, history)
    selected.check(history)
    print_note_if_renamed(history, selected.room, selected.term)
    if into.path is None:
        print_allocations(history, selected, output, selected.first_day_to_show(history, at))
    else:
        print_file_with_rooms(into, history, selected, cluster, at)


@click.command("list")
@log_options
@output_option(TABLE, JSON, CSV, XLSX)
def list_terms(cluster: ClusterOptions, output: str) -> None:
    """Show every term, open or closed, with its number of allocations and of allocated classrooms and labs.

    The table counts a shared room once; the other formats count it once per allocation. If any term has dates, its
    first day, last day and breaks are appended. For a closed term, the numbers are those at its closing.
    The log is chosen as for `aulario allocations`.

    \b
    Examples:
      aulario term list --dir cluster
      aulario term list cluster/server-a -o json
    """
    history = listed_history(cluster)
    allocations = AllocationHistory(history, viewed_day(history))
    terms = [
        (_term_row(name, summary, allocations.rooms_in_use(name)) if output == TABLE else _term_fields(name, summary))
        | _date_fields(find_term_calendar(history, name, {}), output)
        for name, summary in allocations.term_summaries().items()
    ]
    dates = DATE_FIELDS if any("first" in term for term in terms) else ()
    if output == TABLE:
        columns = (*TERM_COLUMNS, *dates)
        print_compact_table(terms, columns, keep=columns, optional=("closed", "opened", "pauses"))
    else:
        print_records(terms, (*TERM_FIELDS, *dates), output)


def _date_fields(calendar: TermCalendar | None, output: str) -> dict[str, Any]:
    if calendar is None:
        return {}
    fields = calendar_json_fields(calendar)
    if output == TABLE:
        fields["pauses"] = len(calendar.breaks)
    elif output != JSON:
        fields["pauses"] = "; ".join(map(describe_term_break, calendar.breaks))
    return fields


def _term_fields(term_name: str, summary: TermSummary) -> dict[str, Any]:
    state = "open" if summary.closed is None else "closed"
    values = (
        term_name,
        state,
        summary.opened,
        summary.closed,
        summary.closed_by,
        summary.allocations,
        summary.classrooms,
        summary.labs,
        *summary.totals,
    )
    return dict(zip(TERM_FIELDS, values, strict=True))


def _term_row(term_name: str, summary: TermSummary, in_use: tuple[int, int]) -> dict[str, Any]:
    classrooms, labs = summary.totals
    return {
        **_term_fields(term_name, summary),
        "opened": format_time_cell(summary.opened),
        "closed": format_time_cell(summary.closed),
        "classrooms": f"{in_use[0]} of {classrooms}",
        "labs": f"{in_use[1]} of {labs}",
    }
