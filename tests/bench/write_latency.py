"""Measure the latency of one write from Python, the HTTP API and the command line.

Each checkout has a cluster with the default timing. All clusters run at once, and take turns call by call.
"""

import subprocess
import time
from collections import defaultdict
from collections.abc import Callable
from contextlib import ExitStack, closing
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import Final

import click

from ops.lab.scratch_directory import find_free_base_port
from tests.bench.checkouts import THIS, Checkout, against_option, alternating
from tests.bench.commands import running_up
from tests.bench.http_calls import Client

BOOK_ON_DEMAND: Final = """
import sys, aulario
with aulario.connect(sys.argv[1]) as client:
    for number in map(int, sys.stdin):
        hours = f"Fr {number % 12 + 8}:00-{number % 12 + 9}:00"
        print(client.book("Choir", faculty=1, when=hours, id=f"python-{number}").status.name, flush=True)
"""


@click.command(help=__doc__)
@against_option
@click.option("--calls", default=60, type=click.IntRange(1, 100), show_default=True, help="Calls of each kind.")
def main(against: Path | None, calls: int) -> None:
    times_ms = defaultdict[str, dict[str, list[float]]](lambda: defaultdict(list))
    with ExitStack() as stack:
        operations = {checkout: _start_operations(checkout, stack) for checkout in alternating(against, 1)}
        for label in operations[THIS]:
            for turn, checkout in enumerate(alternating(against, calls + 1)):
                start_s = time.perf_counter()
                operations[checkout][label](turn // len(operations))
                times_ms[label][checkout.name].append(1_000 * (time.perf_counter() - start_s))
    click.echo(f"Medians of {calls} calls, after one that is not counted")
    for label, samples in times_ms.items():
        medians = {name: median(values[1:]) for name, values in samples.items()}
        own = medians.pop(THIS.name)
        comparison = "".join(f"; {name}: {other:.1f} ms; ratio {own / other:.2f}" for name, other in medians.items())
        click.echo(f"{label}: {own:.1f} ms{comparison}")


def _start_operations(checkout: Checkout, stack: ExitStack) -> dict[str, Callable[[int], object]]:
    """Start a cluster and its clients. Return the operations by name; each takes the number of its call."""
    directory = Path(stack.enter_context(TemporaryDirectory(prefix="aulario-bench-")), "cluster")
    options = "--dir", str(directory), "--base-port", str(find_free_base_port()), "--faculties", "2"
    stack.enter_context(running_up(checkout, options))
    api = stack.enter_context(closing(Client(checkout, directory)))
    api.wait_until_ready()
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "bufsize": 0}
    python = stack.enter_context(checkout.start_python("-c", BOOK_ON_DEMAND, directory, **pipes))
    api.close()  # the web interface would close it while it is idle

    def book_in_python(number: int) -> None:
        assert python.stdin is not None and python.stdout is not None
        python.stdin.write(b"%d\n" % number)
        if (status := python.stdout.readline()) != b"ACCEPTED\n":
            raise click.ClickException(f"book() failed in {checkout.name}: {status!r}")

    def run_request(number: int) -> None:
        hours = f"Th {number % 12 + 8}:00-{number % 12 + 9}:00"
        arguments = "request", "--dir", directory, "--faculty", "1", "Choir", "1", "0", "--when", hours
        if checkout.start(
            *arguments, "--group", str(number), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
        ).wait():
            raise click.ClickException(f"aulario request failed in {checkout.name}")

    return {
        "book()": book_in_python,
        "API booking": api.book,
        "API hold": api.hold,
        "API read": lambda _: api.newest_request_id(),
        "aulario request": run_request,
    }


if __name__ == "__main__":
    main()
