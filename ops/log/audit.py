"""`aulario audit`: check the logs against the rules, independently of the code that wrote them."""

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
from es.replication.history import BrokenRule, History
from nodes.config.cluster import ClusterConfig, ConfigError, ServerConfig
from ops.cluster.this_machine import is_here, log_elsewhere
from ops.log.backup_directory import check_marker
from ops.log.child import from_child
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
from ops.log.receipts import RECEIPT, Outcomes, Results, read_results, receipts_beyond
from ops.terminal.exits import INTEGRITY, OK, UNREACHABLE, Stopped
from ops.terminal.options import DIRECTORY, FILE_THERE, config_option, configuration
from ops.terminal.output import JSON, TABLE, count, output_option, print_json
from ops.terminal.streams import telling
from projections.chat.checker import Past
from projections.rooms.checker import Seen, check_rooms

VIOLATIONS_SHOWN_MAX = 20


@click.group()
def audit() -> None:
    """Check what the logs say.

    \b
    Example:
      aulario audit check --dir cluster
    """


@audit.command()
@click.argument("data_dirs", nargs=-1, type=LOG_DIRECTORY)
@click.option("--dir", "directory", type=DIRECTORY, envvar="AULARIO_DIR", help="Check every server of this cluster.")
@config_option
@click.option("--receipts", type=FILE_THERE, help="Answers kept of `request`, `release` and `term close` (-o json).")
@output_option(TABLE, JSON)
def check(
    data_dirs: tuple[Path, ...], directory: Path | None, config_file: Path | None, receipts: Path | None, output: str
) -> None:
    """Check the logs in DATA_DIRS against the rules, against one another and against receipts.

    Rooms are conserved and none is granted twice, every transaction has one outcome, every epoch one primary;
    the logs are equal as far as they go; every receipt stands in them as the event that the answer says, with its
    rooms or counts, and so does every refusal kept without one. A receipt may lie beyond the end of one log if
    another has it. What no log has is not checked: an answer's `copias`, `reason` and `elapsed_ms`, and the
    `transaction_id` of a term's closing.

    On one of several machines the logs that are there are checked, and the others are named. A data directory that was
    copied before its server first ran, on another machine, holds no log of that server.

    Exit code 4 if a rule is broken or a server's data directory lacks its log, 3 if no server of the cluster is
    on this machine, or none ran here.

    \b
    Examples:
      aulario audit check --dir cluster
      aulario audit check cluster/server-a -o json
      aulario audit check /backups/aulario
      aulario audit check --dir cluster --receipts results.jsonl
    """
    not_here: dict[str, str] = {}
    if data_dirs:
        _refuse_misuse(data_dirs)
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
        raise Stopped(outcome, exit_code)


def _verify(data_dirs: Sequence[Path]) -> None:
    """Check the hash chains of all logs. Raises LogDamaged if any is damaged. It also names the sound logs, from which
    a damaged one can be filled anew. Raises PermissionError if none is damaged but one may not be read."""
    damaged: list[LogDamaged] = []
    forbidden: list[PermissionError] = []
    sound: list[str] = []
    with ThreadPoolExecutor() as pool:  # each log is read by a process of its own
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
        raise LogDamaged("; ".join([*map(str, damaged), *unread, *([f"sound: {', '.join(sound)}"] if sound else [])]))
    if forbidden:
        raise forbidden[0]


def _refuse_misuse(data_dirs: Sequence[Path]) -> None:
    """Raises click's UsageError for options that exclude each other, and for a directory that is named twice: a log
    proves nothing against itself."""
    source_of = click.get_current_context().get_parameter_source
    for parameter, option in (("directory", "--dir"), ("config_file", "--config")):
        if source_of(parameter) is ParameterSource.COMMANDLINE:
            raise click.UsageError(f"give either DATA_DIRS or {option}")
    seen: dict[Path, Path] = {}
    for data_dir in data_dirs:
        twin = seen.setdefault(data_dir.resolve(), data_dir)
        if twin is not data_dir:
            raise click.UsageError(f"{twin} and {data_dir} are one directory: a log is compared with another one")


def _servers_here(config: ClusterConfig, which: str) -> tuple[list[ServerConfig], dict[str, str]]:
    """The servers on this machine, and a sentence about each of the others, by its name. Raises Stopped if none is on
    this machine."""
    here = [server for server in config.servers if is_here(server)]
    not_here = [f"server-{server.name}" for server in config.servers if server not in here]
    if not here:
        where = f"no server of the cluster {which} is on this machine"
        raise Stopped(f"{where}: {', '.join(not_here)}", UNREACHABLE)
    return here, {name: f"{name}: not on this machine" for name in not_here}


def _servers_of(data_dirs: Iterable[Path]) -> Iterator[ServerConfig]:
    """The servers that have these data directories, by the configurations beside them."""
    for data_dir in data_dirs:
        with suppress(ConfigError):
            if (server := server_of(data_dir, config_beside(data_dir))) is not None:
                yield server


