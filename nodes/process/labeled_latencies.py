"""A latency histogram whose series are created on first use."""

import math
import time
from collections.abc import Iterator, Sequence
from typing import Final

from prometheus_client.core import HistogramMetricFamily
from prometheus_client.metrics_core import Metric
from prometheus_client.registry import Collector

from nodes.process.histogram import LEG_BOUNDS_US, Histogram

SCRAPE_GAP_MAX_S: Final = 75
"""After a longer time without a scrape, Prometheus was not running: its interval is at most a minute."""


class LabeledLatencies(Collector):
    """Use this where exporting every combination of labels would slow each scrape. Their number must be bounded."""

    def __init__(self, name: str, description: str, labels: Sequence[str]) -> None:
        self._name = name
        self._description = description
        self._label_names = labels
        self._histograms: dict[tuple[str, ...], Histogram] = {}
        self._exported: set[tuple[str, ...]] = set()
        self._scraped_s = -math.inf

    def series(self, *labels: str) -> Histogram:
        if labels not in self._histograms:
            self._histograms[labels] = Histogram(LEG_BOUNDS_US)
        return self._histograms[labels]

    def collect(self) -> Iterator[Metric]:
        family = HistogramMetricFamily(self._name, self._description, labels=self._label_names)
        previous_s = self._scraped_s
        self._scraped_s = time.monotonic()
        follows_scrape = self._scraped_s - previous_s <= SCRAPE_GAP_MAX_S
        for labels, histogram in self._histograms.copy().items():
            # rate() ignores a series' first sample, so a new series starts with zero. Without a recent scrape its
            # observations may be old, and the zero would present them as current.
            if follows_scrape and labels not in self._exported:
                histogram = Histogram(LEG_BOUNDS_US)
            self._exported.add(labels)
            family.add_metric(labels, histogram.buckets(), histogram.sum)
        yield family
