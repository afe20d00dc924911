"""The cluster that benchmarks run against, and the client processes that load it."""

import csv
import json
import os
import subprocess
import sys
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import asdict, replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final, NamedTuple

import click

from nodes.config.cluster import PROFILES, SERVERS_MIN, ClusterConfig, FacultyName, single_host_config
from nodes.rooms import principals
from nodes.rooms.key_provisioning import ensure_keys
from ops.cluster.launcher import RunningCluster, running_cluster
from ops.cluster.supervisor import Surround, default_launch_options
from ops.config.directory import config_in_force, run_directory
from ops.lab.scratch_directory import find_free_base_port
from tests.bench import load, paced_load

BUILDINGS: Final = 10
CLASSROOMS: Final = 140
LABS: Final = 40
"""Of each building."""

PER_TERM: Final = 190
"""Transactions of 7 + 2 that surely fit a term of 1 400 classrooms and 400 labs."""

ENDED_WITHIN_S: Final = 120
"""How long a client may run beyond its requested duration."""

_RUN_BASELINE: Final = """
import json, sys
from tests.bench.bench_cluster import bench_cluster
with bench_cluster(**json.loads(sys.argv[1])) as cluster:
    print(json.dumps([cluster.config_file, cluster.root]), flush=True)
    sys.stdin.read()
"""


class BenchCluster(NamedTuple):
    """A running cluster. The paths in `config_file` are relative to `root`."""

    config_file: str
    root: str
    running: RunningCluster


@contextmanager
def bench_cluster(
    security: str,
    clients: int,
    *,
    servers: int = SERVERS_MIN,
    has_reserve: bool = False,
    faculties: int = 0,
    pattern: str | None = None,
    programs: Mapping[int, str] | None = None,
    surroundings: Surround = default_launch_options,
    one_round_trip: bool = True,
) -> Iterator[BenchCluster]:
    """Run a cluster with enough rooms for any benchmark term.

    Faculty ids 1 to `clients` get keys for connecting to the servers. The cluster also runs `faculties` faculty
    processes, each with the given `programs`. With `has_reserve`, the last server is the reserve.
    """
    numbers = range(1, 1 + faculties)
    names = {number: FacultyName("Ingeniería", programs) for number in numbers} if programs else None
    with TemporaryDirectory(prefix="aulario-bench-") as root:
        directory = Path(root)
        base_config = single_host_config(
            directory,
            cluster_id="bench",
            faculties=faculties,
            base_port=find_free_base_port(),
            pattern=pattern,
            timing=PROFILES["slow"],
            names=names,
            servers=servers,
            one_round_trip=one_round_trip,
        )
        config = replace(base_config, catalog=directory / "rooms.csv", security=security)
        if has_reserve:
            *regular_servers, reserve = config.servers
            config = replace(config, servers=(*regular_servers, replace(reserve, reserve=True)), min_copies=2)
        write_catalog(directory / "rooms.csv")
        ensure_keys(config, (principals.faculty(1 + number) for number in range(clients)))
        ensure_keys(config, (principals.program(number, program) for number in numbers for program in programs or ()))
        with running_cluster(directory, config, surroundings, shared=True) as running:
            yield BenchCluster(str(run_directory(directory) / "cluster.toml"), root, running)


@contextmanager
def baseline_cluster(checkout: Path, security: str, clients: int, **options: object) -> Iterator[tuple[str, str]]:
    """Run the `bench_cluster` of another checkout, and yield its configuration file and root directory.

    Raise ClickException if it does not start.
    """
    command = (sys.executable, "-c", _RUN_BASELINE, json.dumps({"security": security, "clients": clients, **options}))
    environ = os.environ | {"PYTHONPATH": str(checkout)}
    with subprocess.Popen(command, cwd=checkout, env=environ, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert process.stdout is not None
        line = process.stdout.readline()
        if not line:
            raise click.ClickException(f"the cluster of {checkout} did not start")
        config_file, root = json.loads(line)
        yield config_file, root


def write_catalog(path: Path) -> None:
    with path.open("w", encoding="utf-8", newline="") as file:
        rows = csv.writer(file)
        rows.writerow(["id", "kind", "building", "seats"])
        for building in range(1, BUILDINGS + 1):
            for number in range(1, CLASSROOMS + 1):
                rows.writerow([f"B{building:02d}-C{number:03d}", "classroom", f"B{building:02d}", 40])
            for number in range(1, LABS + 1):
                rows.writerow([f"B{building:02d}-L{number:02d}", "lab", f"B{building:02d}", 24])


def run_load(
    cluster: BenchCluster, in_flight: int, seconds: float, connections: int, *, lone: bool = False, first: int = 0
) -> dict[str, Any]:
    """Run a load of `in_flight` concurrent transactions, and return its figures.

    The load goes to the faculties if there are any, or else to the first server. Raises ClickException on failure.
    """
    return run_client(
        load.Settings(
            cluster.config_file,
            cluster.root,
            "a",
            in_flight,
            seconds,
            min(connections, in_flight),
            PER_TERM,
            lone,
            first,
            through_faculties=bool(cluster.running.config.faculties),
        )
    )


def run_client(settings: load.Settings | paced_load.Settings) -> dict[str, Any]:
    """Run a load in its own process, and return its figures. Raises ClickException on failure."""
    process = subprocess.run(
        [sys.executable, "-m", type(settings).__module__],
        input=json.dumps(asdict(settings)),
        capture_output=True,
        text=True,
        timeout=settings.seconds + ENDED_WITHIN_S,
        check=False,
    )
    if process.returncode != 0:
        raise click.ClickException(f"the load failed: {process.stderr.strip().splitlines()[-1]}")
    figures: dict[str, Any] = json.loads(process.stdout)
    return figures


@contextmanager
def up(directory: Path, *options: str) -> Iterator[ClusterConfig]:
    """Run `aulario up` in a directory. Raises ClickException if it does not start."""
    command = (sys.executable, "-m", "ops.cli", "up", "--dir", str(directory), "-o", "json", *options)
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as process:
        assert process.stdout is not None
        try:
            if not process.stdout.readline():
                raise click.ClickException(f"nothing started in {directory}")
            yield config_in_force(directory)
        finally:
            process.terminate()
