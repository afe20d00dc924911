"""Inject faults into a cluster under load and record what its clients observe."""

import random
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from enum import Enum
from itertools import pairwise
from typing import Any, Final

from es.testing.checker import RequestSpan
from nodes.process.loop import read_clock
from nodes.rooms.load.sustained_load import SustainedLoad
from ops.cluster.launcher import RunningCluster
from ops.cluster.status_polling import fetch_cluster_status, why_cluster_not_ready
from ops.errors import UNREACHABLE, OperationError
from ops.lab.consistency_check import highest_epoch, poll_until
from ops.lab.drills.environments import DrillEnvironment
from ops.lab.drills.faults import DrillFault, FaultContext, FaultTarget

FIRST_RESULTS_WITHIN_S: Final = 20.0
SEEN_WITHIN_S: Final = 45.0
"""The timeout for observing the expected behavior. It must exceed the longest fault, which lasts 40 s."""

HEALED_WITHIN_S: Final = 60.0
RUSH: Final = 300
"""The number of transactions sent without pauses when a fault is injected, and again when it is reverted."""

RUSHED_RESULTS: Final = 50
RUSHED_WITHIN_S: Final = 10.0
"""The timeout for the `RUSHED_RESULTS` results that must arrive before a fault is injected."""

FULL_LOAD: Final = 1_000_000
"""The number of transactions to send without pauses: more than clients can start before a failover or restart ends."""

FULL_LOAD_ATTEMPTS: Final = 5


@dataclass(slots=True, frozen=True)
class ClientCounts:
    """The numbers and pace of the clients that run during a failure drill.

    programs: Programs per faculty.
    clients: Direct clients on host c.
    clients_per_server: Direct clients on each server's host.
    in_flight_per_client: Transactions that each direct client keeps in flight.
    pause_ms: The pause between requests. Without pauses, a cluster has no time to recover.
    """

    programs: int
    clients: int
    clients_per_server: int
    in_flight_per_client: int
    pause_ms: int = 0


class ExpectedBehavior(Enum):
    """The behavior expected during a fault, in addition to having no lost, duplicate or stale results."""

    UNDISTURBED = "service goes on, no epoch begins"
    ALONE = "the primary shrinks and goes on alone"
    TAKEOVER = "the backup leads, the old primary is refused"
    WAITS = "no result, no epoch"
    DEGRADED = "service goes on, however slowly"
    SAFE = "whatever is safe"

    @property
    def stays_available(self) -> bool:
        """Whether requests sent during the fault must get results."""
        return self not in (ExpectedBehavior.WAITS, ExpectedBehavior.SAFE)


@dataclass(slots=True, frozen=True)
class FaultScenario:
    """A fault scenario: the faults to inject, their minimum duration (`hold_ms`) and the expected behavior.

    Clients on the host of the `minority` server must get no results.
    """

    name: str
    faults: tuple[DrillFault, ...]
    expected: ExpectedBehavior
    minority: FaultTarget | None = None
    hold_ms: int = 0


@dataclass(slots=True)
class FaultTimeline:
    """The record of one fault injection. Times are in µs since boot.

    began_us: When all faults were in place.
    ended_us: Just before they were reverted.
    epoch: The highest epoch that any server knew at `ended_us`.
    behaved_as_expected: Whether the expected behavior was observed.
    first_reply_ms: The time from the injection to the first result of a later epoch, if there was one.
    """

    began_us: int
    ended_us: int
    epoch: int
    behaved_as_expected: bool
    first_reply_ms: float | None


def prepare_fault_context(lab: DrillEnvironment, cluster: RunningCluster, rng: random.Random) -> FaultContext:
    """Wait until the cluster is ready and return the `FaultContext` for injecting a fault.

    Raise OperationError on timeout.
    """
    servers = await_ready(cluster)["servers"]
    active_server = next(server for server in servers if server["active"])
    backup = next(server["name"] for server in servers if not server["active"])
    return FaultContext(lab, cluster, active_server["name"], backup, active_server["epoch"], rng)


def prepare_fault_context_under_load(
    lab: DrillEnvironment,
    cluster: RunningCluster,
    rng: random.Random,
    loads: Sequence[SustainedLoad],
    delay_s: tuple[float, float],
) -> FaultContext:
    """Run at full load for a random time in the range `delay_s`, and return the context for injecting a fault at once.

    On a busy machine, the load itself can push the backup out of the in-sync set, and it could then not take over. That
    starts a new epoch, so the cluster is left to recover and the attempt is repeated. Raise OperationError if all fail.
    """
    for _ in range(FULL_LOAD_ATTEMPTS):
        fault_context = prepare_fault_context(lab, cluster, rng)
        send_burst(loads, FULL_LOAD)
        time.sleep(rng.uniform(*delay_s))
        if highest_epoch(lab.config) == fault_context.epoch:
            return fault_context
        for load in loads:
            load.skip_pauses(0)
    raise OperationError(
        f"the servers did not stay in sync under load in {FULL_LOAD_ATTEMPTS} attempts; run the drill on a less busy "
        "machine",
        UNREACHABLE,
    )


