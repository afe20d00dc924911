"""Print simulator results as text or as a JSON `RunSeriesSummary`."""

from collections.abc import Mapping, Sequence
from typing import Any

import click

from es.testing.core_progress import OUTCOMES
from es.testing.directed_schedules import DIRECTED
from ops.commands.terminal.output import print_table
from ops.lab import check_results
from ops.lab.check_results import RunSeriesSummary
from ops.lab.sim.code_version import code_revision
from ops.lab.sim.mutant_search import MutantResult
from ops.lab.sim.shrink import ShrinkResult
from ops.lab.sim.suite import LOADS, ScheduleFailure, SuiteTotals
from ops.text.output_formats import JSON

NAME = "sim"
COUNTS_SHOWN = ("register changes", "opening -> leading", "answers", "lost", "duplicated", "cut off", "fsync stall")
MUTANT_COLUMNS = ("mutant", "rule", "load", "seed", "invariant", "directed")


def print_run_report(
    totals: SuiteTotals,
    failure: ScheduleFailure | None,
    shrink_result: ShrinkResult | None,
    mutant: str | None,
    jobs: int,
    seconds: float,
    output: str,
    coverage: bool = False,
) -> None:
    """Print the statistics of a run and its failure, if any. JSON always includes the coverage; text on request."""
    runs = totals.schedules + (shrink_result is not None)
    details = {
        "commit": code_revision(),
        "jobs": jobs,
        "schedules_per_s": round(runs / max(seconds, 0.001), 1),
        "commands": totals.commands,
        "faults": totals.faults,
        "coverage": totals.coverage.format_summary(),
        "never_met": totals.coverage.uncovered_items(),
        "counts": {**totals.coverage.counts(), "events": dict(sorted(totals.counts.items()))},
    }
    if shrink_result is not None:
        details |= {"shrunk": _shrink_summary(shrink_result), "trace": shrink_result.after.trace}
        failure = shrink_result.after.failure
    if output == JSON:
        _show_json(runs, failure, mutant, seconds, details)
        return
    click.echo(f"{runs} schedules in {seconds:.1f} s ({details['schedules_per_s']}/s), commit {details['commit']}")
    if totals.schedules:
        click.echo(f"{totals.commands} commands before healing, {totals.faults} faults")
        if coverage:
            _show_coverage(totals)
    _show_failure(failure, shrink_result, mutant)


def print_traced_run_report(
    runs: int, failure: ScheduleFailure | None, mutant: str | None, seconds: float, output: str
) -> None:
    """Print the outcome of schedules whose traces were already printed."""
    if output == JSON:
        _show_json(runs, failure, mutant, seconds, {"commit": code_revision()})
    else:
        _show_failure(failure, None, mutant)


def print_mutant_report(results: Sequence[MutantResult], seeds: int, seconds: float, output: str) -> None:
    """Print how each mutant was detected, and report the surviving mutants as failures."""
    rows = [result.to_row() for result in results]
    survivors = [result.mutant for result in results if result.is_undetected]
    if output == JSON:
        failures = tuple(
            check_results.CheckFailure(f"{name} survives", f'aulario sim --mutants --mutant "{name}" --seeds {seeds}')
            for name in survivors
        )
        details = {"commit": code_revision(), "seeds": seeds, "mutants": rows}
        check_results.print_check_outcome(
            RunSeriesSummary("mutants", len(rows), failures, round(seconds, 1), details), output
        )
        return
    print_table([row | {"directed": ", ".join(row["directed"]) or None} for row in rows], MUTANT_COLUMNS)
    by_seed = sum(result.seeded_failure is not None for result in results)
    click.echo(
        f"{len(results) - len(survivors)} of {len(results)} mutants found, {by_seed} of them by {seeds} seeds, "
        f"in {seconds:.1f} s, commit {code_revision()}"
    )
    for name in survivors:
        click.echo(f"SURVIVES {name}")


def _show_json(
    runs: int, failure: ScheduleFailure | None, mutant: str | None, seconds: float, details: Mapping[str, Any]
) -> None:
    failures = () if failure is None else (check_results.CheckFailure(str(failure), failure.replay_command(mutant)),)
    check_results.print_check_outcome(RunSeriesSummary(NAME, runs, failures, round(seconds, 1), details), JSON)


def _shrink_summary(shrink_result: ShrinkResult) -> dict[str, Any]:
    original_run, shrunk_run = shrink_result.before, shrink_result.after
    return {
        "from_faults": len(original_run.fault_numbers),
        "to_faults": len(shrunk_run.fault_numbers),
        "calm": sorted(shrunk_run.schedule.zeroed_rates),
        "runs": shrink_result.runs,
    }


def _show_coverage(totals: SuiteTotals) -> None:
    """Print event counts and which fault situations the simulations reached.

    The situations never reached are listed only after several runs, since a short run misses most of them.
    """
    for name in (*COUNTS_SHOWN, *OUTCOMES):
        click.echo(f"  {totals.counts[name]:>10} {name}")
    click.echo(totals.coverage.format_summary())
    for group, names in totals.coverage.uncovered_items().items():
        if names and totals.schedules > len(LOADS):
            wrapped_names = click.wrap_text("; ".join(names), width=120, initial_indent="  ", subsequent_indent="  ")
            click.echo(f"{group} never covered:\n{wrapped_names}")


def _show_failure(failure: ScheduleFailure | None, shrink_result: ShrinkResult | None, mutant: str | None) -> None:
    if failure is None:
        click.echo("no violation")
        return
    click.echo(f"VIOLATION {failure}")
    if shrink_result is not None:
        original_run = shrink_result.before
        assert original_run.failure is not None
        click.echo(
            f"replay the original failure ({len(original_run.fault_numbers)} faults): "
            f"{original_run.failure.replay_command(mutant)}"
        )
        click.echo(f"shrunk to {len(shrink_result.after.fault_numbers)} faults in {shrink_result.runs} runs:")
        click.echo("\n".join(shrink_result.after.trace))
    elif isinstance(failure.schedule, str):
        click.echo(DIRECTED[failure.schedule].strip())
    click.echo(f"commit {code_revision()}")
    click.echo(f"replay: {failure.replay_command(mutant)}")
