"""Store raw latency samples (requirement A19) in two rotating files in a process's data directory.

    header   magic, and the wall-clock time (µs) at which record numbering started
    block    first record number, record count, payload size, payload CRC-32; then msgpack with one array per record

The event loop serializes samples while they are still in the CPU cache and appends them to a bounded queue. A
background thread writes them shortly afterwards, so the loop never waits for the disk. A full file replaces the
previous old file.

Storage is best effort and never calls fsync. Samples that overflow the queue or cannot be written are counted and
dropped, and a killed process loses those of the last fraction of a second.
"""

import struct
import time
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from io import FileIO
from pathlib import Path
from threading import Event, Thread
from typing import Any, Final, NamedTuple
from zlib import crc32

import msgpack

from projections.rooms.history.latency import LatencySample, Measured, MeasuredResult

FILE_NAME: Final = "timings"
OLD_NAME: Final = "timings.old"
FILE_BYTES: Final = 4 << 20
"""Size at which the file is rotated. It holds at least 40,000 records, so at least that many are retained."""

PENDING_MAX: Final = 8_192
"""Maximum number of records queued for the writer thread. Further records are dropped."""

GATHER_S: Final = 0.1
"""How long the writer thread collects records before writing them together."""

_MAGIC: Final = b"aulario timings2"
_HEADER: Final = struct.Struct("<16sQ")
_BLOCK: Final = struct.Struct("<QIII")
"""Block header: first record number, record count, payload size, payload CRC-32."""


class LatencyFileContents(NamedTuple):
    """A process's retained latency samples in order, and the time at which their numbering started."""

    since_us: int
    timings: Sequence[LatencySample]


class LatencyFileWriter:
    """Write one process's latency samples to disk in a background thread."""

    def __init__(self, directory: Path, file_bytes: int = FILE_BYTES, pending_max: int = PENDING_MAX) -> None:
        self._directory = directory
        self._file_bytes_max = file_bytes
        self._pending_max = pending_max
        self._encode_samples: Callable[[Sequence[Measured | MeasuredResult]], bytes] = msgpack.Packer().pack
        self._pending_blocks: deque[tuple[int, bytes]] = deque()
        self._total_enqueued = 0
        self._total_dequeued = 0
        self._file: FileIO | None = None
        self._recording_since_us = 0
        self._next_sample_number = 1
        self._end_offset = 0
        self._overflow_count = 0
        self._write_failure_count = 0
        self._stopping = Event()
        self._wakeup_event = Event()
        self._is_awake = False
        self._thread = Thread(target=self._run, name="timing-writer", daemon=True)
        self._thread.start()

    @property
    def lost_count(self) -> int:
        """The number of samples that were dropped instead of written."""
        return self._overflow_count + self._write_failure_count

    def add(self, samples: Sequence[Measured | MeasuredResult]) -> None:
        """Queue one or more samples without blocking. Call this only from the process's event loop."""
        if self._total_enqueued - self._total_dequeued + len(samples) > self._pending_max:
            self._overflow_count += len(samples)
            return
        self._total_enqueued += len(samples)
        self._pending_blocks.append((len(samples), self._encode_samples(samples)))
        if not self._is_awake:
            self._is_awake = True
            self._wakeup_event.set()

    def close(self, time_limit_s: float = 2.0) -> None:
        """Write the queued samples and stop the thread, waiting at most `time_limit_s` for the disk."""
        self._stopping.set()
        self._wakeup_event.set()
        self._thread.join(time_limit_s)

    def _run(self) -> None:
        is_stopping = False
        while not is_stopping:
            self._wakeup_event.wait()
            self._wakeup_event.clear()
            is_stopping = self._stopping.wait(GATHER_S)
            self._is_awake = False  # reset before flushing, so that later samples wake the thread again
            self._flush()
        self._close_file()

    def _flush(self) -> None:
        pending_blocks = [self._pending_blocks.popleft() for _ in range(len(self._pending_blocks))]
        if not pending_blocks:
            return
        records = sum(size for size, _ in pending_blocks)
        self._total_dequeued += records
        try:
            self._write(pending_blocks)
        except OSError:
            self._write_failure_count += records
            self._truncate_partial_block()

    def _write(self, pending_blocks: Iterable[tuple[int, bytes]]) -> None:
        if self._file is None:
            self._open()
        if self._end_offset >= self._file_bytes_max:
            self._rotate()
        assert self._file is not None
        parts: list[bytes] = []
        number = self._next_sample_number
        for records, packed_bytes in pending_blocks:
            parts += (_BLOCK.pack(number, records, len(packed_bytes), crc32(packed_bytes)), packed_bytes)
            number += records
        blocks = b"".join(parts)
        if self._file.write(blocks) != len(blocks):
            raise OSError("incomplete write to the timings file")
        self._next_sample_number = number
        self._end_offset += len(blocks)

    def _truncate_partial_block(self) -> None:
        """Truncate an incomplete last block, because readers would stop at it."""
        if self._file is not None:
            try:
                self._file.truncate(self._end_offset)
                self._file.seek(self._end_offset)
            except OSError:
                self._close_file()

    def _open(self) -> None:
        """Open the file for appending after its last complete block. Recreate it if it is missing or invalid."""
        path = self._directory / FILE_NAME
        current_file = _read(path)
        old_file = _read(self._directory / OLD_NAME)
        newest_file = current_file or old_file
        self._recording_since_us = newest_file.since_us if newest_file is not None else time.time_ns() // 1_000
        self._next_sample_number = max(
            [
                1,
                *(
                    block.first_number + block.record_count
                    for parsed_file in (old_file, current_file)
                    if parsed_file
                    for block in parsed_file.blocks
                ),
            ]
        )
        if current_file is None:
            self._create_file()
        else:
            self._file = FileIO(path, "r+")
            self._end_offset = current_file.end_offset
            self._truncate_partial_block()

    def _rotate(self) -> None:
        self._close_file()
        (self._directory / FILE_NAME).replace(self._directory / OLD_NAME)
        self._create_file()

    def _create_file(self) -> None:
        path = self._directory / FILE_NAME
        temporary_path = path.with_suffix(".new")
        temporary_path.write_bytes(_HEADER.pack(_MAGIC, self._recording_since_us))
        temporary_path.replace(path)
        self._file = FileIO(path, "r+")
        self._end_offset = _HEADER.size
        self._file.seek(self._end_offset)

    def _close_file(self) -> None:
        if self._file is not None:
            with suppress(OSError):
                self._file.close()
            self._file = None


