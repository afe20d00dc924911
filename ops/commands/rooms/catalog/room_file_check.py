"""`aulario room check`: validate a room file and show how it is interpreted."""

from pathlib import Path
from typing import Any

import click

from es.errors import LogError
from nodes.config.cluster import ConfigError
from ops.commands.log.command_log import local_log
from ops.commands.rooms.options.import_files import (
    diagnostics_to_json,
    load_faculty_names,
    print_room_file_summary,
    read_room_file,
    room_list_options,
)
from ops.commands.terminal.exit_codes import OK
from ops.commands.terminal.options import FILE_THERE, cluster_options
from ops.commands.terminal.output import output_option, print_json
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions
from ops.errors import REFUSED, OperationError
from ops.services.terms.name_conflicts import room_name_warnings
from ops.text.formatting import printable_text
from ops.text.output_formats import JSON, TABLE
from ops.text.translations import get_translations


@click.command()
@click.argument("file", type=FILE_THERE)
@room_list_options
@click.option("--forget-answers", is_flag=True, help="Ignore the kept meanings and columns.")
@cluster_options
@output_option(TABLE, JSON)
def check(
    file: Path,
    cluster: ClusterOptions,
    output: str,
    **read_options: Any,
) -> None:
    """Validate the rooms in FILE, a CSV file or spreadsheet, and show how they are interpreted. Nothing is changed.

    Rooms may be reserved for the cluster's faculties or, if there is no cluster, for those of a new one. With a log
    on this machine, the command also warns of rooms that have two names in overlapping terms.

    Exit status 0 if a term can be opened with these rooms; otherwise 1, and each problem is listed with its line.

    \b
    Examples:
      aulario room check rooms.xlsx
      aulario room check rooms.csv --column "Size=seats" --value "Use:Workshop=lab"
      aulario room check rooms.xlsx --sheet "Building A" --sheet "Building B"
    """
    faculties = load_faculty_names(cluster.directory, cluster.config_file)
    room_import = read_room_file(file, faculties, cluster=cluster, **read_options)
    warnings = _read_name_warnings(cluster)
    if output == JSON:
        print_json(
            {
                "rooms": [room._asdict() | {"kept_for": list(map(str, room.kept_for))} for room in room_import.rooms],
                "columns": [column._asdict() for column in room_import.columns],
                "notes": diagnostics_to_json(room_import.notes),
                "problems": diagnostics_to_json(room_import.problems),
                "warnings": warnings,
            }
        )
    else:
        print_room_file_summary(file, room_import)
        for warning in warnings:
            echo(printable_text(f"warning: {warning}"), err=True)
    raise click.exceptions.Exit(OK if room_import.catalog is not None else REFUSED)


def _read_name_warnings(cluster: ClusterOptions) -> list[str]:
    try:
        history = local_log(cluster).kept() or local_log(cluster).stored()
    except OperationError, ConfigError, LogError, PermissionError:  # this machine may have no cluster, or no log
        return []
    return room_name_warnings(history, get_translations("en"), for_command=True)
