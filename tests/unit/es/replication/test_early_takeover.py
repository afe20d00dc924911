"""A backup takes over without waiting for `grace` when the primary's process is gone (R5)."""

import pytest

from es.codec import GENESIS_HASH
from es.replication.effects import WITNESS
from es.replication.messages import Beacon, BeaconAck, Granted, Heartbeat, Prevote, Registered
from es.replication.role_transitions import Role
from es.replication.witness import SendReply, Witness
from tests.simulation.idle_cluster import BUSY_US, IDLE_US, run_to_phase, start_cluster
from tests.unit.es.replication.driver import CLUSTER, TIMING, A, B, Driver, register

REGISTER = register(3, A, A, B)


@pytest.fixture
def backup():
    driver = Driver(B)
    driver.deliver(Registered(REGISTER, 0))
    driver.fsync()
    deliver_beacon(driver)
    driver.clear()
    return driver


def deliver_beacon(driver):
    driver.deliver(Beacon(REGISTER, 0, GENESIS_HASH, 0, 0, driver.now_us))


def signal_gone(driver, peer="a", closed_us=None):
    driver.collect(driver.replica.on_peer_gone(peer, driver.now, closed_us))


def test_r5_prevotes_are_repeated_every_5_ms_for_100_ms(backup):
    began_us = backup.now_us
    signal_gone(backup)
    sent_ms = []
    while backup.now_us - began_us <= 200_000:
        if backup.sent(Prevote):
            sent_ms.append((backup.now_us - began_us) // 1_000)
        backup.clear()
        backup.now_us = backup.replica.deadline(backup.now)
        backup.tick()
    assert sent_ms == [*range(0, 100, 5), 150, 200]


def test_r5_the_run_id_has_the_suffix_that_release_0_11_requires_for_an_early_takeover(backup):
    assert backup.replica.node.life.endswith(".no-lease")


def test_r5_the_end_of_another_backup_starts_no_takeover(backup):
    signal_gone(backup, "c")
    assert not backup.sent(Prevote)


def test_r5_a_new_epoch_cancels_the_signal_but_a_repeated_beacon_does_not(backup):
    signal_gone(backup)
    deliver_beacon(backup)
    assert backup.replica.is_primary_gone
    backup.deliver(Registered(REGISTER._replace(epoch=4), 0))
    assert not backup.replica.is_primary_gone


def test_r5_the_promise_precedes_the_swap_and_ends_acknowledgements(backup):
    signal_gone(backup)
    backup.deliver(Granted(CLUSTER, 3, B))
    backup.tick(1)
    deliver_beacon(backup)
    assert (backup.replica.role, backup.last_swap(), backup.sent(BeaconAck)) == (Role.PROMISING, None, [])
    backup.fsync()
    assert backup.last_swap() is not None


@pytest.mark.parametrize(("silent_ms", "detection_ms"), [(90, 10), (400, 400)], ids=["killed", "hung and killed"])
def test_r5_detection_is_measured_from_the_failure(backup, silent_ms, detection_ms):
    backup.run_for(silent_ms)
    signal_gone(backup, closed_us=backup.now_us - 10_000)
    backup.deliver(Granted(CLUSTER, 3, B))
    assert backup.replica.last_promotion_attempt[:2] == ("failover", detection_ms * 1_000)


@pytest.mark.parametrize(
    ("closed", "now_us", "is_granted"),
    [("a", TIMING.grace_us, True), ("a", TIMING.grace_us - 1, False), ("c", TIMING.grace_us, False)],
    ids=["primary", "witness just started", "other server"],
)
def test_r5_witness_grants_once_the_primary_has_disconnected(closed, now_us, is_granted):
    witness = Witness(REGISTER, TIMING, 0, "abc")
    witness.step(Heartbeat(CLUSTER, 3, A), now_us)
    witness.on_connection_closed(closed)
    effects = witness.step(Prevote(CLUSTER, 3, B), now_us)
    assert (SendReply("b", Granted(CLUSTER, 3, B)) in effects) == is_granted


@pytest.mark.parametrize("age_us", [BUSY_US, IDLE_US], ids=["busy", "idle"])
@pytest.mark.parametrize("servers", ["ab", "abc"])
def test_r5_takeover_waits_for_no_timer(age_us, servers):
    for phase_us in range(5_000, 400_000, 130_000):
        cluster = start_cluster(age_us, servers)
        run_to_phase(cluster, phase_us)
        cluster.crash("a")
        for name in servers[1:]:
            cluster.signal_gone("a", name)
        cluster.call_later(7_000, cluster.signal_gone, "a", WITNESS)
        cluster.run_for(35_000)
        assert cluster.serving_primaries() in (["b"], ["c"])
