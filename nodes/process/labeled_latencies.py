"""Internal: a latency histogram whose series are created on first use."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from prometheus_client.core import HistogramMetricFamily
from prometheus_client.metrics_core import Metric
from prometheus_client.registry import Collector

from nodes.process.histogram import LEG_BOUNDS_US, Histogram


class LabeledLatencies(Collector):
    """Use this where exporting every combination of labels would slow each scrape. Their number must be bounded."""

    def __init__(self, name: str, description: str, labels: Sequence[str]) -> None:
        self._name, self._description, self._label_names = name, description, labels
        self._histograms: dict[tuple[str, ...], Histogram] = {}
        self._exported: set[tuple[str, ...]] = set()

    def series(self, *labels: str) -> Histogram:
        if labels not in self._histograms:
            self._histograms[labels] = Histogram(LEG_BOUNDS_US)
        return self._histograms[labels]

    def collect(self) -> Iterator[Metric]:
        family = HistogramMetricFamily(self._name, self._description, labels=self._label_names)
        for labels, histogram in self._histograms.copy().items():
            # rate() ignores a series' first sample, which may hold a whole import. So the first one is zero.
            if labels not in self._exported:
                self._exported.add(labels)
                histogram = Histogram(LEG_BOUNDS_US)
            family.add_metric(labels, histogram.buckets(), histogram.sum)
        yield family
