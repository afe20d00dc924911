"""A commit writes only to durably allocated space, and a flush that falsely reports success is detected."""

import os
import stat
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path

import pytest

from es.durable_files import flush_directory, preallocate
from es.errors import LogDamaged, LogError, LogWriteFailed
from es.log.base import LogWrite
from es.log.lmdb_log import DATA_FILE, FIRST_BYTES, LmdbLog
from es.log.verify import verify
from nodes.replication import witness_state_file
from ops.lab.check_results import UnsupportedHost
from tests.contract.chains import IDENTITY, chain
from tests.crash.damage import PAGE_BYTES
from tests.crash.disks import LoopDisk, mounted
from tests.crash.recording import Call, Kind, compile_recorder, record_calls

META_LAST_PAGE = 16 + 8 + 16 + 48 + 48
"""Offset of the last page number in a meta page: the page header plus the preceding MDB_meta fields."""

FileTypeTest = Callable[[int], bool]
"""`stat.S_ISREG` or `stat.S_ISDIR`."""


@pytest.fixture
def disk(tmp_path: Path) -> Iterator[LoopDisk]:
    try:
        disk = LoopDisk(tmp_path)
        with mounted(disk):
            yield disk
    except UnsupportedHost as error:
        pytest.skip(str(error))


@pytest.fixture
def fail_next_flush(disk: LoopDisk, monkeypatch: pytest.MonkeyPatch) -> Callable[[FileTypeTest], None]:
    """Simulate a disk failure during the next fsync of a given file type.

    The fsync still reports success, as it can on a real kernel.
    """

    def arm(kind: FileTypeTest) -> None:
        real_fsync = os.fsync

        def failing_fsync(fd: int) -> None:
            if kind(os.fstat(fd).st_mode):
                disk.turn_read_only()
            else:
                real_fsync(fd)

        monkeypatch.setattr(os, "fsync", failing_fsync)

    return arm


def test_flush_directory_detects_a_silently_failed_fsync(
    disk: LoopDisk, fail_next_flush: Callable[[FileTypeTest], None]
) -> None:
    flush_directory(disk.path)
    assert list(disk.path.glob(".*")) == []
    fail_next_flush(stat.S_ISDIR)
    with pytest.raises(OSError, match="Read-only file system"):
        flush_directory(disk.path)


@pytest.mark.parametrize("pages", [1, 2], ids=["same size", "grown"])
def test_preallocate_detects_a_silently_failed_fsync(
    disk: LoopDisk, fail_next_flush: Callable[[FileTypeTest], None], pages: int
) -> None:
    file = disk.path / "file"
    file.touch()
    preallocate(file, PAGE_BYTES)
    assert file.read_bytes() == bytes(PAGE_BYTES)
    fail_next_flush(stat.S_ISREG)
    with pytest.raises(OSError, match="Read-only file system"):
        preallocate(file, pages * PAGE_BYTES)


def test_log_write_fails_if_fsync_silently_fails_while_the_file_grows(
    disk: LoopDisk, fail_next_flush: Callable[[FileTypeTest], None]
) -> None:
    with closing(LmdbLog.create(disk.path / "log", IDENTITY)) as log:
        fail_next_flush(stat.S_ISREG)
        with pytest.raises(LogWriteFailed, match="Read-only file system"):
            log.write(LogWrite(chain(FIRST_BYTES // 4_000, body_bytes=4_000)))


@pytest.mark.parametrize("kind", [stat.S_ISREG, stat.S_ISDIR], ids=["file", "directory"])
def test_log_creation_fails_if_fsync_silently_fails(
    disk: LoopDisk, fail_next_flush: Callable[[FileTypeTest], None], kind: FileTypeTest
) -> None:
    fail_next_flush(kind)
    with pytest.raises(LogError, match="Read-only file system"):
        LmdbLog.create(disk.path / "log", IDENTITY)


def test_opening_a_log_fails_if_fsync_silently_fails(
    disk: LoopDisk, fail_next_flush: Callable[[FileTypeTest], None]
) -> None:
    LmdbLog.create(disk.path / "log", IDENTITY).close()
    fail_next_flush(stat.S_ISREG)
    with pytest.raises(LogError, match="Read-only file system"):
        LmdbLog.open(disk.path / "log")


def test_saving_the_register_fails_if_fsync_silently_fails(
    disk: LoopDisk, fail_next_flush: Callable[[FileTypeTest], None]
) -> None:
    path = disk.path / "register"
    witness_state_file.create(path, b"first")
    fail_next_flush(stat.S_ISDIR)
    with pytest.raises(LogWriteFailed, match="Read-only file system"):
        witness_state_file.save(path, b"second")


def test_commit_never_writes_past_the_durable_end_of_the_file(tmp_path: Path) -> None:
    try:
        calls = record_calls(compile_recorder(tmp_path), tmp_path / "recorded", seed=5, writes=40)
    except UnsupportedHost as error:
        pytest.skip(str(error))
    growths, unsafe_write_ends = _growths(calls)
    assert growths >= 2, "the file must grow for this test to be meaningful"
    assert unsafe_write_ends == [], "pages were written past the durable end of the file"


def _growths(calls: tuple[Call, ...]) -> tuple[int, list[int]]:
    """Return how often the file's size grew durably, and the end offsets of writes beyond its durable size.

    Calls before the first acknowledged write are ignored.
    """
    durable_size = written_size = growths = 0
    is_acknowledged = False
    unsafe_write_ends = []
    for call in calls:
        end = call.offset + len(call.data)
        match call.kind:
            case Kind.WRITE:
                if is_acknowledged and end > durable_size and any(call.data):
                    unsafe_write_ends.append(end)
                written_size = max(written_size, end)
            case Kind.FLUSH:
                growths += is_acknowledged and written_size > durable_size
                durable_size = written_size
            case Kind.ACKNOWLEDGED:
                is_acknowledged = True
    return growths, unsafe_write_ends


def test_log_without_preallocated_space_accepts_writes(tmp_path: Path) -> None:
    """Earlier releases did not preallocate, so their files end at the last page."""
    path = tmp_path / "log"
    batches = chain(20, body_bytes=4_000)
    with closing(LmdbLog.create(path, IDENTITY)) as log:
        log.write(LogWrite(batches[:10]))
    used_bytes = len((path / DATA_FILE).read_bytes().rstrip(b"\0"))
    os.truncate(path / DATA_FILE, used_bytes + -used_bytes % PAGE_BYTES)
    with closing(LmdbLog.open(path)) as log:
        log.write(LogWrite(batches[10:]))
        assert list(log.batches()) == batches
    assert verify(path).damage is None


def test_huge_last_page_number_is_rejected_without_growing_the_file(tmp_path: Path) -> None:
    path = tmp_path / "log"
    LmdbLog.create(path, IDENTITY).close()
    size = (path / DATA_FILE).stat().st_size
    with (path / DATA_FILE).open("r+b") as file:
        for page in (0, 1):
            file.seek(page * PAGE_BYTES + META_LAST_PAGE + 4)
            file.write(b"\1")  # 2**32 pages
    with pytest.raises(LogDamaged, match="ends long before its last page"):
        LmdbLog.open(path)
    assert (path / DATA_FILE).stat().st_size == size
