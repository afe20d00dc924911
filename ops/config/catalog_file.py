"""Load the configured room catalog that new terms start with (requirement A1), and build the state machine from it."""

import csv
from collections.abc import Iterable, Mapping, Sequence
from functools import lru_cache
from io import StringIO
from pathlib import Path
from typing import Final

from nodes.config.cluster import ClusterConfig, ConfigError
from nodes.rooms.configured_machine import create_machine
from projections.rooms.domain.catalog import Catalog, Room, default_catalog
lazy from ops.lists.files.diagnostics import InvalidImportFile
lazy from ops.lists.files.tables import stored_file_encoding
lazy from ops.lists.rooms import RoomImport, read_rooms
lazy from ops.lists.tables.columns import FACULTY, KEPT_FOR, Column
lazy from projections.rooms.machine import RoomsMachine

_OPTIONAL_COLUMNS: Final = ("kept_for", "departments")


def create_configured_machine(config: ClusterConfig) -> RoomsMachine:
    """Return an empty state machine with the configured catalog. Raises ConfigError."""
    return create_machine(config, configured_catalog(config))


def configured_catalog(config: ClusterConfig) -> Catalog:
    """Return the catalog that the cluster's new terms start with. Raises ConfigError."""
    return load_catalog(config.catalog, _reserving_faculties(config))


def describe_reserved_rooms_column(config: ClusterConfig) -> str | None:
    """Describe the column of the configured catalog that reserves rooms for faculties, or return None if none does.

    Early releases ignored that column, so an upgrade can change an unchanged file's meaning. Raises ConfigError.
    """
    if config.catalog is None:
        return None
    catalog, columns = _read_catalog(config.catalog, _reserving_faculties(config))
    reserved_count = sum(bool(room.kept_for) for room in catalog.single_rooms)
    if not reserved_count:
        return None
    title = next(column.title for field in (KEPT_FOR, FACULTY) for column in columns if column.field == field)
    return (
        f"note: the column {title!r} of {config.catalog} reserves {reserved_count} of {catalog.total} rooms for "
        f"{', '.join(catalog.owning_faculties(catalog.kept))}; to ignore it in new terms, set "
        "catalog_reserves_rooms = false"
    )


def cell_format_note(config: ClusterConfig) -> str | None:
    """Describe how the configured catalog differs from what a spreadsheet displays, or return None if it does not.

    Raises ConfigError.
    """
    if config.catalog is None or config.catalog.suffix.lower() not in (".xlsx", ".ods"):
        return None
    stored_ids = set(configured_catalog(config).ids)
    data = config.catalog.read_bytes()
    displayed_list = read_rooms(data, encoding=stored_file_encoding(data))
    differences = [str(problem) for problem in displayed_list.problems] or [
        f"no room is named {room.id}, as displayed" for room in displayed_list.rooms if room.id not in stored_ids
    ]
    if not differences:
        return None
    return (
        f"note: {config.catalog} is read without number formats or error checks "
        f"({differences[0]}); run `aulario room check` on it, and store room names as text"
    )


def catalog_encoding_note(config: ClusterConfig) -> str | None:
    """Return a note if the configured catalog is not Unicode, since its names may then be garbled."""
    if config.catalog is None or stored_file_encoding(config.catalog.read_bytes()) is None:
        return None
    return f"note: {config.catalog} is not UTF-8, and is read as Windows-1252; save it as XLSX or CSV UTF-8"


def _reserving_faculties(config: ClusterConfig) -> Mapping[int, str]:
    return {faculty.id: faculty.name for faculty in config.faculties if config.catalog_reserves_rooms}


def load_catalog(path: Path | None, faculties: Mapping[int, str] | None = None) -> Catalog:
    """Load a catalog from a room file (docs/use/lists.md), or return the default catalog if `path` is None.

    `faculties` maps ids to names, for rooms that the file reserves for a faculty. Raises ConfigError listing every
    problem.
    """
    return default_catalog() if path is None else _read_catalog(path, faculties)[0]


def _read_catalog(path: Path, faculties: Mapping[int, str] | None) -> tuple[Catalog, Sequence[Column]]:
    try:
        rooms = _parse_catalog(path.read_bytes(), None if faculties is None else frozendict(faculties))
    except OSError as error:
        raise ConfigError("catalog", f"{path}: {error}") from error
    except InvalidImportFile as invalid:
        raise ConfigError("catalog", f"{path}: {invalid}") from None
    if rooms.catalog is None:
        raise ConfigError("catalog", f"{path}: {'; '.join(map(str, rooms.problems))}")
    return rooms.catalog, rooms.columns


@lru_cache(maxsize=2)  # every preview starts from an empty state machine with this catalog
def _parse_catalog(data: bytes, faculties: frozendict[int, str] | None) -> RoomImport:
    # An upgrade must not rename the rooms of an unchanged file, and `format_catalog_csv` does not escape names.
    return read_rooms(data, encoding=stored_file_encoding(data), faculties=faculties, verbatim=True)


def format_catalog_csv(rooms: Iterable[Room]) -> str:
    """Return the rooms as CSV, with column titles that `load_catalog` recognizes."""
    text = StringIO()
    rows = [("id", "kind", "building", "seats", "labels", "kept_for", "departments")]
    rows += [
        (
            room.id,
            room.kind,
            room.building,
            str(room.seats or ""),
            ", ".join(room.labels),
            "; ".join(map(str, room.kept_for)),
            ", ".join(room.departments),
        )
        for room in rooms
    ]
    columns = [column for column in zip(*rows, strict=True) if column[0] not in _OPTIONAL_COLUMNS or any(column[1:])]
    csv.writer(text, lineterminator="\n").writerows(zip(*columns, strict=True))
    return text.getvalue()
