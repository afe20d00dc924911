"""Store the witness's membership record (register), which names the primary and the servers in sync.

The file starts with a SHA-256 checksum and is replaced atomically. Each change is written into a spare file, and
the replaced file becomes the next spare, so that a change needs no free disk space.
"""

import os
from contextlib import suppress
from hashlib import sha256
from pathlib import Path

from es.atomic_files import create_directory
from es.codec import HASH_BYTES
from es.durable_files import flush_directory
from es.errors import LogDamaged, LogError, LogWriteFailed
from es.file_descriptors import open_with_spare_descriptor

RECORD_BYTES_MAX = 64 << 10
SPARE_FILE = "register.new"


def load(path: Path) -> bytes | None:
    """Return the stored membership record, or None if there is no file. Raises LogDamaged if the checksum is wrong."""
    try:
        with path.open("rb") as file:
            stored_bytes = file.read(RECORD_BYTES_MAX + 1)
    except FileNotFoundError:
        return None
    checksum, record = stored_bytes[:HASH_BYTES], stored_bytes[HASH_BYTES:]
    if len(stored_bytes) > RECORD_BYTES_MAX or sha256(record).digest() != checksum:
        raise LogDamaged(f"{path} does not match its own checksum; the membership record cannot be trusted")
    return record


def create(path: Path, record: bytes) -> None:
    """Write the witness's first membership record. Raises LogError if the file already exists."""
    if path.exists():
        raise LogError(f"{path} already exists")
    create_directory(path.parent, 0o700)
    save(path, record)


def save(path: Path, record: bytes) -> None:
    """Replace the membership record durably. Raises LogWriteFailed, leaving the previous one valid."""
    spare = path.with_name(SPARE_FILE)
    previous = path.with_suffix(".old")
    try:
        _overwrite(spare, sha256(record).digest() + record)
        previous.unlink(missing_ok=True)  # left by a crash
        with suppress(OSError):  # there is no record yet, or the file system has no hard links
            os.link(path, previous)
        spare.replace(path)
        flush_directory(path.parent)
    except OSError as error:
        raise LogWriteFailed(f"could not write the membership record to {path}: {error.strerror}") from error

    # The previous file may be reused only after the flush. Until then, a power cut could make it the record again.
    with suppress(OSError):
        if previous.exists():
            previous.replace(spare)
        else:
            _overwrite(spare, bytes(HASH_BYTES + len(record)))


def _overwrite(path: Path, content: bytes) -> None:
    """Write a file durably without first truncating it, which would free its disk space."""
    descriptor = open_with_spare_descriptor(path, os.O_WRONLY | os.O_CREAT, 0o600)
    with os.fdopen(descriptor, "wb") as file:
        file.write(content)
        file.truncate()
        os.fsync(file.fileno())
