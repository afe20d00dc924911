"""`aulario sim`: run seeded schedules and, if one fails, shrink it and print how to replay it."""

import os
import time
from typing import Any, Final

import click

from es.testing.fault_profile import RATES
from nodes.process.interrupts import interrupt_on_signals
from ops.commands.terminal.exit_codes import OK
from ops.commands.terminal.output import output_option
from ops.errors import REFUSED
from ops.lab.sim import report
from ops.lab.sim.mutant_search import search_for_mutants
from ops.lab.sim.mutants import MUTANTS
from ops.lab.sim.process_pool import open_pool
from ops.lab.sim.progress import progress_bar
from ops.lab.sim.shrink import ShrinkResult, run_with_trace, shrink_schedule
from ops.lab.sim.suite import (
    LOADS,
    NOTHING,
    ONE_ROUND_TRIP_LOADS,
    ScheduleFailure,
    SeededSchedule,
    run_directed_schedules,
    run_schedules_in_parallel,
)
from ops.text.output_formats import JSON, TABLE

SEEDS: Final = 100


class _CommaSeparatedSet(click.ParamType):  # type: ignore[type-arg]  # not generic in click 8.1
    """A click parameter type that parses a comma-separated list into a frozenset."""

    def __init__(self, item_type: click.ParamType[Any]) -> None:
        self.item_type = item_type
        self.name = item_type.name

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> frozenset[Any]:
        return frozenset(self.item_type.convert(item, param, ctx) for item in value.split(",") if item)


@click.command()
@click.option("--seeds", type=click.IntRange(0), help=f"Number of seeds to run.  [default: {SEEDS}]")
@click.option("--first", type=click.IntRange(0), help="First seed to run.  [default: 0]")
@click.option("--seed", type=click.IntRange(0), help="Run only this seed and skip the hand-written schedules.")
@click.option("--load", "loads", multiple=True, type=click.Choice(list(LOADS)), help="Run only this workload.")
@click.option(
    "--one-round-trip", is_flag=True, help="Accept proposals in advance; run only the workloads that request rooms."
)
@click.option(
    "--mutant",
    type=click.Choice(list(MUTANTS)),
    metavar="NAME",
    help="Run with one protocol rule deliberately broken. Give an unknown NAME to list the names.",
)
@click.option("--mutants", "search_mutants", is_flag=True, help="Run every mutant and report what detects it.")
@click.option(
    "--jobs", default=os.cpu_count() or 1, show_default=True, type=click.IntRange(1), help="Number of worker processes."
)
@click.option("--trace", is_flag=True, help="Print each schedule's trace; skip hand-written schedules and shrinking.")
@click.option(
    "--without",
    default="",
    type=_CommaSeparatedSet(click.IntRange(1)),
    metavar="N,...",
    help="Skip the faults with these numbers.",
)
@click.option(
    "--calm",
    default="",
    type=_CommaSeparatedSet(click.Choice(RATES)),
    metavar="RATE,...",
    help=f"Set these fault rates to zero: {', '.join(RATES)}.",
)
@click.option("--draw", default=0, type=click.IntRange(0), help="Extra seed for message delays and losses.")
@click.option("--coverage", is_flag=True, help="Also print event counts and the fault situations never reached.")
@output_option(TABLE, JSON)
def sim(
    seeds: int | None,
    first: int | None,
    seed: int | None,
    loads: tuple[str, ...],
    mutant: str | None,
    search_mutants: bool,
    jobs: int,
    trace: bool,
    without: frozenset[int],
    calm: frozenset[str],
    draw: int,
    output: str,
    coverage: bool = False,
    one_round_trip: bool = False,
) -> None:
    """Simulate the whole cluster under seeded random faults and check every invariant.

    The run stops at the first failure, which is then shrunk to the few faults needed to cause it. A seed reproduces
    a schedule only with the same code, so the commit is printed. Exit code 1 if an invariant is violated or a mutant
    survives.

    \b
    Examples:
      aulario sim --seeds 1000
      aulario sim --seeds 1000 --one-round-trip
      aulario sim --seeds 20 --coverage
      aulario sim --load rooms --seed 17 --trace
      aulario sim --mutants --seeds 1000
      aulario sim --mutant "resumed epoch" -o json
    """
    interrupt_on_signals()
    names = _select_workloads(loads, one_round_trip=one_round_trip)
    if one_round_trip and search_mutants:
        raise click.UsageError("--one-round-trip cannot be combined with --mutants")
    seed_range = _select_seeds(seed, first, seeds)
    is_altered = bool(without or calm or draw)
    if is_altered and (seed is None or len(names) > 1):
        raise click.UsageError("--without, --calm and --draw apply to a single schedule; specify --load and --seed")
    if coverage and (search_mutants or trace or is_altered):
        raise click.UsageError("--coverage cannot be combined with --mutants, --trace, --without, --calm or --draw")
    if search_mutants:
        has_failed = _search_mutants([mutant] if mutant else list(MUTANTS), names, seed_range, jobs, output)
    elif trace or is_altered:
        schedules = [
            SeededSchedule(load, number, without, calm, draw, one_round_trip) for number in seed_range for load in names
        ]
        has_failed = _trace_schedules(schedules, mutant, output)
    else:
        has_failed = _run_simulations(
            names,
            seed_range,
            mutant,
            jobs,
            output,
            directed=seed is None,
            coverage=coverage,
            one_round_trip=one_round_trip,
        )
    raise click.exceptions.Exit(REFUSED if has_failed else OK)


