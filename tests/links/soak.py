"""`python -m tests.links.soak`: put a scratch cluster under sustained load, without faults.

No new epoch should begin. At the end, the logs must be consistent with every result.
"""

import secrets
import sys
import time
from collections import Counter
from typing import Any, Final

import click

from nodes.config.cluster import PROFILES
from nodes.rooms.load.sustained_load import WINDOW, SustainedLoad
from ops.cluster.launcher import RunningCluster, running_cluster
from ops.commands.terminal.output import output_option, print_json
from ops.errors import INTEGRITY, OperationError
from ops.lab.consistency_check import check_consistency, drain_load, head_seq
from ops.lab.drills.environments import direct_link_environment
from ops.lab.drills.fault_trial import ClientCounts, run_load_generators
from ops.lab.scratch_directory import scratch_directory
from ops.text.output_formats import JSON, TABLE

FACULTIES: Final = 4
PROGRAMS: Final = 4
TURN_S: Final = 0.2


@click.command()
@click.option("--seconds", type=click.FloatRange(0), default=300.0, show_default=True, help="How long.")
@click.option("--clients", type=click.IntRange(0), default=4, show_default=True, help="Clients at the servers.")
@click.option("--profile", type=click.Choice(list(PROFILES)), default="default", show_default=True, help="Timings.")
@output_option(TABLE, JSON)
def soak(seconds: float, clients: int, profile: str, output: str) -> None:
    """Load a cluster for a long time without any fault. Exit code 4 if a promise was broken.

    \b
    Example:
      python -m tests.links.soak --seconds 300 -o json
    """
    client_counts = ClientCounts(PROGRAMS, clients, clients_per_server=0, in_flight_per_client=WINDOW)
    with (
        scratch_directory("soak") as scratch,
        direct_link_environment(scratch.path, profile, FACULTIES) as lab,
        running_cluster(scratch.path, lab.config) as cluster,
    ):
        started_s, start_seq = time.monotonic(), head_seq(lab.config)
        with run_load_generators(lab, client_counts, secrets.randbits(32)) as loads:
            _watch(cluster, loads, started_s + seconds)
            elapsed_s = time.monotonic() - started_s
            results = loads[0].journal.statuses.total()
            drain_load(lab.config, loads)
        verdict = check_consistency(lab.config, loads, start_seq)
        scratch.is_kept = bool(verdict.violation_messages())
    summary: dict[str, Any] = {
        "seconds": round(elapsed_s, 1),
        "results_per_second": round(results / elapsed_s),
        **{status.lower(): count for status, count in sorted(verdict.statuses.items())},
        "lost": verdict.lost,
        "duplicates": verdict.duplicates,
        "unknown": verdict.unknown,
        "stale_results": verdict.stale_results,
        "violations": len(verdict.violations),
        "logs_equal": verdict.logs_equal,
        "events": verdict.events,
        "epochs": dict(Counter(epoch.cause for epoch in verdict.epochs)),
    }
    if output == JSON:
        print_json(summary)
    else:
        for key, value in summary.items():
            click.echo(f"{key:<22} {value}")
    if problems := verdict.violation_messages():
        raise OperationError(f"{'; '.join(problems)}; the cluster is kept in {scratch.path}", INTEGRITY)


def _watch(cluster: RunningCluster, loads: list[SustainedLoad], until_s: float) -> None:
    """Wait until `until_s`, and raise the error of any load or process that stops earlier."""
    while time.monotonic() < until_s:
        for load in loads:
            if load.failure is not None:
                raise load.failure
        exited = cluster.supervisor.poll_exited()
        if exited:
            raise cluster.supervisor.exit_error(exited[0])
        time.sleep(TURN_S)


def main() -> None:
    """Run the command, printing an expected error as one line on stderr."""
    try:
        soak()
    except OperationError as error:
        click.echo(f"Error: {error}", err=True)
        sys.exit(error.kind)


if __name__ == "__main__":
    main()
