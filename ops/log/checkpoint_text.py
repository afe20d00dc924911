"""The text format of saved checkpoints: one JSON object per line, with binary fields in hexadecimal.

`key` is the Ed25519 public key that signed the checkpoint, or null if it was unknown. It does not prove who the signer
is, but a signature that does not match it is forged.
"""

import json
from pathlib import Path
from typing import Any, Final, NamedTuple

from es.errors import RemoteProtocolError
from es.log.signed_checkpoint import Checkpoint, SignedCheckpoint, decode, encode, is_signed_by
from nodes.config.text_encoding import decode_lines, error_line_number
from ops.errors import USAGE, OperationError

FILE_BYTES_MAX: Final = 16 << 20
_FIELDS: Final = (*Checkpoint._fields, "signature")


class SavedCheckpoint(NamedTuple):
    """A checkpoint that a user saved, and the raw public key recorded as its signer."""

    signed: SignedCheckpoint
    key: bytes | None


def is_forged(saved_checkpoint: SavedCheckpoint) -> bool:
    """Return whether the signature fails to match the key saved with the checkpoint."""
    return saved_checkpoint.key is not None and not is_signed_by(saved_checkpoint.signed, [saved_checkpoint.key])


def checkpoint_to_json(signed_checkpoint: SignedCheckpoint, key: bytes | None) -> dict[str, Any]:
    """Return a checkpoint as the JSON object that `aulario log checkpoint` prints."""
    checkpoint = signed_checkpoint.checkpoint
    return {
        **checkpoint._asdict(),
        "hash": checkpoint.hash.hex(),
        "signature": signed_checkpoint.signature.hex(),
        "key": None if key is None else key.hex(),
    }


def read_saved_checkpoints(path: Path) -> list[SavedCheckpoint]:
    """Read the checkpoints in a file, one per line. Raise OperationError with the number of the first invalid line."""
    try:
        with path.open("rb") as file:
            lines = decode_lines(file.read(FILE_BYTES_MAX))
    except OSError as error:
        raise OperationError(f"{path}: {error.strerror}", USAGE) from None
    except UnicodeDecodeError as error:
        raise OperationError(f"{path}: line {error_line_number(error)}: not UTF-8", USAGE) from None
    checkpoints = [
        _parse_checkpoint_line(path, number, line) for number, line in enumerate(lines, start=1) if line.strip()
    ]
    if not checkpoints:
        raise OperationError(f"{path} holds no checkpoint", USAGE)
    return checkpoints


def _parse_checkpoint_line(path: Path, number: int, line: str) -> SavedCheckpoint:
    try:
        json_object = json.loads(line)
        *fields, signature = (json_object[name] for name in _FIELDS)
        checkpoint = Checkpoint(*fields)
        checkpoint = checkpoint._replace(hash=bytes.fromhex(checkpoint.hash))
        signed_checkpoint = decode(encode(SignedCheckpoint(checkpoint, bytes.fromhex(signature))))
        key = json_object.get("key")
        return SavedCheckpoint(signed_checkpoint, None if key is None else bytes.fromhex(key))
    except ValueError, TypeError, KeyError, AttributeError, OverflowError, RecursionError, RemoteProtocolError:
        raise OperationError(f"{path}: line {number}: not a checkpoint from `aulario log checkpoint`", USAGE) from None
