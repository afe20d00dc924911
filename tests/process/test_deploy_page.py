"""docs/operate/install.md: set up three servers on separate machines, and add a third server to a pair."""

from __future__ import annotations

import os
import random
import re
import shlex
import subprocess
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from ops.cluster.status_polling import observe, unreadiness
from ops.config.directory import config_in_force
from tests.fork_server import command_prefix
from tests.process.reader import Example, Reader, examples_in
from tests.process.running_cluster import REPOSITORY, WITHIN_S, aulario, environ, spawn, wait_for

PAGE = (REPOSITORY / "docs/operate/install.md").read_text(encoding="utf-8")
(MOVE,) = re.findall(r"^copy\(\) \(\n.*?^move\(\) .*?\n", PAGE, re.MULTILINE | re.DOTALL)
"""The shell functions that the page defines once and calls in later blocks."""

HOME = "/srv/aulario"
READY = "ready: …\n"
FIRST, OTHERS = slice(1), slice(1, None)
"""Blocks of commands."""

PROCESSES = {("server", "b"): 12, ("witness",): 13, ("faculty", "1"): 13, ("server", "a"): 11, ("server", "c"): 14}
"""Each process and the last byte of its machine's address, in the order in which an upgrade restarts them."""


class Machines:
    """Simulates each machine in docs/operate/install.md with a directory and an unused loopback address."""

    def __init__(self, root: Path) -> None:
        self._root = root
        self._network = f"127.{random.randint(1, 254)}.{random.randint(1, 254)}."
        self._running: dict[tuple[str, ...], subprocess.Popen[str]] = {}
        programs = root / "bin"
        programs.mkdir()
        (programs / "aulario").write_text(f'#!/bin/sh\nexec {shlex.join(command_prefix())} "$@"\n')
        (programs / "ssh").write_text(f'#!/bin/sh\nmkdir -p {root}/$1\ncd {root}/$1\nshift\nexec "$@"\n')
        for program in programs.iterdir():
            program.chmod(0o755)
        self._environ = environ() | {"PATH": f"{programs}:{os.environ['PATH']}"}
        self._home(11).mkdir()

    def cluster(self, machine: int = 11) -> Path:
        return self._home(machine) / "cluster"

    def _home(self, machine: int) -> Path:
        return self._root / f"{self._network}{machine}"

    def type(self, heading: str, blocks: slice = slice(None)) -> None:
        """Run the selected command blocks of a manual section on the simulated machine 10.0.0.11."""
        section = re.search(rf"^##+ {heading}\n(.*?)(?=^##)", PAGE, re.MULTILINE | re.DOTALL)
        assert section is not None
        all_blocks = re.findall(r"^```\n(?!\$)(.*?)^```", section[1], re.MULTILINE | re.DOTALL)
        for block in all_blocks[blocks]:
            command = (MOVE + block).replace("10.0.0.", self._network).replace(HOME, ".")
            subprocess.run(
                ["bash", "-ec", command], cwd=self._home(11), env=self._environ, check=True, timeout=WITHIN_S
            )

    def restart(self, process: tuple[str, ...]) -> None:
        """Start a process, stopping it first if it is running."""
        self.end(process)
        directory = self.cluster(PROCESSES[process])
        self._running[process] = spawn(*process, "--dir", directory, stderr=self._root / "-".join(process))

    def end(self, process: tuple[str, ...]) -> None:
        if process in self._running:
            running = self._running.pop(process)
            running.terminate()
            running.communicate(timeout=WITHIN_S)

    def end_all(self) -> None:
        for process in [*self._running]:
            self.end(process)

    def wait_in_sync(self, names: str) -> None:
        """Wait until the named servers are in sync, and check that each uses its machine's address."""
        config = config_in_force(self.cluster())
        servers = tuple(server for server in config.servers if server.name in names)
        for server in servers:
            assert f"{self._network}{PROCESSES['server', server.name]}:" in server.requests
        selected_config = replace(config, servers=servers, faculties=())
        wait_for(lambda: unreadiness(observe(selected_config)) is None, f"servers {names} in sync")


@pytest.fixture
def machines(tmp_path: Path) -> Iterator[Machines]:
    new_machines = Machines(tmp_path)
    yield new_machines
    new_machines.end_all()


def test_three_servers_start_on_separate_machines(machines: Machines) -> None:
    machines.type("A new cluster", FIRST)
    machines.type("Create the cluster", OTHERS)
    machines.type("Copy what belongs to each machine")
    machines.type("A new cluster", OTHERS)
    for process in PROCESSES:
        machines.restart(process)
    machines.wait_in_sync("abc")


def test_two_server_cluster_grows_to_three_servers_without_data_loss(machines: Machines) -> None:
    machines.type("Create the cluster")
    machines.type("Copy what belongs to each machine")
    pair = [process for process in PROCESSES if process != ("server", "c")]
    for process in pair:
        machines.restart(process)
    machines.wait_in_sync("ab")
    request = aulario("request", "--dir", machines.cluster(13), "--faculty", 1, "Historia", 1, 0)
    assert request.returncode == 0, request.stdout + request.stderr

    machines.type("From a pair to three servers")
    machines.type("A new cluster", OTHERS)
    for process in pair:
        machines.restart(process)
        machines.wait_in_sync("ab")
    machines.restart(("server", "c"))
    machines.wait_in_sync("abc")
    # A server is in sync as soon as it has the events, but it stores their commit point later.
    wait_for(lambda: "Historia" in aulario("allocations", "--dir", machines.cluster(14)).stdout, "the allocation on c")


def test_two_server_cluster_on_one_machine_grows_to_three_servers_without_data_loss(tmp_path: Path) -> None:
    section = PAGE.partition("### From a pair to three servers")[2].partition("\n## ")[0]
    reader = Reader(tmp_path / "home")
    try:
        reader.type(Example("aulario up --dir cluster --faculties 1 --no-web", READY))
        reader.type(Example("aulario request --dir cluster --faculty 1 Historia 1 0", ""))
        reader.stop()
        for example in examples_in(section):
            reader.type(example._replace(output=READY))
        reader.wait_ready()
        assert "Historia" in reader.type(Example("aulario allocations --dir cluster", ""))
        assert len(config_in_force(reader.home / "cluster").servers) == 3
    finally:
        reader.stop()
