"""Warnings of `aulario status` about a cluster that is serving but needs attention."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from ops.cluster.status_polling import label

SKEW_S_MAX: Final = 5
"""The largest difference between log time and a clock that is not reported. The alert ClockSkew uses the same value."""


def single_copy_warnings(cluster_status: Mapping[str, Any], cluster_option: str) -> Iterator[str]:
    """Yield a warning and the remedy if the primary commits alone."""
    servers = cluster_status["servers"]
    primary = max((server for server in servers if server["active"]), key=lambda server: server["epoch"], default=None)
    if primary is None or "engine" in cluster_status or len(primary["in_sync"]) > 1 or len(servers) == 1:
        return
    yield (
        f"only one copy: new events are stored on {label(primary)} alone, and no other server can take over; "
        "do not stop, restart or rebuild it until another server is in sync"
    )
    for server in servers:
        if server is primary:
            continue
        if server["alive"]:
            yield f"  {label(server)} is running but not in sync; if it does not catch up, check its log and network"
        elif server["pid"] is not None:
            yield f"  {label(server)} is not responding; resume or restart process {server['pid']}"
        else:
            yield f"  start {label(server)} on its machine: aulario server {server['name']} {cluster_option}"


def clock_warnings(cluster_status: Mapping[str, Any]) -> Iterator[str]:
    """Yield a warning for each server whose clock differs from log time, then the remedy."""
    skewed = [server for server in cluster_status["servers"] if abs(server["clock_skew_s"] or 0) > SKEW_S_MAX]
    for server in skewed:
        skew_s = server["clock_skew_s"]
        direction = "ahead of" if skew_s > 0 else "behind"
        yield f"clock skew: log time is {abs(skew_s):.0f} s {direction} the clock of {label(server)}"
    if skewed:
        yield "  synchronize the clocks of all servers; the primary then corrects log time gradually"