def await_ready(cluster: RunningCluster) -> dict[str, Any]:
    """Wait for a ready cluster and return its status. Raise `OperationError` on timeout or if a process exits."""
    ready_status: dict[str, Any] = {}

    def why_not_ready() -> str | None:
        ready_status.update(fetch_cluster_status(cluster.config))
        return why_cluster_not_ready(ready_status)

    cluster.supervisor.await_ready(why_not_ready, HEALED_WITHIN_S)
    return ready_status


@contextmanager
def run_load_generators(lab: DrillEnvironment, clients: ClientCounts, seed: int) -> Iterator[list[SustainedLoad]]:
    """Start the load generators, yield them, and close them on exit.

    The first runs on the host of the witness and faculties; the others run on the servers' hosts.
    """
    loads: list[SustainedLoad] = []
    with ExitStack() as stack:
        hosts = ["c", *(server.name for server in lab.config.servers if clients.clients_per_server)]
        for number, host in enumerate(hosts):
            with lab.enter_host(host):
                load = SustainedLoad(
                    lab.config_for_host(host),
                    programs=0 if number else clients.programs,
                    clients=clients.clients_per_server if number else clients.clients,
                    seed=seed * len(hosts) + number,
                    window=clients.in_flight_per_client,
                    rest_ms=clients.pause_ms,
                )
                load.start()
            stack.callback(load.close)
            loads.append(load)
        poll_until(lambda: loads[0].journal.statuses.total() > 0, FIRST_RESULTS_WITHIN_S, loads)
        yield loads


def send_burst(loads: Sequence[SustainedLoad], count: int = RUSH) -> None:
    """Make each load generator send its next `count` transactions without pauses, and wait until some complete."""
    finished_count = loads[0].journal.statuses.total()
    for load in loads:
        load.skip_pauses(count)
    poll_until(lambda: loads[0].journal.statuses.total() >= finished_count + RUSHED_RESULTS, RUSHED_WITHIN_S, loads)


def inject_faults(
    fault_context: FaultContext, topology: FaultScenario, loads: Sequence[SustainedLoad], hold_ms: float
) -> FaultTimeline:
    """Inject the faults, hold them for at least `hold_ms` and until the expected behavior is seen, then revert them."""
    journal, expected = loads[0].journal, topology.expected
    journal.await_epoch_after(fault_context.epoch)
    with ExitStack() as stack:
        began_us = read_clock().boot_us
        checks = [stack.enter_context(fault.inject(fault_context)) for fault in topology.faults]
        injected_us = read_clock().boot_us

        def has_expected_behavior() -> bool:
            faults_ended = [check() for check in checks]
            epoch = journal.new_result is not None or expected not in (
                ExpectedBehavior.ALONE,
                ExpectedBehavior.TAKEOVER,
            )
            served = not expected.stays_available or (bool(journal.spans) and journal.spans[-1].began_us > injected_us)
            return all(faults_ended) and epoch and served and read_clock().boot_us >= injected_us + hold_ms * 1_000

        was_seen = poll_until(has_expected_behavior, SEEN_WITHIN_S, loads)
        ended_us = read_clock().boot_us
        epoch = highest_epoch(fault_context.environment.config)
        for load in loads:
            load.skip_pauses(RUSH)  # make the cluster recover under full load
    first = journal.new_result
    return FaultTimeline(
        began_us=injected_us,
        ended_us=ended_us,
        epoch=epoch,
        behaved_as_expected=was_seen,
        first_reply_ms=None if first is None else (first.boot_us - began_us) / 1_000,
    )


def longest_completion_gap_us(spans: Sequence[RequestSpan], from_us: int) -> int:
    """Return the longest interval after `from_us` in which no transaction completed."""
    end_times_us = [from_us, *sorted(span.ended_us for span in spans if span.ended_us > from_us)]
    return max((later - earlier for earlier, later in pairwise(end_times_us)), default=0)


def count_completed_during_fault(spans: Sequence[RequestSpan], timeline: FaultTimeline) -> int:
    """Count the transactions that both started and completed during the fault."""
    return sum(timeline.began_us < span.began_us and span.ended_us < timeline.ended_us for span in spans)


def count_minority_results(
    fault_context: FaultContext, topology: FaultScenario, timeline: FaultTimeline, loads: Sequence[SustainedLoad]
) -> int:
    """Count the transactions started and completed during a network partition by clients on its minority side."""
    if topology.minority is None or len(loads) == 1:
        return 0
    hosts = [server.name for server in fault_context.environment.config.servers]
    minority_load = loads[1 + hosts.index(fault_context.network_nodes_with_role(topology.minority)[0])]
    return count_completed_during_fault(minority_load.journal.spans, timeline)
