"""`aulario demo`: run a sample load on a new cluster and kill its primary halfway, or run a narrated scenario."""

import random
import secrets
import shlex
import shutil
import sys
import time
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import chain, count, zip_longest
from pathlib import Path
from typing import Any

import click

from nodes.config.cluster import BOTH, ClusterConfig
from nodes.process.interrupts import interrupt_on_signals
from nodes.process.loop import read_clock
from nodes.rooms.clients.program_client import random_request
from nodes.rooms.clients.request_to_send import RequestToSend
from ops.cluster.launcher import running_cluster
from ops.commands.terminal.exit_codes import OK
from ops.commands.terminal.output import output_option, print_json, print_table
from ops.commands.terminal.streams import report_outcome_if_stdout_fails
from ops.commands.terminal.wrapping import echo
from ops.config.command_lines import pasteable_command, pasteable_option
from ops.config.directory import prepare_cluster
from ops.errors import INTEGRITY, UNREACHABLE, ErrorKind, OperationError
from ops.lab.consistency_check import are_servers_converged, poll_until
from ops.lab.report.load_driver import LoadDriver, first_result_after_failover, open_load_driver
from ops.lab.report.translations import LANGUAGES
from ops.lab.scenarios.cases import SCENARIOS
from ops.lab.scenarios.runner import run_scenario
from ops.lab.scratch_directory import find_free_base_port, new_cluster_directory
from ops.log.audit import find_rule_violations, first_differing_seq
from ops.log.reader import open_log_readonly
from ops.text.output_formats import JSON, TABLE
from projections.rooms.history.latency import FinalReply

SETTLED_WITHIN_S = 10.0
COUNTED = {"ACCEPTED": "accepted", "DENIED": "denied", "CANCELED": "canceled"}
COLUMNS = ("faculty", "pattern", "accepted", "classrooms", "labs", "mobile", "avg ms")


@click.command()
@click.argument("scenario", type=click.Choice(list(SCENARIOS), case_sensitive=False), required=False)
@click.option("--seed", type=click.IntRange(0), help="Seed for the generated requests (default: random, and printed).")
@click.option(
    "--dir",
    "directory",
    type=click.Path(file_okay=False, path_type=Path),
    help="Create the cluster in this new directory and keep it.",
)
@click.option("--language", type=click.Choice(LANGUAGES), help="Language of a scenario's narration (default: en).")
@output_option(TABLE, JSON)
def demo(scenario: str | None, seed: int | None, directory: Path | None, language: str | None, output: str) -> None:
    """Run the reference load, or one narrated scenario, on a new cluster.

    In the reference load, ten faculties with five programs each request rooms, using both messaging patterns.
    The primary is killed after half of the results. At the end, the logs of both servers are checked and
    the command that shows the rooms in a browser is printed.
    Exits with 4 if a result was lost, a room was granted twice or the logs differ, and with 3 if a program
    never received its result.

    A scenario prints what the programs, the processes and the log did, and exits with 1 if that was not as expected:

    \b
    expiry  A faculty never answers a proposal, so its hold expires.
    cp5     The primary fails right after a request is sent.
    cp10    A faculty's connections are cut and restored.
    cp11    A client with an unknown key tries every kind of port.

    \b
    Examples:
      aulario demo
      aulario demo --seed 42 -o json
      aulario demo cp5
      aulario demo expiry --language es
    """
    if scenario is None:
        if language is not None:
            raise click.UsageError("--language requires a scenario, as in `aulario demo cp5 --language es`")
        _run_reference_load(seed, directory, output)
        return
    if seed is not None:
        raise click.UsageError("--seed is for the reference load; a scenario always sends the same requests")
    interrupt_on_signals()
    with new_cluster_directory("demo", directory, keep=False) as cluster_dir:
        run_scenario(scenario, cluster_dir, language or "en", output)


def _run_reference_load(seed: int | None, directory: Path | None, output: str) -> None:
    began_s = time.monotonic()
    seed = secrets.randbits(32) if seed is None else seed
    interrupt_on_signals()
    click.echo(f"seed {seed}", err=True)
    with new_cluster_directory("demo", directory, keep=True) as cluster_dir:
        config = prepare_cluster(
            cluster_dir, base_port=find_free_base_port(), pattern=BOTH, one_round_trip=False, overrides={}
        )
        with running_cluster(cluster_dir, config, shared=True) as cluster, open_load_driver(cluster) as stage:
            click.echo(
                f"ready after {time.monotonic() - began_s:.1f} s: {len(config.servers)} servers, witness, "
                f"{len(config.faculties)} faculties",
                err=True,
            )
            failover_ms = run_load(stage, generate_reference_load(config, seed))
            poll_until(
                lambda: are_servers_converged(config), SETTLED_WITHIN_S
            )  # on timeout, the summary reports the difference
            summary = summarize_load(stage, failover_ms)
    summary |= {"seconds": round(time.monotonic() - began_s, 2), "seed": seed}
    outcome, exit_code = _outcome_and_exit_code(summary)
    with report_outcome_if_stdout_fails(outcome, exit_code):
        if output == JSON:
            print_json(summary)
        else:
            print_table(_faculty_rows(stage), COLUMNS)
            for line in _summary_lines(summary, outcome):
                echo(line)
    if exit_code != OK:
        raise OperationError(outcome, ErrorKind(exit_code))
    click.echo(f"to see these rooms in a browser: {_format_up_command(cluster_dir)}", err=True)


