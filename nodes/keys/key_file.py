"""Read and write key files, which are TOML files of strings. nodes.keys.public_keys describes their contents."""

import os
import re
import tomllib
from base64 import b85decode
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from shlex import quote
from stat import S_IMODE, S_ISDIR, S_ISREG
from typing import Final

from es.atomic_files import create_directory, replace_file
from es.durable_files import flush_directory
from es.errors import EsError
from es.file_descriptors import open_with_spare_descriptor
from nodes.config.text_encoding import decode_text

FILE_BYTES_MAX: Final = 4 << 10
ED25519_BYTES: Final = 32
"""Length of an Ed25519 seed or public key."""

_Z85_KEY: Final = re.compile(rb"[0-9A-Za-z.:+=^!/*?&<>()\[\]{}@%$#-]{40}")
_OTHERS: Final = 0o077

_B85_OF_Z85: Final = bytes.maketrans(
    b"0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.-:+=^!/*?&<>()[]{}@%$#",
    b"0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz!#$%&()*+-;<=>?@^_`{|}~",
)
"""Translation from the Z85 alphabet to Python's base85. It avoids importing all of zmq just for its decoder."""


class KeysError(EsError):
    """A key is missing, malformed, assigned to another principal, or readable by other users.

    The message is one sentence and never contains a secret.
    """

    code = "KEYS"


class KeysDamaged(KeysError):
    """A key file does not contain valid keys."""


def malformed_key_error(path: Path, reason: str) -> KeysDamaged:
    """Return the exception for an invalid key file."""
    return KeysDamaged(f"{path} is not a valid key file: {reason}")


def check_private_permissions(path: Path, status: os.stat_result) -> None:
    """Raise KeysError unless the file or directory belongs to this user and is inaccessible to others.

    Root may use files that belong to any user.
    """
    if status.st_uid != os.geteuid() != 0:
        raise KeysError(f"{path} belongs to another user, who can read the secret")
    if S_IMODE(status.st_mode) & _OTHERS:
        recursive = "-R " if S_ISDIR(status.st_mode) else ""  # its files have usually changed with it
        raise KeysError(
            f"{path} is accessible to other users; run `chmod {recursive}go= {quote(str(path))}`, "
            "and rotate the key if they may have read it"
        )


def read(path: Path) -> tuple[os.stat_result, bytes]:
    """Return the status and contents of a key file. Raises KeysError or FileNotFoundError.

    Only regular files are accepted, because reading a pipe or a device could block forever.
    """
    try:
        descriptor = open_with_spare_descriptor(path, os.O_RDONLY | os.O_NONBLOCK)
        with os.fdopen(descriptor, "rb") as file:
            status = os.fstat(descriptor)
            if not S_ISREG(status.st_mode):
                raise malformed_key_error(path, "it is not a regular file")
            data = file.read(FILE_BYTES_MAX + 1)
    except FileNotFoundError:
        raise
    except OSError as error:
        raise KeysError(f"{path}: {error.strerror or error}") from None
    if len(data) > FILE_BYTES_MAX:
        raise malformed_key_error(path, f"it is longer than {FILE_BYTES_MAX} bytes")
    return status, data


def parse_fields(path: Path, data: bytes) -> Mapping[str, str]:
    """Parse a key file into its fields. Raises KeysError, whose message never quotes the file."""
    try:
        fields = tomllib.loads(decode_text(data))
    except ValueError, RecursionError:  # their messages may quote secrets from the file
        raise malformed_key_error(path, "it is not TOML") from None
    if not all(isinstance(value, str) for value in fields.values()):
        raise malformed_key_error(path, "every value must be a string")
    return fields


def decode_z85(text: bytes) -> bytes:
    """Decode Z85 text. Raises ValueError."""
    return b85decode(text.translate(_B85_OF_Z85))


def parse_z85_key(path: Path, fields: Mapping[str, str], name: str) -> bytes:
    """Validate the CURVE key in field `name` and return its 40 Z85 characters. Raises KeysError."""
    text = fields[name].encode()
    with suppress(ValueError):  # a group of five characters can overflow four bytes
        if _Z85_KEY.fullmatch(text) and decode_z85(text):
            return text
    raise malformed_key_error(path, f"{name} must be a key in Z85, 40 characters")


def parse_ed25519_key(path: Path, fields: Mapping[str, str], name: str) -> bytes:
    """Decode the 32-byte hexadecimal key in field `name`. Raises KeysError."""
    text = fields[name]
    with suppress(ValueError):
        key = bytes.fromhex(text)
        if len(key) == ED25519_BYTES and key.hex() == text:
            return key
    raise malformed_key_error(path, f"{name} must be a key in hexadecimal, {2 * ED25519_BYTES} digits")


def store(path: Path, fields: Mapping[str, str], *, directory_mode: int, mode: int) -> None:
    """Write a key file atomically and durably. On OSError, the old file is unchanged.

    The file has its final mode before any data is written. If root writes it, it is assigned to the owner of the
    directory. Values must not contain quotes or backslashes.
    """
    make_directory(path.parent, directory_mode)
    with replace_file(path, mode, single_writer=True) as file:
        os.fchmod(file.fileno(), mode)  # regardless of the umask
        chown_like_directory(path.parent, file.fileno())
        file.writelines(f'{name} = "{value}"\n'.encode() for name, value in fields.items())


def make_directory(path: Path, mode: int) -> None:
    """Create a key directory if it is missing, and set its mode. Raises OSError.

    Symbolic links are refused, because root may change the directory's owner.
    """
    create_directory(path.parent, 0o755)  # with a umask of 002, the default mode would make the keys untrusted
    is_new = False
    with suppress(FileExistsError):
        path.mkdir(mode=mode)
        is_new = True
    descriptor = os.open(path, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW)
    try:
        if is_new:
            chown_like_directory(path.parent, descriptor)
        os.fchmod(descriptor, mode)
    finally:
        os.close(descriptor)
    if is_new:
        flush_directory(path.parent)


def create_marker_file(path: Path) -> None:
    """Create an empty file whose existence records a fact, such as a revocation. Raises OSError."""
    make_directory(path.parent, 0o755)
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_NOFOLLOW, 0o644)
    try:
        chown_like_directory(path.parent, descriptor)
    finally:
        os.close(descriptor)
    flush_directory(path.parent)


def chown_like_directory(directory: Path, descriptor: int) -> None:
    """If running as root, assign the open file `descriptor` to the owner of `directory`. Raises OSError."""
    if os.geteuid() == 0:
        owner = directory.stat()
        os.chown(descriptor, owner.st_uid, owner.st_gid)
