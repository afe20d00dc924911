"""Prometheus metrics of chat subscriptions and deliveries. Only the primary has connected clients."""

from collections.abc import Iterator
from typing import Any

from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, HistogramMetricFamily
from prometheus_client.metrics_core import Metric
from prometheus_client.registry import Collector

from nodes.chat.subscriptions import SubscriptionHub
from nodes.process.histogram import LEG_BOUNDS_US, Histogram
from nodes.process.loop import read_clock


class SubscriptionMetrics(Collector):
    """Export the counters of a `SubscriptionHub` at each Prometheus scrape."""

    def __init__(self, hub: SubscriptionHub[Any]) -> None:
        self._subscription_hub = hub
        self._publish_latency = Histogram(LEG_BOUNDS_US)
        hub.on_sent = self._on_sent

    def _on_sent(self, received_us: int) -> None:
        self._publish_latency.observe(read_clock().boot_us - received_us)

    def collect(self) -> Iterator[Metric]:
        hub = self._subscription_hub
        yield GaugeMetricFamily("chat_groups", "Number of chat groups; each is a topic.", len(hub.topics))
        yield GaugeMetricFamily("chat_screens", "Connected users and censors.", len(hub.screens))
        subscriptions = sum(map(len, list(hub.topics.values())))
        yield GaugeMetricFamily("chat_subscriptions", "Subscriptions of clients to groups.", subscriptions)
        yield CounterMetricFamily("chat_published", "Messages, adverts and notices published.", hub.published)
        yield HistogramMetricFamily(
            "chat_publish_seconds",
            "Time from the arrival of a message or advert until it was sent to every subscriber, if there were any.",
            buckets=self._publish_latency.buckets(),
            sum_value=self._publish_latency.sum,
        )
        yield CounterMetricFamily("chat_delivered", "Events sent to clients.", hub.delivered)
        yield CounterMetricFamily("chat_missed", "Events dropped because a client read too slowly.", hub.missed)
        yield CounterMetricFamily("chat_lost", "Clients that timed out without signing out.", hub.lost)