def _summary_lines(summary: Mapping[str, Any], outcome: str) -> Iterator[str]:
    results = ", ".join(f"{summary[name]} {name}" for name in (*COUNTED.values(), "unknown"))
    yield f"results   {summary['programs']} programs: {results}"
    if summary["denied"]:
        yield "denied    as intended: the programs ask for more rooms than the campus has"
    if summary["failover_ms"] is None:
        yield "failover  not measured: no result could be attributed to the killed primary's successor"
    else:
        yield f"failover  {summary['failover_ms']:.0f} ms from the kill to the first result of the new primary"
    logs = "equal" if summary["logs_equal"] else "different"
    findings = f"{summary['lost']} results lost, {summary['duplicates']} duplicates, {summary['violations']} violations"
    yield f"logs      {logs} on both servers; {findings}"
    yield f"verdict   {outcome} ({summary['seconds']:.1f} s)"


def _format_up_command(cluster_dir: Path) -> str:
    """Return a pasteable `aulario up` command, using the invoked path if `aulario` is not on PATH."""
    command = pasteable_command("up", (), pasteable_option("--dir", cluster_dir))
    program_path = sys.argv[0]
    is_off_path = shutil.which("aulario") is None and Path(program_path).name == "aulario"
    return command.replace("aulario", shlex.quote(program_path), 1) if is_off_path else command


def _outcome_and_exit_code(summary: Mapping[str, Any]) -> tuple[str, int]:
    """Return the demo's outcome as a message and an exit status."""
    if summary["violations"] or not summary["logs_equal"]:
        return "the log check failed: the logs differ, break an invariant or contradict a client's result", INTEGRITY
    if summary["unknown"]:
        return f"{summary['unknown']} programs never received their result", UNREACHABLE
    return "all guarantees held", OK


def run_load(stage: LoadDriver, requests: Sequence[RequestToSend]) -> float | None:
    """Send all requests, kill the primary with SIGKILL after half of the results, and restart it at the end.

    Return the milliseconds from the kill until a program received the new primary's first result, or None if none did.
    """
    primary = stage.await_failover_ready()
    half = len(requests) // 2
    numbers = count(1)
    killed_us = 0

    def on_result(_: FinalReply) -> None:
        nonlocal killed_us
        if next(numbers) == half:
            stage.kill(primary)
            killed_us = read_clock().boot_us
            click.echo(
                f"killed server {primary['name']} (pid {primary['pid']}), the primary, after {half} results", err=True
            )

    results = stage.send_requests(requests, len(stage.config.faculties), on_result)
    stage.restart_killed_server(primary["name"])
    first_us = first_result_after_failover(results, primary["epoch"], killed_us)
    return None if first_us is None else round((first_us - killed_us) / 1_000, 1)


def summarize_load(stage: LoadDriver, failover_ms: float | None) -> dict[str, Any]:
    """Count the results that programs received and check them against the servers' logs.

    lost: ACCEPTED results that are missing from either log or are recorded differently.
    duplicates: Transactions decided twice, and rooms granted twice.
    violations: All invariant violations, including the two kinds above.
    """
    config = stage.config
    statuses = _count_by_status(stage.final_replies)
    violation_counts: Counter[str] = Counter()
    for server in config.servers:
        with open_log_readonly(server.data) as log:
            violation_counts |= Counter(
                violation.rule for violation in find_rule_violations(log, stage.journal.accepted)
            )
    data_dirs = tuple(server.data for server in config.servers)
    return {
        "programs": len(stage.final_replies),
        **{name: statuses[name] for name in (*COUNTED.values(), "unknown")},
        "failover_ms": failover_ms,
        "conservation": not violation_counts["conservation"] and not violation_counts["double-grant"],
        "logs_equal": poll_until(
            lambda: are_servers_converged(config) and first_differing_seq(data_dirs) is None, SETTLED_WITHIN_S
        ),
        "lost": violation_counts["receipt"],
        "duplicates": violation_counts["one-outcome"] + violation_counts["double-grant"],
        "violations": violation_counts.total(),
    }


def _count_by_status(results: Iterable[FinalReply]) -> Counter[str]:
    return Counter(COUNTED.get(result.status, "unknown") for result in results)


def _faculty_rows(stage: LoadDriver) -> Iterator[dict[str, Any]]:
    for faculty in stage.config.faculties:
        faculty_results = [results for results in stage.final_replies if results.faculty_id == faculty.id]
        granted_allocations = [
            allocation for allocation in stage.journal.accepted if allocation.faculty_id == faculty.id
        ]
        statuses = _count_by_status(faculty_results)
        yield {
            "faculty": faculty.name,
            "pattern": faculty.pattern,
            "accepted": f"{statuses['accepted']} of {len(faculty_results)}",
            "classrooms": sum(len(allocation.classrooms) for allocation in granted_allocations),
            "labs": sum(len(allocation.labs) for allocation in granted_allocations),
            "mobile": sum(len(allocation.mobile) for allocation in granted_allocations),
            "avg ms": round(sum(results.us for results in faculty_results) / 1_000 / len(faculty_results), 1),
        }


def generate_reference_load(config: ClusterConfig, seed: int) -> list[RequestToSend]:
    """Generate one request per program, for 7 to 10 classrooms and 2 to 4 labs, interleaving the faculties."""
    rng = random.Random(seed)
    by_faculty = []
    for faculty in config.faculties:
        requests = [RequestToSend(faculty, random_request(rng, name)) for name in faculty.programs.values()]
        by_faculty.append(requests)
    return [request for request in chain.from_iterable(zip_longest(*by_faculty)) if request is not None]
