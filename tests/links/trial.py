"""One trial of a topology: a cluster under load, its faults, what must be seen while they last, and the checker."""

from __future__ import annotations

import random
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from nodes.rooms.clients.sustained_load import SustainedLoad
from ops.cluster.launcher import RunningCluster
from ops.lab.consistency_check import ConsistencyReport, at_rest, drain, head_seq, judge, until
from ops.lab.drills.environments import DrillEnvironment
from ops.lab.drills.fault_trial import (
    HEALED_WITHIN_S,
    SEEN_WITHIN_S,
    ClientCounts,
    ExpectedBehavior,
    FaultScenario,
    FaultTimeline,
    asked_and_answered,
    await_ready,
    longest_gap_us,
    minority_results,
    rush,
    set_scene,
    strike,
    under_load,
)
from ops.lab.drills.faults import CutLinks, FaultContext, FaultTarget
from tests.links.faults import ClockJump, Flap

BACK_WITHIN_S: Final = 10.0
"""After a cut, however long it was: no process waits for the kernel's next attempt to connect."""

HELD_BEYOND_GRACE_MS: Final = 1_000
"""Every fault lasts so much longer than what makes a server act."""


@dataclass(slots=True, frozen=True)
class Trial:
    """What was seen. Times are in ms.

    detect_ms, promote_ms   from the log: silence when a backup acted, and from then to its first batch;
                            None if none did
    first_reply_ms          from the fault to the first result of a later epoch, at the clients of host c
    unavailable_ms          longest time without a result at the clients of host c, from the fault to the end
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
    """Do a topology's faults once to a cluster that is in sync. The same seed draws the same.

    Raises CommandExit if a process ends that should not, or the cluster does not heal; UnsupportedHost.
    """
    scene = set_scene(lab, cluster, random.Random(f"{topology.name} {seed}"))
    until(lambda: at_rest(lab.config, scene.epoch), HEALED_WITHIN_S, ())
    began_seq = head_seq(lab.config)
    with under_load(lab, clients, seed) as loads:
        rush(loads)
        hold_ms = max(lab.config.timing.grace_ms + HELD_BEYOND_GRACE_MS, topology.hold_ms)
        course = strike(scene, topology, loads, hold_ms)
        healing_s = time.monotonic()
        await_ready(cluster)
        heal_ms = (time.monotonic() - healing_s) * 1_000
        drain(lab.config, loads)
    verdict = judge(lab.config, loads, began_seq)
    promoted = next((epoch for epoch in verdict.epochs if epoch.cause == "failover"), None)
    return Trial(
        verdict=verdict,
        detect_ms=promoted.silence_ms if promoted else None,
        promote_ms=promoted.promote_ms if promoted else None,
        first_reply_ms=course.first_reply_ms,
        unavailable_ms=longest_gap_us(loads[0].journal.spans, course.began_us) / 1_000,
        heal_ms=heal_ms,
        failures=[
            *verdict.broken(), *_unexpected(scene, topology, course, verdict, loads), *_late(topology, heal_ms)
        ],
    )


def _unexpected(
    scene: FaultContext,
    topology: FaultScenario,
    course: FaultTimeline,
    verdict: ConsistencyReport,
    loads: Sequence[SustainedLoad],
) -> Iterator[str]:
    """What a fault should have brought about and did not, or should not have and did."""
    expected, epochs = topology.expected, verdict.epochs
    told = [(epoch.cause, epoch.primary) for epoch in epochs]
    if not course.was_seen:
        yield f"not seen within {SEEN_WITHIN_S:g} s: {expected.value}"
    if (expected is ExpectedBehavior.UNDISTURBED and epochs) or (
        expected is ExpectedBehavior.WAITS and course.epoch > scene.epoch
    ):
        yield f"epochs began: {told}"
    if expected is ExpectedBehavior.ALONE and told[:1] != [("shrink", scene.primary)]:
        yield f"{scene.primary} did not shrink first: {told}"
    if expected is ExpectedBehavior.TAKEOVER and told[:1] != [("failover", scene.backup)]:
        yield f"{scene.backup} did not take over first: {told}"
    during = asked_and_answered(loads[0].journal.spans, course)
    if expected.serves and not during:
        yield "no result while the fault lasted"
    if expected is ExpectedBehavior.WAITS and during:
        yield f"{during} results, though no server may decide"
    minority = minority_results(scene, topology, course, loads)
    if minority:
        yield f"{minority} results on the side of the {topology.minority}, a minority"
    jumps = [fault.role for fault in topology.faults if isinstance(fault, ClockJump)]
    if jumps and verdict.expired:
        yield f"{verdict.expired} holds expired as a clock jumped"
    if FaultTarget.PRIMARY in jumps and not verdict.clock_anomalies:
        yield "no ClockAnomaly says that the primary's clock jumped"


def _late(topology: FaultScenario, heal_ms: float) -> Iterator[str]:
    """Links that are there again and not used."""
    if heal_ms > BACK_WITHIN_S * 1_000 and all(isinstance(fault, CutLinks | Flap) for fault in topology.faults):
        yield f"ready only {heal_ms / 1_000:.1f} s after the links were"
