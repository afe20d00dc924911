"""`aulario audit`: check logs for rule violations."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

import click
from click.core import ParameterSource

from es.errors import LogDamaged
from es.log.verify import verify_in_child
from nodes.config.cluster import ClusterConfig, ConfigError, ServerConfig
from ops.commands.log.options import LOG_DIRECTORY, standalone_log_directory
from ops.commands.log.queries import warn_if_outdated
from ops.commands.terminal.exit_codes import OK
from ops.commands.terminal.options import DIRECTORY, FILE_THERE, config_option
from ops.commands.terminal.output import output_option, print_json
from ops.commands.terminal.streams import report_outcome_if_stdout_fails
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import load_configuration
from ops.config.local_servers import belongs_on_this_machine, remote_host_of_unused_copy
from ops.config.machines import ClusterMachine, machine_of_directory
from ops.errors import INTEGRITY, UNREACHABLE, ErrorKind, OperationError
from ops.log.audit import check_logs, erasure_may_explain
from ops.log.erasures import describe_last_erasure
from ops.log.log_source import (
    choose_current_log,
)
from ops.log.reader import load_parent_config, open_log_readonly, path_for_crash_message, server_of_data_dir
from ops.log.remote_checkpoints import CheckpointComparison, compare_checkpoints
from ops.log.saved_results import read_saved_results
from ops.log.subprocess_reader import call_in_child_process
from ops.text.formatting import format_count
from ops.text.output_formats import JSON, TABLE

VIOLATIONS_SHOWN_MAX = 20


@click.group()
def audit() -> None:
    """Check the logs for violations of the allocation and replication rules.

    \b
    Example:
      aulario audit check --dir cluster
    """


@audit.command()
@click.argument("data_dirs", nargs=-1, type=LOG_DIRECTORY)
@click.option("--dir", "directory", type=DIRECTORY, envvar="AULARIO_DIR", help="Check every server of this cluster.")
@config_option
@click.option("--receipts", type=FILE_THERE, help="Saved `-o json` output of `request`, `release`, `term close`.")
@output_option(TABLE, JSON)
def check(
    data_dirs: tuple[Path, ...], directory: Path | None, config_file: Path | None, receipts: Path | None, output: str
) -> None:
    """Check the logs in DATA_DIRS against the rules, against each other and against saved receipts.

    The check verifies that rooms are conserved and never granted twice, that every transaction has one outcome and
    every epoch one primary, and that the logs are equal up to the end of the shortest. A room that two terms with
    overlapping dates use at the same time is only a warning, because older releases allowed it.

    With --receipts, every receipt must match its event, including its rooms or counts, and every refusal saved without
    a receipt must appear in a log. A receipt may be beyond the end of one log if another log contains it. A request's
    times, seats and other requirements are not checked, nor are the fields that logs do not store: `copias`, `reason`,
    `elapsed_ms`, and the `transaction_id` of a term closing.

    If the cluster spans several machines, the local log is compared with the signed checkpoints that the other servers
    have sent, which shows up to which event the logs are equal. A data directory that was copied before its server
    first ran on another machine does not count as that server's log.

    Exit status 4 if a rule is violated or a server's log is missing; 3 if no server of the cluster is on this machine
    or has ever run here.

    \b
    Examples:
      aulario audit check --dir cluster
      aulario audit check cluster/server-a -o json
      aulario audit check /backups/aulario
      aulario audit check --dir cluster --receipts results.jsonl
    """
    not_here: dict[str, str] = {}
    config: ClusterConfig | None = None
    if data_dirs:
        _check_data_dirs(data_dirs)
    elif (standalone := standalone_log_directory(directory or Path("cluster"), config_file)) is not None:
        data_dirs = (standalone,)
    is_cluster = not data_dirs
    if data_dirs:
        servers = list(_servers_of_data_dirs(data_dirs))
    else:
        directory = (directory or Path("cluster")).absolute()
        cluster_text = f"of {config_file}" if config_file is not None else f"in {directory}"
        config = load_configuration(directory, config_file)
        machine = machine_of_directory(directory, config) if config_file is None else None
        servers, not_here = _local_and_remote_servers(config, machine, cluster_text)
        data_dirs = tuple(server.data for server in servers)

    call_in_child_process(path_for_crash_message(data_dirs), partial(_verify_hash_chains, data_dirs))
    results = read_saved_results(receipts) if receipts is not None else None

    def collect_findings() -> tuple[dict[str, Any], dict[str, str]]:
        logs, copies = _drop_unused_copies(data_dirs, servers)
        remote_servers = not_here | copies
        comparisons, position = [], None
        if config is not None and remote_servers:
            source = choose_current_log(config, logs)
            warn_if_outdated(source)
            position = source.position
            comparisons = compare_checkpoints(logs[0], config, list(remote_servers))
        findings = check_logs(
            logs, results, tuple(remote_servers), position, has_every_log=is_cluster and not remote_servers
        )
        if comparisons:
            findings["checkpoints"] = [comparison._asdict() for comparison in comparisons]
            findings["ok"] &= not any(comparison.contradiction for comparison in comparisons)
        if not findings["ok"]:
            with open_log_readonly(logs[0]) as log:
                if erasure := describe_last_erasure(log):
                    findings["warnings"] = [erasure, *findings.get("warnings", ())]
        return findings, remote_servers

    findings, not_here = call_in_child_process(path_for_crash_message(data_dirs), collect_findings)
    outcome = _describe_outcome(findings)
    exit_code = OK if findings["ok"] else INTEGRITY
    with report_outcome_if_stdout_fails(outcome, exit_code):
        if output == JSON:
            print_json(findings)
        else:
            _print_findings(findings, not_here)
    if exit_code != OK:
        raise OperationError(outcome, ErrorKind(exit_code))


def _describe_outcome(findings: dict[str, Any]) -> str:
    if findings["ok"]:
        return "no rule is broken"
    if erasure_may_explain(findings):
        return (
            "only receipt hashes differ, which the erasure may explain; other changes are not ruled out, "
            "so compare a saved event digest with `aulario replay --digest --at SEQ`"
        )
    return "the logs break the rules"


def _verify_hash_chains(data_dirs: Sequence[Path]) -> None:
    """Verify the hash chains of all logs.

    Raise LogDamaged if any is damaged; the message also lists the intact logs, from which the others can be rebuilt.
    Raise PermissionError if none is damaged but one is unreadable.
    """
    damage_errors: list[LogDamaged] = []
    permission_errors: list[PermissionError] = []
    intact_dirs: list[str] = []
    with ThreadPoolExecutor() as pool:  # each thread waits for one verifier process
        checks = {data_dir: pool.submit(verify_in_child, data_dir) for data_dir in data_dirs}
    for data_dir, check in checks.items():
        try:
            check.result()
            intact_dirs.append(str(data_dir))
        except LogDamaged as error:
            damage_errors.append(error)
        except PermissionError as error:
            permission_errors.append(error)
    if damage_errors:
        unreadable_messages = [f"{error.filename}: {error.strerror}" for error in permission_errors]
        raise LogDamaged(
            "; ".join(
                [
                    *map(str, damage_errors),
                    *unreadable_messages,
                    *([f"intact: {', '.join(intact_dirs)}"] if intact_dirs else []),
                ]
            )
        )
    if permission_errors:
        raise permission_errors[0]


def _check_data_dirs(data_dirs: Sequence[Path]) -> None:
    """Raise click.UsageError for conflicting options or a repeated directory, which would be compared with itself."""
    source_of = click.get_current_context().get_parameter_source
    for parameter, option in (("directory", "--dir"), ("config_file", "--config")):
        if source_of(parameter) is ParameterSource.COMMANDLINE:
            raise click.UsageError(f"give either DATA_DIRS or {option}")
    first_by_path: dict[Path, Path] = {}
    for data_dir in data_dirs:
        first_dir = first_by_path.setdefault(data_dir.resolve(), data_dir)
        if first_dir is not data_dir:
            raise click.UsageError(f"{first_dir} and {data_dir} are the same directory: name each log only once")


def _local_and_remote_servers(
    config: ClusterConfig, machine: ClusterMachine | None, cluster_text: str
) -> tuple[list[ServerConfig], dict[str, str]]:
    """Return the local servers, and a message for each remote server by name. Raise OperationError if none is local."""
    local_servers = list(filter(belongs_on_this_machine, config.servers) if machine is None else machine.servers)
    remote_names = [f"server-{server.name}" for server in config.servers if server not in local_servers]
    if not local_servers:
        message = f"no server of the cluster {cluster_text} is on this machine"
        raise OperationError(f"{message}: {', '.join(remote_names)}", UNREACHABLE)
    return local_servers, {name: f"{name}: not on this machine" for name in remote_names}


def _servers_of_data_dirs(data_dirs: Iterable[Path]) -> Iterator[ServerConfig]:
    """Yield the server of each data directory, according to the configuration in its parent directory."""
    for data_dir in data_dirs:
        with suppress(ConfigError):
            if (server := server_of_data_dir(data_dir, load_parent_config(data_dir))) is not None:
                yield server


def _drop_unused_copies(
    data_dirs: Sequence[Path], servers: Iterable[ServerConfig]
) -> tuple[tuple[Path, ...], dict[str, str]]:
    """Drop the directories that are unused copies for servers running on other machines.

    Return the remaining directories, and a message for each dropped server by name. Raise LogError, PermissionError, or
    Stopped if no directory remains.
    """
    hosts = {}
    for server in servers:
        host = remote_host_of_unused_copy(server)
        if host is not None:
            hosts[server] = host
    copies = {
        f"server-{server.name}": f"server {server.name} never ran here: its log is on {host}"
        for server, host in hosts.items()
    }
    copied_dirs = {server.data.resolve() for server in hosts}
    remaining_dirs = tuple(data_dir for data_dir in data_dirs if data_dir.resolve() not in copied_dirs)
    if not remaining_dirs:
        raise OperationError("; ".join(copies.values()), UNREACHABLE)
    return remaining_dirs, copies


def _print_findings(findings: dict[str, Any], not_here: Mapping[str, str]) -> None:
    for log in findings["logs"]:
        _print_violations(f"{log['data']}: {format_count(log['events'], 'event')}", log["violations"])
    for message in not_here.values():
        click.echo(message)
    comparisons = [CheckpointComparison(**fields) for fields in findings.get("checkpoints", ())]
    for comparison in comparisons:
        echo(f"{comparison.server}: {comparison.describe()}")
    equal_to_seq = min((comparison.equal_to_seq for comparison in comparisons), default=0)
    if any(comparison.contradiction for comparison in comparisons):
        click.echo("logs differ: keep every data directory unchanged, and run `aulario log verify` on each machine")
    elif equal_to_seq and "differ_at_seq" not in findings:
        click.echo(f"logs equal up to seq {min(equal_to_seq, findings['compared_to_seq'])}")
    elif len(findings["logs"]) > 1:
        click.echo(_describe_log_comparison(findings))
    elif findings["not_here"]:
        click.echo("the logs could not be compared")
    if (receipts := findings.get("receipts")) is not None:
        _print_violations(_receipts_summary(receipts), receipts["violations"])
        if receipts["beyond"] and findings["not_here"]:
            verb = "lies" if receipts["beyond"] == 1 else "lie"
            click.echo(
                f"{format_count(receipts['beyond'], 'receipt')} {verb} beyond the logs that are here: not checked"
            )
    warnings = findings.get("warnings", [])
    for warning in warnings[:VIOLATIONS_SHOWN_MAX]:
        click.echo(f"warning: {warning}")
    if len(warnings) > VIOLATIONS_SHOWN_MAX:
        click.echo(f"{format_count(len(warnings), 'warning')} in all; -o json lists them")


def _receipts_summary(receipts: dict[str, Any]) -> str:
    """Return the summary line with the numbers of results checked and skipped."""
    kinds = {kind: receipts.get(kind, 0) for kind in ("accepted", "refused", "released", "closed", "settled")}
    breakdown = ", ".join(f"{number} {kind}" for kind, number in kinds.items() if number)
    summary = f"{format_count(sum(kinds.values()), 'receipt')}{f' ({breakdown})' if breakdown else ''}"
    if receipts["without_receipt"]:
        summary += f" and {format_count(receipts['without_receipt'], 'refusal')} without one"
    return f"{summary} checked, {format_count(receipts['passed_over'], 'other result')} skipped"


def _print_violations(heading: str, violations: list[str]) -> None:
    click.echo(f"{heading}, {format_count(len(violations), 'violation') if violations else 'no violations'}")
    for violation in violations[:VIOLATIONS_SHOWN_MAX]:
        click.echo(f"  {violation}")


def _describe_log_comparison(findings: dict[str, Any]) -> str:
    if not findings["logs_equal"]:
        return f"logs differ at seq {findings['differ_at_seq']}"
    compared_to_seq = findings["compared_to_seq"]
    if all(log["events"] == compared_to_seq for log in findings["logs"]):
        return "logs equal"
    return f"logs equal up to seq {compared_to_seq}"
