"""`python -m tests.links.failing_servers`: a running server's disk fails or hangs, or the server dies in a write.

Each run injects a fault into one server's next disk calls under client load. A server whose disk fails must exit and
report why; a server whose disk hangs must give up its role. The other server must keep producing results. The failed
server is restarted. At the end, both logs must be equal and consistent with every result that a client saw.
"""

import random
import signal
import time
from collections import Counter
from dataclasses import dataclass, field
from itertools import product
from pathlib import Path

from nodes.config.cluster import BOTH
from nodes.rooms.load.sustained_load import SustainedLoad
from ops.cluster.launcher import RunningCluster, running_cluster
from ops.cluster.supervisor import ERROR_PREFIX
from ops.config.directory import log_directory, prepare_cluster
from ops.errors import UNREACHABLE, OperationError
from ops.lab.check_results import CheckFailure, RunSeriesSummary
from ops.lab.consistency_check import check_consistency, poll_until
from ops.lab.drills.fault_trial import await_ready
from ops.lab.scratch_directory import find_free_base_port
from tests.crash.disks import scratch
from tests.crash.injection import Injection, attached, check_permitted
from tests.prove.command import command, replay, start

NAME = "links.failing_servers"
FAILS = (("fdatasync", "error=EIO"), ("pwrite64", "error=ENOSPC"), ("writev", "error=EROFS"))
HANGS = (("fdatasync", "delay_enter=3000000"),)
DIES = (("fdatasync", "signal=KILL"), ("pwrite64", "signal=KILL"), ("writev", "signal=KILL"))
CASES = tuple(product((*FAILS, *HANGS, *DIES), (True, False)))
"""Pairs of a fault (system call, effect) and whether it is injected into the active server."""

FIRST_CALLS = 5
"""The fault starts at one of the next FIRST_CALLS calls."""
FACULTIES, PROGRAMS, CLIENTS = 2, 2, 2
EXIT_WITHIN_S = 20.0
RESULT_WITHIN_S = 30.0


@dataclass(slots=True)
class Tally:
    """The problems found, the number of runs of each case, and the clients' result counts."""

    problems: list[str] = field(default_factory=list)
    runs_by_case: Counter[str] = field(default_factory=Counter)
    results: int = 0
    accepted: int = 0


def failing_servers(count: int, seed: int) -> RunSeriesSummary:
    """Inject `count` faults, cycling through the cases.

    Each cycle uses a new cluster, because a restarted server reads its whole log, which grows with every fault.
    """
    check_permitted()
    started_s = time.monotonic()
    rng = random.Random(f"failing servers {seed}")
    tally = Tally()
    for first_number in range(0, count, len(CASES)):
        _run_cases(range(first_number, min(first_number + len(CASES), count)), rng, seed + first_number, tally)
    failures = tuple(CheckFailure(problem, replay(NAME, count, seed)) for problem in tally.problems)
    details = {"seed": seed, "results": tally.results, "accepted": tally.accepted, **tally.runs_by_case}
    return RunSeriesSummary(NAME, count, failures, round(time.monotonic() - started_s, 1), details)


def _run_cases(numbers: range, rng: random.Random, seed: int, tally: Tally) -> None:
    """Inject the numbered faults in sequence into one cluster under load."""
    problems = tally.problems
    with scratch() as directory:
        config = prepare_cluster(
            directory, base_port=find_free_base_port(), faculties=FACULTIES, pattern=BOTH, overrides={}
        )
        with running_cluster(directory, config) as cluster:
            load = SustainedLoad(config, programs=PROGRAMS, clients=CLIENTS, seed=seed)
            load.start()
            try:
                for number in numbers:
                    (call, fault), is_active = CASES[number % len(CASES)]
                    repeat_suffix = "+" if (call, fault) in FAILS else ""
                    injection = Injection(call, fault, f"{rng.randint(1, FIRST_CALLS)}{repeat_suffix}")
                    problem = _inject(cluster, load, injection, is_active, directory)
                    case = f"{'active' if is_active else 'passive'}, {call} {fault}"
                    tally.runs_by_case[case] += 1
                    problems += [f"run {number}, {case}: {problem}"] if problem else []
                load.drain()
                poll_until(lambda: load.in_flight == 0, RESULT_WITHIN_S, [load])
                verdict = check_consistency(config, [load], began_seq=0)
            finally:
                load.close()
    problems += verdict.violation_messages()
    tally.results += verdict.result_count
    tally.accepted += len(load.journal.accepted)


def _inject(
    cluster: RunningCluster, load: SustainedLoad, injection: Injection, is_active: bool, directory: Path
) -> str | None:
    """Inject a fault into one server, wait for new results and restore the cluster. Returns the problem, if any."""
    servers = await_ready(cluster)["servers"]
    target = next(server for server in servers if server["active"] is is_active)
    epoch = max(server["epoch"] for server in servers)
    name, hangs = f"server-{target['name']}", (injection.call, injection.fault) in HANGS
    load.journal.await_epoch_after(epoch)
    with attached(target["pid"], injection, directory / "strace.stderr"):
        exited = [] if hangs else _wait_for_exits(cluster, load)
        if exited != ([] if hangs else [name]):
            return f"{exited or 'no process'} ended"
        if not poll_until(lambda: load.journal.new_result is not None, RESULT_WITHIN_S, [load]):
            return "clients received no further result"
    problem = None
    if not hangs:
        last_line = (log_directory(directory) / f"{name}.log").read_text().splitlines()[-1]
        problem = _check_exit(cluster.supervisor.exit_error(name), last_line, injection)
        cluster.supervisor.restart_killed(name)
    await_ready(cluster)
    return problem


def _wait_for_exits(cluster: RunningCluster, load: SustainedLoad) -> list[str]:
    exited: list[str] = []

    def has_any_exited() -> bool:
        exited.extend(cluster.supervisor.poll_exited())
        return bool(exited)

    poll_until(has_any_exited, EXIT_WITHIN_S, [load])
    return exited


def _check_exit(exit_error: OperationError, last_line: str, injection: Injection) -> str | None:
    """Check that a server whose disk failed reported it in its last log line, or that a killed one died of SIGKILL."""
    if (injection.call, injection.fault) in DIES:
        return None if signal.SIGKILL.name in str(exit_error) else f"the server was not killed: {exit_error}"
    is_reported = (
        last_line.startswith(ERROR_PREFIX) and "could not be written" in last_line and exit_error.kind == UNREACHABLE
    )
    return None if is_reported else f"the server did not report the disk failure: {last_line}"


if __name__ == "__main__":
    start(command(NAME, failing_servers, count=28, what="Inject disk faults into a running server."))
