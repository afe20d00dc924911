"""Prometheus metrics of a faculty.

The event loop updates plain integers. The exporter's thread only reads them, and builds the metrics at each scrape.
"""

from collections.abc import Iterator

from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, HistogramMetricFamily
from prometheus_client.metrics_core import Metric
from prometheus_client.registry import Collector

from nodes.process.histogram import FAILOVER_BOUNDS_US, LEG_BOUNDS_US, Histogram
from nodes.replication.metrics import ignored_messages_metric
from nodes.rooms.client_metrics import FailoverWaits, interactive_writes_metric
from nodes.rooms.faculty.core import FacultyCore
from nodes.rooms.faculty.effects import OUTAGE_PHASES, RecordLatency
from projections.rooms.history.latency import LEGS


class FacultyMetrics(Collector):
    """Collect the metrics of one faculty. `ignored` counts the messages that its I/O layer dropped."""

    def __init__(
        self, core: FacultyCore, faculty_id: int, pattern: str, drop_reasons: tuple[str, ...], name: str = ""
    ) -> None:
        self._name = name
        self._core = core
        self._faculty_label = str(faculty_id)
        self._messaging_pattern = pattern
        self._stage_latencies = {leg: Histogram(LEG_BOUNDS_US) for leg in LEGS}
        self._outage_durations = {phase: Histogram(FAILOVER_BOUNDS_US) for phase in OUTAGE_PHASES}
        self._interactive_latencies = Histogram(LEG_BOUNDS_US)
        self._failover_waits = FailoverWaits()
        self._primary_epoch = self._primary_changed_us = 0
        self.ignored = dict.fromkeys(drop_reasons, 0)

    def observe(self, leg: str, duration_us: int) -> None:
        """Record the duration of one stage of a transaction, such as request to proposal, in microseconds."""
        self._stage_latencies[leg].observe(duration_us)

    def observe_answer(self, latency: RecordLatency) -> None:
        """Record a program's whole wait for a result, which is the stage `program`."""
        if not latency.is_imported:
            self._interactive_latencies.observe(latency.duration_us)
        if latency.ended_us - latency.duration_us < self._primary_changed_us:
            self._failover_waits.observe(self._primary_epoch, latency.duration_us, latency.ended_us)

    def on_primary_changed(self, epoch: int, now_us: int) -> None:
        """Attribute the waits of the requests that are pending now to the failover that started `epoch`."""
        self._primary_epoch, self._primary_changed_us = epoch, now_us

    def observe_outage(self, phase: str, duration_us: int) -> None:
        """Record the duration of one phase of a server outage, in microseconds."""
        self._outage_durations[phase].observe(duration_us)

    def collect(self) -> Iterator[Metric]:
        seconds = HistogramMetricFamily(
            "aulario_request_seconds",
            "Latency by leg: sol_prop (request to proposal), ack_res (answer to result), sol_res (request to "
            "result), program (a program's request to its result). With one round trip, only the last two occur.",
            labels=["leg", "pattern"],
        )
        for leg, histogram in self._stage_latencies.items():
            seconds.add_metric([leg, self._messaging_pattern], histogram.buckets(), histogram.sum)
        yield seconds
        yield interactive_writes_metric(self._interactive_latencies)
        yield from self._failover_waits.collect()
        results = CounterMetricFamily(
            "aulario_results", "Results sent to programs.", labels=["status", "pattern", "faculty"]
        )
        for status, count in self._core.results.items():
            results.add_metric([status, self._messaging_pattern, self._faculty_label], count)
        yield results
        info = GaugeMetricFamily("aulario_faculty_info", "The faculty's name; always 1.", labels=["faculty", "name"])
        info.add_metric([self._faculty_label, self._name], 1)
        yield info
        refusals = CounterMetricFamily(
            "aulario_refusals",
            "Requests refused without contacting a server, by code: BUSY (retry) or LIMIT_REACHED (a quota is "
            "exhausted).",
            labels=["code"],
        )
        for code, count in self._core.refusals.items():
            refusals.add_metric([code], count)
        yield refusals
        usage_gauge = GaugeMetricFamily(
            "aulario_bound_used_ratio",
            "Used fraction of each limit: programs (names ever registered) or in_flight (unfinished transactions).",
            labels=["bound"],
        )
        for bound, ratio in self._core.quota_usage().items():
            usage_gauge.add_metric([bound], ratio)
        yield usage_gauge
        yield ignored_messages_metric((self._core.ignored | self.ignored).items())
        yield GaugeMetricFamily("aulario_inflight", "Transactions without a result.", value=self._core.in_flight)
        yield from self._collect_servers()

    def _collect_servers(self) -> Iterator[Metric]:
        yield CounterMetricFamily(
            "aulario_server_changes", "Times this faculty switched to another server.", value=self._core.server_changes
        )
        is_following = float(self._core.active_server is not None)
        yield GaugeMetricFamily(
            "aulario_server_followed", "1 while this faculty knows a live primary.", value=is_following
        )
        seconds = HistogramMetricFamily(
            "aulario_outage_seconds",
            "Outage duration, including switchovers, by phase: without_server (from the lost server's last "
            "heartbeat until another is followed), first_result (from the next request to its result).",
            labels=["phase"],
        )
        for phase, histogram in self._outage_durations.items():
            seconds.add_metric([phase], histogram.buckets(), histogram.sum)
        yield seconds
