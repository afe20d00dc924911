"""An idle cluster sends fewer messages, but survives the same pauses and fails over as quickly (R9)."""

from collections import Counter

import pytest

from es.replication.effects import WITNESS
from es.replication.timing import Timing
from es.testing.example_ledger import Credit, Ledger
from es.testing.world import LINK_US
from nodes.config.cluster import PROFILES
from nodes.config.protocol_timing import protocol_timing
from tests.simulation.idle_cluster import BUSY_US, IDLE_US, run_to_phase, start_cluster

SLOW = protocol_timing(PROFILES["slow"])

PRIMARY_PAUSE_US = 450_000 - LINK_US[1]
BACKUP_PAUSE_US = 400_000 - 2 * LINK_US[1]
"""The pauses that the default timing survives whenever they begin, if timers are exact."""

FAILOVER_US = 550_000


def count_messages(cluster, duration_us):
    counts, send = Counter(), cluster.send

    def counting_send(sender, receiver, *arguments):
        counts[sender, receiver] += 1
        send(sender, receiver, *arguments)

    cluster.send = counting_send
    cluster.run_for(duration_us)
    cluster.send = send
    return counts


@pytest.mark.parametrize("age_us", [BUSY_US, IDLE_US], ids=["busy", "idle"])
@pytest.mark.parametrize("servers", ["ab", "abc"])
@pytest.mark.parametrize(("paused", "pause_us"), [("a", PRIMARY_PAUSE_US), ("b", BACKUP_PAUSE_US)])
def test_a_pause_changes_no_role(age_us, servers, paused, pause_us):
    for phase_us in (49_900, 99_900):  # just before a message is due, so the silence is longest
        cluster = start_cluster(age_us, servers)
        register = cluster.register
        run_to_phase(cluster, phase_us)
        cluster.pause(paused, pause_us)
        cluster.run_for(2 * pause_us)
        assert cluster.register == register


def test_an_idle_primary_that_cannot_reach_the_witness_survives_the_same_pause():
    for phase_us in (49_900, 99_900):
        cluster = start_cluster(IDLE_US)
        cluster.cut([("a", WITNESS)], 3_000_000)
        cluster.run_for(1_000_000)
        run_to_phase(cluster, phase_us)
        cluster.pause("a", PRIMARY_PAUSE_US)
        cluster.run_for(2 * PRIMARY_PAUSE_US)
        assert cluster.serving_primaries() == ["a"]


@pytest.mark.parametrize("servers", ["ab", "abc"])
def test_a_backup_of_an_idle_cluster_takes_over_in_time(servers):
    for phase_us in (10, 50_010):  # just after a message, so the wait is longest
        cluster = start_cluster(IDLE_US, servers)
        run_to_phase(cluster, phase_us)
        cluster.crash("a")
        cluster.pause_witness(10_000)  # it receives the last heartbeat late
        cluster.run_for(FAILOVER_US)
        assert cluster.serving_primaries() in (["b"], ["c"])


def test_an_idle_cluster_sends_fewer_messages_until_the_next_write():
    cluster = start_cluster(IDLE_US)
    idle = count_messages(cluster, 2_000_000)
    assert (idle["a", "b"], idle["a", WITNESS], idle["b", WITNESS]) == (20, 20, 5)
    cluster.request("a", "client", Ledger.name, Credit("x", 5))
    cluster.run_for(300_000)
    busy = count_messages(cluster, 1_000_000)
    assert (busy["a", "b"], busy["a", WITNESS], busy["b", WITNESS]) == (20, 10, 10)


@pytest.mark.parametrize(
    "timing",
    [Timing(), SLOW, Timing(handover_us=60_000), Timing(beacon_us=100_000)],
    ids=repr,
)
def test_an_idle_primary_always_has_a_recent_acknowledgement(timing):
    cluster = start_cluster(IDLE_US + timing.grace_us, timing=timing)
    primary = cluster.nodes["a"].replica.leading
    for _ in range(500):
        cluster.run_for(1_000)
        (stamp,) = primary.tracker.acknowledged_stamps(primary.required_members)
        assert cluster.clock("a").boot_us - stamp < timing.handover_us


def test_servers_store_the_commit_point_of_a_write_after_idleness_within_two_beacons():
    """Pages and `log tail --follow` show an event once a server has stored its commit point."""
    for phase_us in range(0, 100_000, 20_000):
        cluster = start_cluster(IDLE_US)
        run_to_phase(cluster, phase_us)
        seq = cluster.nodes["a"].log.commit_seq()
        cluster.request("a", "client", Ledger.name, Credit("x", 5))
        cluster.run_for(2 * Timing().beacon_us + 10_000)
        assert all(node.log.commit_seq() > seq for node in cluster.nodes.values())
