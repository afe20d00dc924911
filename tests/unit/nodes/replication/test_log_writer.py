"""Queued log writes are merged into one write with the same effect."""

import select
import shutil
import threading
from contextlib import closing

import pytest
from hypothesis import given
from hypothesis import strategies as st

from es.errors import LogWriteFailed
from es.log.base import LogWrite, NodeIdentity
from es.log.lmdb_log import LmdbLog
from es.log.memory import MemoryLog
from es.replication.effects import PersistWrite
from nodes.replication.log_writer import LogWriter, merge_writes
from tests.unit.es.replication.batches import BATCHES, grow
from tests.waiting import WITHIN_S


def log_with(writes: list[LogWrite]) -> MemoryLog:
    log = MemoryLog(NodeIdentity("c", "a", "a1"))
    for write in writes:
        log.write(write)
    return log


@given(
    st.lists(
        st.tuples(st.integers(0, 2), st.booleans(), st.sampled_from(["promised", "register"])), min_size=1, max_size=8
    )
)
def test_merged_write_has_the_same_effect_as_the_separate_writes(steps: list[tuple[int, bool, str]]) -> None:
    batches = grow(2 * len(steps), events=1)
    writes: list[LogWrite] = []
    position = 0
    for number, (count, commits, record) in enumerate(steps):
        step_batches = batches[position : position + count]
        position += count
        writes.append(
            LogWrite(step_batches, commit_seq=position if commits else None, records=((record, bytes([number])),))
        )
    separate_log, merged_log = log_with(writes), log_with([merge_writes(writes)])
    assert merged_log.head() == separate_log.head()
    assert merged_log.commit_seq() == separate_log.commit_seq()
    assert list(merged_log.batches()) == list(separate_log.batches())
    for record in ("promised", "register"):
        assert merged_log.record(record) == separate_log.record(record)


def test_merged_write_applies_a_leading_truncation_first() -> None:
    new_epoch_batches = grow(2, BATCHES[0], epoch=2)
    writes = [LogWrite([new_epoch_batches[0]], truncate_after=3), LogWrite([new_epoch_batches[1]])]
    log = log_with([LogWrite(BATCHES), merge_writes(writes)])
    assert list(log.batches()) == [BATCHES[0], *new_epoch_batches]


def test_merging_a_truncation_after_other_writes_is_refused() -> None:
    with pytest.raises(AssertionError):
        merge_writes([LogWrite(BATCHES), LogWrite(truncate_after=3)])


def test_queued_writes_are_merged_up_to_a_truncation_and_finished_at_close(tmp_path):
    log, new_epoch_batches = log_with([]), grow(2, BATCHES[0], epoch=2)
    is_writing, may_continue, heads = threading.Event(), threading.Event(), []

    def after_write(seconds):
        heads.append(log.head().hash)
        is_writing.set()
        may_continue.wait(WITHIN_S)

    writer = LogWriter(log, tmp_path, after_write)
    writer.submit(PersistWrite(1, LogWrite(BATCHES[:1])))
    assert is_writing.wait(WITHIN_S)
    writes = (
        LogWrite(BATCHES[1:2]),
        LogWrite(BATCHES[2:]),
        LogWrite(new_epoch_batches[:1], truncate_after=3),
        LogWrite(new_epoch_batches[1:]),
    )
    for serial, write in enumerate(writes, start=2):
        writer.submit(PersistWrite(serial, write))
    may_continue.set()
    writer.close(WITHIN_S)
    assert heads == [BATCHES[0].hash, BATCHES[-1].hash, new_epoch_batches[-1].hash]


@pytest.mark.slow
def test_idle_writer_reports_a_deleted_log(tmp_path):
    log = LmdbLog.create(tmp_path / "log", NodeIdentity("c", "a", "a1"))
    with closing(log), closing(LogWriter(log, tmp_path, lambda seconds: None)) as writer:
        shutil.rmtree(tmp_path / "log")
        assert select.select([writer.ready_fd], [], [], WITHIN_S)[0]
        with pytest.raises(LogWriteFailed, match="disappeared while in use"):
            writer.last_durable_serial()
