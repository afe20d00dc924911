"""Generate `prometheus.yml`, with every process of a cluster as a scrape target."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from nodes.config.cluster import ClusterConfig, http_address
from ops.cluster.prometheus.rules import RULE_FILES
from ops.cluster.prometheus.yaml_text import Value, render
from ops.cluster.status_polling import process_names

SCRAPE_INTERVAL_S: Final = 5
"""Affects only the resolution of graphs: counters and histograms lose nothing between scrapes."""

KINDS: Final = ("server", "witness", "faculty", "binder", "lock", "store")
"""Process kinds; each is a separate Prometheus job."""


def prometheus_yml(
    clusters: Sequence[ClusterConfig], interval_s: int = SCRAPE_INTERVAL_S, alertmanager: str = ""
) -> str:
    """Return `prometheus.yml` for one or more clusters. It expects the rule files in the same directory.

    Every target has the labels `cluster` and `instance` (the process name). `alertmanager` is host:port, or empty.
    """
    document: dict[str, Value] = {
        "global": {"scrape_interval": f"{interval_s}s", "evaluation_interval": f"{interval_s}s"},
        "rule_files": RULE_FILES,
        "scrape_configs": list(_scrape_configs(clusters)),
    }
    if alertmanager:
        document["alerting"] = {"alertmanagers": [{"static_configs": [{"targets": [alertmanager]}]}]}
    return render(document)


def _scrape_configs(clusters: Sequence[ClusterConfig]) -> Iterator[Value]:
    for kind in KINDS:
        targets: list[Value] = [
            {
                "targets": [":".join(map(str, http_address(url)))],
                "labels": {"cluster": config.cluster_id, "instance": name},
            }
            for config in clusters
            for name, url in process_names(config, with_standby=True).items()
            if name.partition("-")[0] == kind
        ]
        if targets:
            yield {"job_name": f"aulario-{kind}", "static_configs": targets}
