"""`aulario status`: show the current state of every process of a cluster."""

from __future__ import annotations

import time
from collections.abc import Container, Iterable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

import click

from es.log.directory_lock import lock_holder_pid
from nodes.config.cluster import ClusterConfig
from nodes.keys.allow_list import AllowList
from ops.cluster.digest_status import compare_state_digests, format_digest_lines
from ops.cluster.status_advice import clock_warnings, commit_warnings, find_fault, single_copy_warnings
from ops.cluster.status_machines import (
    abbreviate_list,
    connection_warnings,
    settings_mismatch_warnings,
)
from ops.cluster.status_polling import (
    connected_processes,
    fetch_cluster_status,
    find_address_conflicts,
    process_entries,
    process_label,
    should_be_running,
    why_cluster_not_ready,
)
from ops.cluster.status_web import fetch_web_statuses
from ops.config.directory import load_running_config, read_process_ids
from ops.terminal.exit_codes import UNREACHABLE, CommandExit
from ops.terminal.options import config_option, directory_option, format_cluster_flag, load_configuration
from ops.terminal.output import CSV, JSON, TABLE, output_option, print_json, print_rows, print_table
from ops.terminal.wrapping import echo

COLUMNS = ("process", "state", "pid", "role", "epoch", "seq", "in_sync", "endpoint")
TABLE_COLUMNS = ("process", "state", "pid", "role", "primary", "epoch", "seq", "in_sync", "endpoint")
VERSION = "version"
"""The table includes this column only if the processes run different versions."""

OFF: Final = "off"
"""The state of an optional web interface that is not running. CSV omits it: scripts expect every row to be up."""

WAIT_S: Final = 60
POLL_S: Final = 0.2


@click.command()
@directory_option
@config_option
@output_option(TABLE, JSON, CSV)
@click.option(
    "--wait",
    "wait_s",
    is_flag=False,
    flag_value=WAIT_S,
    type=click.IntRange(min=1),
    metavar="SECONDS",
    help=f"First wait at most this long for all processes to be up and all servers in sync (default: {WAIT_S}).",
)
def status(directory: Path, config_file: Path | None, output: str, wait_s: int | None) -> None:
    """Show the state of every process of a cluster. Exit code 3 if none answers, or if --wait times out.

    \b
    primary  The server that the witness has registered as primary, or to
             which a faculty sends its requests.
    epoch    Rises whenever the primary or the set of in-sync servers changes.
             A process with a lower epoch has not yet learned of the change.
    seq      The sequence number of the last event in the server's log. It is
             equal on all in-sync servers while the cluster is idle.
    in_sync  The servers that must store an event before it is confirmed.
             Only these servers can take over as primary.

    A process is up, dead, silent (running but not answering), or foreign (another process uses its port). A server's
    role is primary or backup. A web interface is off, not dead, unless `aulario up` started it or `web_http` is set.

    Below the table are the servers' latest state digests and whether they agree. Standard error explains why the
    cluster cannot commit, which ports are unreachable from where, and which machine has different settings or allowed
    keys, each with the next step. It also warns if only one copy of the log is left, or if a server's clock differs
    from the time in the log.

    \b
    Examples:
      aulario status --dir cluster
      aulario status --dir cluster --wait
      aulario status --dir cluster -o json
    """
    config = load_configuration(directory, config_file)
    until_s = time.monotonic() + (wait_s or 0)
    while True:
        cluster_status = _fetch_status_with_web(config, directory.absolute() if config_file is None else None)
        unready_reason = wait_s and (why_cluster_not_ready(cluster_status) or find_fault(cluster_status))
        if not unready_reason or time.monotonic() >= until_s:
            break
        time.sleep(POLL_S)
    processes = process_entries(cluster_status)
    connected = connected_processes(cluster_status)
    for process in processes:
        if not process["alive"] and "data" in process:
            process["pid"] = _lock_holder_pid(process)
    if output == JSON:
        print_json({**cluster_status, "state_digests": compare_state_digests(cluster_status["servers"])})
    elif output == CSV:
        rows = [row for row in _csv_rows(processes, connected) if row["state"] != OFF]
        print_rows(rows, (*COLUMNS, VERSION), output)
    else:
        _print_table(cluster_status, processes)
    _print_warnings(config, cluster_status, processes, format_cluster_flag(directory, config_file))
    if not any(process["alive"] for process in processes if process.get("kind") != "web"):
        location = f"of {config_file}" if config_file is not None else f"in {directory.absolute()}"
        raise CommandExit(f"no process of the cluster {location} answers", UNREACHABLE)
    if unready_reason:
        raise CommandExit(f"not ready within {wait_s} s: {unready_reason}", UNREACHABLE)


def _fetch_status_with_web(config: ClusterConfig, directory: Path | None) -> dict[str, Any]:
    was_started = (
        directory is not None and "web" in read_process_ids(directory) and load_running_config(directory) is not None
    )
    with ThreadPoolExecutor(1) as pool:  # so that a lost machine costs only one timeout
        web_interfaces = pool.submit(fetch_web_statuses, config, was_started=was_started)
        return {**fetch_cluster_status(config), "web_interfaces": web_interfaces.result()}


