"""Assign ids to a faculty's programs (requirement A21), and keep them in a small file so that they survive restarts.

The servers identify a program by its id and keep the name from its first request. An id must therefore never be
assigned to a second name. If the file is lost, numbering continues in a random, almost certainly unused range.
"""

from __future__ import annotations

import json
import os
import secrets
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

from es.durable_files import flush_directory, naming
from es.errors import EsError
from es.file_descriptors import open_file
from nodes.config.cluster import Programs
from nodes.config.text_encoding import decoded
from nodes.process.logs import logger
from projections.rooms.domain.limits import ID_MAX, TEXT_CHARS_MAX
from projections.rooms.domain.name_matching import are_alike

FILE_NAME = "programs.json"

PROGRAMS_MAX: Final = 1_000
"""Programs that one faculty can register. Further ones always get UNAVAILABLE with code LIMIT_REACHED."""


class ProgramRegistry:
    """Map program names to ids. An id is never reassigned."""

    __slots__ = ("_has_new", "_ids", "_next_id", "_taken")

    def __init__(self, ids: Mapping[str, int] | None = None, next_id: int = 1) -> None:
        self._ids = dict(ids or {})
        self._taken = set(self._ids.values())
        self._next_id = next_id
        self._has_new = False

    def __len__(self) -> int:
        return len(self._ids)

    def id_of(self, name: str) -> int | None:
        """Return the program's id, or None if the name is not registered."""
        return self._ids.get(name)

    def alike(self, name: str) -> str | None:
        """Return a registered name that may be another spelling of `name`, or None."""
        return next((known for known in self._ids if are_alike(known, name)), None)

    def register(self, name: str) -> int:
        """Assign the next free id to a new name, and return it."""
        assert name not in self._ids, "the program is already registered"
        while self._next_id in self._taken:
            self._next_id += 1
        self._ids[name] = program_id = self._next_id
        self._next_id += 1
        self._has_new = True
        return program_id

    def adopt(self, configured: Programs) -> None:
        """Add the configured programs, without changing ids that are already assigned.

        A name whose configured id is missing or already assigned gets the next free one.
        """
        given = set(self._ids.values())
        self._taken |= {key for key in configured if isinstance(key, int)}
        for key, name in configured.items():
            if name in self._ids:
                continue
            if isinstance(key, str) or key in given:
                self.register(name)
            else:
                self._ids[name] = key

    def unsaved(self) -> str | None:
        """Return the registry as JSON for saving, or None if nothing was registered since the last call."""
        has_new, self._has_new = self._has_new, False
        return self.to_json() if has_new else None

    def to_json(self) -> str:
        return json.dumps({"next_id": self._next_id, "programs": self._ids}, ensure_ascii=False, indent=1) + "\n"

    @classmethod
    def from_json(cls, text: str) -> ProgramRegistry:
        """Parse the output of `to_json`. Raise ValueError, TypeError or KeyError for anything else."""
        fields = json.loads(text)
        ids, next_id = fields["programs"], fields["next_id"]
        if not _are_ids(ids) or type(next_id) is not int:
            raise ValueError("expected program names with distinct ids")
        return cls(ids, next_id)


class RegistryDamaged(EsError):
    """The program registry file cannot be parsed (exit status 4). The message names the file."""

    code = "REGISTRY_DAMAGED"


def create(directory: Path) -> None:
    """Create an empty registry file for a new faculty, unless one exists. Raises OSError."""
    if not (directory / FILE_NAME).exists():
        save(directory, ProgramRegistry().to_json())


def load(directory: Path) -> ProgramRegistry:
    """Load the registry from `directory`. Raises RegistryDamaged or OSError.

    If the file is missing, the assigned ids are unknown, so new ones start in a random range.
    """
    path = directory / FILE_NAME
    try:
        return ProgramRegistry.from_json(decoded(path.read_bytes()))
    except FileNotFoundError:
        next_id = _random_first_id()
        logger().warning("program registry not found; using a new id range", path=str(path), next_id=next_id)
        return ProgramRegistry(next_id=next_id)
    except (ValueError, TypeError, KeyError) as error:
        raise RegistryDamaged(
            f"{path} is not a valid program registry ({error}); move it away, and programs that are not in the "
            "configuration will get new ids"
        ) from None


def save(directory: Path, content: str) -> None:
    """Replace the registry file atomically and durably. Raises OSError, which names the file."""
    path, new = directory / FILE_NAME, directory / f"{FILE_NAME}.new"
    with naming(path):
        directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        with open(new, "w", encoding="utf-8", opener=open_file) as file:
            file.write(content)
            file.flush()
            os.fsync(file.fileno())
        new.replace(path)
        flush_directory(directory)


def _are_ids(ids: Any) -> bool:
    return (
        type(ids) is dict
        and all(type(number) is int and 0 <= number <= ID_MAX for number in ids.values())
        and all(0 < len(name) <= TEXT_CHARS_MAX for name in ids)
        and len(set(ids.values())) == len(ids)
    )


def _random_first_id() -> int:
    """Choose where program ids restart after the registry file was lost: at one of two million blocks of ids.

    The first block is never chosen, because a faculty's original registry starts there.
    """
    return PROGRAMS_MAX * secrets.choice(range(1, ID_MAX // PROGRAMS_MAX)) + 1
