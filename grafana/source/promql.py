"""PromQL building blocks that work at any time range and scrape interval."""

from typing import Final

from grafana.source.panels import Query

CLUSTER: Final = 'cluster=~"$cluster"'
"""Restricts a query to the cluster selected in the dashboard."""

FACULTIES: Final = f'{CLUSTER}, job="aulario-faculty"'
SERVERS: Final = f'{CLUSTER}, job="aulario-server"'
PROCESSES: Final = f'{CLUSTER}, job=~"aulario-.+"'
"""For metrics that other applications export too. Without any cluster to select, `CLUSTER` alone would match theirs."""

WINDOW: Final = "[$__rate_interval]"
"""Covers a whole step of the graph, and at least four scrapes."""


def current(metric: str, matchers: str = CLUSTER) -> str:
    """Select a gauge of the processes that responded to their last scrape.

    After a restart, Prometheus repeats the last sample of every series for five minutes, even if its process is gone.
    """
    return f"({metric}{{{matchers}}} unless on (cluster, instance) up{{{CLUSTER}}} == 0)"


def peak(metric: str, matchers: str = CLUSTER) -> str:
    """Select the highest value of a gauge in each step, so that short spikes stay visible when zoomed out."""
    return f"max_over_time({metric}{{{matchers}}}{WINDOW})"


def down(matchers: str) -> str:
    """Select the processes that missed a scrape in this step, with the value -1."""
    up = f"up{{{matchers}}}"
    return f"sum by (cluster, instance) (min_over_time({up}[$__interval]) == 0 or {up} == 0) - 1"


def firing(severity: str) -> str:
    """Select the firing alerts of a severity."""
    return f'ALERTS{{{CLUSTER}, cluster!="", alertstate="firing", severity="{severity}"}}'


def while_up(expr: str, matchers: str) -> str:
    """Drop the result for clusters in which none of the matching processes responds."""
    return f"({expr}) and on (cluster) up{{{matchers}}} == 1"


def rate(metric: str, matchers: str = CLUSTER) -> str:
    """Estimate the increments of a counter per second."""
    return f"rate({metric}{{{matchers}}}{WINDOW})"


def estimated_count(metric: str) -> str:
    """Estimate the increments of a counter in each step. increase() would be empty for a step with only one scrape."""
    return f"{rate(metric)} * $__interval_ms / 1000"


def recorded_count(matchers: str, window: str = "$__interval") -> str:
    """Add up the results, failed responses or switchovers that recording.yml has counted, also across restarts."""
    return f"sum_over_time(cluster_kind_status:aulario_outcomes:new{{{CLUSTER}, {matchers}}}[{window}])"


def quantile(percent: int, histogram: str, matchers: str, by: str = "cluster", window: str = WINDOW) -> str:
    """Estimate a percentile of a histogram. A window without observations has no value, rather than NaN."""
    rates = f"rate({histogram}_bucket{{{matchers}}}{window})"
    return f"histogram_quantile({percent / 100}, sum by ({by}, le) ({rates})) >= 0"


def quantiles(histogram: str, matchers: str, by: str = "cluster", legend: str = "") -> tuple[Query, ...]:
    """Return queries for p50, p95 and p99 of a histogram, grouped by the labels in `by`."""
    return tuple(
        Query(quantile(percent, histogram, matchers, by), f"p{percent} {legend}".strip()) for percent in (50, 95, 99)
    )
