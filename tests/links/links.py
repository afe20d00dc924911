"""`python -m tests.links.links`: inject link, process and clock faults into a cluster on three hosts.

Each fault scenario ("topology") runs repeatedly on its own cluster, and several run in parallel processes. If network
namespaces are not permitted, TCP relays on this host are used; scenarios that relays cannot simulate are skipped with a
reason.
"""

import os
import secrets
import sys
import time
from collections.abc import Iterator, Sequence
from dataclasses import replace
from multiprocessing import get_context
from multiprocessing.connection import Connection, wait
from multiprocessing.process import BaseProcess
from statistics import median
from typing import Any, Final

import click

from nodes.config.cluster import PROFILES
from nodes.process.interrupts import ignore_interrupts, interrupt_on_signals
from nodes.process.parent_death import die_with_parent
from ops.commands.terminal.output import output_option, print_table
from ops.errors import INTEGRITY, REFUSED
from ops.lab.check_results import CheckFailure, print_check_outcome
from ops.lab.drills.fault_trial import FaultScenario
from ops.lab.drills.faults import PauseProcess
from ops.text.output_formats import JSON, TABLE
from tests.links.series import Series, run_series, summarize
from tests.links.topologies import TOPOLOGIES
from tests.prove.command import start

COLUMNS: Final = ("topology", "runs", "failures", "unavailable ms", "results", "expected")
"""Unavailability as median / maximum of the trials."""


JOBS: Final = 4
"""A trial mostly waits, so two cores are enough for this many clusters."""

STOPS_WITHIN_S: Final = 30.0

_fork = get_context("fork")


@click.command()
@click.option("--topology", "names", multiple=True, type=click.Choice(list(TOPOLOGIES)), help="Only these.")
@click.option("--repeat", type=click.IntRange(1), default=20, show_default=True, help="Trials of each.")
@click.option("--jobs", type=click.IntRange(1), default=JOBS, show_default=True, help="Topologies at a time.")
@click.option("--profile", type=click.Choice(list(PROFILES)), default="slow", show_default=True, help="Timings.")
@click.option("--seed", type=click.IntRange(0), help="Seed of a run to repeat (default: a new seed, printed).")
@click.option("--loopback", is_flag=True, help="Relays on this host, even where namespaces are permitted.")
@output_option(TABLE, JSON)
def links(
    names: tuple[str, ...], repeat: int, jobs: int, profile: str, seed: int | None, loopback: bool, output: str
) -> None:
    """Inject network, process and clock faults into a cluster under load.

    Exit code 4 if a result was lost, duplicated or stale, or a cluster did not behave as expected.

    \b
    Examples:
      python -m tests.links.links --repeat 3 --jobs 2
      python -m tests.links.links --topology primary-cut-off --topology loss -o json
    """
    seed = secrets.randbits(32) if seed is None else seed
    click.echo(f"seed {seed}", err=True)
    interrupt_on_signals()
    topologies = [TOPOLOGIES[name] for name in names or TOPOLOGIES]
    started_s = time.monotonic()
    by_name = {}
    for series in _run_in_parallel(topologies, jobs, repeat, profile, seed, loopback=loopback):
        by_name[series.topology.name] = series
        _print_progress(series)
    all_series = [by_name[topology.name] for topology in topologies]
    outcome = summarize(all_series, seed, time.monotonic() - started_s)
    if output == TABLE:
        print_table((_row(series) for series in all_series), COLUMNS)
        keys_in_table = {"by_topology", "skipped", "relayed"}
        details = {key: value for key, value in outcome.details.items() if key not in keys_in_table}
        outcome = replace(outcome, details=details)
    print_check_outcome(outcome, output)
    if outcome.failures:
        sys.exit(INTEGRITY)


def _run_in_parallel(
    topologies: Sequence[FaultScenario], jobs: int, repeat: int, profile: str, seed: int, *, loopback: bool
) -> Iterator[Series]:
    """Run the fault scenarios in parallel, slowest first, and yield each one's results as it finishes."""
    remaining_topologies = sorted(topologies, key=_longest_ms)
    running: dict[Connection, tuple[FaultScenario, BaseProcess]] = {}
    try:
        while remaining_topologies or running:
            while remaining_topologies and len(running) < jobs:
                topology = remaining_topologies.pop()
                receiver, sender = _fork.Pipe(duplex=False)
                arguments = (sender, os.getpid(), topology, repeat, profile, seed, loopback)
                child: BaseProcess = _fork.Process(target=_run, args=arguments)
                child.start()
                sender.close()
                running[receiver] = topology, child
            for connection in wait(list(running)):
                assert isinstance(connection, Connection)
                yield _receive_series(connection, *running.pop(connection))
    finally:
        children = [child for _, child in running.values()]
        with ignore_interrupts():
            for child in children:
                child.terminate()
            for child in children:
                child.join(STOPS_WITHIN_S)
                child.kill()


def _run(
    sender: Connection, parent: int, topology: FaultScenario, repeat: int, profile: str, seed: int, loopback: bool
) -> None:
    """Run the trials of one fault scenario in a child process, which has its own namespaces and interpreter."""
    die_with_parent(parent)
    try:
        sender.send(run_series(topology, repeat, profile, seed, loopback=loopback))
    except KeyboardInterrupt:
        sys.exit(REFUSED)  # the cluster is already stopped, so there is nothing to report


def _receive_series(connection: Connection, topology: FaultScenario, child: BaseProcess) -> Series:
    with connection:
        try:
            series: Series = connection.recv()
        except EOFError:
            child.join()
            message = f"{topology.name}: its process ended with {child.exitcode} and without a result"
            series = Series(
                topology, failures=[CheckFailure(message, f"python -m tests.links.links --topology {topology.name}")]
            )
    child.join()
    return series


def _longest_ms(topology: FaultScenario) -> int:
    """Return the longest intended duration of the topology's faults."""
    return max((topology.hold_ms, *(fault.max_ms for fault in topology.faults if isinstance(fault, PauseProcess))))


def _print_progress(series: Series) -> None:
    row = _row(series)
    click.echo(", ".join(f"{key} {row[key]}" for key in COLUMNS), err=True)
    if series.relayed:
        click.echo(f"used relays on this host: {series.relayed}", err=True)
    for failure in series.failures:
        click.echo(f"FAILURE {failure.what}\n  replay: {failure.replay}", err=True)


def _row(series: Series) -> dict[str, Any]:
    unavailable_ms = [round(trial.unavailable_ms) for trial in series.trials]
    return {
        "topology": series.topology.name,
        "runs": len(series.trials),
        "failures": len(series.failures),
        "unavailable ms": f"{median(unavailable_ms):.0f} / {max(unavailable_ms)}" if unavailable_ms else None,
        "results": sum(trial.verdict.result_count for trial in series.trials),
        "expected": f"skipped: {series.skipped}" if series.skipped else series.topology.expected.value,
    }


if __name__ == "__main__":
    start(links)
