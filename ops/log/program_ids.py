"""Rebuild the faculties' program ids from a log, for a faculty whose machine was lost."""

from pathlib import Path
from typing import TypeAlias

from nodes.rooms.faculty import program_registry
from ops.log.reader import open_log_readonly
from ops.log.subprocess_reader import call_in_child_process
from projections.rooms.decisions.request_resolution import ASSIGNED_IDS

ProgramIds: TypeAlias = dict[str, int]
"""The ids of one faculty's programs, by name."""


def read_program_ids(data: Path) -> dict[int, ProgramIds]:
    """Return the ids of the programs in the log in `data`, by faculty."""

    def read_ids_from_log() -> dict[int, ProgramIds]:
        registered_names: dict[tuple[int, int], str] = {}
        aliases: dict[tuple[int, int], int] = {}
        with open_log_readonly(data) as log:
            for batch in log.batches(1):
                for entry in batch.entries:
                    if entry.type == "ProgramRegistered":
                        faculty_id, program_id, name, *_ = entry.body
                        registered_names.setdefault((faculty_id, program_id), name)
                    elif entry.type == "ProgramAliased":
                        faculty_id, alias, program_id = entry.body
                        if program_id in ASSIGNED_IDS and alias not in ASSIGNED_IDS:
                            aliases.setdefault((faculty_id, program_id), alias)
        ids: dict[int, ProgramIds] = {}
        for (faculty_id, program_id), name in registered_names.items():
            # A program's key names the id that its faculty chose, not the one that the primary assigned.
            ids.setdefault(faculty_id, {}).setdefault(name, aliases.get((faculty_id, program_id), program_id))
        return ids

    return call_in_child_process(data, read_ids_from_log)


def create_program_registry(faculty_data: Path, ids: ProgramIds) -> None:
    """Create a faculty's program registry with these ids.

    Further programs get ids from a random range, because an earlier copy of the faculty may have used the next ones.
    """
    registry = program_registry.ProgramRegistry(ids, program_registry.random_first_id())
    program_registry.save(faculty_data, registry.to_json())