def _select_workloads(loads: tuple[str, ...], *, one_round_trip: bool) -> tuple[str, ...]:
    load_names = tuple(ONE_ROUND_TRIP_LOADS if one_round_trip else LOADS)
    if not set(loads) <= set(load_names):
        raise click.UsageError(f"--one-round-trip applies only to the workloads {', '.join(load_names)}")
    return loads or load_names


def _select_seeds(seed: int | None, first: int | None, count: int | None) -> range:
    if seed is None:
        start = first or 0
        return range(start, start + (SEEDS if count is None else count))
    if count is not None or first is not None:
        raise click.UsageError("--seed cannot be combined with --seeds or --first")
    return range(seed, seed + 1)


def _run_simulations(
    names: tuple[str, ...],
    seeds: range,
    mutant: str | None,
    jobs: int,
    output: str,
    *,
    directed: bool,
    coverage: bool,
    one_round_trip: bool,
) -> bool:
    started = time.monotonic()
    failures = run_directed_schedules(mutant) if directed else []
    totals = NOTHING
    if not failures:
        with progress_bar("schedules", len(seeds) * len(names)) as update, open_pool(jobs) as pool:
            for totals in run_schedules_in_parallel(pool, names, seeds, mutant, one_round_trip=one_round_trip):
                update(totals.schedules)
    seconds = time.monotonic() - started
    failure = failures[0] if failures else totals.failure
    report.print_run_report(
        totals,
        failure,
        _shrink_failure(failure, mutant),
        mutant=mutant,
        jobs=jobs,
        seconds=seconds,
        output=output,
        coverage=coverage,
    )
    return failure is not None


def _shrink_failure(failure: ScheduleFailure | None, mutant: str | None) -> ShrinkResult | None:
    if failure is None or not isinstance(failure.schedule, SeededSchedule):
        return None  # directed schedules are already minimal
    click.echo(f"{failure}\nlooking for fewer faults that cause the same violation", err=True)
    return shrink_schedule(failure.schedule, mutant)


def _trace_schedules(schedules: list[SeededSchedule], mutant: str | None, output: str) -> bool:
    """Run simulations and print their traces, stopping at the first failure. Return whether one failed."""
    started = time.monotonic()
    runs, failure = 0, None
    for schedule in schedules:
        traced_run = run_with_trace(schedule, mutant)
        runs, failure = runs + 1, traced_run.failure
        click.echo("\n".join((f"{schedule}:", *traced_run.trace)), err=output == JSON)
        if failure is not None:
            break
    report.print_traced_run_report(runs, failure, mutant, time.monotonic() - started, output)
    return failure is not None


def _search_mutants(mutants: list[str], names: tuple[str, ...], seeds: range, jobs: int, output: str) -> bool:
    started = time.monotonic()
    with progress_bar("mutants found", len(mutants)) as update, open_pool(jobs) as pool:
        results = search_for_mutants(pool, mutants, names, seeds, update)
    report.print_mutant_report(results, len(seeds), time.monotonic() - started, output)
    return any(result.is_undetected for result in results)
