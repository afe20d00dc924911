"""A server that missed events, or wrote some that never committed, catches up while requests keep arriving."""

from __future__ import annotations

from contextlib import closing
from itertools import count
from random import Random

import pytest

from es.limits import FETCH_BATCHES_MAX, REPLAY_EVENTS_PER_TURN
from es.testing.fault_profile import CALM
from projections.rooms.commands import ACCEPTED, Release, Reserve
from projections.rooms.machine import RoomsMachine
from tests.property.bookings.campus import CATALOG, OPERATOR
from tests.replay.cluster import Cluster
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


def test_backup_catches_up_on_more_than_one_fetch_and_takes_over(cluster):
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


def test_servers_agree_after_faults_under_continuous_requests(cluster):
    random = Random(1)
    for _ in range(80):
        cluster.inject_fault()
        for _ in range(random.randint(1, 5)):
            book_and_release(cluster, random.randint(1, 3))
            cluster.run_for(random.choice([0, 0, 400_000]))
        cluster.settle()
        if random.random() < 0.5:
            cluster.save_snapshots(random.choice([cluster.primary, cluster.backup]))
    assert_caught_up(cluster)
    assert cluster.counts["discarded events"] > 5
