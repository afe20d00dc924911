"""`python -m tests.bench.replay`: processor time and peak memory of `aulario replay` for logs of several sizes."""

from __future__ import annotations

import os
import subprocess
import sys
from tempfile import TemporaryDirectory
from typing import Final

import click

EVENTS_PER_TRANSACTION: Final = 2.1
"""In tests.bench.fill: a reservation, a confirmation, and a release for every tenth transaction."""
VARIANTS: Final = {"one term": ("--term", "2000-1"), "all, JSON": ("-o", "json"), "all, table": ()}


@click.command()
@click.option("--events", default="100000,1000000", show_default=True, help="Log sizes, separated by commas.")
def bench(events: str) -> None:
    """Replay generated logs, printing the allocations of one term or of all terms."""
    for size in map(int, events.split(",")):
        with TemporaryDirectory(prefix="aulario-bench-") as root:
            _measure("ops.cli", "init", "--dir", root)
            _measure("tests.bench.fill", root, "--transactions", str(round(size / EVENTS_PER_TRANSACTION)))
            for name, options in VARIANTS.items():
                seconds, megabytes = _measure("ops.cli", "replay", f"{root}/server-b", *options)
                click.echo(f"{size:>9} events, {name:<10} {seconds:6.1f} s of processor time, {megabytes:5.0f} MB")


def _measure(module: str, *arguments: str) -> tuple[float, float]:
    """Run a module. Return the processor seconds of all its processes, and the peak MB of the largest one."""
    command = [sys.executable, "-m", module, *arguments]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        _, status, usage = os.wait4(process.pid, 0)
    if status:
        raise click.ClickException(f"{' '.join(command)} failed")
    return usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024


if __name__ == "__main__":
    bench()
