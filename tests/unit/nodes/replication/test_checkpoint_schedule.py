"""When a server signs checkpoints: at once at milestones, otherwise after a delay, and only for durable batches."""

from es.log.base import EMPTY, LogHead
from nodes.replication.signed_checkpoints.schedule import (
    DELAY_US,
    INTERVAL_US,
    SPACING_EVENTS,
    CheckpointSchedule,
    DueCheckpoint,
)

DURABLE = 1 << 40


def head(seq: int, epoch: int = 1) -> LogHead:
    return LogHead(seq, epoch, seq.to_bytes(32, "big"), seq)


def schedule_signed_up_to(seq: int) -> CheckpointSchedule:
    """Return a schedule whose previous process run signed up to `seq`."""
    return CheckpointSchedule(head(seq), head(seq))


def test_first_commit_of_an_epoch_is_signed_at_once_and_kept_in_the_history() -> None:
    schedule = CheckpointSchedule()
    assert schedule.due_us(DURABLE) is None
    schedule.on_commit(head(1), 7)
    assert schedule.due_us(DURABLE) == 7
    assert schedule.take_due_checkpoint(DURABLE, 7) == DueCheckpoint(head(1), is_permanent=True)
    assert schedule.take_due_checkpoint(DURABLE, 8) is None
    schedule.on_commit(head(2, epoch=2), 9 * INTERVAL_US)
    assert schedule.take_due_checkpoint(DURABLE, 9 * INTERVAL_US) == DueCheckpoint(head(2, epoch=2), is_permanent=True)


def test_batch_that_crosses_the_spacing_is_signed_at_once_and_kept_in_the_history() -> None:
    schedule = schedule_signed_up_to(SPACING_EVENTS - 1)
    schedule.on_commit(head(SPACING_EVENTS + 3), 5)
    assert schedule.take_due_checkpoint(DURABLE, 5) == DueCheckpoint(head(SPACING_EVENTS + 3), is_permanent=True)


def test_ordinary_commit_is_signed_after_a_delay_that_later_commits_do_not_extend() -> None:
    schedule = schedule_signed_up_to(10)
    schedule.on_commit(head(11), 5)
    schedule.on_commit(head(12), 5 + DELAY_US // 2)
    assert schedule.take_due_checkpoint(DURABLE, 4 + DELAY_US) is None
    assert schedule.take_due_checkpoint(DURABLE, 5 + DELAY_US) == DueCheckpoint(head(12), is_permanent=False)


def test_under_load_the_newest_head_is_signed_once_per_interval() -> None:
    schedule, signatures = CheckpointSchedule(), []
    for number in range(1, 101):
        now_us = number * INTERVAL_US // 10
        schedule.on_commit(head(number * SPACING_EVENTS), now_us)
        if due := schedule.take_due_checkpoint(DURABLE, now_us):
            signatures.append((now_us, due.head.seq // SPACING_EVENTS))
    assert len(signatures) == 10
    assert all(number * INTERVAL_US // 10 == now_us for now_us, number in signatures), (
        "never an older one than the newest"
    )


def test_batch_that_is_not_locally_durable_is_not_due() -> None:
    schedule = CheckpointSchedule()
    schedule.on_commit(head(5), 0)
    assert (
        schedule.due_us(4),
        schedule.take_due_checkpoint(4, DELAY_US),
        schedule.take_due_checkpoint(4, DELAY_US, last=True),
    ) == (None, None, None)
    assert schedule.take_due_checkpoint(5, DELAY_US) == DueCheckpoint(head(5), is_permanent=True)


def test_batches_replayed_after_a_restart_are_not_signed_again() -> None:
    schedule = schedule_signed_up_to(10)
    for seq in (1, 5, 10):
        schedule.on_commit(head(seq), seq)
    assert schedule.due_us(DURABLE) is None


def test_clean_shutdown_signs_without_the_delay() -> None:
    schedule = schedule_signed_up_to(10)
    schedule.on_commit(head(11), 0)
    assert schedule.take_due_checkpoint(DURABLE, 0, last=True) == DueCheckpoint(head(11), is_permanent=False)
    assert schedule.take_due_checkpoint(DURABLE, 0, last=True) is None
    assert CheckpointSchedule(EMPTY, EMPTY).take_due_checkpoint(DURABLE, 0, last=True) is None


def test_key_change_makes_the_newest_commit_due_at_once() -> None:
    schedule = schedule_signed_up_to(10)
    schedule.on_commit(head(11), 0)
    schedule.mark_all_unsigned(3)
    assert schedule.take_due_checkpoint(DURABLE, 3) == DueCheckpoint(head(11), is_permanent=True)
    empty_schedule = CheckpointSchedule()
    empty_schedule.mark_all_unsigned(3)
    assert empty_schedule.due_us(DURABLE) is None
