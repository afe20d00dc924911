"""Read and write the checkpoint files in the data directory of a server or the witness.

    checkpoints       the server's own history, append-only: the first of each epoch and one per SPACING_EVENTS events
    heads/NODE        the newest checkpoint of each incarnation of NODE, which is this server or a peer

An incarnation is the random id of a data directory. Each file is a sequence of records: a 2-byte big-endian length,
then an encoded checkpoint (es.log.signed_checkpoint). The files are flushed only at shutdown, so after a power failure
they may be outdated or end in a partial record. That is no evidence of tampering; only the copies on other nodes
provide such evidence.
"""

import os
from collections.abc import Iterable
from pathlib import Path
from typing import Final, NamedTuple

from es.errors import RemoteProtocolError
from es.file_descriptors import open_with_spare_descriptor
from es.limits import CHECKPOINT_BYTES_MAX
from es.log.signed_checkpoint import SignedCheckpoint, decode, encode

HISTORY_FILE: Final = "checkpoints"
HEADS_DIRECTORY: Final = "heads"
HISTORY_BYTES_MAX: Final = 64 << 20
"""The maximum size read from a history file: about 300,000 records, enough for 300 million events."""
HEADS_BYTES_MAX: Final = 64 << 10
_LENGTH_BYTES: Final = 2
RECORD_BYTES_MAX: Final = _LENGTH_BYTES + CHECKPOINT_BYTES_MAX


class CheckpointFileContents(NamedTuple):
    """The checkpoints in a file. `torn_offset` is the offset at which invalid data starts, or None if there is none."""

    signed: tuple[SignedCheckpoint, ...]
    torn_offset: int | None


def history_path(data: Path) -> Path:
    """Return the path of the file to which a server appends its own checkpoints."""
    return data / HISTORY_FILE


def newest_checkpoints_path(data: Path, node: str) -> Path:
    """Return the path of the file with the newest checkpoints of `node` in the data directory `data`."""
    return data / HEADS_DIRECTORY / node


def encode_record(signed_checkpoint: SignedCheckpoint) -> bytes:
    """Encode a checkpoint as a length-prefixed record."""
    encoded_bytes = encode(signed_checkpoint)
    return len(encoded_bytes).to_bytes(_LENGTH_BYTES, "big") + encoded_bytes


def read(path: Path, bytes_max: int) -> CheckpointFileContents | None:
    """Read records up to the first invalid one, without checking signatures.

    Return None if the file does not exist. Raises OSError.
    """
    try:
        with open(path, "rb", opener=open_with_spare_descriptor) as file:
            content = file.read(bytes_max)
    except FileNotFoundError:
        return None
    checkpoints: list[SignedCheckpoint] = []
    offset = 0
    while offset < len(content):
        start = offset + _LENGTH_BYTES
        end = start + int.from_bytes(content[offset:start], "big")
        if not start < end <= min(len(content), start + CHECKPOINT_BYTES_MAX):
            return CheckpointFileContents(tuple(checkpoints), offset)
        try:
            checkpoints.append(decode(content[start:end]))
        except RemoteProtocolError:
            return CheckpointFileContents(tuple(checkpoints), offset)
        offset = end
    return CheckpointFileContents(tuple(checkpoints), None)


def create(path: Path) -> None:
    """Create an empty file durably, so that its later absence shows that it was deleted. Raises OSError."""
    append(path, b"", durable=True)
    directory = open_with_spare_descriptor(path.parent, os.O_RDONLY | os.O_DIRECTORY)
    try:
        os.fsync(directory)
    finally:
        os.close(directory)


def append(path: Path, records: bytes, *, durable: bool) -> None:
    """Append records to a file, creating it if necessary. Raises OSError, in which case nothing is appended."""
    fd = open_with_spare_descriptor(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT | os.O_CLOEXEC, 0o600)
    try:
        length = os.fstat(fd).st_size
        try:
            _write(fd, records)
        except OSError:
            os.ftruncate(fd, length)  # a partial record would hide all records appended later
            raise
        if durable:
            os.fsync(fd)
    finally:
        os.close(fd)


def replace(path: Path, checkpoints: Iterable[SignedCheckpoint], *, durable: bool) -> None:
    """Replace a file atomically, even if the process is killed meanwhile. Raises OSError."""
    path.parent.mkdir(mode=0o700, exist_ok=True)
    partial = path.with_name(f".{path.name}.new")  # node names never start with a dot
    fd = open_with_spare_descriptor(partial, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_CLOEXEC, 0o600)
    try:
        _write(fd, b"".join(map(encode_record, checkpoints)))
        if durable:
            os.fsync(fd)
    finally:
        os.close(fd)
    partial.replace(path)


def truncate_file(path: Path, length: int) -> None:
    """Truncate a checkpoint file to its valid part. Records appended after invalid data would never be read."""
    os.truncate(path, length)


def _write(fd: int, content: bytes) -> None:
    while content:
        content = content[os.write(fd, content) :]
