"""PromQL building blocks that give correct values at any time range and across restarts."""

from __future__ import annotations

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

STEP_S: Final = "$__interval_ms / 1000"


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


def events(metric: str, matchers: str = CLUSTER, window: str = "$__interval", window_s: str = STEP_S) -> str:
    """Count the increments of a counter in `window`, which lasts `window_s` seconds, as a whole number.

    grafana/prometheus/alerts.yml explains the three alternatives, and why increase() alone is not enough. Here,
    last_over_time() also bridges failed scrapes and finds the last sample of a process that stopped within the step.
    A series that a running process has added within the step counts from zero.
    """
    counter, start_time = f"{metric}{{{matchers}}}", f"process_start_time_seconds{{{CLUSTER}}}"
    started = f"last_over_time({start_time}{WINDOW})"
    started_before = f"last_over_time({start_time}[5m] offset {window})"
    count = _count_of_latest_process(counter, start_time, WINDOW)
    count_before = _count_of_latest_process(counter, start_time, "[5m]", f" offset {window}")
    return (
        f"({count} - {count_before} >= 0 or {count}) and on (cluster, instance) {started} == {started_before}"
        f" or {count} and on (cluster, instance) {started} > time() - {window_s} - 60"
        f" unless resets({counter}[{window}]) > 0"
        f" or round(increase({counter}[{window}]))"
    )


def _count_of_latest_process(counter: str, start_time: str, window: str, offset: str = "") -> str:
    """Select a counter's last sample, unless its process responds without it: then it is from before a restart."""
    last = f"last_over_time({counter}{window}{offset})"
    return f"({last} and {counter}{offset} or {last} unless on (cluster, instance) {start_time}{offset})"


def quantile(percent: int, histogram: str, matchers: str, by: str = "cluster", window: str = WINDOW) -> str:
    """Estimate a percentile of a histogram. A window without observations has no value, rather than NaN."""
    rate = f"rate({histogram}_bucket{{{matchers}}}{window})"
    return f"histogram_quantile({percent / 100}, sum by ({by}, le) ({rate})) >= 0"


def quantiles(histogram: str, matchers: str, by: str = "cluster", legend: str = "") -> tuple[Query, ...]:
    """Return queries for p50, p95 and p99 of a histogram, grouped by the labels in `by`."""
    return tuple(
        Query(quantile(percent, histogram, matchers, by), f"p{percent} {legend}".strip()) for percent in (50, 95, 99)
    )
