"""`aulario status`: every process of a cluster, as it answers now."""

from __future__ import annotations

import time
from collections.abc import Container, Iterable, Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

import click

from es.log.directory_lock import holder_of
from nodes.config.cluster import ClusterConfig
from nodes.keys.allow_list import AllowList
from ops.cluster.observe import label, observe, processes_in, strangers, unreadiness
from ops.cluster.state_digests import agreement, digest_lines
from ops.terminal.exits import UNREACHABLE, Stopped
from ops.terminal.options import config_option, configuration, directory_option, where_of
from ops.terminal.output import CSV, JSON, TABLE, output_option, print_json, print_rows, print_table

COLUMNS = ("process", "state", "pid", "role", "epoch", "seq", "in_sync", "endpoint")
VERSION = "version"
"""The table has this column only if the versions differ."""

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
    help=f"First wait until all servers are in sync and every process is up, so long at most (default: {WAIT_S}).",
)
def status(directory: Path, config_file: Path | None, output: str, wait_s: int | None) -> None:
    """Ask every process of the cluster in a directory what it is doing. Exit code 3 if none answers, or if --wait
    was in vain.

    A process is up, dead, silent (it exists and does not answer), or foreign: another one has its port. The role of
    a server is primary or backup; the witness names the server that may lead, a faculty follows the one it asks.
    Below the table are the servers' latest state digests and whether they agree. Standard error explains what running
    servers are waiting for, and at which address a server does not answer a faculty.

    \b
    Examples:
      aulario status --dir cluster
      aulario status --dir cluster --wait
      aulario status --dir cluster -o json
    """
    config = configuration(directory, config_file)
    until_s = time.monotonic() + (wait_s or 0)
    observed = observe(config)
    while (missing := wait_s and unreadiness(observed)) and time.monotonic() < until_s:
        time.sleep(POLL_S)
        observed = observe(config)
    processes = processes_in(observed)
    for process in processes:
        if not process["alive"]:
            process["pid"] = _holder(process)
    if output == JSON:
        print_json({**observed, "state_digests": agreement(observed["servers"])})
    elif output == CSV:
        print_rows(_rows(processes), (*COLUMNS, VERSION), output)
    else:
        versions = {process[VERSION] for process in processes if process["alive"]}
        title = f"cluster {observed['cluster_id']}"
        columns: tuple[str, ...] = COLUMNS
        if len(versions) > 1:
            columns = (*COLUMNS[:-1], VERSION, COLUMNS[-1])
        elif any(versions):
            title += f", version {versions.pop()}"
        print_table(_rows(processes), columns, title=title)
        for line in digest_lines(observed["servers"]):
            click.echo(line)
    for name, who, url in strangers(observed):
        click.echo(f"{name}'s port is another's: {who} answers at {url}", err=True)
    strange = _strange_keys(config, processes)
    for name, key in strange.items():
        command = f"aulario keys allow {name}.{key}.toml {where_of(directory, config_file)}"
        click.echo(f"{name}'s key is not allowed here: {command}", err=True)
    for why in _troubles(observed, strange):
        click.echo(why, err=True)
    if not any(process["alive"] for process in processes):
        which = f"of {config_file}" if config_file is not None else f"in {directory.absolute()}"
        raise Stopped(f"no process of the cluster {which} answers", UNREACHABLE)
    if missing:
        raise Stopped(f"not ready within {wait_s} s: {missing}", UNREACHABLE)


def _strange_keys(config: ClusterConfig, processes: Iterable[Mapping[str, Any]]) -> dict[str, str]:
    """The keys of processes that this machine does not allow, by the process's name."""
    keys = {label(process): process["key"] for process in processes if process["key"]}
    allowed = {one.fingerprint for one in AllowList(config.keys).all()} if keys else set()
    return {name: key for name, key in keys.items() if key not in allowed}


def _troubles(observed: Mapping[str, Any], strange: Container[str]) -> Iterator[str]:
    """What processes that are up wait for. A dead server needs no line: the table shows it. Of one with a `strange`
    key, that is said."""
    up = [server for server in observed["servers"] if server["alive"]]
    for server in up:
        if server["waits_for"]:
            yield f"{label(server)} waits: {server['waits_for']}"
    if agreement(up)["agree"] is False:
        yield (
            "the servers computed different states from the same log: fix the application, "
            "then restart each server in turn after deleting its snapshots"
        )
    for faculty in observed["faculties"]:
        for server in up:
            silent = (faculty["unreached"] or {}).get(server["name"])
            if silent and label(server) not in strange:
                yield f"{label(server)} does not answer {label(faculty)} at {' and '.join(silent)}"


def _holder(process: dict[str, Any]) -> int | None:
    """The id of a process that holds its data directory on this host, if this user may see it. A process that verifies
    the log does not count."""
    pid = holder_of(Path(process["data"]))
    with suppress(OSError):
        words = Path(f"/proc/{pid}/cmdline").read_text(errors="replace").replace("\0", " ").split()
        name = label(process)
        return pid if name in words or {*name.split("-", 1)} <= {*words} else None
    return None


def _state(process: Mapping[str, Any]) -> str:
    if process["alive"]:
        return "up"
    if process["foreign"] is not None:
        return "foreign"
    if process["pid"] is not None:
        return "silent"
    return "standby" if process.get("standby") else "dead"


def _role(process: Mapping[str, Any]) -> str | None:
    """The role of a process, if it reports one."""
    for key, words in (("role", ""), ("primary", "names "), ("follows", "follows ")):
        if process.get(key):
            return f"{words}{process[key]}"
    return None


def _rows(processes: list[dict[str, Any]]) -> Iterator[Mapping[str, Any]]:
    for process in processes:
        yield {
            **process,
            "process": label(process),
            "state": _state(process),
            "role": _role(process),
            "endpoint": process.get("requests") or process.get("endpoint"),
        }
