"""Metrics of how long clients waited, which several kinds of process export under the same names."""

from collections.abc import Iterator

from prometheus_client.core import GaugeMetricFamily, HistogramMetricFamily
from prometheus_client.metrics_core import Metric
from prometheus_client.registry import Collector

from nodes.process.histogram import Histogram
from nodes.process.loop import read_clock
from nodes.replication.recent_failovers import EXPORTED_FOR_US, FAILOVERS_MAX
from projections.rooms.domain.attribution import Attribution


def is_part_of_import(attribution: Attribution | None) -> bool:
    """Return whether a write belongs to an import, or to the undoing of one."""
    return attribution is not None and bool(attribution.import_id or attribution.undone_import_id)


def interactive_writes_metric(latencies: Histogram) -> Metric:
    return HistogramMetricFamily(
        "aulario_interactive_write_seconds",
        "Time to answer a write that is not part of an import or its undo: a program's at its faculty, and a "
        "command's at the primary.",
        buckets=latencies.buckets(),
        sum_value=latencies.sum,
    )


class FailoverWaits(Collector):
    """The longest wait of a request during each recent change of primary, kept as long as the servers keep theirs."""

    def __init__(self) -> None:
        self._waits: dict[int, tuple[int, int]] = {}
        """The wait and its end (µs since boot), by the new primary's epoch."""

    def observe(self, epoch: int, wait_us: int, ended_us: int) -> None:
        """Record a request that was waiting when this process found the primary of `epoch`."""
        self._waits[epoch] = max((wait_us, ended_us), self._waits.get(epoch, (0, 0)))
        if len(self._waits) > FAILOVERS_MAX:
            del self._waits[next(iter(self._waits))]

    def collect(self) -> Iterator[Metric]:
        waits = GaugeMetricFamily(
            "aulario_failover_wait_seconds",
            "Longest wait of a request that was pending here during a recent failover or switchover, by new epoch.",
            labels=["epoch"],
        )
        now_us = read_clock().boot_us
        for epoch, (wait_us, ended_us) in self._waits.copy().items():
            if now_us - ended_us < EXPORTED_FOR_US:
                waits.add_metric([str(epoch)], wait_us / 1e6)
        yield waits
