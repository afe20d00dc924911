"""Measure elapsed time, processor time and peak memory of reading a whole log.

Read ten years of a university's log. Processor time and memory include every process of the command.

It measures `replay` with and without `--quick`, `log verify`, `log export` and `events()`.
"""

import ctypes
import os
import subprocess
import time
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from hashlib import file_digest
from mmap import PAGESIZE
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory, TemporaryFile
from typing import Final, NamedTuple

import click

from ops.config.directory import load_next_start_config
from tests.bench.checkouts import THIS, Checkout, against_option, alternating
from tests.bench.sizing import _create, _write_snapshots

REPLAY: Final = "-m", "aulario", "replay"
ONE_ROOM: Final = "--room", "B00-01", "--term", "2031-1", "--all", "-o", "json"
COUNT_EVENTS: Final = """
import aulario, collections, sys
with aulario.open_log(sys.argv[1]) as log:
    print(collections.Counter((event.type, len(event.body)) for event in log.events()))
"""
VARIANTS: Final = {
    "room": (*REPLAY, *ONE_ROOM),
    "quick": (*REPLAY, *ONE_ROOM, "--quick"),
    "json": (*REPLAY, "-o", "json"),
    "table": REPLAY,
    "past": ("-m", "aulario", "allocations", "--at", "120000", "-o", "json"),
    "verify": ("-m", "aulario", "log", "verify", "-o", "json"),
    "export": ("-m", "aulario", "log", "export", "-o", "json"),
    "events": ("-c", COUNT_EVENTS),
}
"""Python's arguments, before the log's directory."""
PR_SET_CHILD_SUBREAPER: Final = 36
SAMPLE_EVERY_S: Final = 0.05


class Measurement(NamedTuple):
    elapsed_s: float
    processor_s: float
    megabytes: float

    def __str__(self) -> str:
        return f"{self.elapsed_s:.1f} s elapsed, {self.processor_s:.1f} s of processor time, {self.megabytes:.0f} MB"


@click.command(help=__doc__)
@against_option
@click.option("--sections", default=3_000, type=click.IntRange(1_500, 30_000), show_default=True, help="Per term.")
@click.option(
    "--log",
    type=click.Path(exists=True, resolve_path=True, path_type=Path),
    help="Replay this data directory instead of generating a log.",
)
@click.option(
    "--output",
    "variants",
    type=click.Choice(list(VARIANTS)),
    multiple=True,
    default=list(VARIANTS),
    help="Replay one room, the same with --quick, or everything; list the past, verify, export or iterate.",
)
@click.option("--rounds", default=1, show_default=True)
def bench(against: Path | None, sections: int, log: Path | None, variants: Sequence[str], rounds: int) -> None:
    with TemporaryDirectory(prefix="aulario-bench-") as root:
        if log is None:
            log = _create(Path(root), sections, years=10) / "server-b"
            _write_snapshots(load_next_start_config(log.parent))
        compare_readers(log, against, {name: VARIANTS[name] for name in variants}, rounds)


def compare_readers(log: Path, against: Path | None, variants: Mapping[str, Sequence[str]], rounds: int) -> None:
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1)
    for checkout in alternating(against, 1):
        checkout.aulario("replay", "--help")  # compiles the modules
    for variant in variants:
        measurements, output_digests = defaultdict[str, list[Measurement]](list), set()
        for checkout in alternating(against, rounds):
            allowed_codes = (0, 1) if variant == "verify" else (0,)  # 1: no server has signed a generated log
            measurement, output_digest = measure_command(checkout, (*variants[variant], log), allowed_codes)
            measurements[checkout.name].append(measurement)
            output_digests.add(output_digest)
        medians = {name: Measurement(*map(median, zip(*runs, strict=True))) for name, runs in measurements.items()}
        for name, measurement in medians.items():
            click.echo(f"{variant}, {name}: {measurement}")
        if against is not None:
            elapsed, processor, memory = (
                own / other for own, other in zip(medians[THIS.name], medians[str(against)], strict=True)
            )
            click.echo(f"{variant}, ratios: elapsed {elapsed:.2f}, processor time {processor:.2f}, memory {memory:.2f}")
        if variant != "table":  # the layout of a table may differ between releases
            click.echo(f"all runs printed the same output: {'yes' if len(output_digests) == 1 else 'NO'}")


def measure_command(
    checkout: Checkout, arguments: Sequence[str | Path], allowed_codes: Sequence[int] = (0,)
) -> tuple[Measurement, bytes]:
    """Run Python with these arguments, and return the measurement and a digest of its output."""
    with TemporaryFile() as output:
        start_s, peak_bytes = time.monotonic(), 0
        with checkout.start_python(*arguments, stdout=output, stderr=subprocess.DEVNULL) as process:
            while not (ended := os.wait4(process.pid, os.WNOHANG))[0]:
                peak_bytes = max(peak_bytes, _resident_bytes(process.pid))
                time.sleep(SAMPLE_EVERY_S)
        elapsed_s, (_, status, usage) = time.monotonic() - start_s, ended
        processor_s = usage.ru_utime + usage.ru_stime + _wait_for_orphans()
        if os.waitstatus_to_exitcode(status) not in allowed_codes or not output.tell():
            raise click.ClickException(f"{arguments} failed or printed nothing in {checkout.name}")
        output.seek(0)
        megabytes = max(peak_bytes / 2**20, usage.ru_maxrss / 1024)  # a short peak can fall between two samples
        measurement = Measurement(elapsed_s, processor_s, megabytes)
        return measurement, file_digest(output, "sha256").digest()


def _wait_for_orphans() -> float:
    """Return the processor time of the processes whose parent was killed, which no other total includes."""
    processor_s = 0.0
    with suppress(ChildProcessError):
        while True:
            _, _, usage = os.wait3(0)
            processor_s += usage.ru_utime + usage.ru_stime
    return processor_s


def _resident_bytes(pid: int) -> int:
    """Return the memory of a process and its descendants.

    They map the same files, which count once. Other pages that they share since a fork count for each of them.
    """
    private_pages = file_pages = 0
    for process in _process_tree(pid):
        with suppress(FileNotFoundError, ProcessLookupError):
            _, resident, mapped, *_ = map(int, Path(f"/proc/{process}/statm").read_text().split())
            private_pages += resident - mapped
            file_pages = max(file_pages, mapped)
    return (private_pages + file_pages) * PAGESIZE


def _process_tree(pid: int) -> Iterator[int]:
    yield pid
    try:
        children = Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
    except OSError:
        if Path(f"/proc/{pid}/task/{pid}").exists():
            raise  # this kernel does not list children
        return
    for child in children:
        yield from _process_tree(int(child))


if __name__ == "__main__":
    bench()
