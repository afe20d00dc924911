"""`aulario allocations --into`: print a copy of an import file with each row's room."""

import sys
from collections.abc import Callable, Sequence
from datetime import date
from functools import update_wrapper
from pathlib import Path
from typing import Any, Final, NamedTuple

import click

from ops.commands.rooms.options.default_term import default_term, find_config_for_log
from ops.commands.terminal.encoding_option import encoding_option
from ops.commands.terminal.options import columns_option, duration_option, sheet_option, week_numbers_option
from ops.config.cluster_options import ClusterOptions
from ops.log.log_point import LogPoint
from ops.services.listings import AllocationFilter, require_term, viewed_day
from ops.text.formatting import format_count, printable_text
from ops.text.output_formats import TABLE
from ops.text.translations import get_translations
from projections.rooms.history.store import RequestHistory
lazy from ops.commands.rooms.options.import_files import print_warnings, refuse_file
lazy from ops.lists.files.diagnostics import InvalidImportFile
lazy from ops.lists.files.tables import read_content
lazy from ops.lists.times.week_numbering import WeekNumbering
lazy from ops.services.imports.list_reader import ReadOptions
lazy from ops.services.imports.row_matching import TermRequests
lazy from ops.services.imports.write_back import copy_file_with_rooms

_CONVERSIONS: Final = {
    "xlsx": "the copy is an XLSX file with only the values of the visible sheets; to keep formats and formulas, save "
    "the original as XLSX",
    "utf-8": "the copy is encoded in UTF-8, because the file's encoding cannot hold the added text",
}

type _WeekNumbers = WeekNumbering
"""A NamedTuple evaluates its annotations, which would run the lazy import. It does not look inside an alias."""


class WriteBackOptions(NamedTuple):
    """The file of `--into`, and the options for reading it."""

    path: Path | None
    columns: str | None
    sheets: Sequence[str]
    first_day: date | None
    duration: int | None
    week_numbers: _WeekNumbers | None = None
    encoding: str | None = None

    def check(self, allocation_filter: AllocationFilter, output: str) -> None:
        """Raise click.UsageError if the options contradict each other."""
        if self.path is None:
            if any(self):
                raise click.UsageError(
                    "--encoding, --columns, --sheet, --all-sheets, --from, --duration and --week-numbers need --into"
                )
        elif (
            allocation_filter.program
            or allocation_filter.room
            or allocation_filter.search
            or allocation_filter.include_ended
            or output != TABLE
        ):
            raise click.UsageError("--into cannot be combined with --program, --room, --search, --all or -o")


def add_write_back_options[Command: Callable[..., Any]](command: Command) -> Command:
    """Add `--into` and the options for reading its file, passed together as the parameter `into`."""

    def call_with_write_back_options(*arguments: Any, **options: Any) -> Any:
        write_back_options = WriteBackOptions._make(map(options.pop, WriteBackOptions._fields))
        return command(*arguments, into=write_back_options, **options)

    file = click.option(
        "--into",
        "path",
        type=click.Path(exists=True, dir_okay=False, path_type=Path),
        metavar="FILE",
        help="Print a copy of this import file with each row's room.",
    )
    first_day = click.option(
        "--from",
        "first_day",
        type=click.DateTime(["%Y-%m-%d"]),
        metavar="DATE",
        callback=lambda _context, _option, moment: moment and moment.date(),
        help="With --into: the first day of a term without dates.",
    )
    wrapper: Any = update_wrapper(call_with_write_back_options, command)
    wrapper = first_day(duration_option(week_numbers_option(wrapper)))
    return file(encoding_option(columns_option(sheet_option(wrapper))))  # type: ignore[no-any-return]


def print_file_with_rooms(
    into: WriteBackOptions,
    history: RequestHistory,
    allocation_filter: AllocationFilter,
    cluster: ClusterOptions,
    at: LogPoint | None,
) -> None:
    """Write the copy to stdout, and a summary to stderr. Raise OperationError."""
    assert into.path is not None
    term = allocation_filter.term or default_term(cluster, history)
    config = find_config_for_log(cluster, history)
    require_term(term, history.terms)
    faculties = {**history.faculties, **(config.faculty_names() if config else {})}
    options = ReadOptions(
        allocation_filter.faculty_id,
        into.columns,
        into.sheets,
        into.first_day,
        duration=into.duration,
        week_numbers=into.week_numbers,
    )
    requests = TermRequests(history, term, viewed_day(history, at), whole_term=allocation_filter.whole_term)
    try:
        with into.path.open("rb") as file:
            data = read_content(file)
        result = copy_file_with_rooms(
            data, requests, faculties, options, get_translations("en"), encoding=into.encoding
        )
    except InvalidImportFile as error:
        refuse_file(into.path, error)
    if sys.stdout.isatty() and result.copy.data.startswith(b"PK\x03\x04"):
        raise click.UsageError("cannot write a spreadsheet to a terminal; redirect it to a file: > rooms.xlsx")
    print_warnings(result.notes)
    if result.copy.converted_to is not None:
        click.echo(f"warning  {_CONVERSIONS[result.copy.converted_to]}", err=True)
    click.echo(result.copy.data, nl=False)
    summary = f"{format_count(result.rows_with_room, 'row')} with a room, {result.rows_without_room} without"
    click.echo(f"{into.path}, term {printable_text(term)}: {summary}", err=True)
