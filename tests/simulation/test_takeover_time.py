"""A new primary continues log time, and only an operator's switchover corrects it at once (R13)."""

import pytest

from es.replication.effects import WITNESS
from es.testing.fault_profile import CALM
from tests.simulation.engine_cluster import WITHIN_US, EngineCluster, Load
from tests.simulation.idle_cluster import BUSY_US, start_cluster

SECOND_US = 1_000_000
NINE_DAYS_US = 9 * 86_400 * SECOND_US
BOTH_DIRECTIONS = pytest.mark.parametrize("error_us", [NINE_DAYS_US, -NINE_DAYS_US], ids=["ahead", "behind"])

HANDOVERS = {
    "crash": lambda cluster, name: cluster.crash(name),
    "shutdown": lambda cluster, name: cluster.shut_down(name, WITHIN_US),
    "switchover": lambda cluster, name: cluster.start_switchover(name),
}


@pytest.fixture(params=["witness", "engine"])
def cluster(request):
    if request.param == "witness":
        return start_cluster(BUSY_US)
    engine_cluster = EngineCluster(1, Load(1), CALM)
    engine_cluster.run_until(engine_cluster.is_in_sync, WITHIN_US, "a primary")
    engine_cluster.run_for(BUSY_US)
    return engine_cluster


def primary_of(cluster):
    (name,) = cluster.serving_primaries()
    return name


def shift_backups(cluster, by_us):
    for name in cluster.nodes.keys() - {primary_of(cluster)}:
        cluster.jump_clock(by_us, name)


def log_time_offset_us(cluster):
    """Return how far the primary's log time is ahead of the simulation's time."""
    name = primary_of(cluster)
    return cluster.nodes[name].replica.leading.clock.ts_us(cluster.clock(name)) - cluster.now_us


def days_moved_by(cluster, handover):
    """Replace the primary, and return how far that moved log time, rounded to about a tenth of a second."""
    old_primary = primary_of(cluster)
    before_us = log_time_offset_us(cluster)
    HANDOVERS[handover](cluster, old_primary)
    cluster.run_until(lambda: cluster.serving_primaries() not in ([], [old_primary]), WITHIN_US, "a new primary")
    return round((log_time_offset_us(cluster) - before_us) / (86_400 * SECOND_US), 6)


@BOTH_DIRECTIONS
@pytest.mark.parametrize("handover", HANDOVERS)
def test_backup_with_a_wrong_clock_continues_log_time(cluster, handover, error_us):
    shift_backups(cluster, error_us)
    assert days_moved_by(cluster, handover) == 0


@BOTH_DIRECTIONS
def test_switchover_away_from_a_wrong_clock_keeps_log_time(cluster, error_us):
    cluster.jump_clock(error_us, primary_of(cluster))
    assert days_moved_by(cluster, "switchover") == 0


@pytest.mark.parametrize(("handover", "days"), [("crash", 0), ("shutdown", 0), ("switchover", 9)])
def test_only_a_switchover_corrects_log_time_that_is_behind_all_clocks(cluster, handover, days):
    cluster.jump_clock(NINE_DAYS_US)
    assert days_moved_by(cluster, handover) == days


def test_switchover_steps_to_the_earlier_of_both_clocks(cluster):
    cluster.jump_clock(NINE_DAYS_US)
    shift_backups(cluster, NINE_DAYS_US)
    assert days_moved_by(cluster, "switchover") == 9


def test_time_until_the_takeover_counts_on_the_boot_clock():
    cluster = start_cluster(BUSY_US)
    shift_backups(cluster, -NINE_DAYS_US)
    cluster.crash_witness(3 * SECOND_US)
    assert days_moved_by(cluster, "crash") == 0


def test_log_time_then_follows_the_new_primarys_clock_by_a_minute_each_minute():
    cluster = start_cluster(BUSY_US)
    shift_backups(cluster, NINE_DAYS_US)
    days_moved_by(cluster, "crash")
    before_us = log_time_offset_us(cluster)
    cluster.run_for(61 * SECOND_US)
    assert log_time_offset_us(cluster) - before_us == 60 * SECOND_US


def test_primary_that_reclaims_its_role_continues_its_own_log_time():
    cluster = start_cluster(BUSY_US)
    before_us = log_time_offset_us(cluster)
    cluster.jump_clock(NINE_DAYS_US, "a")
    cluster.start_switchover("a")
    cluster.run_until(lambda: not cluster.serving_primaries(), WITHIN_US, "a steps down")
    cluster.crash("b")
    cluster.run_until(lambda: cluster.serving_primaries() == ["a"], WITHIN_US, "a reclaims the role")
    assert log_time_offset_us(cluster) == before_us


@pytest.mark.parametrize(("clocks_ahead", "days"), [(["a"], 0), ([WITNESS], 0), (["a", WITNESS], 9)])
def test_cold_start_uses_the_earlier_clock_of_the_server_and_the_witness(clocks_ahead, days):
    cluster = start_cluster(BUSY_US)
    before_us = log_time_offset_us(cluster)
    for name in "ab":
        cluster.crash(name)
    for name in clocks_ahead:
        cluster.jump_clock(NINE_DAYS_US, name)
    cluster.restart("a")
    cluster.run_until(lambda: cluster.serving_primaries() == ["a"], WITHIN_US, "a restarts")
    assert log_time_offset_us(cluster) - before_us == days * 86_400 * SECOND_US
