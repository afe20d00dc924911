"""Assign ids to a faculty's programs (requirement A21), and keep them in a file so that they survive restarts.

The servers identify a program by its name, but a program's key names its id. An id must therefore never be assigned to
a second name. If the file is lost or may have a copy, numbering continues in a random, almost certainly unused range.

The file is one JSON document (format 1). Rewriting a large document for every new program would make an import
quadratic, so in format 2 the document may be followed by one line `[id, name]` for each later program. A faculty merges
these lines into the document when it starts.
"""

import json
import os
import secrets
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

from es.atomic_files import create_directory, replace_file
from es.durable_files import attach_path_to_errors
from es.errors import EsError
from es.file_descriptors import open_with_spare_descriptor
from es.name_validation import ID_MAX, TEXT_CHARS_MAX
from nodes.config.cluster import Programs
from nodes.config.text_encoding import decode_text
from nodes.process.logs import logger
from projections.rooms.domain.limits import Quotas
from projections.rooms.domain.name_matching import SimilarNameIndex

FILE_NAME = "programs.json"

PROGRAMS_MAX: Final = Quotas().programs_ever_max // 2
"""Names that one faculty can ever register: its share of the servers' quota. Further ones get LIMIT_REACHED.

Only the servers know which terms are open, so they enforce the much lower limit on programs in open terms.
"""

FORMAT: Final = 2

FORMAT_1_PROGRAMS_MAX: Final = 1_000
"""Registries up to this size stay in format 1, which older releases can read."""


class ProgramRegistry:
    """Map program names to ids. An id is never reassigned."""

    __slots__ = ("_configured_names", "_ids", "_next_id", "_unsaved_names", "_used_ids")

    def __init__(self, ids: Mapping[str, int] | None = None, next_id: int = 1) -> None:
        self._ids = dict(ids or {})
        self._used_ids = set(self._ids.values())
        self._next_id = next_id
        self._configured_names = SimilarNameIndex()
        self._unsaved_names: list[str] = []

    def __len__(self) -> int:
        return len(self._ids)

    def id_of(self, name: str) -> int | None:
        """Return the program's id, or None if the name is not registered."""
        return self._ids.get(name)

    def find_similar_name(self, name: str) -> str | None:
        """Return a configured name that may be another spelling of `name`, or None.

        The primary checks the names that have been used. The other names here may be typos that it refused.
        """
        return next(iter(self._configured_names.similar_names(name)), None)

    def register(self, name: str) -> int:
        """Assign the next free id to a new name, and return it."""
        assert name not in self._ids, "the program is already registered"
        while self._next_id in self._used_ids or self._next_id > ID_MAX:
            # Older releases may have chosen a random range just below ID_MAX. Continue after the original range.
            self._next_id = self._next_id + 1 if self._next_id < ID_MAX else PROGRAMS_MAX + 1
        self._ids[name] = program_id = self._next_id
        self._next_id += 1
        self._used_ids.add(program_id)
        self._unsaved_names.append(name)
        return program_id

    def continue_in_random_range(self) -> None:
        """Assign further ids from a random range, so that they differ from those that a copy assigns."""
        self._next_id = random_first_id()

    def add_configured(self, configured_programs: Programs) -> None:
        """Add the configured programs, without changing ids that are already assigned.

        A name whose configured id is missing or already assigned gets the next free one.
        """
        assigned_ids = set(self._ids.values())
        self._used_ids |= {key for key in configured_programs if isinstance(key, int)}
        for key, name in configured_programs.items():
            self._configured_names.add(name)
            if name in self._ids:
                continue
            if isinstance(key, str) or key in assigned_ids:
                self.register(name)
            else:
                self._ids[name] = key

    @property
    def can_append(self) -> bool:
        """Whether the saved file is in format 2, so that new programs can be appended to it."""
        return len(self._ids) - len(self._unsaved_names) > FORMAT_1_PROGRAMS_MAX

    def take_unsaved_text(self) -> str | None:
        """Return the text to save, or None if nothing was registered since the last call.

        The text is the lines to append if `can_append` was true, and otherwise the whole file.
        """
        appends, new_names, self._unsaved_names = self.can_append, self._unsaved_names, []
        if not new_names:
            return None
        # The lines are ASCII, so that an interrupted write cannot leave half a character.
        return "".join(f"{json.dumps([self._ids[name], name])}\n" for name in new_names) if appends else self.to_json()

    def to_json(self) -> str:
        version = {"format": FORMAT} if len(self._ids) > FORMAT_1_PROGRAMS_MAX else {}
        fields = {**version, "next_id": self._next_id, "programs": self._ids}
        return json.dumps(fields, ensure_ascii=False, indent=1) + "\n"

    @classmethod
    def from_json(cls, text: str) -> ProgramRegistry:
        """Parse a registry file. Raise ValueError, TypeError or KeyError if it is invalid."""
        fields, end = json.JSONDecoder().raw_decode(text, len(text) - len(text.lstrip()))
        ids, next_id = fields["programs"], fields["next_id"]
        version = fields.get("format", 1)
        appended_text = text[end:].lstrip()
        if version not in (1, FORMAT):
            raise ValueError(f"unknown format {version!r}")
        if version == 1 and appended_text:
            raise ValueError("unexpected text after the JSON document")
        # An unterminated last line is an interrupted write. The request that caused it was never sent.
        for program_id, name in map(json.loads, appended_text.split("\n")[:-1]):
            ids[name] = program_id
        if not _are_valid_ids(ids) or type(next_id) is not int:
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
        return ProgramRegistry.from_json(decode_text(path.read_bytes()))
    except FileNotFoundError:
        next_id = random_first_id()
        logger().warning("program registry not found; using a new id range", path=str(path), next_id=next_id)
        return ProgramRegistry(next_id=next_id)
    except (ValueError, TypeError, KeyError) as error:
        raise RegistryDamaged(
            f"{path} is not a valid program registry ({error}); move it away, and programs that are not in the "
            "configuration will get new ids"
        ) from None


def save(directory: Path, content: str) -> None:
    """Replace the registry file atomically and durably. Raises OSError, which names the file."""
    with attach_path_to_errors(directory / FILE_NAME):
        create_directory(directory, 0o700)
    with replace_file(directory / FILE_NAME, single_writer=True) as file:
        file.write(content.encode())


def save_changes(directory: Path, programs: ProgramRegistry) -> None:
    """Durably save the programs that were registered since the last call. Raises OSError, which names the file."""
    path, appends = directory / FILE_NAME, programs.can_append
    content = programs.take_unsaved_text()
    if content is None:
        return
    if not (appends and path.exists()):
        save(directory, programs.to_json() if appends else content)
        return
    with attach_path_to_errors(path), open(path, "a", encoding="utf-8", opener=open_with_spare_descriptor) as file:
        file.write(content)
        file.flush()
        os.fsync(file.fileno())


def _are_valid_ids(ids: Any) -> bool:
    return (
        type(ids) is dict
        and all(type(number) is int and 0 <= number <= ID_MAX for number in ids.values())
        and all(0 < len(name) <= TEXT_CHARS_MAX for name in ids)
        and len(set(ids.values())) == len(ids)
    )


def random_first_id() -> int:
    """Choose where a registry continues if other ids may have been assigned elsewhere.

    The lowest ids are never chosen, because a faculty's original registry starts there.
    """
    return secrets.choice(range(PROGRAMS_MAX + 1, ID_MAX - PROGRAMS_MAX))
