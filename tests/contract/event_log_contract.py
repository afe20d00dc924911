"""The contract of an event log (es.log.base). Each store's tests inherit this suite."""

import threading
from abc import ABC, abstractmethod
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from es.log.base import EMPTY, EventLog, LogWrite
from es.log.chain_rules import head_of
from tests.contract.chains import IDENTITY, chain, datas
from tests.waiting import WITHIN_S


class EventLogContract(ABC):
    @abstractmethod
    def create(self, path: Path) -> EventLog:
        """Create an empty log with IDENTITY."""

    @abstractmethod
    def reopen(self, log: EventLog) -> EventLog:
        """Return the same log after a simulated restart."""

    def before_and_after_a_restart(self, log: EventLog) -> Iterator[EventLog]:
        yield log
        yield self.reopen(log)

    @pytest.fixture
    def log(self, tmp_path: Path) -> EventLog:
        return self.create(tmp_path / "log")

    def test_a_new_log_is_empty(self, log: EventLog) -> None:
        assert log.identity == IDENTITY
        assert log.head() == EMPTY
        assert log.commit_seq() == 0
        assert log.record("promised") is None
        assert log.batch_at(1) is None
        assert list(log.batches()) == []

    def test_batches_commit_point_and_records_survive_a_restart(self, log: EventLog) -> None:
        batches = chain(5)
        assert log.write(LogWrite(batches[:2])) == head_of(batches[1])
        assert log.write(LogWrite(batches[2:], commit_seq=6, records=[("promised", b"4")])) == head_of(batches[4])
        reopened_log = self.reopen(log)
        assert reopened_log.identity == IDENTITY
        assert reopened_log.head() == head_of(batches[4])
        assert reopened_log.commit_seq() == 6
        assert reopened_log.record("promised") == b"4"
        assert datas(list(reopened_log.batches())) == datas(batches)

    def test_a_reopened_log_continues_its_chain(self, log: EventLog) -> None:
        first_batches = chain(3)
        log.write(LogWrite(first_batches))
        reopened_log = self.reopen(log)
        later_batches = chain(3, reopened_log.head())
        reopened_log.write(LogWrite(later_batches))
        assert list(reopened_log.batches()) == first_batches + later_batches

    def test_a_batch_that_does_not_continue_the_chain_is_not_written(self, log: EventLog) -> None:
        batches = chain(4)
        log.write(LogWrite(batches[:2]))
        other_history_batch = chain(3, epoch=2)[2]  # the right seq, but another history
        earlier_time_batch = chain(1, head_of(batches[1])._replace(ts_us=0))[0]  # the right link, an earlier time
        lower_epoch_batch = chain(1, head_of(batches[1])._replace(epoch=0), epoch=0)[0]  # and a lower epoch
        for invalid_batches in (
            batches[3:],
            batches[:1],
            [other_history_batch],
            [earlier_time_batch],
            [lower_epoch_batch],
            [batches[2], batches[2]],
        ):
            with pytest.raises(AssertionError):
                log.write(LogWrite(invalid_batches, commit_seq=3, records=[("promised", b"9")]))
        assert log.head() == head_of(batches[1])
        assert (log.commit_seq(), log.record("promised")) == (0, None)
        log.write(LogWrite(batches[2:]))
        assert list(self.reopen(log).batches()) == batches

    def test_truncating_and_appending_is_one_write(self, log: EventLog) -> None:
        old_batches = chain(6)
        log.write(LogWrite(old_batches, commit_seq=6))
        new_batches = chain(2, head_of(old_batches[2]), epoch=2)
        head = log.write(LogWrite(new_batches, truncate_after=9, commit_seq=12, records=[("register", b"r")]))
        for current_log in self.before_and_after_a_restart(log):
            assert current_log.head() == head == head_of(new_batches[1])
            assert list(current_log.batches()) == old_batches[:3] + new_batches
            assert (current_log.commit_seq(), current_log.record("register")) == (12, b"r")
            assert current_log.batch_at(16) is None

    def test_a_refused_write_truncates_nothing(self, log: EventLog) -> None:
        old_batches = chain(6)
        log.write(LogWrite(old_batches))
        with pytest.raises(AssertionError):
            log.write(LogWrite(chain(1), truncate_after=9))
        assert log.head() == head_of(old_batches[5])
        assert list(self.reopen(log).batches()) == old_batches

    def test_truncating_to_the_beginning_empties_the_chain_and_keeps_the_records(self, log: EventLog) -> None:
        log.write(LogWrite(chain(4), records=[("promised", b"3")]))
        assert log.write(LogWrite(truncate_after=0)) == EMPTY
        reopened_log = self.reopen(log)
        assert reopened_log.head() == EMPTY
        assert list(reopened_log.batches()) == []
        assert reopened_log.record("promised") == b"3"

    def test_truncating_past_the_head_removes_nothing(self, log: EventLog) -> None:
        batches = chain(2)
        log.write(LogWrite(batches))
        assert log.write(LogWrite(truncate_after=6)) == log.write(LogWrite(truncate_after=99)) == head_of(batches[1])

    def test_truncation_inside_a_batch_is_rejected(self, log: EventLog) -> None:
        log.write(LogWrite(chain(2)))
        with pytest.raises(AssertionError, match="inside a batch"):
            log.write(LogWrite(truncate_after=4))

    def test_committed_batches_are_never_truncated(self, log: EventLog) -> None:
        log.write(LogWrite(chain(3), commit_seq=6))
        with pytest.raises(AssertionError, match="commit point"):
            log.write(LogWrite(truncate_after=3))
        assert log.head().seq == 9

    def test_the_commit_point_never_falls_and_never_passes_the_head(self, log: EventLog) -> None:
        log.write(LogWrite(chain(3), commit_seq=6))
        log.write(LogWrite(commit_seq=3))
        with pytest.raises(AssertionError, match="past the head"):
            log.write(LogWrite(commit_seq=10))
        assert log.commit_seq() == 6
        assert self.reopen(log).commit_seq() == 6

    def test_overwriting_a_record_leaves_other_records_unchanged(self, log: EventLog) -> None:
        log.write(LogWrite(records=[("promised", b"long value"), ("register", b"r1")]))
        log.write(LogWrite(records=[("promised", b"")]))
        for current_log in self.before_and_after_a_restart(log):
            assert (current_log.record("promised"), current_log.record("register")) == (b"", b"r1")

    def test_batch_at_and_stamp_at_find_the_batch_that_contains_a_seq(self, log: EventLog) -> None:
        batches = [*chain(2, events=1), *chain(2, head_of(chain(2, events=1)[1]), events=4)]
        log.write(LogWrite(batches))
        batches_by_seq = [log.batch_at(seq) for seq in range(12)]
        a, b, c, d = batches
        assert batches_by_seq == [None, a, b, c, c, c, c, d, d, d, d, None]
        assert log.batch_at(-1) is None
        stamps = [log.stamp_at(seq) for seq in range(-1, 12)]
        assert stamps == [None, *(batch and batch.stamp for batch in batches_by_seq)]

    @pytest.mark.parametrize("from_seq", [-5, 1, 2, 300, 301, 302, 999, 1_000, 1_001, 5_000])
    def test_iteration_begins_with_the_batch_that_holds_a_sequence_number(self, log: EventLog, from_seq: int) -> None:
        batches = chain(500, events=2)
        log.write(LogWrite(batches))
        assert list(log.batches(from_seq)) == [batch for batch in batches if batch.last_seq >= from_seq]

    def test_iteration_includes_batches_appended_after_it_started(self, log: EventLog) -> None:
        first_batches, later_batches = chain(300), chain(300, head_of(chain(300)[-1]))
        log.write(LogWrite(first_batches))
        iteration = log.batches()
        read_batches = [next(iteration)]
        log.write(LogWrite(later_batches))
        assert read_batches + list(iteration) == first_batches + later_batches

    @pytest.mark.parametrize("kept_batches", [10, 299])
    def test_a_truncation_ends_an_iteration(self, log: EventLog, kept_batches: int) -> None:
        old_batches = chain(600)
        log.write(LogWrite(old_batches))
        iteration = log.batches()
        read_batches = [next(iteration) for _ in range(300)]
        new_batches = chain(600, head_of(old_batches[kept_batches - 1]), epoch=2)
        log.write(LogWrite(new_batches, truncate_after=old_batches[kept_batches - 1].last_seq))
        read_batches += iteration
        assert read_batches == old_batches[: len(read_batches)]  # one history, not a mixture of two
        assert len(read_batches) < 600

    def test_large_batches_survive_a_restart(self, log: EventLog) -> None:
        batches = chain(3, events=16, body_bytes=60_000)
        for batch in batches:
            log.write(LogWrite([batch]))
        assert datas(list(self.reopen(log).batches())) == datas(batches)

    def test_the_bytes_in_use_grow_with_the_log(self, log: EventLog) -> None:
        assert log.bytes_used() == 0
        batches = chain(100)
        log.write(LogWrite(batches))
        assert log.bytes_used() >= sum(len(batch.data) for batch in batches)
        log.write(LogWrite(truncate_after=0))
        assert log.bytes_used() == 0

    def test_concurrent_reader_sees_only_complete_writes(self, log: EventLog) -> None:
        batches = chain(1_200)
        writes_done = threading.Event()

        def read() -> None:
            is_last_pass = False
            while not is_last_pass:
                is_last_pass = writes_done.is_set()
                head = log.head()
                read_batches = list(log.batches())
                assert read_batches == batches[: len(read_batches)]
                assert len(read_batches) * 3 >= head.seq
                assert head.seq == 0 or log.batch_at(head.seq) == batches[head.seq // 3 - 1]
            assert read_batches == batches

        with ThreadPoolExecutor(max_workers=1) as threads:
            reader = threads.submit(read)
            try:
                for start in range(0, len(batches), 4):
                    log.write(LogWrite(batches[start : start + 4]))
            finally:
                writes_done.set()
            reader.result(timeout=WITHIN_S)

    def test_close_is_idempotent(self, log: EventLog) -> None:
        log.close()
        log.close()
