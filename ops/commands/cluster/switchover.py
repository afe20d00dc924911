"""`aulario switchover`: hand the primary role over to another server."""

import os
import signal
import time
from pathlib import Path
from typing import Any, Final

import click

from es.log.directory_lock import lock_holder_pid
from nodes.config.cluster import ClusterConfig
from ops.cluster.outage_advice import describe_outage
from ops.cluster.status_polling import fetch_cluster_status, find_primary_lacking_copies, in_sync_server_names
from ops.commands.terminal.options import config_option, directory_option
from ops.config.cluster_options import ClusterOptions
from ops.errors import REFUSED, UNREACHABLE, OperationError

POLL_S: Final = 0.05
ATTEMPTS: Final = 2
"""The primary cancels a handover if no other server can take over yet, for example because a backup is slow."""


@click.command()
@directory_option
@config_option
def switchover(directory: Path, config_file: Path | None) -> None:
    """Make another server the primary. Run this on the current primary's machine.

    The reserve is never chosen.

    If log time is behind the clocks of both servers, this also corrects it. A primary that receives SIGTERM hands over
    too, but leaves log time as it is.

    \b
    Example:
      aulario switchover --dir cluster
    """
    cluster = ClusterOptions(directory, config_file)
    try:
        _hand_over(cluster.load_configuration())
    except OperationError as error:
        raise OperationError("\n".join((str(error), *describe_outage(cluster))), error.kind) from None


def _hand_over(config: ClusterConfig) -> None:
    cluster_status = fetch_cluster_status(config)
    primary = _find_primary(cluster_status)
    if find_primary_lacking_copies(cluster_status["servers"]):
        raise OperationError("fewer than min_copies servers are in sync and responding: see aulario status", REFUSED)
    if primary is None:
        raise OperationError("no server answers as primary: see aulario status", UNREACHABLE)
    name = primary["name"]
    if "witness" in cluster_status and not cluster_status["witness"]["alive"]:
        raise OperationError(
            "the witness is not responding: start it, since no server can take over without it", UNREACHABLE
        )
    backups = in_sync_server_names(cluster_status, primary) - {name}
    if not backups:
        raise OperationError(f"only server {name} is in sync: wait until another server has caught up", REFUSED)
    if backups == {config.reserve_name}:
        raise OperationError(
            f"only the reserve is in sync with server {name}: wait until another server has caught up", REFUSED
        )
    pid = lock_holder_pid(config.server(name).data)
    if pid is None:
        raise OperationError(
            f"server {name} is not running here as this user: run this on its machine, as its user", REFUSED
        )
    # Each attempt gets its full time, because another signal would make the old primary reclaim its role.
    wait_s = config.timing.handover_wait_s
    for _ in range(ATTEMPTS):
        os.kill(pid, signal.SIGUSR1)
        successor = _wait_for_successor(config, name, wait_s)
        if successor is not None:
            click.echo(f"server {successor['name']} is now the primary, in epoch {successor['epoch']}")
            return
    raise OperationError(f"no other server took over within {ATTEMPTS * wait_s:g} s: see aulario status", UNREACHABLE)


def _wait_for_successor(config: ClusterConfig, old_primary: str, wait_s: float) -> dict[str, Any] | None:
    deadline_s = time.monotonic() + wait_s
    while time.monotonic() < deadline_s:
        primary = _find_primary(fetch_cluster_status(config))
        if primary is not None and primary["name"] != old_primary:
            return primary
        time.sleep(POLL_S)
    return None


def _find_primary(cluster_status: dict[str, Any]) -> dict[str, Any] | None:
    return next((server for server in cluster_status["servers"] if server["alive"] and server["active"]), None)
