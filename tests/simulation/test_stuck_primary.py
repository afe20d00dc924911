"""Connected servers replace a primary that is stuck, but not one that is busy or that they could not outdo (R21)."""

import re

import pytest

from es.replication import batch_chain, data_node
from es.replication.effects import WITNESS
from es.replication.timing import Timing
from es.testing.checker import InvariantViolation
from es.testing.core_progress import NEVER_ANSWERED, REMOVED, SERVED, await_core_progress
from es.testing.fault_injector import FOREVER_US
from es.testing.fault_profile import CALM
from es.testing.faulty_cluster import FaultyCluster
from es.testing.mutants import apply_mutant
from es.testing.scripted_scenario import LEDGER, ScriptedCluster, _run_command
from ops.lab.sim.mutants import MUTANTS
from ops.lab.sim.suite import CHAT, LOADS, ROOMS
from tests.scenarios.scripts import PAIR_REQUIRING_TWO, THREE, THREE_REQUIRING_TWO, run
from tests.simulation.idle_cluster import RecordingLoad
from tests.simulation.lasting_cuts import Case, run_case, run_cases
from tests.simulation.three_servers import Schedule

pytestmark = pytest.mark.slow


def primaries(trace):
    return re.findall(r"w register \d+: primary (.)", trace)


def run_commands(cluster, commands):
    for command in commands.split("; "):
        _run_command(cluster, command.split())


@pytest.mark.parametrize(
    ("setup", "fault", "within_ms"),
    [
        pytest.param(THREE_REQUIRING_TWO, "cut a b; cut a c; hold Prevote c -> w", 7_000, id="cut off from backups"),
        pytest.param(f"{THREE_REQUIRING_TWO}; crash c; run 900", "cut a b; cut a c; restart c", 8_000, id="c behind"),
        pytest.param(THREE, "cut a w; crash c", 2_000, id="without the witness and a backup"),
        pytest.param("run 1000; credit x 5 at a", "cut w -> a; run 600; cut b -> a", 8_000, id="receives nothing"),
    ],
)
def test_r21_the_first_takeover_restores_service(setup, fault, within_ms):
    trace = run(setup, f"{fault}; credit y 1 at a; await b {within_ms}; credit y 1 at b; run 15000")
    assert "b says the total is 6" in trace
    assert set(primaries(trace)) == {"b"}


@pytest.mark.parametrize("traffic", ["run 500", "probe a; run 500"], ids=["no requests", "only reads"])
@pytest.mark.parametrize(
    ("setup", "fault"),
    [
        pytest.param(THREE, "cut a w; run 3000; crash c", id="without the witness and a backup"),
        pytest.param(THREE_REQUIRING_TWO, "cut a w; cut c -> a; hold Prevote c -> w", id="two copies required"),
        pytest.param(THREE, "cut a w; cut c w; hold Beacon a -> c", id="a backup misses only beacons"),
        pytest.param("run 1000; credit x 5 at a; run 60", "cut w -> a; run 600; cut b -> a", id="receives nothing"),
    ],
)
def test_r21_a_takeover_needs_no_write(setup, fault, traffic):
    trace = run(setup, "; ".join([fault, *[traffic] * 18, "total at b; run 100"]))
    assert "b says the total is 5" in trace
    assert set(primaries(trace)) == {"b"}


@pytest.mark.parametrize("application", [ROOMS, CHAT])
def test_r21_an_idle_primary_of_any_application_is_replaced(application):
    create_machines, _ = LOADS[application]
    cluster = FaultyCluster(1, create_machines, RecordingLoad(), Timing(), CALM, tuple("abc"))
    cluster.run_for(3_000_000)
    cluster.cut([("a", WITNESS), (WITNESS, "a")], FOREVER_US)
    cluster.crash("c")
    cluster.run_for(3_000_000)
    assert "b" in cluster.serving_primaries()


@pytest.mark.parametrize(
    ("fault", "event_count"),
    [
        pytest.param("run 1", 0, id="healthy"),
        pytest.param("crash w", 0, id="only the witness is down"),
        pytest.param("pause w 3000; pause b 3000; pause a 2990", 0, id="the whole machine pauses"),
        pytest.param("crash w; pause a 3000", 0, id="the primary pauses"),
        pytest.param("; ".join(["pause a 250; run 260; pause b 250; run 330"] * 10), 0, id="a busy machine"),
        pytest.param("crash w; crash b", 1, id="no takeover is possible"),
        pytest.param("crash w; hold Beacon a -> b", 1, id="only beacons are lost"),
    ],
)
def test_r21_an_idle_primary_logs_one_probe_and_only_if_cut_off(fault, event_count):
    cluster = ScriptedCluster(LEDGER)
    run_commands(cluster, "run 3000")
    log = cluster.nodes["a"].log
    seq_before = log.head().seq
    run_commands(cluster, f"{fault}; run 20000")
    assert log.head().seq - seq_before == event_count


