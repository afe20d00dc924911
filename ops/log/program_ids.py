"""Rebuild the faculties' program ids from a log, for a faculty whose machine was lost."""

from __future__ import annotations

from pathlib import Path
from typing import TypeAlias

from nodes.rooms.faculty import program_registry
from ops.log.reader import opened
from ops.log.subprocess_reader import from_child

ProgramIds: TypeAlias = dict[str, int]
"""The ids of one faculty's programs, by name."""


def read_program_ids(data: Path) -> dict[int, ProgramIds]:
    """Return the ids of the programs in the log in `data`, by faculty."""

    def read() -> dict[int, ProgramIds]:
        registered_names: dict[tuple[int, int], str] = {}
        with opened(data) as log:
            for batch in log.batches(1):
                for entry in batch.entries:
                    if entry.type == "ProgramRegistered":
                        faculty_id, program_id, name = entry.body[:3]
                        registered_names.setdefault((faculty_id, program_id), name)
        ids: dict[int, ProgramIds] = {}
        for (faculty_id, program_id), name in registered_names.items():
            ids.setdefault(faculty_id, {}).setdefault(name, program_id)
        return ids

    return from_child(data, read)


def create_registry(faculty_data: Path, ids: ProgramIds) -> None:
    """Create a faculty's program registry with these ids.

    Further programs get ids from a random range, because an earlier copy of the faculty may have used the next ones.
    """
    registry = program_registry.ProgramRegistry(ids, program_registry.random_first_id())
    program_registry.save(faculty_data, registry.to_json())
