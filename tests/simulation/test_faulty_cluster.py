"""The effects of simulated faults on a process's inputs and replies."""

from collections.abc import Callable
from typing import Any

import pytest

from es.replication.effects import Refusal
from es.replication.replica import Replica
from es.replication.timing import Timing
from es.replication.witness import Witness
from es.testing.cluster import SimulatedCluster
from es.testing.example_ledger import Credit, Ledger, ReadTotal
from es.testing.fault_profile import CALM
from es.testing.faulty_cluster import READ_EVERY_US, REQUESTS, SOURCES, FaultyCluster
from tests.simulation.idle_cluster import RecordingLoad

FROZEN_US = 200_000
LOOK_EVERY_US = 100
Ages = list[tuple[str, bool]]


@pytest.fixture
def cluster() -> FaultyCluster:
    new_cluster = FaultyCluster(3, lambda: [Ledger()], RecordingLoad(), Timing(), CALM)
    new_cluster.run_for(1_000_000)
    assert new_cluster.serving_primaries() == ["a"] and new_cluster.is_in_sync()
    return new_cluster


@pytest.fixture
def calls(cluster: FaultyCluster, monkeypatch: pytest.MonkeyPatch) -> Ages:
    """Record the calls to replica `a` as (method, whether its clock reading predates the freeze)."""
    recorded_calls: Ages = []

    def watch(method: str) -> None:
        original: Callable[..., Any] = getattr(Replica, method)

        def watched(self: Replica, *arguments: Any) -> Any:
            if self is cluster.nodes["a"].replica:
                age_us = SimulatedCluster.clock(cluster, "a").boot_us - arguments[-1].boot_us
                recorded_calls.append((method, age_us >= FROZEN_US))
            return original(self, *arguments)

        monkeypatch.setattr(Replica, method, watched)

    for method in ("submit", "step", "on_persisted", "tick", "flush"):
        watch(method)
    return recorded_calls


def replies(cluster: FaultyCluster) -> list[Any]:
    assert isinstance(cluster.load, RecordingLoad)
    return cluster.load.replies


def test_request_handled_in_a_frozen_loop_iteration_gets_a_stale_clock_reading(
    cluster: FaultyCluster, calls: Ages
) -> None:
    cluster.freeze("a", FROZEN_US, [REQUESTS])
    cluster.request("a", "w", "ledger", ReadTotal())
    cluster.run_for(FROZEN_US)
    assert calls == []
    cluster.run_for(Timing().beacon_us)
    assert calls[0] == ("submit", True)
    assert {method for method, is_stale in calls[1:] if not is_stale} >= {"tick", "step"}
    assert not any(is_stale for _, is_stale in calls[1:])


def test_request_not_polled_before_a_freeze_gets_a_fresh_clock_reading(cluster: FaultyCluster, calls: Ages) -> None:
    cluster.freeze("a", FROZEN_US, [source for source in SOURCES if source != REQUESTS])
    cluster.request("a", "w", "ledger", ReadTotal())
    cluster.run_for(FROZEN_US + 1_000)
    assert ("submit", False) in calls
    assert calls.index(("tick", False)) < calls.index(("submit", False))
    assert not any(is_stale for _, is_stale in calls)


def test_pause_between_loop_iterations_causes_no_stale_clock_reading(cluster: FaultyCluster, calls: Ages) -> None:
    cluster.freeze("a", FROZEN_US, [REQUESTS])
    cluster.pause("a", 2 * FROZEN_US)
    cluster.request("a", "w", "ledger", ReadTotal())
    cluster.run_for(3 * FROZEN_US)
    assert ("submit", False) in calls
    assert not any(is_stale for _, is_stale in calls)


def test_retired_node_ignores_restart_but_starts_on_heal(cluster: FaultyCluster) -> None:
    cluster.crash_and_keep_down("b")
    cluster.restart("b")
    cluster.run_for(1_000_000)
    assert cluster.nodes["b"].replica is None
    cluster.heal()
    assert cluster.nodes["b"].replica is not None


def test_a_retired_node_can_be_brought_back(cluster: FaultyCluster) -> None:
    cluster.crash_and_keep_down("b")
    cluster.bring_back("b")
    assert cluster.nodes["b"].replica is not None
    cluster.crash("b")
    cluster.restart("b")
    assert cluster.nodes["b"].replica is not None


