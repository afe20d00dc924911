"""`python -m tests.bench.commands`: the time of everyday commands and of `aulario up`, and its load when idle."""

import json
import resource
import subprocess
import time
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import Final

import click

from ops.lab.report.resource_usage import child_pids
from ops.lab.scratch_directory import find_free_base_port
from tests.bench.checkouts import FACULTIES, THIS, Checkout, against_option, alternating
from tests.bench.comparison.processor_time import tree_s
from tests.bench.imports import write_list
from tests.bench.open_pages import own_mb

SECTIONS: Final = 1_500
SETTLE_S: Final = 3
IDLE_S: Final = 10
SNAPSHOTS_WITHIN_S: Final = 20
FILE: Final = click.Path(exists=True, dir_okay=False, resolve_path=True, path_type=Path)


@click.group()
def bench() -> None:
    """Print median times. The first round compiles the modules and is not counted."""


@bench.command()
@against_option
@click.option("--rooms", type=FILE, help="The rooms of the term (default: the sample rooms).")
@click.option("--sections", type=FILE, help=f"The sections of the term (default: {SECTIONS} generated ones).")
@click.option("--rounds", default=15, show_default=True)
def everyday(against: Path | None, rooms: Path | None, sections: Path | None, rounds: int) -> None:
    """Time one request, its change, `allocations` and `today`. Each checkout imports the term into its own cluster.

    Timing starts once the clusters have had time to write their snapshots.
    """
    elapsed, processor = (defaultdict[str, dict[str, list[float]]](lambda: defaultdict(list)) for _ in range(2))
    with ExitStack() as stack:
        directories = {}
        for checkout in alternating(against, 1):
            directory = stack.enter_context(checkout.cluster("async", *(("--rooms", str(rooms)) if rooms else ())))
            if sections is None:
                write_list(directory.with_name("sections.csv"), SECTIONS, FACULTIES)
            file = sections or directory.with_name("sections.csv")
            checkout.aulario("import", "--dir", directory, file, "--add-faculties", "--yes")
            directories[checkout] = directory
        time.sleep(SNAPSHOTS_WITHIN_S)
        for number, checkout in enumerate(alternating(against, rounds + 1)):
            request = ("request", "--faculty", "1", "Choir", "1", "0", "--seats", "10", "--group", str(number))
            hour = 13 + number % 10
            booking = (*request, "--when", f"Su {hour}-{hour + 1}", "--transaction-id", f"choir-{number}")
            for command in (booking, ("change", f"choir-{number}", "--seats", "9"), ("allocations",), ("today",)):
                elapsed_s, processor_s = _time_command(checkout, *command, "--dir", directories[checkout])
                elapsed[command[0]][checkout.name].append(elapsed_s)
                processor[command[0]][checkout.name].append(processor_s)
    for name in elapsed:
        _print_medians(f"{name}, elapsed", elapsed[name])
        _print_medians(f"{name}, processor time", processor[name])


@bench.command("import")
@click.argument("rooms", type=FILE)
@click.argument("sections", type=FILE)
@against_option
@click.option("--rounds", default=7, show_default=True)
def import_term(rooms: Path, sections: Path, against: Path | None, rounds: int) -> None:
    """Time the whole import of the list SECTIONS into a new cluster with ROOMS, and count the sections placed."""
    elapsed, processor = defaultdict[str, list[float]](list), defaultdict[str, list[float]](list)
    placed = defaultdict[str, set[int]](set)
    for checkout in alternating(against, rounds + 1):
        with checkout.cluster("async", "--rooms", str(rooms)) as directory:
            start_s, start_processor_s = time.monotonic(), _children_processor_s()
            checkout.aulario("import", sections, "--dir", directory, "--add-faculties", "--yes")
            elapsed[checkout.name].append(time.monotonic() - start_s)
            processor[checkout.name].append(_children_processor_s() - start_processor_s)
            log = checkout.aulario("log", "export", directory / "server-a", "-o", "json")
        event_types = [json.loads(line)["type"] for line in log.splitlines()]
        placed[checkout.name].add(event_types.count("Confirmed"))
    _print_medians("import, elapsed", elapsed)
    _print_medians("import, processor time without the cluster's", processor)
    for name, counts in placed.items():
        click.echo(f"sections placed by {name}: {' or '.join(map(str, sorted(counts)))}")


