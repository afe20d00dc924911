"""Load the configured room catalog that new terms start with (requirement A1), and build the state machine from it."""

from __future__ import annotations

import csv
from collections.abc import Iterable, Mapping
from io import StringIO
from pathlib import Path
from typing import TYPE_CHECKING

from nodes.config.cluster import ClusterConfig, ConfigError
from projections.rooms.domain.catalog import Catalog, Room, default_catalog

if TYPE_CHECKING:
    from projections.rooms.machine import RoomsMachine


def rooms_of(config: ClusterConfig) -> RoomsMachine:
    """Return an empty state machine with the configured catalog, proposal timeout and terms. Raises ConfigError."""
    from projections.rooms.machine import RoomsMachine

    return RoomsMachine(
        configured_catalog(config),
        hold_ms=config.timing.ack_timeout_ms,
        terms=None if config.terms is None else frozenset(config.terms),
    )


def configured_catalog(config: ClusterConfig) -> Catalog:
    """Return the catalog that the cluster's new terms start with. Raises ConfigError."""
    return load_catalog(config.catalog, {faculty.id: faculty.name for faculty in config.faculties})


def load_catalog(path: Path | None, faculties: Mapping[int, str] | None = None) -> Catalog:
    """Load a catalog from a room file (docs/lists.md), or return the default catalog if `path` is None.

    `faculties` maps ids to names, for rooms that the file reserves for a faculty. Raises ConfigError listing every
    problem.
    """
    if path is None:
        return default_catalog()
    # Imported lazily: the importer would double the import time of most commands.
    from nodes.imports.files.diagnostics import InvalidImportFile
    from nodes.imports.rooms import read_rooms

    try:
        rooms = read_rooms(path.read_bytes(), faculties=faculties)
    except OSError as error:
        raise ConfigError("catalog", f"{path}: {error}") from error
    except InvalidImportFile as invalid:
        undecoded = "" if invalid.guessed_at is None else f"; {path}:{invalid.guessed_at}: not UTF-8"
        raise ConfigError("catalog", f"{path}: {invalid}{undecoded}") from None
    if rooms.catalog is None:
        raise ConfigError("catalog", f"{path}: {'; '.join(map(str, rooms.problems))}")
    return rooms.catalog


def catalog_text(rooms: Iterable[Room]) -> str:
    """Return the rooms as CSV, with column titles that `load_catalog` recognizes."""
    text, rows = StringIO(), [("id", "kind", "building", "seats", "labels", "kept_for")]
    rows += [
        (
            room.id,
            room.kind,
            room.building,
            str(room.seats or ""),
            ", ".join(room.labels),
            "; ".join(map(str, room.kept_for)),
        )
        for room in rooms
    ]
    is_any_kept = any(row[-1] for row in rows[1:])
    csv.writer(text, lineterminator="\n").writerows(row if is_any_kept else row[:-1] for row in rows)
    return text.getvalue()
