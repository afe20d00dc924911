"""One trial of a topology: load a cluster, inject the faults, check its behavior and run the consistency checker."""

import random
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from nodes.rooms.load.sustained_load import SustainedLoad
from ops.cluster.launcher import RunningCluster
from ops.lab.consistency_check import (
    ConsistencyReport,
    are_servers_converged,
    check_consistency,
    drain_load,
    head_seq,
    poll_until,
)
from ops.lab.drills.environments import DrillEnvironment
from ops.lab.drills.fault_trial import (
    HEALED_WITHIN_S,
    SEEN_WITHIN_S,
    ClientCounts,
    ExpectedBehavior,
    FaultScenario,
    FaultTimeline,
    await_ready,
    count_completed_during_fault,
    count_minority_results,
    inject_faults,
    longest_completion_gap_us,
    prepare_fault_context,
    run_load_generators,
    send_burst,
)
from ops.lab.drills.faults import CutLinks, FaultContext, FaultTarget
from tests.links.faults import ClockJump, Flap

RECONNECT_WITHIN_S: Final = 10.0
"""Applies after a cut of any length, because no process waits for the kernel's next connection retry."""

HELD_BEYOND_GRACE_MS: Final = 1_000
"""How much longer than the failure detection timeout each fault lasts."""


@dataclass(slots=True, frozen=True)
class Trial:
    """The measurements of one trial, in milliseconds.

    - detect_ms: the time until a backup reacted, according to the log; None without a failover.
    - promote_ms: the time from then to the backup's first batch; None without a failover.
    - first_reply_ms: the time from the fault until host c's clients got a result from a later epoch.
    - unavailable_ms: the longest time after the fault during which host c's clients got no result.
    """

    verdict: ConsistencyReport
    detect_ms: int | None
    promote_ms: int | None
    first_reply_ms: float | None
    unavailable_ms: float
    heal_ms: float
    failures: Sequence[str]


def run_trial(
    lab: DrillEnvironment, cluster: RunningCluster, topology: FaultScenario, clients: ClientCounts, seed: int
) -> Trial:
    """Inject a topology's faults once into a cluster that is in sync. The seed determines all random choices.

    Raises OperationError if a process exits unexpectedly or the cluster does not recover, and UnsupportedHost.
    """
    scene = prepare_fault_context(lab, cluster, random.Random(f"{topology.name} {seed}"))
    poll_until(lambda: are_servers_converged(lab.config, scene.epoch), HEALED_WITHIN_S, ())
    start_seq = head_seq(lab.config)
    with run_load_generators(lab, clients, seed) as loads:
        send_burst(loads)
        hold_ms = max(lab.config.timing.grace_ms + HELD_BEYOND_GRACE_MS, topology.hold_ms)
        timeline = inject_faults(scene, topology, loads, hold_ms)
        heal_started_s = time.monotonic()
        await_ready(cluster)
        heal_ms = (time.monotonic() - heal_started_s) * 1_000
        drain_load(lab.config, loads)
    verdict = check_consistency(lab.config, loads, start_seq)
    failover_epoch = next((epoch for epoch in verdict.epochs if epoch.cause == "failover"), None)
    return Trial(
        verdict=verdict,
        detect_ms=failover_epoch.silence_ms if failover_epoch else None,
        promote_ms=failover_epoch.promote_ms if failover_epoch else None,
        first_reply_ms=timeline.first_reply_ms,
        unavailable_ms=longest_completion_gap_us(loads[0].journal.spans, timeline.began_us) / 1_000,
        heal_ms=heal_ms,
        failures=[
            *verdict.violation_messages(),
            *_behavior_problems(scene, topology, timeline, verdict, loads),
            *_recovery_problems(topology, heal_ms),
        ],
    )


def _behavior_problems(
    scene: FaultContext,
    topology: FaultScenario,
    timeline: FaultTimeline,
    verdict: ConsistencyReport,
    loads: Sequence[SustainedLoad],
) -> Iterator[str]:
    """Yield each difference between the expected and the observed behavior."""
    expected, epochs = topology.expected, verdict.epochs
    epoch_changes = [(epoch.cause, epoch.primary) for epoch in epochs]
    if not timeline.behaved_as_expected:
        yield f"not seen within {SEEN_WITHIN_S:g} s: {expected.value}"
    if (expected is ExpectedBehavior.UNDISTURBED and epochs) or (
        expected is ExpectedBehavior.WAITS and timeline.epoch > scene.epoch
    ):
        yield f"epochs began: {epoch_changes}"
    if expected is ExpectedBehavior.ALONE and epoch_changes[:1] != [("shrink", scene.primary)]:
        yield f"{scene.primary} did not shrink first: {epoch_changes}"
    if expected is ExpectedBehavior.TAKEOVER and epoch_changes[:1] != [("failover", scene.backup)]:
        yield f"{scene.backup} did not take over first: {epoch_changes}"
    results_during_fault = count_completed_during_fault(loads[0].journal.spans, timeline)
    if expected.stays_available and not results_during_fault:
        yield "no result while the fault lasted"
    if expected is ExpectedBehavior.WAITS and results_during_fault:
        yield f"{results_during_fault} results, though no server may decide"
    minority_count = count_minority_results(scene, topology, timeline, loads)
    if minority_count:
        yield f"{minority_count} results on the side of the {topology.minority}, a minority"
    roles_with_clock_jump = [fault.role for fault in topology.faults if isinstance(fault, ClockJump)]
    if roles_with_clock_jump and verdict.expired:
        yield f"{verdict.expired} holds expired as a clock jumped"
    if FaultTarget.PRIMARY in roles_with_clock_jump and not verdict.clock_anomalies:
        yield "no ClockAnomaly says that the primary's clock jumped"


def _recovery_problems(topology: FaultScenario, heal_ms: float) -> Iterator[str]:
    """Yield a problem if the cluster was slow to reconnect after its links were restored."""
    if heal_ms > RECONNECT_WITHIN_S * 1_000 and all(isinstance(fault, CutLinks | Flap) for fault in topology.faults):
        yield f"ready only {heal_ms / 1_000:.1f} s after the links were restored"
