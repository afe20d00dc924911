"""`python -m tests.bench.growth`: how time and memory grow with the number of transactions in the log."""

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


@click.command()
@click.option("--transactions", default="10000,100000,1000000", show_default=True, help="Sizes, separated by commas.")
def bench(transactions: str) -> None:
    """Print one line for each size of the log."""
    titles = ["transactions", *FIGURES.values()]
    click.echo("  ".join(titles))
    for size in transactions.split(","):
        figures = _figures(size)
        values = [size, *(f"{figures[name]:.2f}" for name in FIGURES)]
        click.echo("  ".join(f"{value:>{len(title)}}" for title, value in zip(titles, values, strict=True)))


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
