"""Tests of the crash model: which data is durable, and which may survive in part."""

import random

import pytest

from tests.crash.crash_model import CrashPoint, Pending, crash_points, image
from tests.crash.recording import Call, Kind


def write(offset: int, data: bytes, *, synchronous: bool = False) -> Call:
    return Call(Kind.WRITE, synchronous, offset, data)


FLUSH = Call(Kind.FLUSH, False, 0, b"")
ACKNOWLEDGED = Call(Kind.ACKNOWLEDGED, False, 0, b"7\n")


def images(point: CrashPoint) -> set[bytes]:
    return {bytes(image(point, random.Random(seed))) for seed in range(400)}


def test_flushed_write_survives_and_unflushed_write_may_be_lost() -> None:
    *_, last_point = crash_points([write(0, b"old!"), FLUSH, ACKNOWLEDGED, write(0, b"new!")])
    assert last_point == CrashPoint(b"old!", (Pending(0, b"new!"),), 7, b"")
    assert images(last_point) == {b"old!", b"new!"}


def test_ignored_flush_makes_nothing_durable() -> None:
    *_, last_point = crash_points([write(0, b"old!"), FLUSH, ACKNOWLEDGED], ignore_flushes=True)
    assert images(last_point) == {b"", b"old!"}


def test_synchronous_write_is_pending_until_it_returns() -> None:
    during_write, after_flush = list(
        crash_points([ACKNOWLEDGED, write(0, b"a"), write(1, b"b", synchronous=True), FLUSH])
    )[2:]
    assert images(during_write) == {b"", b"a", b"\0b", b"ab"}
    assert after_flush == CrashPoint(b"ab", (), 7, b"")


def test_write_is_torn_only_at_sector_boundaries() -> None:
    [_, point] = crash_points([ACKNOWLEDGED, write(256, b"x" * 768)])
    sectors = {(content[256:512].strip(b"\0"), content[512:].strip(b"\0")) for content in images(point)}
    assert sectors == {(b"", b""), (b"x" * 256, b""), (b"", b"x" * 512), (b"x" * 256, b"x" * 512)}


def test_crash_points_start_at_the_first_acknowledgement() -> None:
    assert len(list(crash_points([write(0, b"a"), FLUSH, ACKNOWLEDGED]))) == 1


def test_resize_call_is_rejected_as_unsupported() -> None:
    with pytest.raises(AssertionError, match="resizes"):
        list(crash_points([ACKNOWLEDGED, Call(Kind.RESIZE, False, 0, b"")]))
