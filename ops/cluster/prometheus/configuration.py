"""Generate `prometheus.yml`, with every process of a cluster as a scrape target."""

from collections.abc import Iterator, Sequence
from itertools import groupby
from operator import attrgetter
from typing import Final, NamedTuple

from nodes.config.cluster import ClusterConfig, http_address
from nodes.config.web_interfaces import web_interfaces
from ops.cluster.prometheus.probe import EXPORTER_MODULE, PROBE_INTERVAL_S_MIN, PROBE_JOB, Probe
from ops.cluster.prometheus.rules import RULE_FILES, SCRAPE_INTERVAL_S
from ops.cluster.prometheus.yaml_text import Value, render_yaml
from ops.cluster.status_polling import urls_by_process_name

SCRAPE_TIMEOUT_S: Final = 10
"""Prometheus's default. A shorter interval reduces it, because Prometheus rejects a timeout above the interval."""

KINDS: Final = ("server", "witness", "faculty", "web", "binder", "lock", "store")
"""Process kinds; each is a separate Prometheus job."""


class ScrapeTarget(NamedTuple):
    """A process that Prometheus scrapes, and the base URL of its HTTP endpoints."""

    job: str
    cluster: str
    instance: str
    url: str

    @property
    def labels(self) -> dict[str, str]:
        return {"cluster": self.cluster, "instance": self.instance}


def _urls_by_process(config: ClusterConfig, *, web: bool) -> dict[str, str]:
    interfaces = {f"web-{interface.name}": interface.http for interface in web_interfaces(config) if web}
    return urls_by_process_name(config, with_standby=True) | interfaces


def list_scrape_targets(clusters: Sequence[ClusterConfig], *, web: bool = True) -> list[ScrapeTarget]:
    """Return every process of the clusters, ordered by job. Without `web`, omit the web interfaces."""
    return [
        ScrapeTarget(f"aulario-{kind}", config.cluster_id, name, url)
        for kind in KINDS
        for config in clusters
        for name, url in _urls_by_process(config, web=web).items()
        if name.partition("-")[0] == kind
    ]


def render_prometheus_yml(
    clusters: Sequence[ClusterConfig],
    interval_s: int = SCRAPE_INTERVAL_S,
    alertmanager: str = "",
    *,
    web: bool = True,
    probe: Probe | None = None,
) -> str:
    """Return `prometheus.yml` for one or more clusters. It expects the rule files in the same directory.

    Every target has the labels `cluster` and `instance` (the process name, or the probed URL). `alertmanager` is
    host:port, or empty. There is no `global` section, so that the jobs behave the same when they are copied into
    another Prometheus.
    """
    jobs = list(_build_scrape_configs(list_scrape_targets(clusters, web=web), interval_s))
    if probe is not None:
        jobs.append(_build_probe_job(probe, interval_s))
    document: dict[str, Value] = {"rule_files": RULE_FILES, "scrape_configs": jobs}
    if alertmanager:
        document["alerting"] = {"alertmanagers": [{"static_configs": [{"targets": [alertmanager]}]}]}
    return render_yaml(document)


def _build_scrape_configs(all_targets: Sequence[ScrapeTarget], interval_s: int) -> Iterator[Value]:
    for job, targets in groupby(all_targets, attrgetter("job")):
        groups: list[Value] = [
            {"targets": [":".join(map(str, http_address(target.url)))], "labels": {**target.labels}}
            for target in targets
        ]
        yield _build_job(job, interval_s, groups)


def _build_probe_job(probe: Probe, interval_s: int) -> Value:
    group: Value = {"targets": [probe.exporter], "labels": probe.labels}
    job = _build_job(PROBE_JOB, max(interval_s, PROBE_INTERVAL_S_MIN), [group])
    return {**job, "metrics_path": "/probe", "params": {"module": [EXPORTER_MODULE]}}


def _build_job(name: str, interval_s: int, groups: Sequence[Value]) -> dict[str, Value]:
    return {
        "job_name": name,
        "scrape_interval": f"{interval_s}s",
        "scrape_timeout": f"{min(interval_s, SCRAPE_TIMEOUT_S)}s",
        "static_configs": groups,
    }
