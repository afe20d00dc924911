"""Warnings of `aulario status` about a cluster that cannot commit, or that is serving but needs attention."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from ops.cluster.status_polling import process_label

SKEW_S_MAX: Final = 5
"""The largest difference between log time and a clock that is not reported. The alert ClockSkew uses the same value."""


def commit_warnings(cluster_status: Mapping[str, Any], cluster_option: str) -> Iterator[str]:
    """Yield a warning and the remedy if the witness has no register, or if the cluster cannot commit."""
    servers, witness = cluster_status["servers"], cluster_status.get("witness")
    bootstrap = witness and witness["bootstrap"]
    if bootstrap and bootstrap["registered"]:
        yield "the witness has no register, although the cluster has run before, so no server can take over"
        yield f"  stop all servers and run: aulario replace-witness new {cluster_option}"
    elif bootstrap:
        missing = ", ".join(f"server-{name}" for name in bootstrap["missing"])
        yield f"the witness is waiting for {missing}: a new cluster starts once every server has connected to it"
        yield "  on each missing machine, run `aulario join` with its bundle, then `aulario up`"

    primary = _find_primary(cluster_status)
    if primary is not None and (backups := _find_backups_blocking_commit(cluster_status, primary)):
        yield f"cannot commit: {process_label(primary)} needs either {' and '.join(backups)} or the witness"
    elif primary is None and witness and witness["in_sync"] and _have_in_sync_servers_lost_data(servers, witness):
        yield "cannot commit: every server that was in sync has a new data directory, so none has the log"
        yield "  put an original directory back, or create a new cluster from a backup with `aulario restore`"
    elif primary is None and any(server["alive"] for server in servers):
        yield "cannot commit: no server answers as primary"


def find_fault(cluster_status: Mapping[str, Any]) -> str | None:
    """Return why a cluster is not ready although its processes answer and its servers are in sync, or None."""
    if cluster_status.get("witness", {}).get("bootstrap"):
        return "the witness has no register"
    primary = _find_primary(cluster_status)
    if primary is not None and _find_backups_blocking_commit(cluster_status, primary):
        return f"{process_label(primary)} cannot commit"
    for interface in cluster_status["web_interfaces"]:
        if interface["expected"] and interface["waits_for"]:
            return f"{process_label(interface)}: {interface['waits_for']}"
    return None


def _find_primary(cluster_status: Mapping[str, Any]) -> Mapping[str, Any] | None:
    active_servers = [server for server in cluster_status["servers"] if server["active"]]
    return max(active_servers, key=lambda server: server["epoch"], default=None)


def _find_backups_blocking_commit(cluster_status: Mapping[str, Any], primary: Mapping[str, Any]) -> list[str]:
    """Return the in-sync backups that cannot acknowledge, if the primary has no witness to remove them (R3).

    An idle primary does not notice this state, so it is derived from the primary's connections.
    """
    witness, unreachable = cluster_status.get("witness"), primary["unreachable"] or {}
    if witness is None or not ("witness" in unreachable or witness["bootstrap"]):
        return []
    backups = []
    for server in cluster_status["servers"]:
        # A backup fetches and acknowledges over its own connections to the primary.
        is_cut_off = process_label(primary) in (server["unreachable"] or {})
        is_down = process_label(server) in unreachable and not server["alive"]
        has_new_disk = server["ready"] is False
        if server is not primary and server["name"] in primary["in_sync"] and (is_cut_off or is_down or has_new_disk):
            backups.append(process_label(server))
    return backups


def _have_in_sync_servers_lost_data(servers: Sequence[Mapping[str, Any]], witness: Mapping[str, Any]) -> bool:
    """Return whether every server that the witness lists as in sync has the same register, yet is not in sync."""
    listed = [server for server in servers if server["name"] in witness["in_sync"]]
    return all(server["ready"] is False and server["epoch"] == witness["epoch"] for server in listed)


def single_copy_warnings(cluster_status: Mapping[str, Any], cluster_option: str) -> Iterator[str]:
    """Yield a warning and the remedy if the primary commits alone."""
    servers = cluster_status["servers"]
    primary = _find_primary(cluster_status)
    if primary is None or "engine" in cluster_status or len(primary["in_sync"]) > 1 or len(servers) == 1:
        return
    yield (
        f"only one copy: new events are stored on {process_label(primary)} alone, and no other server can take over; "
        "do not stop, restart or rebuild it until another server is in sync"
    )
    for server in servers:
        if server is primary:
            continue
        if server["alive"]:
            yield (
                f"  {process_label(server)} is running but not in sync; if it does not catch up, "
                "check its log and network"
            )
        elif server["pid"] is not None:
            yield f"  {process_label(server)} is not responding; resume or restart process {server['pid']}"
        else:
            yield f"  start {process_label(server)} on its machine: aulario server {server['name']} {cluster_option}"


def clock_warnings(cluster_status: Mapping[str, Any]) -> Iterator[str]:
    """Yield a warning for each server whose clock differs from log time, then the remedy."""
    skewed = [server for server in cluster_status["servers"] if abs(server["clock_skew_s"] or 0) > SKEW_S_MAX]
    for server in skewed:
        skew_s = server["clock_skew_s"]
        direction = "ahead of" if skew_s > 0 else "behind"
        yield f"clock skew: log time is {abs(skew_s):.0f} s {direction} the clock of {process_label(server)}"
    if skewed:
        yield "  synchronize the clocks of all servers; the primary then corrects log time gradually"
