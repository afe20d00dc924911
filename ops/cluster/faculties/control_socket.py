"""The Unix socket through which commands and pages ask `aulario up` to add faculties.

Only the user who runs `aulario up` can connect. Each connection carries one line of JSON in each direction:

    {"add_faculties": {"11": "Nursing"}}
    {"error": null}
"""

from __future__ import annotations

import json
import os
import socket
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any, Final

from es.durable_files import naming
from es.errors import EsError
from ops.cluster.faculties.planning import FacultiesNotAdded
from ops.config.directory import run_directory

MESSAGE_BYTES_MAX: Final = 1 << 18
REQUEST_TIMEOUT_S: Final = 2.0
REPLY_TIMEOUT_S: Final = 120.0


class OutcomeUnknown(EsError):
    """`aulario up` did not reply, so the faculties may or may not have been added."""

    code = "OUTCOME_UNKNOWN"


def socket_path(directory: Path) -> Path:
    """Return the path of the control socket of the cluster in `directory`."""
    return run_directory(directory) / "control.sock"


class ControlSocket:
    """The listening end. Create it only while holding the lock on the run directory. Raises OSError."""

    def __init__(self, directory: Path, add_faculties: Callable[[Mapping[int, str]], object]) -> None:
        self._path = socket_path(directory)
        self._add_faculties = add_faculties
        self._path.unlink(missing_ok=True)  # left behind if `aulario up` was killed
        self._listener = socket.socket(socket.AF_UNIX)
        try:
            with _short_address(self._path) as address:
                self._listener.bind(address)
            self._path.chmod(0o600)
        except OSError:
            self._listener.close()
            raise
        self._listener.listen()
        self._listener.setblocking(False)

    def serve_one(self) -> None:
        """Handle one request, if a client is waiting."""
        with suppress(OSError), self._listener.accept()[0] as connection:
            connection.settimeout(REQUEST_TIMEOUT_S)
            _send(connection, {"error": self._handle(_receive(connection))})

    def close(self) -> None:
        self._listener.close()
        with suppress(OSError):
            self._path.unlink()

    def _handle(self, request: Any) -> str | None:
        try:
            names = {int(faculty_id): str(name) for faculty_id, name in request["add_faculties"].items()}
        except (AttributeError, KeyError, TypeError, ValueError):
            return "`aulario up` does not understand this request; restart it after an upgrade"
        try:
            self._add_faculties(names)
        except (EsError, OSError) as error:
            return str(error)
        return None


def request_faculties(directory: Path, names: Mapping[int, str]) -> None:
    """Ask `aulario up` to add faculties, and wait until they are ready. Raise FacultiesNotAdded or OutcomeUnknown."""
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(REPLY_TIMEOUT_S)
        try:
            with _short_address(socket_path(directory)) as address:
                connection.connect(address)
        except OSError as error:
            raise FacultiesNotAdded(f"could not connect to `aulario up`: {error}") from None
        reply = None
        with suppress(OSError):
            _send(connection, {"add_faculties": names})
            reply = _receive(connection)
    if reply is None:
        raise OutcomeUnknown("`aulario up` did not reply; `aulario status` shows whether the faculties were added")
    if reply["error"] is not None:
        raise FacultiesNotAdded(reply["error"])


@contextmanager
def _short_address(path: Path) -> Iterator[str]:
    """Yield an address for a socket file that fits the limit of 107 bytes, however deep its directory is."""
    with naming(path):
        descriptor = os.open(path.parent, os.O_PATH | os.O_DIRECTORY)
        try:
            yield f"/proc/self/fd/{descriptor}/{path.name}"
        finally:
            os.close(descriptor)


def _send(connection: socket.socket, message: object) -> None:
    connection.sendall(json.dumps(message).encode() + b"\n")


def _receive(connection: socket.socket) -> Any:
    """Return the next message, or None if it is not valid JSON."""
    with connection.makefile("rb") as stream, suppress(ValueError):
        return json.loads(stream.readline(MESSAGE_BYTES_MAX))
    return None
