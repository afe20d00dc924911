"""The digest's fork writes the snapshots only if a peer confirms its state. Otherwise they come from the log."""

import pytest

from es.log.snapshot import catch_up
from es.replication import digests
from es.replication.fold import Fold
from es.testing.example_ledger import Ledger
from nodes.replication.digests import hashing_process
from nodes.replication.snapshots import from_memory
from tests.process.running_cluster import wait_for
from tests.unit.nodes.replication.snapshot_server import APPLICATION, ForgetfulLedger, open_server


@pytest.fixture
def server(tmp_path, monkeypatch):
    monkeypatch.setattr(digests, "SNAPSHOT_EVENTS", 10)
    with open_server(tmp_path) as server:
        yield server


@pytest.mark.slow
def test_confirmed_forks_write_successive_snapshots(server):
    fed = 0
    for seq in 12, 25:
        server.snapshots.on_committed(server.batches[fed : seq - 2])
        fed = seq - 2
        server.snapshots.on_turn(fed)
        fork = server.fork_at(seq)
        fork.mark_digest_confirmed()
        server.finish(fork, seq)
        assert server.snapshots._writer_process is None
        server.assert_snapshots_equal_a_replay_to(seq)


@pytest.mark.slow
def test_an_unconfirmed_fork_writes_nothing(server, monkeypatch):
    monkeypatch.setattr(hashing_process, "CONFIRMED_WITHIN_S", 0.1)
    server.snapshots.on_committed(server.batches[:10])
    fork = server.fork_at(12)
    wait_for(lambda: fork.exit_status() is not None, "the fork has exited")
    assert fork.poll() is not None, "the digest is still published"
    assert not server.files.path(Fold([Ledger()])).exists()
    server.finish(fork, 12)
    server.assert_written_from_the_log()


@pytest.mark.slow
def test_a_corrupted_buffer_is_not_saved(server):
    batches = server.batches[:10]
    batches[4] = batches[4]._replace(data=batches[4].data.replace(b"credit 4", b"credit X"))
    server.snapshots.on_committed(batches)
    fork = server.fork_at(12)
    fork.mark_digest_confirmed()
    server.finish(fork, 12)
    assert "do not lead from the previous snapshot" in fork.failure()
    server.assert_written_from_the_log()


@pytest.mark.slow
def test_corrupted_fields_of_a_recent_batch_are_not_saved(server):
    server.snapshots.on_committed(server.batches[:10])
    server.batches[11] = server.batches[11]._replace(ts_us=123)
    fork = server.fork_at(12)
    fork.mark_digest_confirmed()
    server.finish(fork, 12)
    server.assert_snapshots_equal_a_replay_to(12)


@pytest.mark.slow
@pytest.mark.parametrize("cause", ["overflow", "restart", "no digest point"])
def test_snapshots_come_from_the_log_if_no_fork_can_write_them(server, monkeypatch, cause):
    if cause == "overflow":
        monkeypatch.setattr(from_memory, "BUFFER_BYTES_MAX", 5 * len(server.batches[0].data))
    elif cause == "no digest point":
        monkeypatch.setattr("nodes.replication.snapshots.manager.DIGEST_WITHIN_S", 0)
    server.snapshots.on_committed(server.batches[3 if cause == "restart" else 0 : 12])
    server.snapshots.on_turn(12)
    server.assert_written_from_the_log()


def test_a_snapshot_that_the_application_restores_incompletely_is_ignored(server):
    state = Fold([Ledger()])
    catch_up(state, server.log, 20)
    server.files.write(state, server.log, server.keys.seed)
    assert server.snapshots.state(server.log).seq == 20
    server.snapshots._application = APPLICATION._replace(machine=ForgetfulLedger())
    assert server.snapshots.state(server.log).seq == 0
