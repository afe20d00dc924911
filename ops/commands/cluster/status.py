"""`aulario status`: show the current state of every process of a cluster."""

import time
from collections.abc import Container, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, Final

import click

from es.replication.reserve import ReserveState
from ops.cluster.diagnosis.live_status import observe_cluster
from ops.cluster.diagnosis.verdict import Diagnosis, awaited_unused_faculties, diagnose, why_not_ready
from ops.cluster.digest_status import compare_state_digests
from ops.cluster.status_polling import (
    connected_processes,
    process_entries,
    process_label,
    should_be_running,
)
from ops.commands.terminal.abbreviations import short_hash
from ops.commands.terminal.options import config_option, directory_option
from ops.commands.terminal.output import output_option, print_json, print_rows, print_table
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions
from ops.config.command_lines import pasteable_command
from ops.errors import UNREACHABLE, OperationError
from ops.text.output_formats import CSV, JSON, TABLE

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
    help="First wait at most this long for all processes to be up, connected and able to write, "
    f"for the servers to be in sync, and for the reserve to rest (default: {WAIT_S}).",
)
@click.option("--verbose", is_flag=True, help="Also show the symptoms that a cause explains.")
def status(directory: Path, config_file: Path | None, output: str, wait_s: int | None, verbose: bool) -> None:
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
    role is primary or backup; the table shows a reserve that is not in sync as resting or lagging. A web interface is
    off, not dead, unless `aulario up` started it or `web_http` is set. On a single machine, so is a faculty that has
    never run.

    Below the table are the servers' latest state digests and the verdict: healthy, at risk (the cluster serves, but a
    process is missing or one more loss would stop it), or down (it cannot commit). Standard error names each cause
    once, with the next step and the machine on which to take it.

    \b
    Examples:
      aulario status --dir cluster
      aulario status --dir cluster --wait
      aulario status --dir cluster -o json
    """
    cluster = ClusterOptions(directory, config_file).with_cached_configuration()
    until_s = time.monotonic() + (wait_s or 0)
    has_explained_wait = False
    while True:
        cluster_status = observe_cluster(cluster)
        unready_reason = wait_s and why_not_ready(cluster_status)
        if not unready_reason or time.monotonic() >= until_s:
            break
        if not has_explained_wait and (ids := awaited_unused_faculties(cluster_status)):
            command = pasteable_command("faculty", ids, cluster.cluster_flag)
            echo(f"waiting only for faculties that have never started; run `{command}`, or omit --wait", err=True)
            has_explained_wait = True
        time.sleep(POLL_S)
    processes = process_entries(cluster_status)
    connected = connected_processes(cluster_status)
    diagnosis = diagnose(cluster_status, with_notes=output != JSON)  # JSON has only faults and warnings
    if output == JSON:
        state_digests = compare_state_digests(cluster_status["servers"])
        report = diagnosis._asdict() | {"causes": [cause._asdict() for cause in diagnosis.causes]}
        print_json({**cluster_status, "state_digests": state_digests, "diagnosis": report})
    elif output == CSV:
        rows = [row for row in _csv_rows(processes, connected) if row["state"] != OFF]
        print_rows(rows, (*COLUMNS, VERSION), output)
    else:
        _print_table(cluster_status, processes)
        echo(diagnosis.summary)
    _print_causes(diagnosis, verbose=verbose)
    if not any(process["alive"] for process in processes if process.get("kind") != "web"):
        location = f"of {config_file}" if config_file is not None else f"in {directory.absolute()}"
        raise OperationError(f"no process of the cluster {location} answers", UNREACHABLE)
    if unready_reason:
        raise OperationError(f"not ready within {wait_s} s: {unready_reason}", UNREACHABLE)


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
    never_started = cluster_status["observer"]["never_started"]
    processes = [each | {"expected": False} if process_label(each) in never_started else each for each in processes]
    print_table(_table_rows(processes, connected_processes(cluster_status)), columns)
    for line in format_digest_lines(cluster_status["servers"]):
        echo(line)


def _print_causes(diagnosis: Diagnosis, *, verbose: bool) -> None:
    for cause in diagnosis.causes:
        echo(cause.message, err=True)
        echo(f"  {cause.next_step}", err=True)
    if verbose:
        for symptom in diagnosis.symptoms:
            echo(f"symptom: {symptom}", err=True)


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
        role = process.get("role")
        if process.get("reserve_state") in (ReserveState.RESTING, ReserveState.LAGGING):
            role = process["reserve_state"]
        yield {**row, "role": role, "primary": process.get("primary") or process.get("follows")}


def _csv_rows(processes: list[dict[str, Any]], connected: Container[str]) -> Iterator[Mapping[str, Any]]:
    for process in processes:
        yield {
            **process,
            "process": process_label(process),
            "state": _process_state(process, connected),
            "role": _role_csv_field(process),
            "endpoint": process.get("requests") or process.get("endpoint"),
        }


def format_digest_lines(servers: Sequence[Mapping[str, Any]]) -> Iterator[str]:
    """Yield a line for each distinct state digest that the servers report, then one that says whether they agree."""
    holders: dict[tuple[int, str], list[str]] = {}
    for server in servers:
        if report := server["state_digest"]:
            holders.setdefault((report["seq"], report["digest"]), []).append(server["name"])
    if not holders:
        return
    for (seq, digest), names in holders.items():
        yield f"state digest of {', '.join(names)} at event {seq}: {short_hash(digest)}"
    result = compare_state_digests(servers)
    compared = f"state digests of {', '.join(result['servers'])}"
    if result["agree"] is None:
        yield "state digests have not been compared yet"
    elif result["agree"]:
        yield f"{compared} agree at event {result['seq']}"
    elif result["outliers"]:
        yield f"{compared} DIFFER at event {result['seq']}; outlier: {', '.join(result['outliers'])}"
    else:
        yield f"{compared} DIFFER at event {result['seq']}; no majority shows which is right"