@bench.command()
@against_option
@click.option("--rounds", default=7, show_default=True)
def up(against: Path | None, rounds: int) -> None:
    """Time `aulario up` with its web interface until it is ready, for a new cluster and for its second start."""
    new, restarted = defaultdict[str, list[float]](list), defaultdict[str, list[float]](list)
    for checkout in alternating(against, rounds + 1):
        with TemporaryDirectory(prefix="aulario-bench-") as root:
            options = "--dir", f"{root}/cluster", "--base-port", str(find_free_base_port())
            new[checkout.name].append(_time_until_ready(checkout, options))
            restarted[checkout.name].append(_time_until_ready(checkout, options))
    _print_medians("up, new cluster", new)
    _print_medians("up, second start", restarted)


@bench.command()
@against_option
@click.option("--rounds", default=3, show_default=True)
def idle(against: Path | None, rounds: int) -> None:
    """Measure the processor time and memory of all processes of an idle `aulario up`."""
    used, memory = defaultdict[str, list[float]](list), defaultdict[str, list[float]](list)
    for checkout in alternating(against, rounds + 1):
        with (
            TemporaryDirectory(prefix="aulario-bench-") as root,
            running_up(checkout, ("--dir", f"{root}/cluster", "--base-port", str(find_free_base_port()))) as pid,
        ):
            time.sleep(SETTLE_S)
            before_s = tree_s(pid)
            time.sleep(IDLE_S)
            used[checkout.name].append((tree_s(pid) - before_s) / IDLE_S)
            memory[checkout.name].append(_tree_mb(pid))
    _print_medians("idle, processor time per second", used)
    _print_medians("idle, memory", memory, unit="MB")


def _tree_mb(pid: int) -> float:
    return own_mb(pid) + sum(map(_tree_mb, child_pids(pid)))


def _time_command(checkout: Checkout, *arguments: str | Path) -> tuple[float, float]:
    """Run a command, and return its elapsed time and the processor time of all its processes."""
    start_s, start_processor_s = time.monotonic(), _children_processor_s()
    with checkout.start(*arguments, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        output, errors = process.communicate()
    if process.returncode:
        raise click.ClickException(f"{arguments[0]} failed in {checkout.name}: {(output + errors).decode()[-1_000:]}")
    return time.monotonic() - start_s, _children_processor_s() - start_processor_s


def _children_processor_s() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def _time_until_ready(checkout: Checkout, options: Sequence[str]) -> float:
    start_s = time.monotonic()
    with running_up(checkout, options):
        return time.monotonic() - start_s


@contextmanager
def running_up(checkout: Checkout, options: Sequence[str]) -> Iterator[int]:
    """Run `aulario up`, and yield its process id once it is ready."""
    with checkout.start("up", *options, "-o", "json", stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as process:
        assert process.stdout is not None
        try:
            if b'"web"' not in process.stdout.readline():
                raise click.ClickException(f"the cluster of {checkout.name} or its web interface did not start")
            yield process.pid
        finally:
            process.terminate()
            with suppress(subprocess.TimeoutExpired):
                process.wait(5)
            process.kill()  # older releases can hang if they are stopped just after starting


def _print_medians(label: str, samples: Mapping[str, Sequence[float]], unit: str = "s") -> None:
    medians = {name: median(values[1:]) for name, values in samples.items()}
    own = medians.pop(THIS.name)
    comparison = "".join(f"; {name}: {other:.3f} {unit}; ratio {own / other:.2f}" for name, other in medians.items())
    click.echo(f"{label}: {own:.3f} {unit}{comparison}")


if __name__ == "__main__":
    bench()
