"""`aulario up --rooms`: import the initial rooms of a new cluster."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

import click

from nodes.config.cluster import ClusterConfig
from ops.commands.rooms.options.import_files import print_diagnostics, read_room_file
from ops.config.catalog_file import configured_catalog
from ops.config.command_lines import pasteable_command, pasteable_option
from ops.errors import REFUSED, OperationError
from ops.lists.rooms import RoomImport
from ops.text.formatting import format_count
from projections.rooms.domain.catalog import LAB


def read_initial_rooms(
    file: Path, read_options: dict[str, Any], faculties: Mapping[int, str], *, quiet: bool
) -> RoomImport:
    """Read a room file and print a summary unless `quiet`. Raise OperationError if the file has errors.

    `read_options` holds the values of `room_list_options`.
    """
    room_import = read_room_file(file, faculties=faculties, **read_options)
    if not quiet:
        single_rooms = [room for room in room_import.rooms if not room.parts]
        labs = sum(room.kind == LAB for room in single_rooms)
        buildings = format_count(len({room.building for room in single_rooms}), "building")
        kinds = f"{format_count(len(single_rooms) - labs, 'classroom')} and {format_count(labs, 'lab')}"
        click.echo(f"{file}: {kinds} in {buildings}")
        if room_import.catalog is None:
            print_diagnostics((), room_import.problems)
        elif room_import.notes:
            click.echo(
                f"`aulario room check` shows {format_count(len(room_import.notes), 'note')} on how the file was read"
            )
    if room_import.catalog is None:
        raise OperationError(
            f"{file}: {format_count(len(room_import.problems), 'problem')}; the cluster was not started", REFUSED
        )
    return room_import


def require_same_rooms(config: ClusterConfig, room_import: RoomImport, file: Path, directory: Path) -> None:
    """Raise OperationError if the cluster was created with other rooms, which only `aulario term open` replaces."""
    initial_catalog = configured_catalog(config)
    if room_import.catalog is not None and room_import.catalog.catalog_id != initial_catalog.catalog_id:
        cluster_flags = pasteable_option("--dir", directory)
        start_command = pasteable_command("up", (), cluster_flags)
        open_command = pasteable_command("term open", [config.term], pasteable_option("--rooms", file), cluster_flags)
        raise OperationError(
            f"the cluster in {directory} was created with other rooms: start it with `{start_command}`, "
            f"then load these with `{open_command}`",
            REFUSED,
        )