def _print_table(cluster_status: Mapping[str, Any], processes: list[dict[str, Any]]) -> None:
    """Print the title, the table of processes and the state digests."""
    versions = {process[VERSION] for process in processes if process["alive"]}
    title = f"cluster {cluster_status['cluster_id']}"
    columns: tuple[str, ...] = TABLE_COLUMNS
    if len(versions) > 1:
        columns = (*columns[:-1], VERSION, columns[-1])
    elif any(versions):
        title += f", version {versions.pop()}"
    echo(title)
    print_table(_table_rows(processes, connected_processes(cluster_status)), columns)
    for line in format_digest_lines(cluster_status["servers"]):
        echo(line)


def _print_warnings(
    config: ClusterConfig, cluster_status: dict[str, Any], processes: list[dict[str, Any]], cluster_option: str
) -> None:
    """Print problems and their remedies to stderr. `cluster_option` selects this cluster in suggested commands."""
    for name, identity, url in find_address_conflicts(cluster_status):
        echo(f"{name}'s port is used by another process: {identity} answers at {url}", err=True)
    disallowed = _find_keys_not_in_allow_list(config, processes)
    for name, key in disallowed.items():
        command = f"aulario keys allow {name}.{key}.toml {cluster_option}"
        echo(f"{name}'s key is not allowed here: {command}", err=True)
    for warning in (
        *commit_warnings(cluster_status, cluster_option),
        *_server_warnings(cluster_status, disallowed),
        *settings_mismatch_warnings(config, cluster_status, cluster_option),
        *connection_warnings(config, cluster_status, cluster_option),
        *single_copy_warnings(cluster_status, cluster_option),
        *clock_warnings(cluster_status),
    ):
        echo(warning, err=True)


def _find_keys_not_in_allow_list(config: ClusterConfig, processes: Iterable[Mapping[str, Any]]) -> dict[str, str]:
    """Return the fingerprints of process keys that are missing from this machine's allow-list, by process name."""
    keys = {process_label(process): process["key"] for process in processes if process["key"]}
    allow_list = {key.fingerprint for key in AllowList(config.keys).all()} if keys else set()
    return {name: key for name, key in keys.items() if key not in allow_list}


def _server_warnings(cluster_status: Mapping[str, Any], disallowed: Container[str]) -> Iterator[str]:
    """Yield messages about running servers that are waiting, differ in state, or do not answer a faculty.

    Dead servers are omitted because the table shows them. Servers in `disallowed` are not reported as unreachable,
    because their key has already been reported as the cause.
    """
    live_servers = [server for server in cluster_status["servers"] if server["alive"]]
    # A server with a register cannot tell an empty witness from an unreachable one, and would advise a restart.
    if not cluster_status.get("witness", {}).get("bootstrap"):
        for process in (*live_servers, *cluster_status["web_interfaces"]):
            if process["waits_for"]:
                yield f"{process_label(process)} waits: {process['waits_for']}"
    if compare_state_digests(live_servers)["agree"] is False:
        yield (
            "the servers computed different states from the same log: fix the application, "
            "then restart each server in turn after deleting its snapshots"
        )
    for server in live_servers:
        faculties_by_endpoints: dict[str, list[str]] = {}
        for faculty in cluster_status["faculties"]:
            silent = (faculty["unreached"] or {}).get(server["name"])
            if silent and process_label(server) not in disallowed:
                faculties_by_endpoints.setdefault(" and ".join(silent), []).append(process_label(faculty))
        for endpoints, faculties in faculties_by_endpoints.items():
            yield f"{process_label(server)} does not answer {abbreviate_list(faculties)} at {endpoints}"


def _lock_holder_pid(process: dict[str, Any]) -> int | None:
    """Return the id of the local process that has locked the data directory, if this user can see it.

    Other commands that take the lock, such as log verification, are ignored.
    """
    pid = lock_holder_pid(Path(process["data"]))
    with suppress(OSError):
        arguments = Path(f"/proc/{pid}/cmdline").read_text(errors="replace").replace("\0", " ").split()
        name = process_label(process)
        return pid if name in arguments or {*name.split("-", 1)} <= {*arguments} else None
    return None


def _process_state(process: Mapping[str, Any], connected: Container[str]) -> str:
    if process["alive"]:
        return "up"
    if process["foreign"] is not None:
        return "foreign"
    if process["pid"] is not None or process_label(process) in connected:
        return "silent"
    if should_be_running(process):
        return "dead"
    return "standby" if process.get("standby") else OFF


def _role_csv_field(process: Mapping[str, Any]) -> str | None:
    """Return the CSV field `role`, which for a witness or faculty includes its primary."""
    for key, words in (("role", ""), ("primary", "names "), ("follows", "follows ")):
        if process.get(key):
            return f"{words}{process[key]}"
    return None


def _table_rows(processes: list[dict[str, Any]], connected: Container[str] = ()) -> Iterator[Mapping[str, Any]]:
    for process, row in zip(processes, _csv_rows(processes, connected), strict=True):
        yield {**row, "role": process.get("role"), "primary": process.get("primary") or process.get("follows")}


def _csv_rows(processes: list[dict[str, Any]], connected: Container[str]) -> Iterator[Mapping[str, Any]]:
    for process in processes:
        yield {
            **process,
            "process": process_label(process),
            "state": _process_state(process, connected),
            "role": _role_csv_field(process),
            "endpoint": process.get("requests") or process.get("endpoint"),
        }
