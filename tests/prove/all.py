"""`python -m tests.prove.all`: run every proof and print a table of the results (docs/internals/reliability.md).

A proof is a long-running reliability check: a command that prints one JSON object. Running all of them at full length
takes hours.
"""

import json
import subprocess
import sys
from typing import Any, Final, NamedTuple

import click

from nodes.process.interrupts import interrupt_on_signals
from ops.commands.terminal.exit_codes import OK
from ops.errors import INTEGRITY, REFUSED
from tests.prove.command import start


class Proof(NamedTuple):
    """A reliability check. The size appended to `command` is `full` when unscaled, and never less than `least`."""

    command: str
    full: int
    least: int = 1


PROOFS: Final = {
    "long_tests": Proof("python -m tests.prove.long_tests --count", 1),
    "power_cuts": Proof("python -m tests.crash.power_cuts --count", 200),
    "crash_states": Proof("python -m tests.crash.crash_states --count", 100_000),
    "damaged_files": Proof("python -m tests.crash.damaged_files --count", 1_000),
    "failing_calls": Proof("python -m tests.crash.failing_calls --count", 400),
    "failing_disks": Proof("python -m tests.crash.failing_disks --count", 200),
    "hostile_frames": Proof("python -m tests.property.hostile_frames --count", 50_000),
    "bookings": Proof("python -m tests.property.bookings.histories --count", 100_000),
    "booking_edits": Proof("python -m tests.property.bookings.edits --count", 20_000, least=11),
    "laws": Proof("python -m tests.prove.laws --count", 500),
    "replay": Proof("python -m tests.prove.replay --count", 100),
    "failing_servers": Proof("python -m tests.links.failing_servers --count", 56),
    "kill_primary": Proof("aulario drill kill-primary --cycles", 300, least=30),  # enough for a median
    "kill_primary_one_round_trip": Proof("aulario drill kill-primary --one-round-trip --cycles", 100),
    "freeze": Proof("aulario drill freeze --cycles", 20),
    "partition": Proof("aulario drill partition --cycles", 20),
    "rolling_restart": Proof("aulario drill rolling-restart --cycles", 10),
    "upgrade": Proof("python -m tests.prove.upgrade --count", 2, least=2),
    "upgrade_three_servers": Proof("python -m tests.prove.upgrade --servers 3 --count", 1),
    "lost_disks": Proof("python -m tests.prove.lost_disks --count", 30, least=2),
    "lost_machines": Proof("python -m tests.prove.lost_machines --count", 1),
    "links": Proof("python -m tests.links.links --repeat", 20),
    "stuck_primary": Proof("python -m tests.links.stuck_primary --count", 20, least=2),
    "history": Proof("python -m tests.links.history.run --count", 1_200, least=60),
    "nats_cluster": Proof("python -m tests.links.nats_cluster --count", 60, least=6),
    "engine_schedules": Proof("python -m tests.simulation.engine_schedules --count", 10_000),
    "sim": Proof("python -m tests.model.validated_sim --seeds", 50_000),
    "sim_one_round_trip": Proof("python -m tests.model.validated_sim --one-round-trip --seeds", 10_000),
    "three_servers": Proof("python -m tests.simulation.three_servers --count", 10_000),
    "reserve": Proof("python -m tests.simulation.reserve_schedules --count", 10_000),
    "two_copies": Proof("python -m tests.simulation.two_copies --count", 10_000),
    "lasting_cuts": Proof("python -m tests.simulation.lasting_cuts --count", 2_000),
    "installations": Proof("python -m tests.prove.installations --count", 1),
    "acceptance": Proof("python -m tests.prove.acceptance --count", 10),
    "single_writes": Proof("python -m tests.prove.single_writes --count", 2_000),
}


@click.command("all")
@click.option("--only", "names", multiple=True, type=click.Choice(list(PROOFS)), help="Only these.")
@click.option(
    "--scale",
    type=click.FloatRange(0, 1, min_open=True),
    default=1.0,
    show_default=True,
    help="Share of the full length.",
)
def prove(names: tuple[str, ...], scale: float) -> None:
    """Run every proof, and print a table of the results.

    Exit code 4 if anything failed, 1 if something could not be run on this host.

    \b
    Examples:
      python -m tests.prove.all --scale 0.01
      python -m tests.prove.all --only links --only power_cuts
    """
    interrupt_on_signals()
    click.echo("| proof | runs | failures | took | again |\n|---|---|---|---|---|")
    statuses = [_run(name, PROOFS[name], scale) for name in names or PROOFS]
    for status in (INTEGRITY, REFUSED):
        if status in statuses:
            raise click.exceptions.Exit(status)


def _run(name: str, proof: Proof, scale: float) -> int:
    """Run a proof, print its table row and return its exit status. A proof that crashes counts as a failure."""
    command = f"{proof.command} {max(proof.least, round(proof.full * scale))}"
    program, *words = command.split()
    arguments = [sys.executable, *(["-m", "ops.cli"] if program == "aulario" else []), *words, "-o", "json"]
    process = subprocess.run(arguments, capture_output=True, text=True, check=False)
    if not process.stdout:
        click.echo(f"| {name} | 0 | – | – | `{command}` |")
        click.echo(f"{name}: {(process.stderr.splitlines() or ['it said nothing'])[-1]}", err=True)
        return REFUSED if process.returncode == REFUSED else INTEGRITY
    summary = json.loads(process.stdout)
    seed = summary.get("seed", summary.get("details", {}).get("seed"))
    repeat_command = command if seed is None else f"{command} --seed {seed}"
    runs, failures = summary.get("runs", summary.get("cycles")), summary["failures"]
    click.echo(f"| {name} | {runs} | {len(failures)} | {summary['seconds']:.0f} s | `{repeat_command}` |")
    if "results" in summary:
        click.echo(f"{name}: {_drill_figures(summary)}", err=True)
    for failure in failures:
        # A drill's failures are plain texts.
        text = failure if isinstance(failure, str) else "\n  ".join(f"{key}: {value}" for key, value in failure.items())
        click.echo(f"{name}: {text}", err=True)
    if rates := summary.get("details", {}).get("rates"):
        click.echo(f"{name}, rates: {rates}", err=True)
    if rare_failures := summary.get("details", {}).get("rare_failures"):
        click.echo(f"{name}, rare failures: {rare_failures}", err=True)
    skipped = summary.get("details", {}).get("skipped")
    if skipped:
        click.echo(f"{name}, skipped: {skipped}", err=True)
    return INTEGRITY if failures else REFUSED if skipped else OK


def _drill_figures(summary: dict[str, Any]) -> str:
    """Describe a drill's results and the pause that its clients saw."""
    results = f"{summary['results']} results, {summary['lost']} lost, {summary['duplicates']} duplicated"
    if "pauses" in summary:
        pause = summary["pauses"]["primary"]
        median_ms, max_ms = pause["median_ms"], pause["max_ms"]
    else:
        median_ms, max_ms = summary["first_reply_ms"], summary["first_reply_max_ms"]
    return f"{results}; median pause {median_ms} ms, longest {max_ms} ms"


if __name__ == "__main__":
    start(prove)
