"""`aulario room check`: validate a room file and show how it is interpreted."""

from __future__ import annotations

from pathlib import Path

import click

from ops.rooms.options.import_files import faculties_of, print_rooms, remarks_fields, room_list_options, rooms_in
from ops.terminal.exit_codes import OK, REFUSED
from ops.terminal.options import FILE_THERE, ClusterOptions, cluster_options
from ops.terminal.output import JSON, TABLE, output_option, print_json


@click.command()
@click.argument("file", type=FILE_THERE)
@room_list_options
@cluster_options
@output_option(TABLE, JSON)
def check(
    file: Path,
    columns: str | None,
    sheets: tuple[str, ...],
    kinds: tuple[tuple[str, str], ...],
    cluster: ClusterOptions,
    output: str,
) -> None:
    """Validate the rooms in FILE, a CSV file or spreadsheet, and show how they are interpreted. Nothing is changed.

    Rooms may be reserved for the cluster's faculties or, if there is no cluster, for those of a new one.

    Exit status 0 if a term can be opened with these rooms; otherwise 1, and each problem is listed with its line.

    \b
    Examples:
      aulario room check rooms.xlsx
      aulario room check rooms.csv --columns room,type,seats,-,accessible --kind "Workshop=lab"
      aulario room check rooms.xlsx --sheet "Building A" --sheet "Building B"
    """
    found = rooms_in(file, columns, kinds, sheets, faculties_of(cluster.directory, cluster.config_file))
    if output == JSON:
        print_json({
            "rooms": [one._asdict() | {"kept_for": list(map(str, one.kept_for))} for one in found.rooms],
            "columns": [column._asdict() for column in found.columns],
            "notes": remarks_fields(found.notes),
            "problems": remarks_fields(found.problems),
        })  # fmt: skip
    else:
        print_rooms(file, found)
    raise click.exceptions.Exit(OK if found.catalog is not None else REFUSED)
