"""`aulario up --rooms`: import the initial rooms of a new cluster."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any

import click

from nodes.config.cluster import ClusterConfig
from nodes.imports.rooms import RoomImport
from nodes.rooms.catalog_file import configured_catalog
from ops.rooms.options.import_files import print_remarks, rooms_in
from ops.terminal.exit_codes import REFUSED, CommandExit
from ops.terminal.options import pasteable_command, pasteable_option
from ops.terminal.output import count
from projections.rooms.domain.catalog import LAB


def first_rooms(file: Path, reading: dict[str, Any], faculties: Mapping[int, str], *, quiet: bool) -> RoomImport:
    """Read a room file and print a summary unless `quiet`. Raise CommandExit if the file has errors.

    `reading` holds the values of `room_list_options`.
    """
    found = rooms_in(file, faculties=faculties, **reading)
    if not quiet:
        single = [room for room in found.rooms if not room.parts]
        labs = sum(room.kind == LAB for room in single)
        buildings = count(len({room.building for room in single}), "building")
        kinds = f"{count(len(single) - labs, 'classroom')} and {count(labs, 'lab')}"
        click.echo(f"{file}: {kinds} in {buildings}")
        if found.catalog is None:
            print_remarks((), found.problems)
        elif found.notes:
            click.echo(f"`aulario room check` shows {count(len(found.notes), 'note')} on how the file was read")
    if found.catalog is None:
        raise CommandExit(f"{file}: {count(len(found.problems), 'problem')}; the cluster was not started", REFUSED)
    return found


def refuse_others(config: ClusterConfig, found: RoomImport, file: Path, directory: Path) -> None:
    """Raise CommandExit if the cluster was created with different rooms, which only `aulario term open` can replace."""
    began = configured_catalog(config)
    if found.catalog is not None and found.catalog.catalog_id != began.catalog_id:
        where = pasteable_option("--dir", directory)
        start = pasteable_command("up", (), where)
        give = pasteable_command("term open", [config.term], pasteable_option("--rooms", file), where)
        raise CommandExit(
            f"the cluster in {directory} was created with other rooms: start it with `{start}`, then load these with "
            f"`{give}`",
            REFUSED,
        )
