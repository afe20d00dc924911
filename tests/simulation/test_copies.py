"""A failover keeps the other survivors in sync (R5), and `min_copies` neither loses a result nor deadlocks (R20).

`play` also checks every invariant, and that all servers are in sync again once the faults end.
"""

import re

import pytest

from tests.scenarios.scripts import PAIR_REQUIRING_TWO, THREE, THREE_REQUIRING_TWO, run
from tests.simulation.two_copies import run_schedule


def in_sync_sets(trace):
    return re.findall(r"in sync ([a-c].*)", "\n".join(re.findall("w register .*", trace)))


def test_a_failover_removes_only_the_old_primary():
    trace = run(THREE, "crash a; gone a b w; await b 100; credit y 1 at b; run 1000")
    assert in_sync_sets(trace) == ["b, c"]
    assert "the total is 6 (2 copies)" in trace


def test_the_third_server_takes_over_if_the_new_primary_is_lost_at_once():
    trace = run(THREE, "crash a; gone a b w; await b 100; crash b; wipe b; await c 1000; total at c; run 20")
    assert "c says the total is 5" in trace


def test_a_restarted_primary_keeps_both_backups():
    assert in_sync_sets(run(THREE, "crash a; restart a; run 1000")) == ["a, b, c"]


def test_one_of_a_pair_restarts_without_waiting_for_the_other():
    assert in_sync_sets(run("run 1000", "crash a; crash b; restart a; await a 100")) == ["a"]


def test_a_takeover_without_the_previous_epochs_first_batch_keeps_holds():
    # A switchover moves log time an hour ahead, to the wall clocks. Only b's beacons reach c.
    trace = run(
        "application rooms; servers a b c; run 1000; reserve t1 1 0 at a; run 20",
        "hold Frame b -> c; hold Batches b -> c; hold Beacon b -> c; hold BeaconAck c -> a; jump 3600000; leave a; "
        "run 20; crash a; run 180; "
        "release Beacon; run 20; crash b; await c 1000; accept t1 at c; run 50; log c OutageExtended",
    )
    assert re.search(r"c logged OutageExtended \(3600\d{6},\)", trace)
    assert "c says ACCEPTED" in trace


def test_a_batch_in_flight_waits_for_its_second_copy():
    before, after = run(PAIR_REQUIRING_TWO, "crash b; credit y 1 at a; run 3000; restart b; run 500").split("> restart")
    assert "says" not in before
    assert "the total is 6 (2 copies)" in after


def test_requests_are_refused_and_no_shrink_is_requested():
    trace = run(PAIR_REQUIRING_TWO, "crash b; run 3000; credit y 1 at a; credit x 5 at a; run 10; why a")
    assert trace.count("a says NOT_ACTIVE") == 2
    assert "a waits: min_copies is 2" in trace
    assert in_sync_sets(trace) == []


def test_a_new_primary_refuses_requests_from_its_start():
    assert "b says NOT_ACTIVE" in run(PAIR_REQUIRING_TWO, "crash a; gone a b w; run 50; credit y 1 at b; run 10")


def test_a_pause_of_the_primary_does_not_end_the_refusals():
    trace = run(PAIR_REQUIRING_TWO, "crash b; run 1000; pause a 1000; run 1100; credit y 1 at a; run 10")
    assert "a says NOT_ACTIVE" in trace


def test_a_restored_cluster_refuses_requests_until_it_has_a_second_copy():
    trace = run(
        f"{PAIR_REQUIRING_TWO}; run 200; crash a; crash b; crash w; restore a; wipe b; wipe w",
        "cut a b; restart w; restart a; restart b; run 2000; credit y 1 at a; run 10; "
        "mend; run 1000; credit y 1 at a; run 20",
    )
    assert re.findall("a says (.*)", trace) == ["NOT_ACTIVE", "the total is 6 (2 copies)"]


