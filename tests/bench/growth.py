"""`python -m tests.bench.growth`: how time and memory grow with the number of transactions in the log.

It prints one line for each size. With `--picture FILE.svg` gnuplot also draws them.
"""

from __future__ import annotations

import subprocess
import sys
import time
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

import click

from ops.config.directory import read_process_ids
from ops.lab.scratch_directory import find_free_base_port
from tests.bench.bench_cluster import up
from tests.bench.open_pages import own_mb

FIGURES: Final = {
    "up": "`aulario up`, s",
    "list": "`room list`, s",
    "export": "`log export`, s",
    "audit": "`audit check`, s",
    "server": "a server, MB",
    "pages": "the pages, MB",
}

PLOT: Final = """\
set datafile separator tab
set terminal svg size 860,380 font "sans-serif,13" background "white"
set output "{picture}"
set multiplot layout 1,2
set logscale xy
set grid
set key left top
set format x "10^%T"
set xlabel "transactions in the log"
set ylabel "seconds"
plot for [i=2:5] "{data}" using 1:i with linespoints pointtype 7 title columnheader(i)
set ylabel "MB"
plot for [i=6:7] "{data}" using 1:i with linespoints pointtype 7 title columnheader(i)
"""


@click.command()
@click.option("--transactions", default="10000,100000,1000000", show_default=True, help="Sizes, separated by commas.")
@click.option("--picture", type=click.Path(dir_okay=False, path_type=Path), help="An SVG file to write.")
def bench(transactions: str, picture: Path | None) -> None:
    """Measure clusters whose logs have so many transactions."""
    lines = [["transactions", *FIGURES.values()]]
    click.echo("  ".join(lines[0]))
    for size in transactions.split(","):
        figures = _figures(size)
        lines.append([size, *(f"{figures[name]:.2f}" for name in FIGURES)])
        click.echo("  ".join(f"{value:>{len(head)}}" for head, value in zip(lines[0], lines[-1], strict=True)))
    if picture is not None:
        with TemporaryDirectory(prefix="aulario-bench-") as scratch:
            data = Path(scratch, "figures")
            data.write_text("\n".join("\t".join(line) for line in lines).replace("`", ""))
            subprocess.run(["gnuplot"], input=PLOT.format(picture=picture, data=data), text=True, check=True)


def _figures(transactions: str) -> dict[str, float]:
    """Measure a cluster whose log has this many transactions. Return a value for each key of FIGURES."""
    with TemporaryDirectory(prefix="aulario-bench-") as root:
        dir_option = "--dir", root
        _run("ops.cli", "init", *dir_option, "--base-port", str(find_free_base_port()))
        _run("tests.bench.fill", root, "--transactions", transactions)
        with up(Path(root)) as config:  # the first start reads the whole log, and then snapshots are written
            while not all((server.data / "snapshots/history").exists() for server in config.servers):
                time.sleep(1)
        began_s = time.monotonic()
        with up(Path(root)):
            figures = {"up": time.monotonic() - began_s}
            pids = read_process_ids(Path(root))
            figures["list"] = _run("ops.cli", "room", "list", *dir_option)
            figures |= {"server": own_mb(pids["server-a"]), "pages": own_mb(pids["web"])}
        return figures | {
            "export": _run("ops.cli", "log", "export", f"{root}/server-a"),
            "audit": _run("ops.cli", "audit", "check", f"{root}/server-a", f"{root}/server-b"),
        }


def _run(module: str, *arguments: str) -> float:
    """Run a command and return its duration in seconds."""
    began_s = time.monotonic()
    subprocess.run([sys.executable, "-m", module, *arguments], stdout=subprocess.DEVNULL, check=True)
    return time.monotonic() - began_s


if __name__ == "__main__":
    bench()
