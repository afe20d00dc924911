"""`aulario audit`: check the logs for allocation and replication errors, independently of the code that wrote them."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from itertools import chain
from pathlib import Path
from typing import Any, NamedTuple

import click
from click.core import ParameterSource

from es.codec import Batch
from es.errors import LogDamaged
from es.log.lmdb_log import LmdbLog
from es.log.verify import verify_in_child
from es.replication.log_invariants import BrokenRule, LogInvariantChecker
from nodes.config.cluster import ClusterConfig, ConfigError, ServerConfig
from ops.config.local_servers import belongs_on_this_machine, remote_host_of_unused_copy
from ops.config.machines import ClusterMachine, machine_of_directory
from ops.log.backup_directory import check_backup_is_complete
from ops.log.commit_points import CommittedEvent
from ops.log.log_source import (
    choose_current_log,
)
from ops.log.reader import (
    LOG_DIRECTORY,
    committed_batches,
    load_parent_config,
    open_log_readonly,
    path_for_crash_message,
    read_commit_points,
    server_of_data_dir,
    standalone_log_directory,
)
from ops.log.remote_checkpoints import CheckpointComparison, compare_checkpoints
from ops.log.saved_results import RECEIPT, LoggedOutcomes, SavedResults, find_receipts_beyond_log, read_saved_results
from ops.log.subprocess_reader import call_in_child_process
from ops.terminal.exit_codes import INTEGRITY, OK, UNREACHABLE, CommandExit
from ops.terminal.options import DIRECTORY, FILE_THERE, config_option, load_configuration
from ops.terminal.output import JSON, TABLE, format_count, output_option, print_json
from ops.terminal.streams import report_outcome_if_stdout_fails
from ops.terminal.wrapping import echo
from projections.chat.checker import MembershipChecker
from projections.rooms.audit.checker import Seen, audit_rooms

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
    a receipt must appear in a log. A receipt may be beyond the end of one log if another log contains it. Fields that
    logs do not store are not checked: `copias`, `reason`, `elapsed_ms`, and the `transaction_id` of a term closing.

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
            source.warn_if_outdated()
            position = source.position
            comparisons = compare_checkpoints(logs[0], config, list(remote_servers))
        findings = check_logs(
            logs, results, tuple(remote_servers), position, has_every_log=is_cluster and not remote_servers
        )
        if comparisons:
            findings["checkpoints"] = [comparison._asdict() for comparison in comparisons]
            findings["ok"] &= not any(comparison.contradiction for comparison in comparisons)
        return findings, remote_servers

    findings, not_here = call_in_child_process(path_for_crash_message(data_dirs), collect_findings)
    outcome, exit_code = ("no rule is broken", OK) if findings["ok"] else ("the logs break the rules", INTEGRITY)
    with report_outcome_if_stdout_fails(outcome, exit_code):
        if output == JSON:
            print_json(findings)
        else:
            _print_findings(findings, not_here)
    if exit_code != OK:
        raise CommandExit(outcome, exit_code)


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
    """Return the local servers, and a message for each remote server by name. Raise CommandExit if none is local."""
    local_servers = list(filter(belongs_on_this_machine, config.servers) if machine is None else machine.servers)
    remote_names = [f"server-{server.name}" for server in config.servers if server not in local_servers]
    if not local_servers:
        message = f"no server of the cluster {cluster_text} is on this machine"
        raise CommandExit(f"{message}: {', '.join(remote_names)}", UNREACHABLE)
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
    hosts = {server: host for server in servers if (host := remote_host_of_unused_copy(server)) is not None}
    copies = {
        f"server-{server.name}": f"server {server.name} never ran here: its log is on {host}"
        for server, host in hosts.items()
    }
    copied_dirs = {server.data.resolve() for server in hosts}
    remaining_dirs = tuple(data_dir for data_dir in data_dirs if data_dir.resolve() not in copied_dirs)
    if not remaining_dirs:
        raise CommandExit("; ".join(copies.values()), UNREACHABLE)
    return remaining_dirs, copies


def find_rule_violations(
    log: LmdbLog, client_results: Iterable[Seen] = (), commit_seq: int | None = None
) -> list[BrokenRule]:
    """Return a log's violations of the replication, room and chat rules, and conflicts with the results clients saw.

    Events are checked up to `commit_seq`, by default the log's own commit point.
    """
    return _audit_log(log, client_results, commit_seq).violations


class _LogAudit(NamedTuple):
    violations: list[BrokenRule]
    collisions: Callable[[], list[str]]


def _audit_log(log: LmdbLog, client_results: Iterable[Seen], commit_seq: int | None) -> _LogAudit:
    checkers = LogInvariantChecker(), MembershipChecker()
    violations: list[BrokenRule] = []

    def checked_batches() -> Iterator[Batch]:
        for batch in committed_batches(log, commit_seq=commit_seq):
            for checker in checkers:
                violations.extend(checker.check_batch(batch))
            yield batch

    rooms = audit_rooms(checked_batches(), client_results)
    return _LogAudit([*rooms.violations, *violations], rooms.collisions)


def check_logs(
    data_dirs: tuple[Path, ...],
    results: SavedResults | None = None,
    not_here: Sequence[str] = (),
    position: CommittedEvent | None = None,
    *,
    has_every_log: bool = False,
) -> dict[str, Any]:
    """Check the logs for rule violations, and compare them with each other and with clients' `results`. Return a dict:

    ok                True if there are no violations
    logs              each log's number of committed events and its violations
    logs_equal        whether all logs are equal up to `compared_to_seq`, the lowest commit point; None for one log
    differ_at_seq     the first event at which the logs differ; absent if they are equal
    not_here          the servers with logs on other machines
    receipts          counts and violations of `results`; absent without them
    warnings          the rooms that two open terms use at the same time; absent if there are none

    A receipt beyond the end of every log is a violation, unless a log is on another machine. The receipts and the
    primary's `position` extend the logs' commit points (see `commit_points`). Raise LogError or PermissionError.
    """
    saved_results = results or SavedResults()
    outcomes = LoggedOutcomes()
    for path in data_dirs:
        with open_log_readonly(path) as log:
            check_backup_is_complete(path, log)
    proofs = [CommittedEvent(result.seq, result.hash) for result in saved_results.observations]
    if position is not None:
        proofs.append(position)
    commit_seqs = read_commit_points(data_dirs, proofs, has_every_log=has_every_log)
    longest = max(data_dirs, key=commit_seqs.__getitem__)
    differ_at = first_differing_seq(data_dirs)
    violations: dict[Path, list[BrokenRule]] = {}
    warnings: list[str] = []
    for path in (longest,) if differ_at is None else data_dirs:  # equal logs break the same rules
        with open_log_readonly(path) as log:
            end = commit_seqs[path]
            violations[path], collisions = _audit_log(
                log, [result for result in saved_results.observations if result.seq <= end], end
            )
            if path == longest:
                warnings = collisions()
            if saved_results.refusals:
                outcomes.record_batches(committed_batches(log, commit_seq=end))
    logs = [_log_findings(path, end, violations.get(path, violations[longest])) for path, end in commit_seqs.items()]
    receipts = _receipt_findings(
        saved_results, chain(*violations.values()), outcomes, commit_seqs[longest], has_all_logs=not not_here
    )
    return {
        "ok": differ_at is None and not any(findings["violations"] for findings in (*logs, receipts)),
        "logs_equal": None if len(data_dirs) == 1 else differ_at is None,
        "compared_to_seq": min(commit_seqs.values()),
        "logs": logs,
        "not_here": list(not_here),
        **({} if differ_at is None else {"differ_at_seq": differ_at}),
        **({"warnings": warnings} if warnings else {}),
        **({} if results is None else {"receipts": receipts}),
    }


def _log_findings(path: Path, end: int, violations: Iterable[BrokenRule]) -> dict[str, Any]:
    messages = _format_violations(
        violation for violation in violations if violation.rule != RECEIPT and violation.seq <= end
    )
    return {"data": str(path), "events": end, "violations": messages}


def _receipt_findings(
    saved_results: SavedResults,
    violations: Iterable[BrokenRule],
    outcomes: LoggedOutcomes,
    end: int,
    *,
    has_all_logs: bool,
) -> dict[str, Any]:
    """Return the counts of saved results, and the ones that the logs contradict. `end` is the longest log's end."""
    contradictions = dict.fromkeys(violation for violation in violations if violation.rule == RECEIPT)
    beyond_end = find_receipts_beyond_log(end, saved_results.observations)
    refusals = outcomes.find_contradicted_refusals(saved_results.refusals, are_all=has_all_logs)
    messages = _format_violations(
        [*saved_results.violations, *contradictions, *(beyond_end if has_all_logs else []), *refusals]
    )
    return saved_results.count_by_category() | {"beyond": len(beyond_end), "violations": messages}


def _format_violations(violations: Iterable[BrokenRule]) -> list[str]:
    return [f"seq {seq}: {rule}: {message}" for seq, rule, message in violations]


def first_differing_seq(data_dirs: Sequence[Path]) -> int | None:
    """Return the sequence number of the first event, committed in all logs, at which they differ, or None."""
    differences = [_bisect_first_difference(data_dirs[0], other_dir) for other_dir in data_dirs[1:]]
    return min((seq for seq in differences if seq is not None), default=None)


def _bisect_first_difference(path: Path, other_path: Path) -> int | None:
    """Find the first differing event by bisection. Hashes are chained, so all hashes after it differ too."""
    with open_log_readonly(path) as log, open_log_readonly(other_path) as other_log:

        def logs_differ_at(seq: int) -> bool:
            return log.stamp_at(seq) != other_log.stamp_at(seq)

        end = min(log.commit_seq(), other_log.commit_seq())
        if end == 0 or not logs_differ_at(end):
            return None
        return 1 + bisect_left(range(1, end + 1), True, key=logs_differ_at)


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