@pytest.mark.parametrize(("afterwards", "primary"), [("run 0", "a"), ("leave a; await b 500", "b")])
@pytest.mark.parametrize("shortage_ms", [3_000, 20_000])
def test_holds_are_postponed_by_the_length_of_the_shortage(shortage_ms, afterwards, primary):
    trace = run(
        "application rooms; min_copies 2; run 1000; reserve t1 1 0 at a; run 20",
        f"crash b; gone b a; run {shortage_ms}; restart b; run 300; log b OutageExtended; {afterwards}; "
        f"accept t1 at {primary}; run 20",
    )
    [_first_extension_us, extension_us] = re.findall(r"OutageExtended \((\d+),\)", trace)
    assert shortage_ms <= int(extension_us) / 1_000 <= shortage_ms + 300
    assert "says ACCEPTED" in trace


@pytest.mark.parametrize(
    ("cluster", "fault"),
    [("min_copies 2", "pause b 20100"), ("min_copies 2", "cut b -> a"), ("min_copies 3; servers a b c", "crash c")],
)
def test_holds_survive_a_failover_during_a_shortage(cluster, fault):
    trace = run(
        f"application rooms; {cluster}; run 1000; reserve t1 1 0 at a; run 20",
        f"{fault}; run 20000; crash a; run 1500; mend; restart a; restart {'c' if 'crash' in fault else 'b'}; "
        "await b 1000; accept t1 at b; run 20",
    )
    assert "b says ACCEPTED" in trace


def test_a_hold_that_is_due_just_after_the_loss_does_not_expire():
    trace = run(
        "application rooms; min_copies 2; run 1000; reserve t1 1 0 at a; run 4850",
        "crash b; gone b a; run 2000; log a Expired",
    )
    assert "a logged no Expired" in trace


@pytest.mark.parametrize(("lost", "survivor"), ["ab", "ba"])
def test_a_new_disk_replaces_a_lost_one_in_one_swap(lost, survivor):
    trace = run(
        PAIR_REQUIRING_TWO,
        f"crash {lost}; wipe {lost}; credit y 1 at {survivor}; run 2000; restart {lost}; run 1000; "
        f"credit y 1 at {survivor}; run 20",
    )
    assert set(in_sync_sets(trace)) == {"a, b"}
    assert trace.endswith("the total is 6 (2 copies)\n")


def test_a_server_that_was_out_of_sync_replaces_a_late_one_in_one_swap():
    trace = run(f"{THREE_REQUIRING_TWO}; crash c; run 1000", "crash b; run 1000; restart c; run 1000")
    assert in_sync_sets(trace) == ["a, c"]


@pytest.mark.parametrize("returning", "bc")
def test_either_of_two_late_backups_ends_the_shortage(returning):
    trace = run(THREE_REQUIRING_TWO, f"crash b; crash c; run 2000; restart {returning}; run 1000; total at a; run 20")
    assert in_sync_sets(trace) == [f"a, {returning}"]
    assert "the total is 5 (2 copies)" in trace


def test_two_new_disks_join_in_turn_when_three_copies_are_required():
    trace = run(f"min_copies 3; {THREE}", "crash b; crash c; wipe b; wipe c; restart b; restart c; run 2000")
    assert in_sync_sets(trace) == ["a, b, c"] * 2


def test_a_pending_member_does_not_end_the_refusals():
    trace = run(PAIR_REQUIRING_TWO, "crash w; crash b; wipe b; restart b; run 2000; credit y 1 at a; run 10")
    assert "a says NOT_ACTIVE" in trace


def test_a_late_join_is_cancelled_so_that_another_disk_can_join():
    trace = run(
        f"{PAIR_REQUIRING_TWO}; hold CompareAndSwap a -> w; crash b; wipe b; restart b; run 1000",
        "crash b; wipe b; run 1000; drop CompareAndSwap; restart b; run 1000; credit y 1 at a; run 20; "
        "log a EpochStarted",
    )
    assert re.findall("'(shrink|grow)'", trace) == ["shrink", "grow"]
    assert "the total is 6 (2 copies)" in trace


def test_a_failed_takeover_does_not_deadlock_two_healthy_servers():
    trace = run(
        PAIR_REQUIRING_TWO,
        "hold CompareAndSwap b -> w; pause a 700; run 900; drop CompareAndSwap; run 1000; credit y 1 at a; run 20",
    )
    assert "swap while the primary lives" in trace
    assert "a says the total is 6 (2 copies)" in trace


@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(1, 15))])
def test_a_pair_that_requires_two_copies_survives_random_faults(seed):
    assert run_schedule(seed).counts["answers"]