class _SampleBlock(NamedTuple):
    first_number: int
    record_count: int
    data: bytes


class _ParsedLatencyFile(NamedTuple):
    """A parsed file: its complete blocks, and the offset at which the last one ends."""

    since_us: int
    blocks: Sequence[_SampleBlock]
    end_offset: int


def read_timings(directory: Path) -> LatencyFileContents | None:
    """Read a process's latency samples from its data directory, or return None if none are readable.

    The process may still be running.
    """
    current_file = _read(directory / FILE_NAME)  # read first, in case it is rotated between the two reads
    old_file = _read(directory / OLD_NAME)
    parsed_files = [parsed_file for parsed_file in (old_file, current_file) if parsed_file is not None]
    if not parsed_files:
        return None
    since_us = parsed_files[-1].since_us
    blocks = {
        block.first_number: block
        for parsed_file in parsed_files
        if parsed_file.since_us == since_us
        for block in parsed_file.blocks
    }
    return LatencyFileContents(
        since_us, [timing for first in sorted(blocks) for timing in _decode_samples(blocks[first])]
    )


def _read(path: Path) -> _ParsedLatencyFile | None:
    try:
        content = path.read_bytes()
    except OSError:
        return None
    if len(content) < _HEADER.size:
        return None
    magic, since_us = _HEADER.unpack_from(content)
    if magic != _MAGIC:
        return None
    blocks = list(_valid_blocks(content))
    end = _HEADER.size + sum(_BLOCK.size + len(block.data) for block in blocks)
    return _ParsedLatencyFile(since_us, blocks, end)


def _valid_blocks(content: bytes) -> Iterator[_SampleBlock]:
    """Yield the blocks up to the first damaged or incomplete one."""
    offset = _HEADER.size
    while offset + _BLOCK.size <= len(content):
        first, records, size, crc = _BLOCK.unpack_from(content, offset)
        offset += _BLOCK.size
        packed_bytes = content[offset : offset + size]
        if len(packed_bytes) < size or crc32(packed_bytes) != crc:
            return
        yield _SampleBlock(first, records, packed_bytes)
        offset += size


def _decode_samples(block: _SampleBlock) -> Iterator[LatencySample]:
    samples: Sequence[Sequence[Any]] = msgpack.unpackb(block.data)
    for number, values in enumerate(samples, block.first_number):
        yield LatencySample(number, *values)
