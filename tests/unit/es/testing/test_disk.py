"""The simulated disk: which batches it has ever reported as durable, and when it is healthy."""

from es.codec import Batch, LogEntry, encode_batch
from es.log.base import EMPTY, LogHead, LogWrite
from es.log.chain_rules import head_of
from es.testing.disk import SimulatedDisk

LIES_UNTIL_US = 1_000


def batch(after: LogHead, mark: str = "") -> Batch:
    return encode_batch(1, after.seq + 1, after.hash, after.ts_us + 1, [LogEntry(0, "kernel", "A", 1, "", "", mark)])


FIRST = batch(EMPTY)
SECOND = batch(head_of(FIRST))
THIRD = batch(head_of(SECOND))


def disk_after_false_fsync(kept_writes: int) -> SimulatedDisk:
    """Return a disk that fsynced the batch FIRST, falsely reported SECOND and THIRD as fsynced, then lost power."""
    disk = SimulatedDisk("test", "b")
    disk.write(LogWrite((FIRST,)), now_us=0)
    disk.fake_fsync(LIES_UNTIL_US)
    disk.write(LogWrite((SECOND,)), now_us=1)
    disk.write(LogWrite((THIRD,)), now_us=2)
    disk.lose_power(kept_writes)
    return disk


def held(disk: SimulatedDisk) -> list[bool]:
    return [disk.has_reported_durable(checked_batch, True) for checked_batch in (FIRST, SECOND, THIRD)]


def test_power_loss_that_keeps_all_writes_loses_no_batch() -> None:
    disk = disk_after_false_fsync(kept_writes=2)
    assert (disk.has_lost_writes, disk.log.holds(THIRD), held(disk)) == (False, True, [True, True, True])


def test_lost_batch_still_counts_as_reported_durable() -> None:
    disk = disk_after_false_fsync(kept_writes=1)
    assert (disk.has_lost_writes, disk.log.holds(SECOND), disk.log.holds(THIRD)) == (True, True, False)
    assert held(disk) == [True, True, True]


def test_lost_batch_still_counts_as_reported_durable_after_disk_replacement() -> None:
    """The batch's acknowledgement may still be in flight when the disk is replaced."""
    disk = disk_after_false_fsync(kept_writes=0)
    disk.replace()
    assert (disk.has_lost_writes, held(disk)) == (False, [True, True, True])


def test_batch_that_was_never_written_does_not_count_as_reported_durable() -> None:
    disk = disk_after_false_fsync(kept_writes=1)
    other_batch, fourth = batch(head_of(SECOND), "other"), batch(head_of(THIRD))
    assert [disk.has_reported_durable(checked_batch, True) for checked_batch in (other_batch, fourth)] == [False, False]
    disk.write(LogWrite((other_batch,)), now_us=2 * LIES_UNTIL_US)
    assert disk.has_reported_durable(other_batch, True)
    disk.replace()
    assert [disk.has_reported_durable(checked_batch, True) for checked_batch in (THIRD, other_batch, fourth)] == [
        True,
        True,
        False,
    ]


def test_disk_is_unhealthy_while_it_hangs_or_is_about_to_fail() -> None:
    disk = SimulatedDisk("test", "b")
    assert disk.is_healthy(now_us=5)
    disk.free_us = 6
    assert [disk.is_healthy(now_us) for now_us in (5, 6)] == [False, True]
    disk.failing_until_us = 8
    assert [disk.is_healthy(now_us) for now_us in (7, 8)] == [False, True]
    disk.fails_next = True
    assert not disk.is_healthy(now_us=9)


def test_reported_batches_are_remembered_across_several_replacements() -> None:
    """A primary whose own disk hangs may process an old acknowledgement after any number of replacements."""
    disk = disk_after_false_fsync(kept_writes=1)
    disk.replace()
    disk.replace()
    assert held(disk) == [True, True, True]
    assert not disk.has_reported_durable(batch(head_of(THIRD)), True)
