"""`aulario audit`: check the logs for allocation and replication errors, independently of the code that wrote them."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

import click
from click.core import ParameterSource

from es.codec import Batch
from es.errors import LogDamaged
from es.log.lmdb_log import LmdbLog
from es.log.verify import verify_in_child
from es.replication.log_invariants import BrokenRule, LogInvariantChecker
from nodes.config.cluster import ClusterConfig, ConfigError, ServerConfig
from ops.config.local_servers import is_here, log_elsewhere
from ops.log.backup_directory import check_marker
from ops.log.reader import (
    LOG_DIRECTORY,
    committed,
    config_beside,
    held_by_all,
    opened,
    place_of,
    server_of,
    standalone_log,
)
from ops.log.saved_results import RECEIPT, LoggedOutcomes, SavedResults, read_results, receipts_beyond
from ops.log.subprocess_reader import from_child
from ops.terminal.exit_codes import INTEGRITY, OK, UNREACHABLE, CommandExit
from ops.terminal.options import DIRECTORY, FILE_THERE, config_option, configuration
from ops.terminal.output import JSON, TABLE, count, output_option, print_json
from ops.terminal.streams import telling
from projections.chat.checker import MembershipChecker
from projections.rooms.audit.checker import Seen, check_rooms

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
    every epoch one primary, and that the logs are equal up to the end of the shortest.

    With --receipts, every receipt must match its event, including its rooms or counts, and every refusal saved without
    a receipt must appear in a log. A receipt may be beyond the end of one log if another log contains it. Fields that
    logs do not store are not checked: `copias`, `reason`, `elapsed_ms`, and the `transaction_id` of a term closing.

    If the cluster spans several machines, only local logs are checked and the others are listed. A data directory that
    was copied before its server first ran on another machine does not count as that server's log.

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
    if data_dirs:
        _check_data_dirs(data_dirs)
    elif (standalone := standalone_log(directory or Path("cluster"), config_file)) is not None:
        data_dirs = (standalone,)
    is_cluster = not data_dirs
    if data_dirs:
        servers = list(_servers_of(data_dirs))
    else:
        directory = (directory or Path("cluster")).absolute()
        which = f"of {config_file}" if config_file is not None else f"in {directory}"
        servers, not_here = _servers_here(configuration(directory, config_file), which)
        data_dirs = tuple(server.data for server in servers)

    from_child(place_of(data_dirs), partial(_verify, data_dirs))
    results = read_results(receipts) if receipts is not None else None

    def checked() -> tuple[dict[str, Any], dict[str, str]]:
        logs, copies = _without_copies(data_dirs, servers)
        elsewhere = not_here | copies
        held = held_by_all(logs) if is_cluster and not elsewhere else 0
        return check_logs(logs, results, tuple(elsewhere), held), elsewhere

    findings, not_here = from_child(place_of(data_dirs), checked)
    outcome, exit_code = ("no rule is broken", OK) if findings["ok"] else ("the logs break the rules", INTEGRITY)
    with telling(outcome, exit_code):
        if output == JSON:
            print_json(findings)
        else:
            _print_findings(findings, not_here)
    if exit_code != OK:
        raise CommandExit(outcome, exit_code)


def _verify(data_dirs: Sequence[Path]) -> None:
    """Verify the hash chains of all logs.

    Raise LogDamaged if any is damaged; the message also lists the intact logs, from which the others can be rebuilt.
    Raise PermissionError if none is damaged but one is unreadable.
    """
    damaged: list[LogDamaged] = []
    forbidden: list[PermissionError] = []
    sound: list[str] = []
    with ThreadPoolExecutor() as pool:  # each thread waits for one verifier process
        checks = {data_dir: pool.submit(verify_in_child, data_dir) for data_dir in data_dirs}
    for data_dir, check in checks.items():
        try:
            check.result()
            sound.append(str(data_dir))
        except LogDamaged as error:
            damaged.append(error)
        except PermissionError as error:
            forbidden.append(error)
    if damaged:
        unread = [f"{error.filename}: {error.strerror}" for error in forbidden]
        raise LogDamaged("; ".join([*map(str, damaged), *unread, *([f"intact: {', '.join(sound)}"] if sound else [])]))
    if forbidden:
        raise forbidden[0]


def _check_data_dirs(data_dirs: Sequence[Path]) -> None:
    """Raise click.UsageError for conflicting options or a repeated directory, which would be compared with itself."""
    source_of = click.get_current_context().get_parameter_source
    for parameter, option in (("directory", "--dir"), ("config_file", "--config")):
        if source_of(parameter) is ParameterSource.COMMANDLINE:
            raise click.UsageError(f"give either DATA_DIRS or {option}")
    seen: dict[Path, Path] = {}
    for data_dir in data_dirs:
        twin = seen.setdefault(data_dir.resolve(), data_dir)
        if twin is not data_dir:
            raise click.UsageError(f"{twin} and {data_dir} are the same directory: name each log only once")


def _servers_here(config: ClusterConfig, which: str) -> tuple[list[ServerConfig], dict[str, str]]:
    """Return the local servers, and a message for each remote server by name. Raise CommandExit if none is local."""
    here = [server for server in config.servers if is_here(server)]
    not_here = [f"server-{server.name}" for server in config.servers if server not in here]
    if not here:
        where = f"no server of the cluster {which} is on this machine"
        raise CommandExit(f"{where}: {', '.join(not_here)}", UNREACHABLE)
    return here, {name: f"{name}: not on this machine" for name in not_here}


def _servers_of(data_dirs: Iterable[Path]) -> Iterator[ServerConfig]:
    """Yield the server of each data directory, according to the configuration in its parent directory."""
    for data_dir in data_dirs:
        with suppress(ConfigError):
            if (server := server_of(data_dir, config_beside(data_dir))) is not None:
                yield server


def _without_copies(
    data_dirs: Sequence[Path], servers: Iterable[ServerConfig]
) -> tuple[tuple[Path, ...], dict[str, str]]:
    """Drop the directories that are unused copies for servers running on other machines.

    Return the remaining directories, and a message for each dropped server by name. Raise LogError, PermissionError, or
    Stopped if no directory remains.
    """
    hosts = {server: host for server in servers if (host := log_elsewhere(server)) is not None}
    copies = {
        f"server-{server.name}": f"server {server.name} never ran here: its log is on {host}"
        for server, host in hosts.items()
    }
    places = {server.data.resolve() for server in hosts}
    left = tuple(data_dir for data_dir in data_dirs if data_dir.resolve() not in places)
    if not left:
        raise CommandExit("; ".join(copies.values()), UNREACHABLE)
    return left, copies


def broken_rules(log: LmdbLog, observed: Iterable[Seen] = (), commit_seq: int | None = None) -> list[BrokenRule]:
    """Return a log's violations of the replication, room and chat rules, and conflicts with the results clients saw.

    Events are checked up to `commit_seq`, by default the log's own commit point.
    """
    others = LogInvariantChecker(), MembershipChecker()
    broken: list[BrokenRule] = []

    def batches() -> Iterator[Batch]:
        for batch in committed(log, commit_seq=commit_seq):
            for other in others:
                broken.extend(other.broken_by(batch))
            yield batch

    return [*check_rooms(batches(), observed), *broken]


def check_logs(
    data_dirs: tuple[Path, ...], results: SavedResults | None = None, not_here: Sequence[str] = (), held: int = 0
) -> dict[str, Any]:
    """Check the logs for rule violations, and compare them with each other and with clients' `results`. Return a dict:

    ok                True if there are no violations
    logs              each log's number of committed events and its violations
    logs_equal        whether all logs are equal up to `compared_to_seq`, the lowest commit point; None for one log
    differ_at_seq     the first event at which the logs differ; absent if they are equal
    not_here          the servers with logs on other machines
    receipts          counts and violations of `results`; absent without them

    A receipt beyond the end of every log is a violation, unless a log is on another machine. Events up to `held` count
    as committed even beyond a log's own commit point (see `held_by_all`). Raise LogError or PermissionError.
    """
    saved = results or SavedResults()
    outcomes = LoggedOutcomes()
    commit_seqs: dict[Path, int] = {}
    for path in data_dirs:
        with opened(path) as log:
            check_marker(path, log)
            commit_seqs[path] = max(log.commit_seq(), held)
    longest = max(data_dirs, key=commit_seqs.__getitem__)
    differ_at = first_difference(data_dirs)
    broken: dict[Path, list[BrokenRule]] = {}
    for path in (longest,) if differ_at is None else data_dirs:  # equal logs break the same rules
        with opened(path) as log:
            end = commit_seqs[path]
            broken[path] = broken_rules(log, [seen for seen in saved.seen if seen.seq <= end], end)
            if saved.refusals:
                outcomes.take(committed(log, commit_seq=end))
    against_clients = dict.fromkeys(rule for found in broken.values() for rule in found if rule.rule == RECEIPT)
    logs = [
        {"data": str(path), "events": end, "violations": _messages(
            rule for rule in broken.get(path, broken[longest]) if rule.rule != RECEIPT and rule.seq <= end
        )}
        for path, end in commit_seqs.items()
    ]  # fmt: skip
    later = receipts_beyond(commit_seqs[longest], saved.seen)
    refusals = outcomes.contradicting(saved.refusals, are_all=not not_here)
    unmatched = _messages([*saved.broken, *against_clients, *([] if not_here else later), *refusals])
    return {
        "ok": differ_at is None and not unmatched and not any(log["violations"] for log in logs),
        "logs_equal": None if len(data_dirs) == 1 else differ_at is None,
        "compared_to_seq": min(commit_seqs.values()),
        "logs": logs,
        "not_here": list(not_here),
        **({} if differ_at is None else {"differ_at_seq": differ_at}),
        **({} if results is None else {"receipts": results.counts() | {"beyond": len(later), "violations": unmatched}}),
    }


def _messages(broken: Iterable[BrokenRule]) -> list[str]:
    return [f"seq {seq}: {rule}: {sentence}" for seq, rule, sentence in broken]


def first_difference(data_dirs: Sequence[Path]) -> int | None:
    """Return the sequence number of the first event, committed in all logs, at which they differ, or None."""
    differences = [_first_difference(data_dirs[0], other) for other in data_dirs[1:]]
    return min((seq for seq in differences if seq is not None), default=None)


def _first_difference(path: Path, other: Path) -> int | None:
    """Find the first differing event by bisection. Hashes are chained, so all hashes after it differ too."""
    with opened(path) as log, opened(other) as other_log:

        def do_differ(seq: int) -> bool:
            return log.stamp_at(seq) != other_log.stamp_at(seq)

        end = min(log.commit_seq(), other_log.commit_seq())
        if end == 0 or not do_differ(end):
            return None
        return 1 + bisect_left(range(1, end + 1), True, key=do_differ)


def _print_findings(findings: dict[str, Any], not_here: Mapping[str, str]) -> None:
    for log in findings["logs"]:
        _print_violations(f"{log['data']}: {count(log['events'], 'event')}", log["violations"])
    for sentence in not_here.values():
        click.echo(sentence)
    if len(findings["logs"]) > 1:
        click.echo(_comparison(findings))
    elif findings["not_here"]:
        click.echo("the logs could not be compared")
    if (receipts := findings.get("receipts")) is not None:
        _print_violations(_receipts_summary(receipts), receipts["violations"])
        if receipts["beyond"] and findings["not_here"]:
            lie = "lies" if receipts["beyond"] == 1 else "lie"
            click.echo(f"{count(receipts['beyond'], 'receipt')} {lie} beyond the logs that are here: not checked")


def _receipts_summary(receipts: dict[str, Any]) -> str:
    """Return the summary line with the numbers of results checked and skipped."""
    kinds = {kind: receipts.get(kind, 0) for kind in ("accepted", "refused", "released", "closed", "settled")}
    shown = ", ".join(f"{number} {kind}" for kind, number in kinds.items() if number)
    checked = f"{count(sum(kinds.values()), 'receipt')}{f' ({shown})' if shown else ''}"
    if receipts["without_receipt"]:
        checked += f" and {count(receipts['without_receipt'], 'refusal')} without one"
    return f"{checked} checked, {count(receipts['passed_over'], 'other result')} skipped"


def _print_violations(about: str, violations: list[str]) -> None:
    click.echo(f"{about}, {count(len(violations), 'violation') if violations else 'no violations'}")
    for violation in violations[:VIOLATIONS_SHOWN_MAX]:
        click.echo(f"  {violation}")


def _comparison(findings: dict[str, Any]) -> str:
    if not findings["logs_equal"]:
        return f"logs differ at seq {findings['differ_at_seq']}"
    compared_to_seq = findings["compared_to_seq"]
    if all(log["events"] == compared_to_seq for log in findings["logs"]):
        return "logs equal"
    return f"logs equal up to seq {compared_to_seq}"