def _without_copies(
    data_dirs: Sequence[Path], servers: Iterable[ServerConfig]
) -> tuple[tuple[Path, ...], dict[str, str]]:
    """These directories without those that are copies of a server that runs on another machine, and a sentence about
    each such server, by its name. Raises LogError, PermissionError, Stopped if no directory is left."""
    hosts = {server: host for server in servers if (host := log_elsewhere(server)) is not None}
    copies = {
        f"server-{server.name}": f"server {server.name} never ran here: its log is on {host}"
        for server, host in hosts.items()
    }
    places = {server.data.resolve() for server in hosts}
    left = tuple(data_dir for data_dir in data_dirs if data_dir.resolve() not in places)
    if not left:
        raise Stopped("; ".join(copies.values()), UNREACHABLE)
    return left, copies


def broken_rules(log: LmdbLog, observed: Iterable[Seen] = (), commit_seq: int | None = None) -> list[BrokenRule]:
    """The broken rules of a log: of its epochs, its rooms, its groups, and of the answers that clients saw.
    `commit_seq` is as for `committed`."""
    others = History(), Past()
    broken: list[BrokenRule] = []

    def batches() -> Iterator[Batch]:
        for batch in committed(log, commit_seq=commit_seq):
            for other in others:
                broken.extend(other.broken_by(batch))
            yield batch

    return [*check_rooms(batches(), observed), *broken]


def check_logs(
    data_dirs: tuple[Path, ...], results: Results | None = None, not_here: Sequence[str] = (), held: int = 0
) -> dict[str, Any]:
    """Check logs, compare them, and compare them with clients' `results`. Returns:

    ok                whether no rule is broken
    logs              for each log its number of committed events, and its violations
    logs_equal        whether all logs are equal up to `compared_to_seq`, the lowest commit point; None for one log
    differ_at_seq     where they differ, if they do
    not_here          the servers with logs on other machines
    receipts          if there are results: their numbers, and their violations

    A receipt beyond the end of every log is a violation, unless a log is on another machine. Events up to `held` count
    as committed even if the logs do not say so (`held_by_all`). Raises LogError, PermissionError.
    """
    told = results or Results()
    outcomes = Outcomes()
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
            broken[path] = broken_rules(log, [seen for seen in told.seen if seen.seq <= end], end)
            if told.refusals:
                outcomes.take(committed(log, commit_seq=end))
    against_clients = dict.fromkeys(one for found in broken.values() for one in found if one.rule == RECEIPT)
    logs = [
        {"data": str(path), "events": end, "violations": _sentences(
            one for one in broken.get(path, broken[longest]) if one.rule != RECEIPT and one.seq <= end
        )}
        for path, end in commit_seqs.items()
    ]  # fmt: skip
    later = receipts_beyond(commit_seqs[longest], told.seen)
    refusals = outcomes.contradicting(told.refusals, are_all=not not_here)
    unmatched = _sentences([*told.broken, *against_clients, *([] if not_here else later), *refusals])
    return {
        "ok": differ_at is None and not unmatched and not any(log["violations"] for log in logs),
        "logs_equal": None if len(data_dirs) == 1 else differ_at is None,
        "compared_to_seq": min(commit_seqs.values()),
        "logs": logs,
        "not_here": list(not_here),
        **({} if differ_at is None else {"differ_at_seq": differ_at}),
        **({} if results is None else {"receipts": results.counts() | {"beyond": len(later), "violations": unmatched}}),
    }


def _sentences(broken: Iterable[BrokenRule]) -> list[str]:
    return [f"seq {seq}: {rule}: {sentence}" for seq, rule, sentence in broken]


def first_difference(data_dirs: Sequence[Path]) -> int | None:
    """The first event at which a log differs from the first log, among those that both committed; None if there is
    none. """
    differences = [_first_difference(data_dirs[0], other) for other in data_dirs[1:]]
    return min((seq for seq in differences if seq is not None), default=None)


def _first_difference(one: Path, other: Path) -> int | None:
    """Each batch's hash covers all before it: from the first difference on, all hashes differ."""
    with opened(one) as log, opened(other) as other_log:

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
    if (told := findings.get("receipts")) is not None:
        _print_violations(_checked(told), told["violations"])
        if told["beyond"] and findings["not_here"]:
            lie = "lies" if told["beyond"] == 1 else "lie"
            click.echo(f"{count(told['beyond'], 'receipt')} {lie} beyond the logs that are here: not checked")


def _checked(told: dict[str, Any]) -> str:
    """The number of results that were checked."""
    kinds = {kind: told.get(kind, 0) for kind in ("accepted", "refused", "released", "closed", "settled")}
    shown = ", ".join(f"{number} {kind}" for kind, number in kinds.items() if number)
    checked = f"{count(sum(kinds.values()), 'receipt')}{f' ({shown})' if shown else ''}"
    if told["without_receipt"]:
        checked += f" and {count(told['without_receipt'], 'refusal')} without one"
    return f"{checked} checked, {count(told['passed_over'], 'other result')} passed over"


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
