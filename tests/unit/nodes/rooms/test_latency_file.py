"""The file of raw latency samples: round trips, rotation, and disk failures, which lose only samples."""

import errno
import os
from io import FileIO
from pathlib import Path
from typing import Any

import pytest

from nodes.rooms import latency_file
from nodes.rooms.latency_file import FILE_NAME, OLD_NAME, LatencyFileWriter, read_timings
from projections.rooms.history.latency import LatencySample

T1 = "362546fd-a4c2-4dc8-89f4-c8e34292d80a"


def add(writer: LatencyFileWriter, us: int, transaction_id: str = T1) -> None:
    writer.add([("ack_res", "lbb", "ACCEPTED", 3, 17, transaction_id, 1_000 + us, us)])


def write_samples(directory: Path, *us: int, file_bytes: int = latency_file.FILE_BYTES) -> None:
    writer = LatencyFileWriter(directory, file_bytes)
    for duration_us in us:
        add(writer, duration_us)
    writer.close()
    assert writer.lost_count == 0


def read(directory: Path) -> list[LatencySample]:
    contents = read_timings(directory)
    assert contents is not None
    return list(contents.timings)


@pytest.mark.parametrize("transaction_id", [T1, T1.upper(), "registrar's own id", "facultad de ingeniería " * 8])
def test_samples_are_read_back_unchanged(tmp_path: Path, transaction_id: str) -> None:
    writer = LatencyFileWriter(tmp_path)
    sol_prop = ("sol_prop", "async", "", 3, 0, transaction_id, 1_250, 250)
    program = ("program", "lbb", "INVALID", (1 << 31) - 1, 17, transaction_id, 10_001_000, 10_000_000, "CONFLICT")
    writer.add([sol_prop, program])
    writer.add([sol_prop])
    writer.close()
    assert read(tmp_path) == [
        LatencySample(1, "sol_prop", "async", "", 3, 0, transaction_id, 1_250, 250),
        LatencySample(
            2, "program", "lbb", "INVALID", (1 << 31) - 1, 17, transaction_id, 10_001_000, 10_000_000, "CONFLICT"
        ),
        LatencySample(3, "sol_prop", "async", "", 3, 0, transaction_id, 1_250, 250),
    ]


def test_rotation_keeps_the_newest_samples_and_numbering_survives_restarts(tmp_path: Path) -> None:
    write_samples(tmp_path, 0, 1, file_bytes=64)
    since_us = read_timings(tmp_path).since_us  # type: ignore[union-attr]
    write_samples(tmp_path, 2, file_bytes=64)
    assert [(sample.number, sample.us) for sample in read(tmp_path)] == [(1, 0), (2, 1), (3, 2)]
    for us in range(3, 10):
        write_samples(tmp_path, us, file_bytes=64)
        assert [(sample.number, sample.us) for sample in read(tmp_path)][-2:] == [(us, us - 1), (us + 1, us)]
        assert len(read(tmp_path)) <= 4, "the older file is dropped when the newer is full"
    (tmp_path / FILE_NAME).unlink()
    last_number = read(tmp_path)[-1].number
    write_samples(tmp_path, 100, file_bytes=64)
    assert [(sample.number, sample.us) for sample in read(tmp_path)][-1] == (last_number + 1, 100)
    assert read_timings(tmp_path).since_us == since_us  # type: ignore[union-attr]


def test_file_read_during_rotation_yields_no_duplicates(tmp_path: Path) -> None:
    write_samples(tmp_path, 1, 2)
    (tmp_path / OLD_NAME).write_bytes((tmp_path / FILE_NAME).read_bytes())
    assert [sample.us for sample in read(tmp_path)] == [1, 2]


def test_file_with_unknown_content_is_recreated(tmp_path: Path) -> None:
    assert read_timings(tmp_path) is None
    (tmp_path / FILE_NAME).write_bytes(b"something else" * 100)
    assert read_timings(tmp_path) is None
    write_samples(tmp_path, 5)
    assert [sample.us for sample in read(tmp_path)] == [5]


@pytest.mark.parametrize("offset", [-1, -30])
def test_truncated_or_corrupted_block_is_skipped_and_overwritten(tmp_path: Path, offset: int) -> None:
    write_samples(tmp_path, 1)
    write_samples(tmp_path, 2)
    path = tmp_path / FILE_NAME
    content = bytearray(path.read_bytes())
    content[offset] ^= 1
    path.write_bytes(content)
    assert [sample.us for sample in read(tmp_path)] == [1]
    path.write_bytes(content[:offset])
    assert [sample.us for sample in read(tmp_path)] == [1]
    write_samples(tmp_path, 3)
    assert [(sample.number, sample.us) for sample in read(tmp_path)] == [(1, 1), (2, 3)]


def test_samples_beyond_the_pending_limit_are_dropped_and_counted(tmp_path: Path) -> None:
    os.mkfifo(tmp_path / FILE_NAME)  # simulates a disk that hangs until the other end closes
    writer = LatencyFileWriter(tmp_path, pending_max=5)
    add(writer, 0)
    other_end = open_when_writer_reads(tmp_path / FILE_NAME)
    for us in range(1, 10):
        add(writer, us)
    assert writer.lost_count == 4
    os.close(other_end)
    writer.close()
    assert [sample.us for sample in read(tmp_path)] == [0, 1, 2, 3, 4, 5]


def open_when_writer_reads(path: Path) -> int:
    """Open the FIFO for writing once the latency writer has opened it. pytest's timeout limits the wait."""
    while True:
        try:
            return os.open(path, os.O_WRONLY | os.O_NONBLOCK)
        except OSError as error:
            if error.errno != errno.ENXIO:
                raise
            os.sched_yield()


def test_failed_write_loses_only_its_own_samples(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    is_full = [True]

    class FullDiskFile(FileIO):
        def write(self, data: Any) -> int:
            if is_full[0]:
                super().write(data[:-1])  # a partial write, as on a nearly full disk
                raise OSError(errno.ENOSPC, "no space")
            return super().write(data)

    monkeypatch.setattr(latency_file, "FileIO", FullDiskFile)
    writer = LatencyFileWriter(tmp_path)
    add(writer, 1)
    while writer.lost_count == 0:
        os.sched_yield()
    is_full[0] = False
    add(writer, 2)
    writer.close()
    assert writer.lost_count == 1
    assert [sample.us for sample in read(tmp_path)] == [2]


def test_writer_does_not_recreate_a_deleted_data_directory(tmp_path: Path) -> None:
    writer = LatencyFileWriter(tmp_path / "deleted")
    add(writer, 250)
    writer.close()
    assert not (tmp_path / "deleted").exists()
