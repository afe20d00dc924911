"""The row of the *Cluster* dashboard that breaks latency down by operation and route."""

from typing import Final

from grafana.source.panels import BAD, COUNT, GOOD, SECONDS, Kind, Limit, Panel, Query, Row
from grafana.source.promql import CLUSTER, estimated_count, peak, quantile
from grafana.source.shared import NO_REQUESTS

_NO_WEB: Final = "Appears when Prometheus reaches a web interface"

LATENCY_DETAILS: Final = Row(
    "Writes and reads",
    (
        Panel(
            "Write latency at the primary, p95",
            "From receiving a write to answering it, for all clients. The way to and from the primary is not included.",
            SECONDS,
            (Query(quantile(95, "aulario_write_seconds", CLUSTER, "cluster, operation"), "{{operation}}"),),
            kind=Kind.POINTS,
            height=10,
            no_data=NO_REQUESTS,
            ranked=True,
            log_scale=True,
        ),
        Panel(
            "Writes at the primary",
            "Writes that the primary decided, per step. The retry of a logged write is not counted again.",
            COUNT,
            (
                Query(
                    f"sum by (cluster, operation) ({estimated_count('aulario_write_seconds_count')})", "{{operation}}"
                ),
            ),
            kind=Kind.BARS,
            height=10,
            no_data=NO_REQUESTS,
            ranked=True,
            is_estimate=True,
        ),
        Panel(
            "HTTP latency at the web interfaces, p95",
            "From a request until its response begins, by route. A long poll includes its wait.",
            SECONDS,
            (
                Query(
                    quantile(95, "aulario_http_response_seconds", CLUSTER, "cluster, method, route"),
                    "{{method}} {{route}}",
                ),
            ),
            kind=Kind.POINTS,
            width=24,
            no_data="Appears when a page or the API is used",
            ranked=True,
            log_scale=True,
        ),
        Panel(
            "Longest pause of the primary",
            "The longest time in the preceding minute for which the primary read no requests, measured in its event "
            "loop. Requests that arrive meanwhile wait, which the latency at the primary does not show.",
            SECONDS,
            (Query(f"max by (cluster) ({peak('rsm_longest_pause_seconds')})", "pause"),),
            (Limit(None, GOOD), Limit(0.3, BAD)),
            width=8,
        ),
        Panel(
            "Readers' lag in events",
            "Committed events that a web interface knows of but has not read, measured there; the peak of each step.",
            COUNT,
            (Query(f"max by (cluster, instance) ({peak('aulario_web_lag_events')})", "{{instance}}"),),
            width=8,
            no_data=_NO_WEB,
        ),
        Panel(
            "Readers' lag in time",
            "Time since a web interface was last known to be current, measured there. Up to 2 s is normal when idle.",
            SECONDS,
            (Query(f"max by (cluster, instance) ({peak('aulario_web_unconfirmed_seconds')})", "{{instance}}"),),
            (Limit(None, GOOD), Limit(5, BAD)),
            width=8,
            no_data=_NO_WEB,
        ),
    ),
)
