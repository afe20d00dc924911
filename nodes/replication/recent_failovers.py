"""Export one set of Prometheus series per recent failover.

A counter or histogram cannot tell when a single failover happened or how long it took, and loses the failover if the
server restarts before the next scrape. These series are taken from the log's `EpochStarted` events instead, so every
server that follows the log reports the same failovers, identified by their epoch.
"""

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from prometheus_client.core import GaugeMetricFamily
from prometheus_client.metrics_core import Metric

from es.codec import Batch
from es.replication import events
from es.replication.clock_reading import ClockReading
from es.replication.replica import Replica

FAILOVERS_MAX: Final = 32
EXPORTED_FOR_US: Final = 24 * 3_600 * 1_000_000
"""How long a failover is exported: long enough to outlast a Prometheus outage, short enough for cheap queries."""


class _Failover(NamedTuple):
    epoch: int
    primary: str
    wall_us: int
    detect_us: int
    promote_us: int


class RecentFailovers:
    """The last `FAILOVERS_MAX` failovers that this process saw commit, each kept for `EXPORTED_FOR_US`."""

    def __init__(self, replica: Replica) -> None:
        self._replica = replica
        self._epoch = 0
        self._failovers: tuple[_Failover, ...] = ()  # replaced, never mutated: the exporter's thread reads it

    def on_committed(self, batches: Sequence[Batch], now: ClockReading) -> None:
        """Record the failovers among newly committed batches. Switchovers and restarts are not failovers."""
        replica = self._replica
        for batch in batches:
            if batch.epoch == self._epoch:
                continue
            self._epoch, first = batch.epoch, batch.entries[0]
            started = events.decode_event(first) if first.application == events.APPLICATION else None
            if not isinstance(started, events.EpochStarted) or started.cause != "failover":
                continue
            promote_us = started.promote_ms * 1_000
            if replica.leading is not None and batch.epoch == replica.leading.first_epoch:
                # The logged time ends when this batch was sealed, but clients also waited for its commit.
                promote_us = now.boot_us - replica.last_promotion_attempt.began_us
            failover = _Failover(batch.epoch, started.primary, batch.ts_us, started.silence_ms * 1_000, promote_us)
            self._failovers = (*self._failovers, failover)[-FAILOVERS_MAX:]

    def expire(self, now: ClockReading) -> None:
        """Drop failovers that are older than `EXPORTED_FOR_US`."""
        self._failovers = tuple(
            failover for failover in self._failovers if now.wall_us - failover.wall_us < EXPORTED_FOR_US
        )

    def collect(self) -> Iterator[Metric]:
        labels = ["epoch", "primary"]
        times = GaugeMetricFamily(
            "rsm_recent_failover_timestamp_seconds",
            "Unix time of each recent failover, by new epoch and primary.",
            labels=labels,
        )
        durations = GaugeMetricFamily(
            "rsm_recent_failover_seconds",
            "Duration of each recent failover, by phase: detect or promote. Their sum is the time from the old "
            "primary's exit or last beacon until the new one could serve; it omits the clients' time to reconnect.",
            labels=[*labels, "phase"],
        )
        for failover in self._failovers:
            values = [str(failover.epoch), failover.primary]
            times.add_metric(values, failover.wall_us / 1e6)
            durations.add_metric([*values, "detect"], failover.detect_us / 1e6)
            durations.add_metric([*values, "promote"], failover.promote_us / 1e6)
        yield times
        yield durations
