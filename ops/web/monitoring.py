"""A web interface's status, readiness and metrics, which it serves like every other process of a cluster."""

import os
import sys
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from functools import partial
from pathlib import Path
from typing import Any, Final

from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, HistogramMetricFamily
from prometheus_client.metrics_core import Metric
from prometheus_client.registry import Collector

from nodes.config.cluster import ClusterConfig, http_address
from nodes.config.digests import web_digests
from nodes.config.web_interfaces import WebInterfaceConfig
from nodes.process.disk_space import disk_status
from nodes.process.errors import BindFailed
from nodes.process.exporter import HttpExporter, build_registry
from nodes.process.jobs import JobStatus
from nodes.process.loop import read_clock
from nodes.rooms.wire.messages import STATUSES
from nodes.transport.curve import CurveSecurity
from ops.cluster.status_web import WEB_STARTING
from ops.web.authentication.oidc.sessions import OidcSessions
from ops.web.https import ReloadingCertificate
from ops.web.live.log_follower import LogFollower
from ops.web.mail.sender import RESULTS, MailSender

PATTERN: Final = "web"


@contextmanager
def serve_monitoring_endpoints(
    config: ClusterConfig,
    directory: Path,
    interface: WebInterfaceConfig,
    follower: LogFollower,
    response_times: Collector,
    certificate: ReloadingCertificate | None = None,
    mail: MailSender | None = None,
    settings: Callable[[], object] = dict,
    oidc: OidcSessions | None = None,
) -> Iterator[None]:
    """Serve /status, /metrics, /readyz and /livez at the interface's `http` address. Raises BindFailed."""
    try:
        exporter = HttpExporter(
            *http_address(interface.http),
            # `settings` comes first, because it applies an edit that changes the digests.
            status=lambda: (
                {"settings": settings()} | _build_status(config, directory, interface, follower, certificate, oidc)
            ),
            jobs=partial(_list_jobs, certificate, mail, oidc),
            registry=build_registry(_WebMetrics(config, follower), _MailMetrics(mail), response_times),
            ready=lambda: follower.why_not_ready() is None,
        )
    except BindFailed as error:
        if interface.is_required:
            raise
        # A configuration from before this port existed may use it for something else.
        sys.stderr.write(f"warning: {error}; to monitor the web interface, set web_http in aulario.toml\n")
        yield
    else:
        with closing(exporter):
            yield


def _list_jobs(
    certificate: ReloadingCertificate | None, mail: MailSender | None, oidc: OidcSessions | None
) -> dict[str, JobStatus]:
    jobs = {"certificate": certificate.job()} if certificate else {}
    if mail is not None and mail.is_enabled:
        jobs["mail"] = mail.job
    if oidc is not None and oidc.settings is not None:
        jobs["oidc"] = oidc.job()
    return jobs


def _build_status(
    config: ClusterConfig,
    directory: Path,
    interface: WebInterfaceConfig,
    follower: LogFollower,
    certificate: ReloadingCertificate | None,
    oidc: OidcSessions | None,
) -> dict[str, Any]:
    is_connecting = follower.is_connecting()  # read first, or `reason` could be from before it connected
    client = follower.primary.client
    reason = follower.why_not_ready()
    status = {
        "kind": "web",
        "name": interface.name,
        "pid": os.getpid(),
        "cluster_id": config.cluster_id,
        "configuration_digests": web_digests(config) | (oidc.key_digests() if oidc else {}),
        "url": interface.url,
        "ready": reason is None,
        "waits_for": WEB_STARTING if is_connecting else reason,
        "seq": follower.history.seq,
        "disk": disk_status(directory),
        "certificate": certificate.status() if certificate else None,
    }
    if client is None:
        return status | {"key": None, "follows": None, "reaches": [], "recent_latencies_us": []}
    return status | {
        "key": client.security.fingerprint if isinstance(client.security, CurveSecurity) else None,
        "follows": client.active_server,
        "reaches": list(client.heartbeats),  # the servers that have accepted its key
        "recent_latencies_us": client.recent_latencies.counts(read_clock().boot_us),
    }


class _WebMetrics(Collector):
    """Report the interface's requests under the same names as a faculty's, so that dashboards can add them."""

    def __init__(self, config: ClusterConfig, follower: LogFollower) -> None:
        self._config = config
        self._follower = follower

    def collect(self) -> Iterator[Metric]:
        is_ready = self._follower.why_not_ready() is None
        yield GaugeMetricFamily("aulario_web_ready", "1 while this interface is level with a primary.", value=is_ready)
        positions = self._follower.positions
        if positions.is_started:
            lag = max(positions.primary_seq - self._follower.history.seq, 0)
            yield GaugeMetricFamily(
                "aulario_web_lag_events",
                "Events up to the primary's last known position that are not read yet.",
                value=lag,
            )
        # Until the first question succeeds or fails, the age is that of the last event, and would look like an outage.
        if positions.confirmed_at is not None or positions.failure is not None:
            age_s = (read_clock().wall_us - self._follower.current_until_us()) / 1e6
            yield GaugeMetricFamily(
                "aulario_web_unconfirmed_seconds",
                "Time since this interface was last known to be current.",
                value=age_s,
            )
        pending_count = self._follower.history.pending_request_count
        yield GaugeMetricFamily("aulario_pending_requests", "Requests that await an approval.", value=pending_count)
        yield from self._follower.primary.failover_waits.collect()
        client = self._follower.primary.client
        if client is None:
            return
        yield GaugeMetricFamily("aulario_inflight", "Transactions without a result.", value=client.in_flight)
        seconds = HistogramMetricFamily(
            "aulario_request_seconds", "Latency by leg: program (a request to its result).", labels=["leg", "pattern"]
        )
        seconds.add_metric(["program", PATTERN], client.latencies.buckets(), client.latencies.sum)
        yield seconds
        results = CounterMetricFamily(
            "aulario_results", "Results of requests.", labels=["status", "pattern", "faculty"]
        )
        info = GaugeMetricFamily("aulario_faculty_info", "The faculty's name; always 1.", labels=["faculty", "name"])
        for faculty_id, name in self._config.faculty_names().items():
            info.add_metric([str(faculty_id), name], 1)
            for status in STATUSES:  # also the zeros, without which Prometheus would miss the first result
                results.add_metric([status, PATTERN, str(faculty_id)], client.results[faculty_id, status])
        yield results
        yield info


class _MailMetrics(Collector):
    """Report the mail that this interface has sent. All values are zero while mail is turned off."""

    def __init__(self, mail: MailSender | None) -> None:
        self._mail = mail

    def collect(self) -> Iterator[Metric]:
        mail = self._mail
        messages = CounterMetricFamily(
            "aulario_mail_messages",
            "Messages by result: sent, refused (by the relay), no_address (for a name) or expired (unsent in time).",
            labels=["result"],
        )
        for result in RESULTS:
            messages.add_metric([result], mail.results[result] if mail else 0)
        yield messages
        yield CounterMetricFamily(
            "aulario_mail_errors",
            "Attempts to send mail that failed and are retried.",
            value=mail.errors if mail else 0,
        )
        yield GaugeMetricFamily(
            "aulario_mail_oldest_unsent_seconds",
            "Age of the oldest notice that has not reached the relay.",
            value=mail.oldest_unsent_s if mail else 0,
        )
