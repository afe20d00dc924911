"""Compare Aulario with PostgreSQL and with another checkout, in interleaved rounds. See docs/internals/performance.md.

Each measurement sends 1 000 requests to warm up, then 10 000 for the rate, and then 200 one at a time. Processor time
covers the client and every server process. It runs until the snapshots and digests that the load started are finished,
or until both PostgreSQL servers have written a checkpoint.

The benchmark fails if a room is booked twice, a section misses a smaller free room, or the systems' percentages of
granted requests differ by more than one point.

Results with Aulario 0.10.0 on two shared cores of a 2.6 GHz AMD EPYC:

On the direct path, about half of the processor time goes to the primary. The rest is divided about equally among the
client, the backup, and the processes for snapshots and digests. On the path through faculties, the faculties take a
quarter of the time.

\b
Examples:
  python -m tests.bench.comparison --against ../release --python /usr/bin/python3
  python -m tests.bench.comparison --workload sections --path direct
  python -m tests.bench.comparison --workload sections --path faculties --no-postgresql --against ../release
"""

import os
import signal
import subprocess
import sys
import sysconfig
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack
from functools import partial
from itertools import islice
from pathlib import Path
from tempfile import TemporaryDirectory

import click

from tests.bench.checkouts import THIS, Checkout, against_option
from tests.bench.comparison import aulario_side, postgresql_side
from tests.bench.comparison.check import faults
from tests.bench.comparison.report import AULARIO, BASELINE, Row, print_report, print_setup
from tests.bench.comparison.workloads import COUNTS, PATHS, SECTIONS, THROUGH_FACULTIES, WORKLOADS, Measurement, Plan
from tests.bench.postgresql import running_postgresql

Turn = Callable[[Plan], Measurement]


@click.command(help=__doc__)
@against_option
@click.option(
    "--python",
    type=click.Path(exists=True, dir_okay=False),
    help="Another build of this Python version, to run everything with.",
)
@click.option(
    "--workload",
    "workloads",
    type=click.Choice(WORKLOADS),
    multiple=True,
    default=WORKLOADS,
    help="sections is the real job; counts asks for seven classrooms and two labs.",
)
@click.option(
    "--path",
    "paths",
    type=click.Choice(PATHS),
    multiple=True,
    default=PATHS,
    help="direct sends sections straight to the primary, as an import does. Counts always go through faculties.",
)
@click.option("--postgresql/--no-postgresql", default=True, show_default=True)
@click.option("--rounds", type=click.IntRange(1), default=5, show_default=True)
@click.option("--requests", type=click.IntRange(1), default=10_000, show_default=True, help="Measured in each turn.")
@click.option("--warm-up", type=click.IntRange(1), default=1_000, show_default=True, help="Requests before those.")
@click.option("--alone", type=click.IntRange(1), default=200, show_default=True, help="Requests sent one at a time.")
@click.option("--in-flight", type=click.IntRange(1, 500), default=50, show_default=True)
def main(
    against: Path | None,
    python: str | None,
    workloads: Sequence[str],
    paths: Sequence[str],
    postgresql: bool,
    rounds: int,
    requests: int,
    warm_up: int,
    alone: int,
    in_flight: int,
) -> None:
    if python is not None and not os.path.samefile(python, sys.executable):
        sys.exit(_run_with(python))
    if requests % in_flight or warm_up % in_flight:
        raise click.UsageError("--requests and --warm-up must be multiples of --in-flight")
    # Otherwise every snapshot process of a fresh checkout would compile its modules again.
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
    plan = Plan.of(warm_up, requests, alone, in_flight)
    print_setup(plan, rounds, against)
    with ExitStack() as stack:
        turns: dict[Row, Turn] = {}
        tuned = stack.enter_context(running_postgresql(postgresql_side.SETTINGS, tls=True)) if postgresql else None
        for workload in workloads:
            for path in paths if workload == SECTIONS else (THROUGH_FACULTIES,):
                turns[Row(workload, AULARIO, path)] = partial(aulario_side.measure, THIS, workload, path)
                if against is not None:
                    baseline = Checkout(str(against), against)
                    turns[Row(workload, BASELINE, path)] = partial(aulario_side.measure, baseline, workload, path)
            if tuned is not None:
                turns[Row(workload, "postgresql")] = partial(postgresql_side.measure, tuned, workload)
        if tuned is not None:
            click.echo(tuned.run("postgres", "--version").strip())
        if postgresql and COUNTS in workloads:
            untuned = stack.enter_context(running_postgresql())
            turns[Row(COUNTS, "postgresql-untuned")] = partial(postgresql_side.measure_untuned, untuned)
        measurements = _run_rounds(turns, plan, rounds)
    print_report(measurements, plan)


def _run_rounds(turns: Mapping[Row, Turn], plan: Plan, rounds: int) -> dict[Row, list[Measurement]]:
    """Give each system one turn per round, in alternating order. Raises ClickException on a wrong answer."""
    measurements: dict[Row, list[Measurement]] = defaultdict(list)
    order = list(turns)
    for number in range(1, rounds + 1):
        for row in order:
            measurement = turns[row](plan)
            if row.workload == SECTIONS and (found := list(islice(faults(measurement.rooms, plan.alone.stop), 5))):
                raise click.ClickException(f"{row} gave wrong answers: {'; '.join(found)}")
            measurements[row].append(measurement)
            rate = len(plan.measured) / measurement.seconds
            click.echo(f"round {number}, {row}: {rate:.0f} a second", err=True)
        order.reverse()
    return measurements


def _run_with(python: str) -> int:
    """Run this command again with another interpreter and the present packages, and return its exit status."""
    version = subprocess.check_output([python, "-c", "import sys; print(sys.implementation.cache_tag)"], text=True)
    if version.strip() != sys.implementation.cache_tag:
        raise click.UsageError(f"{python} is {version.strip()}, but the packages need {sys.implementation.cache_tag}")
    with TemporaryDirectory(prefix="aulario-bench-") as environment:
        subprocess.run([python, "-m", "venv", "--without-pip", environment], check=True)
        [packages] = Path(environment).glob("lib/*/site-packages")
        (packages / "packages.pth").write_text(f"{sysconfig.get_path('purelib')}\n{THIS.root}\n", encoding="utf-8")
        command = [f"{environment}/bin/python", "-m", "tests.bench.comparison", *sys.argv[1:]]
        with subprocess.Popen(command) as process:
            signal.signal(signal.SIGINT, signal.SIG_IGN)  # Ctrl-C reaches the child, which must stop its servers
            return process.wait()


if __name__ == "__main__":
    main()
