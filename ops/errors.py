"""The errors that `ops` expects. A front end derives its exit status, HTTP status or exception from their kind."""

import errno
from collections.abc import Mapping
from enum import IntEnum
from typing import Final

from es.durable_files import DISK_REFUSES
from es.errors import EsError


class ErrorKind(IntEnum):
    """The kind of a failure. Its value is the exit status of a process that ends with it."""

    REFUSED = 1
    USAGE = 2
    UNREACHABLE = 3
    INTEGRITY = 4

    @staticmethod
    def of_exit_status(status: int) -> ErrorKind:
        """Return the kind of a child process's failure. One that crashed counts as unreachable."""
        return ErrorKind(status) if REFUSED <= status <= INTEGRITY else UNREACHABLE


REFUSED: Final = ErrorKind.REFUSED
USAGE: Final = ErrorKind.USAGE
UNREACHABLE: Final = ErrorKind.UNREACHABLE
INTEGRITY: Final = ErrorKind.INTEGRITY


class OperationError(Exception):
    """An operation failed for a reason that the user can act on."""

    def __init__(self, message: str, kind: ErrorKind) -> None:
        super().__init__(message)
        self.kind = kind

    def __reduce__(self) -> tuple[object, ...]:
        return type(self), (str(self), self.kind)  # pickled when a child process sends it to its parent


class PrimaryUnreachable(OperationError):
    """No server accepts or answers requests. A command adds the diagnosis to the message."""


class ChildTerminated(Exception):
    """A child process was terminated from outside. `exit_code` is the status that a shell would report."""

    exit_code: int


_KIND_OF_CODE: Mapping[str, ErrorKind] = {
    "CONFIG": USAGE,
    "BIND_FAILED": UNREACHABLE,
    "HALTED": INTEGRITY,
    "LOG_CONTRADICTED": INTEGRITY,
    "LOG_IN_USE": REFUSED,
    "LOG_OUTDATED": UNREACHABLE,
    "LOG_WRITE_FAILED": UNREACHABLE,
    "LOG_DAMAGED": INTEGRITY,
    "LOG_ERROR": INTEGRITY,
    "LOG_MISSING": INTEGRITY,
    "PEER_KEY_MISSING": UNREACHABLE,
    "REGISTER_MISSING": INTEGRITY,
    "REGISTERS_DIFFER": INTEGRITY,
    "REGISTRY_DAMAGED": INTEGRITY,
    "WRONG_CLUSTER": INTEGRITY,
}
"""Kinds keyed by error code rather than class, to avoid importing the modules that define the errors."""
_BAD_PATH_ERRNOS = frozenset({
    errno.ENOENT, errno.ENOTDIR, errno.EISDIR, errno.EEXIST, errno.ELOOP, errno.ENAMETOOLONG, errno.EACCES, errno.EPERM,
})  # fmt: skip
"""The errno values for a path that is missing, of the wrong type or not accessible."""


def classify_error(error: Exception) -> tuple[str, ErrorKind] | None:
    """Return the message and kind of an expected or operating system error, or None for a bug."""
    if isinstance(error, OperationError):
        return str(error), error.kind
    if isinstance(error, EsError):
        return str(error), _KIND_OF_CODE.get(error.code, REFUSED)
    if isinstance(error, OSError):
        reason = error.strerror or str(error)
        if error.errno in DISK_REFUSES:
            kind = UNREACHABLE
        else:
            kind = USAGE if error.filename and error.errno in _BAD_PATH_ERRNOS else REFUSED
        return (f"{error.filename}: {reason}" if error.filename else reason), kind
    if isinstance(error, MemoryError):
        return "out of memory", UNREACHABLE
    return None