@pytest.mark.parametrize("fault", ["crash b", "hold Beacon a -> b"])
def test_r21_reads_during_a_lasting_cut_do_not_keep_the_log_growing(fault):
    cluster = ScriptedCluster(LEDGER)
    reads = "; ".join(["probe a; run 500"] * 10)
    run_commands(cluster, f"run 1000; crash w; {fault}; {reads}")
    head = cluster.nodes["a"].log.head()
    run_commands(cluster, reads)
    assert cluster.nodes["a"].log.head() == head


def test_r21_flapping_links_cause_no_takeover_with_two_required_copies():
    flap = "cut a b; cut a c; run 1500; credit y 1 at a; run 1500; mend; run 100"
    trace = run(THREE_REQUIRING_TWO, "; ".join([flap] * 5))
    assert trace.count("NOT_ACTIVE") == 5
    assert set(primaries(trace)) <= {"a"}


def test_by_default_a_primary_cut_off_from_both_backups_confirms_with_one_copy():
    assert "a says the total is 6 (1 copy)" in run(THREE, "cut a b; cut a c; run 10000; credit y 1 at a; run 100")


@pytest.mark.parametrize("fault", ["cut a b; cut a c", "cut b -> a; cut c -> a", "cut a w; cut c -> a"])
def test_r21_holds_survive_the_wait(fault):
    trace = run(
        "application rooms; min_copies 2; servers a b c; run 1000; reserve t1 1 0 at a; run 20",
        f"{fault}; hold Prevote c -> w; await b 9000; run 100; accept t1 at b; run 20",
    )
    assert "b says ACCEPTED" in trace


@pytest.mark.parametrize("fault", ["cut a b", "cut b -> a", "cut a -> b"])
def test_r21_a_pair_that_requires_two_copies_keeps_its_primary(fault):
    assert primaries(run(PAIR_REQUIRING_TWO, f"{fault}; run 15000")) == []


def cluster_with_long_log(min_copies):
    cluster = ScriptedCluster(LEDGER, "abc", min_copies)
    run_commands(cluster, "run 500; " + "; ".join(f"credit x{number} 1 at a; run 20" for number in range(150)))
    return cluster


def run_slowly(cluster, name):
    """Run for eight seconds, in which the server's event loop gets a turn only every 100 ms."""
    for _ in range(80):
        cluster.pause(name, 100_000)
        cluster.run_for(100_200)


def test_r21_a_primary_that_replays_its_log_is_not_stuck(monkeypatch):
    cluster = cluster_with_long_log(min_copies=1)
    monkeypatch.setattr(data_node, "REPLAY_EVENTS_PER_TURN", 1)
    run_commands(cluster, "crash a; restart a")
    run_slowly(cluster, "a")
    assert cluster.nodes["a"].replica.leading is None
    run_commands(cluster, "await a 1000")


def test_r21_a_primary_that_fills_a_new_disk_is_not_stuck(monkeypatch):
    cluster = cluster_with_long_log(min_copies=3)
    monkeypatch.setattr(batch_chain, "FETCH_BATCHES_MAX", 1)
    run_commands(cluster, "crash c; wipe c; restart c")
    run_slowly(cluster, "c")
    assert cluster.nodes["a"].replica.lacks_copies
    run_commands(cluster, "run 2000")
    assert cluster.is_in_sync()
    assert set(primaries("\n".join(cluster.lines))) == {"a"}


def test_r21_a_refill_without_progress_does_not_protect_the_primary():
    trace = run(f"{THREE_REQUIRING_TWO}; crash c; wipe c; run 900", "cut a b; hold Batches a -> c; restart c; run 9000")
    assert set(primaries(trace)) == {"b"}


@pytest.mark.parametrize(
    ("name", "seed"), [("stuck primary kept", 17), ("wait not doubled", 12), ("blocked commit ignored", 11)]
)
def test_random_schedules_of_three_servers_detect_the_mutant(name, seed):
    with apply_mutant(MUTANTS[name]), pytest.raises(InvariantViolation, match="liveness"):
        Schedule(seed, min_copies=2).run()
    Schedule(seed, min_copies=2).run()


@pytest.mark.parametrize(
    ("commands", "outcome"),
    [
        ("cut a b; run 1000", REMOVED),
        ("cut a b; cut w -> a; crash a; restart a", NEVER_ANSWERED),
    ],
)
def test_the_progress_check_names_the_limit_that_blocks_a_core(commands, outcome):
    cluster = ScriptedCluster(LEDGER)
    run_commands(cluster, f"run 1000; {commands}")
    assert await_core_progress(cluster, ["b"]) == outcome


def test_the_enumeration_of_cuts_detects_a_blocked_core():
    case = Case("abc", 2, False, frozenset({("a", "b"), ("c", "a")}))
    assert run_case(case) == SERVED
    with apply_mutant(MUTANTS["stuck primary kept"]), pytest.raises(InvariantViolation, match="liveness"):
        run_case(case)


def test_a_sample_of_lasting_cuts_leaves_no_core_blocked():
    assert run_cases(12, seed=0).failures == ()
