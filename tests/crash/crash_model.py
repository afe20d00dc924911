"""Compute the file contents that a crash can leave, given the system calls that wrote the file.

A plain write is pending until the next flush of the file returns; a synchronous write is pending until it returns. In a
crash, any subset of the sectors of the pending writes survives. A sector (512 B) is written atomically.
"""

import random
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from tests.crash.recording import Call, Kind

SECTOR_BYTES = 512


class Pending(NamedTuple):
    """A write that is not durable yet."""

    offset: int
    data: bytes


class CrashPoint(NamedTuple):
    """The state of the disk during or between system calls.

    `pending` is in write order. `acknowledged` is the number of the last acknowledged write. `marker` is the latest
    content of the last_write file (es.log.last_write_marker), which is never flushed.
    """

    durable: bytes
    pending: tuple[Pending, ...]
    acknowledged: int
    marker: bytes


def crash_points(calls: Sequence[Call], *, ignore_flushes: bool = False) -> Iterator[CrashPoint]:
    """Yield every point at which a crash can occur after the first acknowledged write.

    With `ignore_flushes`, flushes have no effect.
    """
    durable = bytearray()
    pending: list[Pending] = []
    acknowledged: int | None = None
    marker = b""
    for call in calls:
        match call.kind:
            case Kind.WRITE:
                pending.append(Pending(call.offset, call.data))
            case Kind.FLUSH if not ignore_flushes:
                _write(durable, pending)
                pending.clear()
            case Kind.RESIZE:
                raise AssertionError("the log resizes its file, and the model does not say what a crash leaves of that")
            case Kind.ACKNOWLEDGED:
                acknowledged = int(call.data)
            case Kind.LAST_WRITE_MARKER:
                marker = call.data
        if acknowledged is not None:
            yield CrashPoint(bytes(durable), tuple(pending), acknowledged, marker)
        if call.kind is Kind.WRITE and call.synchronous:
            _write(durable, [pending.pop()])


def image(point: CrashPoint, rng: random.Random) -> bytearray:
    """Return one of the file contents that a crash at `point` can leave."""
    content = bytearray(point.durable)
    survival_rate = rng.choice((0.0, 0.1, 0.5, 0.9, 1.0))
    is_torn = rng.random() < 0.7
    for pending in point.pending:
        parts = _sectors(pending) if is_torn else [pending]
        _write(content, [part for part in parts if rng.random() < survival_rate])
    return content


def _sectors(pending: Pending) -> Iterator[Pending]:
    """Split a write at sector boundaries."""
    offset, end = pending.offset, pending.offset + len(pending.data)
    while offset < end:
        boundary = min(end, offset - offset % SECTOR_BYTES + SECTOR_BYTES)
        yield Pending(offset, pending.data[offset - pending.offset : boundary - pending.offset])
        offset = boundary


def _write(file: bytearray, parts: Sequence[Pending]) -> None:
    for offset, data in parts:
        if len(file) < offset:
            file.extend(bytes(offset - len(file)))
        file[offset : offset + len(data)] = data