def test_messages_to_a_paused_witness_are_delivered_when_it_resumes(
    cluster: FaultyCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    received_at_us: list[int] = []
    step = Witness.step

    def watched(self: Witness, message: Any, now_us: int) -> Any:
        received_at_us.append(cluster.now_us)
        return step(self, message, now_us)

    monkeypatch.setattr(Witness, "step", watched)
    witness, thaws_us = cluster.witness, cluster.now_us + FROZEN_US
    cluster.pause_witness(FROZEN_US)
    cluster.run_for(FROZEN_US + 5_000)
    assert cluster.witness is witness
    assert len([at_us for at_us in received_at_us if at_us < thaws_us + 1_000]) >= 2 * (
        FROZEN_US // Timing().heartbeat_us - 1
    )
    assert min(received_at_us) >= thaws_us


def test_swap_is_in_flight_until_the_witness_has_saved_it(cluster: FaultyCluster) -> None:
    epoch = cluster.register.epoch
    cluster.crash("b")
    cluster.run_for(Timing().shrink_us - FROZEN_US // 2)
    cluster.pause_witness(FROZEN_US)
    assert not cluster.has_swap_in_flight("a")
    cluster.run_for(FROZEN_US - 10_000)
    cluster.crash("a")
    assert (cluster.has_swap_in_flight("a"), cluster.has_swap_in_flight("b")) == (True, False)
    assert not cluster.is_saving_swap_of("a"), "the witness has not received the swap yet"
    for _ in range(FROZEN_US // LOOK_EVERY_US):
        if cluster.is_saving_swap_of("a"):
            break
        cluster.run_for(LOOK_EVERY_US)
    assert cluster.is_saving_swap_of("a") and cluster.has_swap_in_flight("a")
    cluster.run_until(lambda: not cluster.has_swap_in_flight("a"), FROZEN_US, "the witness has saved it")
    assert cluster.register.epoch == epoch + 1
    assert cluster.register.in_sync == (cluster.nodes["a"].member,)


def test_swap_delayed_too_long_by_a_paused_witness_is_ignored(cluster: FaultyCluster) -> None:
    register, frozen_us = cluster.register, 3 * Timing().grace_us
    cluster.crash("b")
    cluster.run_for(Timing().shrink_us - FROZEN_US)
    cluster.pause_witness(frozen_us)
    cluster.run_for(2 * FROZEN_US)
    cluster.crash("a")
    assert cluster.has_swap_in_flight("a")
    cluster.run_until(lambda: not cluster.has_swap_in_flight("a"), frozen_us, "the witness has received the swap")
    assert cluster.register == register
    assert cluster.witness is not None
    assert cluster.witness.ignored["swap that waited"] > 0


def test_wiped_node_is_not_in_sync_while_the_register_names_its_old_disk(cluster: FaultyCluster) -> None:
    cluster.crash("b")
    cluster.wipe("b")
    cluster.restart("b")
    assert cluster.serving_primaries() == ["a"]
    assert len(cluster.register.in_sync) == 2
    assert not cluster.is_in_sync()
    cluster.run_until(cluster.is_in_sync, 2_000_000, "the new disk is in sync")
    assert cluster.nodes["b"].member in cluster.register.in_sync


def test_server_cut_off_from_clients_receives_only_probe_reads(
    cluster: FaultyCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    reads: list[tuple[str, int]] = []
    monkeypatch.setattr(cluster.checker, "on_read", lambda *arguments: reads.append(arguments))
    cluster.allow_only_readers("a", FROZEN_US)
    cluster.request("a", "w", "ledger", Credit("x", 5))
    cluster.run_for(FROZEN_US)
    assert len(reads) == 2 * (FROZEN_US // READ_EVERY_US)  # of the state and of the position
    assert replies(cluster) == []
    cluster.request("a", "w", "ledger", ReadTotal())
    cluster.run_for(50_000)
    assert replies(cluster) == [("w", 0)]


def test_refusals_of_probe_reads_do_not_reach_the_workload(cluster: FaultyCluster) -> None:
    cluster.allow_only_readers("b", FROZEN_US)
    cluster.run_for(2 * FROZEN_US)
    assert replies(cluster) == []
    cluster.request("b", "w", "ledger", ReadTotal())
    cluster.run_for(50_000)
    assert replies(cluster) == [("w", Refusal("NOT_ACTIVE", "a"))]
