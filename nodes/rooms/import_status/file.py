"""The file of import statuses in a server's directory (docs/reference/storage.md).

A killed import cannot record its failure. So an import first stores an UNFINISHED status under `running`, and locks a
file of its own until it ends. That status counts once the lock file is there but no longer locked.
"""

import fcntl
import os
import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Annotated, BinaryIO, Final, Literal
from uuid import uuid4

import msgspec

from es.atomic_files import replace_file
from nodes.rooms.import_status.model import ImportStatus, latest_statuses

IMPORT_STATUS_FILE: Final = "import-status.json"

_LOCK_ATTEMPTS: Final = 200
_LOCK_RETRY_S: Final = 0.01
_MODE: Final = 0o644
"""The server must be able to read the files, even if root ran the import."""

_RunId = Annotated[str, msgspec.Meta(pattern="^[0-9a-f]{32}$")]


class _Content(msgspec.Struct):
    format: Literal[1, 2]
    imports: list[ImportStatus]
    running: dict[_RunId, ImportStatus]


def read_import_statuses(*data_directories: Path) -> list[ImportStatus]:
    """Return the latest status of each list, oldest first. A missing or unreadable file has none."""
    statuses: list[ImportStatus] = []
    for data in data_directories:
        content = _read(data)
        statuses += content.imports
        statuses += [status for run_id, status in content.running.items() if _was_killed(data, run_id)]
    return latest_statuses(statuses)


def merge_import_statuses(data: Path, statuses: Sequence[ImportStatus]) -> None:
    """Store those of another server's statuses that are newer. Raises OSError."""
    known = read_import_statuses(data)
    if latest_statuses([*known, *statuses]) != known:
        with _updating(data) as content:
            content.imports += statuses


def list_import_status_files(data: Path) -> list[Path]:
    """Return the file, its lock files and any temporary copy."""
    return sorted(data.glob("*import-status.*"))


class RunningImport:
    """One import's entry in one server's file. `update` and `finish` raise OSError."""

    def __init__(self, data: Path) -> None:
        self._data = data
        self._id = uuid4().hex
        self._lock_file: BinaryIO | None = None

    def update(self, status: ImportStatus) -> None:
        """Store the status that applies if this process is killed."""
        with _updating(self._data) as content:
            if self._lock_file is None:
                self._lock_file = _lock_path(self._data, self._id).open("wb")
                os.fchmod(self._lock_file.fileno(), _MODE)
                fcntl.flock(self._lock_file, fcntl.LOCK_EX)
            content.running[self._id] = _ordered_after(status, content.imports)

    def finish(self, status: ImportStatus) -> None:
        try:
            with _updating(self._data) as content:
                content.running.pop(self._id, None)
                content.imports.append(_ordered_after(status, content.imports))
        finally:  # even if the disk is full, the import must not look killed
            if self._lock_file is not None:
                with self._lock_file:
                    _lock_path(self._data, self._id).unlink(missing_ok=True)


def _ordered_after(status: ImportStatus, stored: Iterable[ImportStatus]) -> ImportStatus:
    """Keep a new status the latest of its list, even if a clock was set back or another machine's is ahead."""
    latest_s = max((earlier.time_s for earlier in stored if status.replaces(earlier)), default=0)
    return msgspec.structs.replace(status, time_s=max(status.time_s, latest_s + 0.001))


def _read(data: Path) -> _Content:
    try:
        return msgspec.json.decode((data / IMPORT_STATUS_FILE).read_bytes(), type=_Content)
    except OSError, ValueError, msgspec.DecodeError:
        return _Content(2, [], {})


@contextmanager
def _updating(data: Path) -> Iterator[_Content]:
    """Yield the file's content for changes, and then store it. Killed imports have become ordinary statuses."""
    with _locked_directory(data):
        content = _read(data)
        content.format = 2
        killed_ids = [path.name.split(".")[1] for path in data.glob(_lock_path(data, "*").name)]
        killed_ids = [run_id for run_id in killed_ids if _was_killed(data, run_id)]
        for run_id, status in list(content.running.items()):
            if run_id in killed_ids:
                content.imports.append(status)
            if run_id in killed_ids or not _lock_path(data, run_id).exists():
                del content.running[run_id]
        yield content
        content.imports = latest_statuses(content.imports)
        with replace_file(data / IMPORT_STATUS_FILE, single_writer=True) as file:
            os.fchmod(file.fileno(), _MODE)
            file.write(msgspec.json.encode(content))
        for run_id in killed_ids:
            _lock_path(data, run_id).unlink(missing_ok=True)


@contextmanager
def _locked_directory(data: Path) -> Iterator[None]:
    """Exclude other writers. The wait is limited, so that a suspended writer cannot hold up an import."""
    descriptor = os.open(data, os.O_RDONLY | os.O_DIRECTORY)
    try:
        for _ in range(_LOCK_ATTEMPTS):
            if _try_lock(descriptor, fcntl.LOCK_EX):
                break
            time.sleep(_LOCK_RETRY_S)
        else:
            raise TimeoutError(f"{data} is locked by another import")
        try:
            yield
        finally:  # closing would not unlock it while a forked child has the descriptor
            fcntl.flock(descriptor, fcntl.LOCK_UN)
    finally:
        os.close(descriptor)


def _was_killed(data: Path, run_id: str) -> bool:
    try:
        with _lock_path(data, run_id).open("rb") as file:
            # An import that ends normally deletes the file before it unlocks it.
            return _try_lock(file.fileno(), fcntl.LOCK_SH) and os.fstat(file.fileno()).st_nlink > 0
    except OSError:
        return False


def _try_lock(descriptor: int, mode: int) -> bool:
    try:
        fcntl.flock(descriptor, mode | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True


def _lock_path(data: Path, run_id: str) -> Path:
    return data / f"import-status.{run_id}.lock"
