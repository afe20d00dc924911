"""`aulario import`: request rooms for every row of a file."""

import sys
from pathlib import Path
from typing import Any
lazy from decimal import Decimal

import click

from nodes.process.preloading import import_and_freeze
from ops.commands.rooms.imports.file_options import FileOptions
from ops.commands.rooms.options.answer_options import answer_options
from ops.commands.terminal.confirmation import yes_option
from ops.commands.terminal.encoding_option import encoding_option
from ops.commands.terminal.options import (
    DATE,
    FILE_THERE,
    NAME,
    cluster_options,
    columns_option,
    duration_option,
    sheet_option,
    week_numbers_option,
)
from ops.commands.terminal.output import output_option
from ops.config.cluster_options import ClusterOptions
from ops.text.output_formats import JSON, TABLE
lazy from ops.commands.rooms.imports.request_file import import_request_file
lazy from ops.services.imports.release_limit import parse_release_limit


def _parse_release_limit(_context: click.Context, _option: click.Parameter, text: str | None) -> Decimal | None:
    if text is None:
        return None
    try:
        return parse_release_limit(text)
    except ValueError as error:
        raise click.BadParameter(str(error)) from None


@click.command("import")
@click.argument("file", type=FILE_THERE)
@cluster_options
@click.option("--faculty", "faculty_id", type=int, metavar="ID", help="The faculty, if the file names none.")
@click.option("--term", type=NAME, help="The term (default: the current one).")
@click.option("--from", "first", type=DATE, metavar="DATE", help="The term's first day, if it has none.")
@click.option("--whole-term", is_flag=True, help="Include the days that are over. An ended term needs this.")
@encoding_option
@columns_option
@click.option("--keep-columns", is_flag=True, help="Use these --columns for later lists too.")
@answer_options(for_rooms=False)
@click.option("--forget-answers", is_flag=True, help="Drop the list's kept meanings, columns and week numbers.")
@click.option("--show-all", is_flag=True, help="List values and unclear rows in full.")
@sheet_option
@duration_option
@week_numbers_option
@click.option("--again", is_flag=True, help="Resubmit rows that got no rooms before.")
@click.option("--apart", is_flag=True, help="Allow a different room for each row of a section.")
@click.option("--cross-listed", is_flag=True, help="Give sections that are taught together one room.")
@click.option(
    "--replace/--add",
    "replaces",
    default=None,
    help="Let rows win over changes made by hand, or add changed rows as new.",
)
@click.option("--release-missing", is_flag=True, help="The list is complete: release the sections that have left it.")
@click.option(
    "--release-limit",
    callback=_parse_release_limit,
    metavar="PERCENT",
    help="Send nothing if at least 5 sections would be released, and more than this share of the list's (default: 5%).",
)
@click.option("--force", is_flag=True, help="Import a new version that is unlike its list, within the release limit.")
@click.option("--list", "list_name", type=NAME, metavar="NAME", help="Keep this list apart from the faculty's others.")
@click.option(
    "--keep-rooms/--no-keep-rooms",
    default=None,
    help="Give sections the rooms that the file names (default: yes for a new list, else as before).",
)
@click.option("--spread", is_flag=True, help="Give new rows for one date as many classrooms as they need.")
@click.option("--grid", "is_grid", is_flag=True, help="FILE is an exam grid or a make-up day for the term's classes.")
@click.option("--leave-out", "left_out", multiple=True, metavar="TEXT", help="With --grid: skip matching classes.")
@click.option("--include", "included", multiple=True, metavar="TEXT", help="With --grid: book matching classes.")
@click.option("--in-order", is_flag=True, help="Assign rooms row by row, without a plan.")
@click.option("--ignore-order", is_flag=True, help="Give earlier rows no priority, if more then fit.")
@click.option("--move", is_flag=True, help="Move existing allocations for sections that lack a room or seats.")
@click.option("--add-faculties", is_flag=True, help="Create the faculties that the cluster lacks.")
@click.option(
    "--add-faculty",
    "confirmed_faculties",
    type=NAME,
    multiple=True,
    metavar="NAME",
    help="Like --add-faculties, and create NAME even if it looks like a typo.",
)
@click.option("--dry-run", "is_dry_run", is_flag=True, help="Show the preview without changing anything.")
@yes_option
@output_option(TABLE, JSON)
def import_file(
    file: Path, cluster: ClusterOptions, faculty_id: int | None, term: str | None, output: str, **options: Any
) -> None:
    """Request rooms for every row of FILE, a CSV file or spreadsheet.

    The command previews the results and asks for confirmation. An unchanged row is never booked twice. If the
    rows have hours, each section gets one room for all its hours. If such a row has changed since it was sent, only its
    changed values are applied. This can move the section to another room. With --release-missing, a booking may be
    released before it is replaced, and another request can then take its room. Bookings and corrections made by hand
    normally stay, but --replace lets a changed row override them. --move leaves the rooms that people
    chose. Sections that have left the list are reported. Dates in the file, such as those of exams, need a term with
    dates or --from.

    A file that is unlike its list, such as a cut-off export or another term's, is refused with --yes. Without it, the
    command asks which list the file is. Give each further list of a faculty a name, with --list.

    The rooms of sections with hours are planned together. Every section that would get a room in file order gets one,
    and the plan adds as many others as it can. --move needs an operator's key; the preview shows every move.

    A value can mean nothing, skip (the row), lab, weeks:1,3,5 or text:OTHER. The value * stands for all others.
    --column and --value are kept for later lists with the same faculties and mostly the same titles.

    With --grid, the term's classes get exams or make-up classes in a list of their own. --leave-out and --include look
    for whole words in names, details and faculties, accept * and ?, and are kept for the next time.

    --add-faculties adds the file's unknown faculties to the cluster. They have no process or key of their own, so
    adding them and booking for them need an operator's key.

    Exit status 0 if every row has its rooms and 1 if not; 3 if a row got no answer; 130 after Ctrl-C. After 3 or 130,
    run the same command again. With --dry-run, the status is the one that the import would have.

    \b
    Examples:
      aulario import requests.xlsx --term 2038-1
      aulario import courses.csv --faculty 1 --yes
      aulario import courses.csv --faculty 1 --dry-run -o json
      aulario import courses.csv --column "Size=seats" --value "Type:Workshop=lab"
      aulario import courses.csv --faculty 1 --release-missing --move
      aulario import courses.csv --faculty 1 --list classes --release-missing --yes
      aulario import finals.csv --grid --leave-out lab --leave-out "L0*"
    """
    # The importer is large, so garbage collection would slow down its lazy import.
    if (module := "ops.commands.rooms.imports.request_file") not in sys.modules:
        import_and_freeze(module)
    import_request_file(file, cluster, term, faculty_id, FileOptions(**options), output)
