"""Prometheus metrics of a server's replica (`rsm_…`).

The event loop updates plain integers. The exporter's thread only reads them, and builds the metrics at each scrape.
"""

import os
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Final

from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, HistogramMetricFamily
from prometheus_client.metrics_core import Metric
from prometheus_client.registry import Collector

from es.replication.clock_reading import ClockReading
from es.replication.data_node import NODE_WHYS
from es.replication.effects import RoleChanged, SendAnswers
from es.replication.replica import Replica
from es.replication.reserve import ReserveState
from es.replication.role_transitions import Role
from nodes.process.histogram import BATCH_BOUNDS, DISK_BOUNDS_US, FAILOVER_BOUNDS_US, Histogram
from nodes.process.loop import read_clock
from nodes.replication.recent_failovers import RecentFailovers

ROLES: Final = ("primary", "backup")
FAILOVER_KINDS: Final = ("failover", "switchover")
PHASES: Final = ("detect", "promote", "first_reply")
"""The phases of a failover (requirement A19).

`detect` lasts from the old primary's exit or last heartbeat until the witness agrees to replace it, and `promote`
from then until this server serves. `first_reply` is the time that the first answer then takes, without idle time before
the request.
"""

_STABLE_ROLES: Final = (Role.LEADING, Role.FOLLOWING)


def ignored_messages_metric(counts: Iterable[tuple[str, int]]) -> CounterMetricFamily:
    """Build the metric `rsm_ignored_total` (dropped messages by reason), which every process exports."""
    family = CounterMetricFamily("rsm_ignored", "Messages and requests refused or dropped, by reason.", labels=["why"])
    for reason, count in counts:
        family.add_metric([reason], count)
    return family


