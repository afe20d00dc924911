"""A server that missed events, or wrote some that never committed, catches up while requests keep arriving."""

from contextlib import closing
from dataclasses import replace
from itertools import count
from random import Random

import pytest

from es.limits import FETCH_BATCHES_MAX, REPLAY_EVENTS_PER_TURN
from es.replication.messages import Batches, Frame, Mismatch
from es.testing.fault_profile import CALM
from projections.rooms.commands import ACCEPTED, RaiseAlert, Release, Reserve
from projections.rooms.machine import RoomsMachine
from tests.property.bookings.campus import CATALOG, OPERATOR
from tests.replay.cluster import OUTAGE_US, Cluster
from tests.replay.copies import assert_agree

IDS = map(str, count())


@pytest.fixture
def cluster(tmp_path):
    with closing(Cluster(tmp_path, 1, RoomsMachine(CATALOG))) as cluster:
        yield cluster


def book_and_release(cluster, requests):
    """Log three events for each request. A lost event makes a release fail, or leaves a room taken."""
    ids = [next(IDS) for _ in range(requests)]
    results = cluster.execute([Reserve(each, 1, "F", 1, "P", "2027-1", 1, 0, accept=True) for each in ids])
    assert {answer.status for answer, _ in results} == {ACCEPTED}
    results = cluster.execute([Release(each, 1, OPERATOR, "test") for each in ids])
    assert all(seq for _, seq in results)


def assert_caught_up(cluster):
    cluster.settle()
    cluster.checker.on_end(cluster.logs(), {name: node.replica for name, node in cluster.nodes.items()})
    assert_agree({name: cluster.copy_in(node) for name, node in cluster.nodes.items()}, probes=[])


def test_backup_catches_up_on_more_than_one_fetch_and_takes_over(cluster, monkeypatch):
    primary, backup = cluster.primary.name, cluster.backup.name
    cluster.crash(backup)
    lossy_network, cluster.faults = cluster.faults, CALM
    for _ in range(FETCH_BATCHES_MAX + 20):
        book_and_release(cluster, 2)
    assert cluster.primary.log.head().seq > REPLAY_EVENTS_PER_TURN
    cluster.faults = lossy_network
    cluster.restart(backup)
    for _ in range(10):
        book_and_release(cluster, 2)
    assert_caught_up(cluster)

    cluster.crash(primary)
    book_and_release(cluster, 5)
    cluster.restart(primary)
    assert_caught_up(cluster)

    # A restarted primary is now elected before it has replayed its log, and must not decide anything until then.
    monkeypatch.setattr("es.replication.data_node.REPLAY_EVENTS_PER_TURN", 10)
    cluster.faults, primary = CALM, cluster.primary.name
    cluster.crash(primary)
    cluster.restart(primary)
    book_and_release(cluster, 5)
    assert_caught_up(cluster)


@pytest.mark.parametrize("uncommitted_events", [1, 2, 3, 5])
def test_deposed_primary_trusts_no_event_before_it_has_compared_the_logs(cluster, uncommitted_events):
    cluster.faults, old_primary = CALM, cluster.primary.name
    book_and_release(cluster, 1)
    cluster.settle()
    cluster.isolate(old_primary)
    for _ in range(uncommitted_events):
        cluster.submit(old_primary, RaiseAlert("NEVER_COMMITTED", None))
    cluster.lost_messages = Batches, Mismatch
    cluster.run_for(2 * OUTAGE_US)
    # It receives batches and heartbeats while the successor's log becomes as long as its own, and then longer.
    for _ in range(5):
        cluster.execute([RaiseAlert("OVERLOAD", None)])
        cluster.run_for(200_000)
    cluster.lost_messages = ()
    assert_caught_up(cluster)
    assert cluster.counts["discarded events"] == 1


def test_backup_fetches_a_lost_batch_without_waiting_for_the_next_one(cluster):
    cluster.faults = CALM
    cluster.run_for(OUTAGE_US)  # until the startup has ended
    cluster.lost_messages = (Frame,)
    cluster.submit(cluster.primary.name, RaiseAlert("OVERLOAD", None))
    seq, epoch = cluster.backup.log.head()[:2]
    cluster.run_for(10_000)
    assert_caught_up(cluster)
    assert cluster.backup.log.head()[:2] == (seq + 1, epoch), "the backup was dropped from the in-sync set"


def test_servers_agree_after_faults_under_continuous_requests(cluster):
    random, cluster.faults = Random(1), replace(cluster.faults, fsync_stall=0.1, fsync_stall_ms_max=100)
    for _ in range(60):
        cluster.inject_fault()
        for _ in range(random.randint(1, 5)):
            book_and_release(cluster, random.randint(1, 3))
            cluster.run_for(random.choice([0, 0, 400_000]))
        cluster.settle()
        if random.random() < 0.5:
            cluster.save_snapshots(random.choice([cluster.primary, cluster.backup]))
    assert_caught_up(cluster)
    assert cluster.counts["discarded events"] > 5
