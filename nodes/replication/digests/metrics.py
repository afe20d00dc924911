"""Prometheus metrics about state digests."""

from collections.abc import Iterator

from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily
from prometheus_client.metrics_core import Metric
from prometheus_client.registry import Collector

from nodes.replication.digests.manager import DigestManager


class DigestMetrics(Collector):
    """Export the `rsm_state_…` metrics of server `node`. The exporter's thread calls `collect`, which only reads."""

    def __init__(self, node: str, digests: DigestManager) -> None:
        self._node = node
        self._digest_manager = digests

    def collect(self) -> Iterator[Metric]:
        """Yield the current values."""
        comparer, status = self._digest_manager.comparer, self._digest_manager.status
        yield CounterMetricFamily(
            "rsm_state_mismatch",
            "State digest comparisons in which a peer's digest differed; always 0 in a healthy cluster.",
            value=comparer.mismatches,
        )
        yield CounterMetricFamily(
            "rsm_state_comparisons", "Comparisons of state digests with a peer.", value=comparer.comparisons
        )
        diverged = status is not None and not all(comparison["equal"] for comparison in status["comparisons"])
        seq = 0 if status is None else status["seq"]
        for name, help_, value in (
            ("rsm_state_diverged", "1 while the latest comparison with some peer differed.", diverged),
            ("rsm_state_digest_seq", "Last event covered by the latest state digest; 0 before the first.", seq),
        ):
            gauge = GaugeMetricFamily(name, help_, labels=["node"])
            gauge.add_metric([self._node], value)
            yield gauge