class ReplicaMetrics(Collector):
    """Collect the metrics of one server's replica.

    `log_bytes` returns the size of the log in `directory`, and `now` is the start of the process. Each callable in
    `ignored_count_sources` returns one component's counts of dropped messages, by reason.
    """

    def __init__(
        self, node: str, replica: Replica, log_bytes: Callable[[], int], directory: Path, now: ClockReading
    ) -> None:
        self._node = node
        self._replica = replica
        self._get_log_bytes = log_bytes
        self._directory = directory
        self._fsync_latency = Histogram(DISK_BOUNDS_US)
        self._commit_latency = Histogram(DISK_BOUNDS_US)
        self._batch_sizes = Histogram(BATCH_BOUNDS, per_unit=1)
        self._failover_phase_durations = {phase: Histogram(FAILOVER_BOUNDS_US) for phase in PHASES}
        self._failover_counts = dict.fromkeys(FAILOVER_KINDS, 0)
        self.recent_failovers = RecentFailovers(replica)
        self._role_changed_us = now.wall_us
        self._serving_since_us: int | None = None
        self._replay_duration_us: int | None = None
        self.ignored_count_sources: Sequence[Callable[[], Mapping[str, int]]] = ()

    # -- recording

    def observe_fsync(self, seconds: float) -> None:
        """Record the duration of one log write. Only the writer's thread may call this."""
        self._fsync_latency.observe(int(seconds * 1e6))

    def on_answers(self, effect: SendAnswers, now: ClockReading) -> None:
        """Update the metrics when replies are sent to clients, for a committed batch or for reads."""
        if effect.batch is not None:
            self._commit_latency.observe(now.boot_us - effect.sealed_us)
            self._batch_sizes.observe(len(effect.batch.entries))
        if self._serving_since_us is not None:
            requested_us = now.boot_us if effect.batch is None else effect.sealed_us
            self._failover_phase_durations["first_reply"].observe(
                now.boot_us - max(self._serving_since_us, requested_us)
            )
            self._serving_since_us = None

    def on_role(self, change: RoleChanged, now: ClockReading) -> None:
        """Record a role change. A failover or switchover is counted when this server begins to serve."""
        if change.after in _STABLE_ROLES:
            self._role_changed_us = now.wall_us
        self._serving_since_us = None
        promotion = self._replica.last_promotion_attempt
        if change.after is not Role.LEADING or promotion.cause not in FAILOVER_KINDS:
            return
        self._failover_counts[promotion.cause] += 1
        if promotion.cause == "failover":
            self._failover_phase_durations["detect"].observe(promotion.silence_us)
            self._failover_phase_durations["promote"].observe(now.boot_us - promotion.began_us)
            self._serving_since_us = now.boot_us

    def on_turn(self, now: ClockReading) -> None:
        """Stop exporting old failovers, and note when the replay at startup has applied all committed events."""
        self.recent_failovers.expire(now)
        if self._replay_duration_us is None and not self._replica.node.has_unapplied_commits:
            self._replay_duration_us = now.boot_us - self._replica.started_us

    # -- collecting

    def collect(self) -> Iterator[Metric]:
        yield from self._collect_roles()
        yield from self._collect_log()
        yield from self._collect_failovers()
        yield from self.recent_failovers.collect()
        yield from self._collect_refusals()

    def _collect_roles(self) -> Iterator[Metric]:
        replica, register = self._replica, self._replica.node.register
        # Read the epoch first: a primary that steps down during the scrape must not appear to lead the new epoch.
        epoch = replica.node.epoch
        own_role = "primary" if replica.leading is not None else "backup"
        role = GaugeMetricFamily(
            "rsm_role", "1 for this server's current role: primary or backup.", labels=["node", "role"]
        )
        for name in ROLES:
            role.add_metric([self._node, name], float(name == own_role))
        yield role
        yield self._gauge(
            "rsm_active",
            "1 while this server answers requests: it is the primary, and the first batch of its epoch has committed.",
            replica.active,
        )
        yield self._gauge(
            "rsm_role_changed_timestamp_seconds", "Unix time of the last role change.", self._role_changed_us / 1e6
        )
        yield self._gauge("rsm_epoch", "Latest epoch known to this server; never decreases.", epoch)
        if (skew_us := replica.clock_skew_us(read_clock())) is not None:
            yield self._gauge(
                "rsm_clock_skew_seconds",
                "Log time minus this server's wall clock; absent while there is no primary.",
                skew_us / 1e6,
            )
        if replica.is_engine_responding is not None:
            yield self._gauge(
                "rsm_engine_up",
                "1 while NATS responds. Exported instead of rsm_in_sync if NATS holds the log.",
                replica.is_engine_responding,
            )
            return
        in_sync = len(register.in_sync) if register is not None else 0
        yield self._gauge("rsm_in_sync", "Number of servers whose copy a commit requires.", in_sync)
        yield from self._collect_reserve()

    def _collect_reserve(self) -> Iterator[Metric]:
        has_reserve = self._replica.node.reserve is not None
        yield self._gauge("rsm_has_reserve", "1 if this server's configuration names a reserve.", has_reserve)
        own_state = self._replica.reserve_state(read_clock())
        if own_state is None:
            return
        states = GaugeMetricFamily(
            "rsm_reserve_state",
            "1 for the reserve's current state: resting, lagging or in_sync. Only the reserve exports it.",
            labels=["node", "state"],
        )
        for state in ReserveState:
            states.add_metric([self._node, state.value], float(state is own_state))
        yield states

    def _collect_log(self) -> Iterator[Metric]:
        node = self._replica.node
        yield self._gauge("rsm_head_seq", "Sequence number of the last event in the log.", node.chain.head.seq)
        yield self._gauge("rsm_commit_seq", "Sequence number of the last committed event.", node.commit_seq)
        yield self._gauge(
            "rsm_replication_lag_events",
            "Events that the primary had at its last beacon and this server lacks; 0 on the primary.",
            self._replica.lag_events,
        )
        lag_us = self._replica.lag_us(read_clock())
        yield self._gauge("rsm_replication_lag_seconds", "Time spent behind the primary so far.", lag_us / 1e6)
        waiting_us = self._replica.commit_wait_us(read_clock())
        yield self._gauge(
            "rsm_commit_waiting_seconds",
            "How long the primary's oldest uncommitted batch has waited, or min_copies has been unmet; otherwise 0.",
            waiting_us / 1e6,
        )
        yield self._gauge("rsm_log_bytes", "Total size of the batches in the log.", self._get_log_bytes())
        disk = os.statvfs(self._directory)
        yield self._gauge("rsm_disk_bytes", "Size of the disk that the log is on.", disk.f_blocks * disk.f_frsize)
        yield self._gauge("rsm_disk_free_bytes", "Free space on the log's disk.", disk.f_bavail * disk.f_frsize)
        replayed_us = self._replay_duration_us
        so_far_us = read_clock().boot_us - self._replica.started_us if replayed_us is None else replayed_us
        yield self._gauge("rsm_replay_seconds", "Time spent replaying the log at startup.", so_far_us / 1e6)
        for name, help_, histogram in (
            ("rsm_fsync_seconds", "Time of one durable write of the log.", self._fsync_latency),
            (
                "rsm_commit_seconds",
                "Time from sealing a batch of requests until every copy has it.",
                self._commit_latency,
            ),
            ("rsm_batch_events", "Events per batch with client requests.", self._batch_sizes),
        ):
            yield HistogramMetricFamily(name, help_, buckets=histogram.buckets(), sum_value=histogram.sum)

    def _collect_failovers(self) -> Iterator[Metric]:
        failovers = CounterMetricFamily(
            "rsm_failovers",
            "Times this server became primary, by kind: failover or planned switchover.",
            labels=["kind"],
        )
        for kind, count in self._failover_counts.items():
            failovers.add_metric([kind], count)
        yield failovers
        seconds = HistogramMetricFamily(
            "rsm_failover_seconds",
            "Failover duration at the new primary, by phase: detect (from the old primary's exit or last beacon until "
            "the witness agrees to replace it), promote (until this server serves), first_reply (from the first "
            "request to its answer).",
            labels=["phase"],
        )
        for phase, histogram in self._failover_phase_durations.items():
            seconds.add_metric([phase], histogram.buckets(), histogram.sum)
        yield seconds

    def _collect_refusals(self) -> Iterator[Metric]:
        total: Counter[str] = Counter(dict.fromkeys(NODE_WHYS, 0))
        for counts in self.ignored_count_sources:
            total.update(counts())
        yield ignored_messages_metric(total.items())
        ignored_counts = self._replica.node.ignored
        yield CounterMetricFamily(
            "rsm_stale_epoch",
            "Messages from an old epoch; a few are normal at every role change.",
            value=ignored_counts["stale epoch"],
        )
        yield CounterMetricFamily(
            "rsm_digest_mismatch",
            "Acknowledgements whose hash differs from this primary's log; always 0 in a healthy cluster.",
            value=ignored_counts["acknowledged another chain"],
        )

    def _gauge(self, name: str, help_: str, value: float) -> GaugeMetricFamily:
        gauge = GaugeMetricFamily(name, help_, labels=["node"])
        gauge.add_metric([self._node], value)
        return gauge
