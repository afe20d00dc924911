"""A quiet server writes its snapshots early, if there are enough new events for their size."""

import threading
from contextlib import closing
from types import SimpleNamespace

import pytest

from es.replication.digests import SMALL_LOG_INTERVAL_US
from es.replication.fold import Fold
from es.testing.example_ledger import Ledger
from nodes.replication.snapshots import early, manager
from nodes.replication.snapshots.early import QUIET_S, EarlySnapshotSchedule
from tests.unit.nodes.replication.snapshot_server import COMMITTED, open_server


@pytest.mark.parametrize(
    ("snapshot_bytes", "new_events", "is_due"),
    [(0, 499, False), (0, 500, True), (400_000, 500, True), (5_000_000, 4_999, False), (5_000_000, 5_000, True)],
)
def test_larger_snapshots_wait_for_more_events(snapshot_bytes, new_events, is_due):
    schedule = EarlySnapshotSchedule()
    schedule.snapshot_bytes = snapshot_bytes
    schedule.on_turn(100 + new_events, 0)
    assert schedule.is_due(100 + new_events, 100, QUIET_S) == is_due


def test_each_new_event_restarts_the_wait():
    schedule = EarlySnapshotSchedule()
    for second in range(10):
        schedule.on_turn(1_000 + second, second)
        assert not schedule.is_due(1_000 + second, 0, second + 1)
    schedule.on_turn(1_009, 10)
    assert schedule.is_due(1_009, 0, 9 + QUIET_S)
    assert not schedule.is_due(1_010, 0, 9 + QUIET_S), "an event has arrived since the last turn"


@pytest.fixture
def clock(monkeypatch):
    clock = SimpleNamespace(now_s=0.0)
    monkeypatch.setattr(manager, "time", SimpleNamespace(monotonic=lambda: clock.now_s))
    return clock


@pytest.fixture
def server(tmp_path, monkeypatch):
    monkeypatch.setattr(early, "EVENTS_MIN", 10)
    with open_server(tmp_path) as server:
        yield server


def commit_and_pause(server, clock, seq, pause_s):
    server.snapshots.on_turn(seq)
    clock.now_s += pause_s
    server.snapshots.on_turn(seq)


def hash_and_confirm(server, seq):
    fork = server.fork_at(seq)
    fork.mark_digest_confirmed()
    server.finish(fork, seq)


@pytest.mark.slow
def test_the_first_digest_after_a_pause_writes_the_snapshots(server, clock):
    server.snapshots.on_committed(server.batches[:12])
    commit_and_pause(server, clock, 12, QUIET_S / 2)
    hash_and_confirm(server, 12)
    assert server.files.total_bytes() == 0
    commit_and_pause(server, clock, 12, QUIET_S)
    hash_and_confirm(server, 12)
    server.assert_snapshots_equal_a_replay_to(12)
    commit_and_pause(server, clock, 12, 3_600)
    assert server.snapshots._writer_process is None


@pytest.mark.slow
def test_snapshots_come_from_the_log_if_no_digest_follows_the_pause(server, clock):
    server.snapshots.on_committed(server.batches[:COMMITTED])
    commit_and_pause(server, clock, COMMITTED, QUIET_S)
    assert server.snapshots._writer_process is None
    commit_and_pause(server, clock, COMMITTED, SMALL_LOG_INTERVAL_US / 1e6)
    server.assert_written_from_the_log()


@pytest.mark.slow
@pytest.mark.parametrize("is_restarted", [False, True])
def test_the_size_of_the_written_snapshots_delays_the_next_ones(server, clock, monkeypatch, is_restarted):
    monkeypatch.setattr(early, "BYTES_PER_EVENT_MAX", 1)
    server.snapshots.on_committed(server.batches[:12])
    commit_and_pause(server, clock, 12, QUIET_S)
    hash_and_confirm(server, 12)
    size = sum(path.stat().st_size for path in (server.files.data / "snapshots").iterdir())
    if is_restarted:
        server.log.close()
        server.snapshots = server.new_manager()
        server.snapshots.open_log().close()
        for thread in threading.enumerate():
            if thread.name == "log-verifier":
                thread.join()  # or it reports the deleted log in the captured output of a later test
    with closing(server.snapshots):
        commit_and_pause(server, clock, 12 + size - 1, 3_600)
        assert server.snapshots._writer_process is None
        commit_and_pause(server, clock, 12 + size, 3_600)
        assert server.snapshots._writer_process is not None


@pytest.mark.slow
def test_a_failed_write_is_not_repeated_after_every_pause(server, clock):
    server.files.path(Fold([Ledger()])).mkdir(parents=True)  # a file cannot replace a directory
    commit_and_pause(server, clock, COMMITTED, QUIET_S)
    assert server.snapshots._writer_process.wait() == 1
    commit_and_pause(server, clock, 10 * COMMITTED, 3_600)
    assert server.snapshots.job.failing and "Is a directory" in server.snapshots.job.last_error
    assert server.snapshots._writer_process is None


@pytest.mark.slow
def test_digests_write_no_early_snapshots_after_a_failed_write(server, clock):
    obstacle = server.files.path(Fold([Ledger()]))
    obstacle.mkdir(parents=True)
    commit_and_pause(server, clock, 10, QUIET_S)
    assert server.snapshots._writer_process.wait() == 1
    obstacle.rmdir()
    server.snapshots.on_committed(server.batches[10:COMMITTED])
    commit_and_pause(server, clock, COMMITTED, QUIET_S)
    hash_and_confirm(server, COMMITTED)
    assert server.files.total_bytes() == 0


@pytest.mark.slow
def test_snapshots_come_from_the_log_at_once_if_the_fork_fails(server, clock):
    server.snapshots.on_committed(server.batches[:COMMITTED])
    commit_and_pause(server, clock, 12, QUIET_S)
    fork = server.fork_at(12)
    fork.kill()
    server.finish(fork, COMMITTED)  # the log is no longer quiet
    server.assert_written_from_the_log()
