"""Panels and colors that appear on more than one dashboard."""

from collections.abc import Callable
from functools import partial
from typing import Final

from grafana.source.panels import BAD, BYTES, COUNT, FAIR, GOOD, MISSING, NEUTRAL, Kind, Limit, Panel, Query
from grafana.source.promql import CLUSTER, FACULTIES, PROCESSES, estimated_count, firing, peak

STATUS_COLORS: Final = {
    "ACCEPTED": GOOD,
    "DENIED": FAIR,
    "CANCELED": NEUTRAL,
    "INVALID": "purple",
    "UNAVAILABLE": "orange",
    "UNKNOWN": BAD,
}

NO_REQUESTS: Final = "Appears when rooms are requested, as with aulario request"
NO_REQUESTS_TILE: Final = "Appears after a request"

_RULES_RUN: Final = f"cluster:rsm_primaries:sum{{{CLUSTER}}}"
"""Exists while Prometheus evaluates the rules for this cluster. Only then is the absence of alerts good news."""

FIRING_ALERTS: Final = Panel(
    "Firing alerts",
    "Critical alerts are red, and warnings are yellow. Each has a section in docs/operate/troubleshooting.md.",
    COUNT,
    (
        Query(f"2 * max by (cluster, alertname) ({firing('critical')})", "{{alertname}}"),
        Query(f"max by (cluster, alertname) ({firing('warning')})", "{{alertname}}"),
        Query(f"0 * {_RULES_RUN} unless on (cluster) ({firing('critical')} or {firing('warning')})", "None"),
        Query(f"-absent({_RULES_RUN})", "Appears when Prometheus has loaded Aulario's rules"),
    ),
    (Limit(None, MISSING), Limit(0, GOOD), Limit(1, FAIR), Limit(2, BAD)),
    Kind.NAMES,
    24,
)


def process_usage(title: str, description: str, unit: str, usage: Callable[[str], str]) -> Panel:
    """Plot a resource by process. `usage` returns the query for the processes that its label matchers select.

    Faculties that share a process each report all of it, and would push the servers out of the legend.
    """
    others = f'{PROCESSES}, job!="aulario-faculty"'
    expr = (
        f"sum by (cluster, instance) ({usage(others)})"
        f' or label_replace(max by (cluster) ({usage(FACULTIES)}), "instance", "faculties", "", "")'
    )
    description += " Of the processes that run faculties, only the highest is shown."
    return Panel(title, description, unit, (Query(expr, "{{instance}}"),), ranked=True)


MEMORY: Final = process_usage(
    "Memory", "Resident memory of each process.", BYTES, partial(peak, "process_resident_memory_bytes")
)

IGNORED_MESSAGES: Final = Panel(
    "Ignored messages",
    "Messages that were refused or dropped, per step, by reason.",
    COUNT,
    (Query(f"sum by (cluster, job, why) ({estimated_count('rsm_ignored_total')}) > 0", "{{job}}: {{why}}"),),
    kind=Kind.BARS,
    no_data="Appears when a process refuses or drops a message",
    ranked=True,
    is_estimate=True,
)
