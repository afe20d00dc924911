"""`aulario room check`: validate a room file and show how it is interpreted."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import click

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
from ops.config.cluster_options import ClusterOptions
from ops.errors import REFUSED
from ops.text.output_formats import JSON, TABLE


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

    Rooms may be reserved for the cluster's faculties or, if there is no cluster, for those of a new one.

    Exit status 0 if a term can be opened with these rooms; otherwise 1, and each problem is listed with its line.

    \b
    Examples:
      aulario room check rooms.xlsx
      aulario room check rooms.csv --column "Size=seats" --value "Use:Workshop=lab"
      aulario room check rooms.xlsx --sheet "Building A" --sheet "Building B"
    """
    faculties = load_faculty_names(cluster.directory, cluster.config_file)
    room_import = read_room_file(file, faculties, cluster=cluster, **read_options)
    if output == JSON:
        print_json(
            {
                "rooms": [room._asdict() | {"kept_for": list(map(str, room.kept_for))} for room in room_import.rooms],
                "columns": [column._asdict() for column in room_import.columns],
                "notes": diagnostics_to_json(room_import.notes),
                "problems": diagnostics_to_json(room_import.problems),
            }
        )
    else:
        print_room_file_summary(file, room_import)
    raise click.exceptions.Exit(OK if room_import.catalog is not None else REFUSED)
