"""Censors' notes, stored one per line in `notes/NAME.jsonl` in the chat's directory."""

import json
import os
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, Final

from es.atomic_files import create_directory
from es.durable_files import flush_directory

SHOWN_MAX: Final = 100


def save_censor_note(directory: Path, censor: str, message: Mapping[str, Any], note: str) -> Path:
    """Append a censor's note about a message to the censor's notes file, and return its path.

    Only the file's owner can read it. Raises OSError.
    """
    path = _notes_file_path(directory, censor)
    create_directory(path.parent, 0o700)
    message_fields = {name: message[name] for name in ("group", "number", "author", "text")}
    time = datetime.now(UTC).isoformat(timespec="seconds")
    line = json.dumps({"time": time, **message_fields, "note": note}, ensure_ascii=False)
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o600)
    try:
        os.write(descriptor, f"{line}\n".encode())
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
    flush_directory(path.parent)
    return path


def read_censor_notes(directory: Path, censor: str, group: str) -> Sequence[Mapping[str, Any]]:
    """Return a censor's most recent notes (at most SHOWN_MAX) about a group, in the format of `save_censor_note`.

    Raises OSError.
    """
    path = _notes_file_path(directory, censor)
    if not path.exists():
        return []
    with path.open(encoding="utf-8") as lines:
        return [note for note in map(json.loads, lines) if note["group"] == group][-SHOWN_MAX:]


def _notes_file_path(directory: Path, censor: str) -> Path:
    return directory / "notes" / f"{censor}.jsonl"
