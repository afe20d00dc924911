"""The reserve is in sync only while it is needed, and replaces a failed server without delay (R22).

`play` also checks every invariant, and that the reserve rests again once the faults end.
"""

import re

import pytest

from es.replication.reserve import ReserveState
from es.testing.scripted_scenario import LEDGER, ScriptedCluster
from tests.scenarios.scripts import THREE, WITH_RESERVE, run
from tests.simulation.reserve_schedules import ReserveSchedule

RESERVE_IN_SYNC = f"{WITH_RESERVE}; crash b; run 1000"
RESERVE_IS_PRIMARY = f"{RESERVE_IN_SYNC}; crash a; run 1000; restart b; await c 1000"


def registers(trace):
    return re.findall(r"w register \d+: primary (.*)", trace)


def answers(trace):
    return re.findall("says (.*)", trace)


def test_service_continues_without_the_witness_and_the_reserve():
    trace = run(WITH_RESERVE, "crash c; crash w; run 1000; credit y 1 at a; run 20")
    assert answers(trace) == ["the total is 6 (2 copies)"]


@pytest.mark.parametrize(
    ("fault", "wait_ms"), [("crash b; gone b a", 30), ("end b", 30), ("crash b", 500)], ids=["exit", "stop", "silence"]
)
def test_a_request_waits_while_the_reserve_replaces_the_backup(fault, wait_ms):
    trace = run(WITH_RESERVE, f"{fault}; run 2; credit y 1 at a; run {wait_ms}")
    assert registers(trace) == ["a, in sync a, c"]
    assert answers(trace) == ["the total is 6 (2 copies)"]


@pytest.mark.parametrize(
    ("fault", "wait_ms"),
    [("crash a; gone a b w", 50), ("end a", 60), ("crash a", 600)],
    ids=["exit", "stop", "silence"],
)
def test_a_takeover_does_not_wait_for_the_old_primary_to_be_late(fault, wait_ms):
    trace = run(WITH_RESERVE, f"{fault}; await b {wait_ms}; total at b; run 20")
    assert registers(trace) == ["b, in sync a, b", "b, in sync b, c"]
    assert answers(trace) == ["the total is 5 (2 copies)"]


def test_requests_are_refused_if_the_reserve_is_down_too():
    trace = run(WITH_RESERVE, "crash b; crash c; run 1100; credit y 1 at a; run 10; why a")
    assert answers(trace) == ["NOT_ACTIVE"]
    assert "a waits: min_copies is 2" in trace


def test_the_reserve_supplies_a_second_copy_that_is_not_required():
    trace = run(f"reserve c; {THREE}", "crash b; run 1000; credit y 1 at a; run 20")
    assert registers(trace) == ["a, in sync a", "a, in sync a, c"]
    assert answers(trace) == ["the total is 6 (2 copies)"]


def test_a_returning_server_replaces_the_reserve_in_one_swap():
    assert registers(run(RESERVE_IN_SYNC, "restart b; run 1000")) == ["a, in sync a, b"]


def test_a_switchover_does_not_involve_a_resting_reserve():
    trace = run(WITH_RESERVE, "hold Ack a -> b; hold BeaconAck a -> b; leave a; run 200; release BeaconAck; run 1000")
    assert registers(trace) == ["b, in sync a, b"]


def test_a_switchover_passes_over_a_reserve_that_answers_first():
    # All three servers start in sync, and the swap that would remove the reserve is held back.
    setup = "servers a b c; min_copies 2; reserve c; run 30; hold CompareAndSwap a -> w; run 200"
    assert registers(run(setup, "pause b 100; leave a; run 1000")) == ["b, in sync b, c", "b, in sync a, b"]


def test_only_a_stopping_primary_hands_over_to_the_reserve():
    trace = run(RESERVE_IN_SYNC, "leave a; credit y 1 at a; run 1000")
    assert (registers(trace), answers(trace)) == ([], ["the total is 6 (2 copies)"])
    assert registers(run(RESERVE_IN_SYNC, "end a; run 50")) == ["c, in sync a, c"]


def test_a_reserve_hands_over_once_both_other_servers_are_back():
    before, after = run(RESERVE_IS_PRIMARY, "run 2000; restart a; run 1000").split("> restart")
    assert registers(before) == []
    assert re.fullmatch("[ab], in sync a, b", registers(after)[-1])


def test_a_reserve_that_hands_over_does_not_move_log_time():
    trace = run(
        f"application rooms; {RESERVE_IS_PRIMARY.replace('credit x 5', 'reserve t1 1 0')}",
        "jump 3600000; restart a; run 1000; log b OutageExtended",
    )
    assert "handed over" in trace
    assert max(map(int, re.findall(r"OutageExtended \((\d+),\)", trace))) < 60_000_000


def test_failed_handovers_of_a_reserve_become_rare():
    trace = run(
        RESERVE_IS_PRIMARY, "hold Prevote a -> w; hold Prevote b -> w; restart a; run 14000; pass Prevote; leave c"
    )
    assert trace.count("handed over") == 4  # after 0, 1, 3 and 7 s


def test_a_resting_reserve_stores_the_batches_between_two_beacons_in_one_write():
    cluster = ScriptedCluster(LEDGER, "abc", 2, "c")
    cluster.run_for(1_000_000)
    writes = []
    disk_write = cluster.nodes["c"].disk.write
    cluster.nodes["c"].disk.write = lambda write, now_us: (writes.append(len(write.batches)), disk_write(write, now_us))
    for number in range(20):
        cluster.client.send_command(["credit", f"x{number}", "5"], "a")
        cluster.run_for(10_000)
    cluster.run_for(100_000)
    assert cluster.nodes["c"].log.head() == cluster.nodes["a"].log.head()
    assert max(writes) >= 4


def test_reserve_reports_its_state():
    cluster = ScriptedCluster(LEDGER, "abc", 2, "c")

    def state_after(duration_us, name="c"):
        cluster.run_for(duration_us)
        return cluster.nodes[name].replica.reserve_state(cluster.clock(name))

    assert state_after(1_000_000) is ReserveState.RESTING
    assert state_after(0, "b") is None
    cluster.cut([("a", "c")], 1_000_000)
    assert state_after(900_000) is ReserveState.LAGGING
    assert state_after(500_000) is ReserveState.RESTING
    cluster.holding = {("Frame", "a", "c"), ("Batches", "a", "c")}
    cluster.client.send_command(["credit", "x", "5"], "a")
    assert state_after(1_000_000) is ReserveState.RESTING
    assert state_after(1_500_000) is ReserveState.LAGGING
    cluster.crash("c")
    cluster.restart("c")
    assert state_after(500_000) is ReserveState.LAGGING  # it has never caught up in this run
    cluster.holding.clear()
    assert state_after(500_000) is ReserveState.RESTING
    cluster.stall_disk("c", 3_000_000)
    cluster.client.send_command(["credit", "y", "5"], "a")
    assert state_after(2_900_000) is ReserveState.LAGGING
    cluster.crash("b")
    assert state_after(1_000_000) is ReserveState.IN_SYNC


@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.slow) for seed in (3, 4, 6, 100_171))])
def test_a_cluster_with_a_reserve_survives_random_faults_and_the_loss_of_each_machine(seed):
    schedule = ReserveSchedule(seed)
    schedule.run()
    assert schedule.cluster.counts["machines lost from rest"] == 3
