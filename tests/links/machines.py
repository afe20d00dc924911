"""The machines of docs/operate/install.md, each with its own network namespace, address and home directory."""

import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager, suppress
from functools import partial
from itertools import count
from pathlib import Path
from typing import NamedTuple

import pytest

from nodes.config.cluster import ClusterConfig
from nodes.process.parent_death import die_with_parent
from ops.cluster.status_polling import fetch_cluster_status, why_cluster_not_ready
from ops.config.directory import load_next_start_config, read_process_ids
from ops.lab.check_results import UnsupportedHost
from tests.fork_server import command_prefix
from tests.links import network
from tests.process.running_cluster import REPOSITORY, WITHIN_S, environ, wait_for, wait_for_exit

ADDRESSES = {"a": "10.0.0.11", "b": "10.0.0.12", "witness": "10.0.0.13", "c": "10.0.0.14"}
NAMESPACES = {"a": "a", "b": "b", "witness": "c", "c": "c"}
"""There are only three namespaces. Server c shares the witness's, with another address."""


class Command(NamedTuple):
    machine: str
    text: str


def commands_in(page: str, heading: str) -> list[Command]:
    """Return the commands in a section of the manual, each of which ends with a comment such as `# on a`."""
    text = (REPOSITORY / "docs/operate" / page).read_text(encoding="utf-8")
    section = re.search(rf"^##+ {heading}\n(.*?)(?=^##|\Z)", text, re.MULTILINE | re.DOTALL)[1]
    commands = []
    for line in re.search(r"^```\n(.*?)^```", section, re.MULTILINE | re.DOTALL)[1].splitlines():
        command, machine = line.split("# on ")
        commands.append(Command(machine, command.strip()))
    return commands


def restore_from(survivor: str) -> list[Command]:
    """Return the guide's commands, in which only the witness's machine survives, for another survivor."""
    names = {"witness": survivor, survivor: "witness"}
    commands = []
    for machine, text in commands_in("backup.md", "Restore from the last machine"):
        text = re.sub(r"\w+(?=\.bundle)", lambda match: names.get(match[0], match[0]), text)
        commands.append(Command(names.get(machine, machine), text.replace(ADDRESSES[survivor], ADDRESSES["witness"])))
    return commands


def replacement_of(lost: str, survivor: str) -> list[Command]:
    """Return the guide's commands, in which `b` is lost and `a` survives, for another machine."""
    if lost == "witness":
        return commands_in("install.md", "Replace the witness's machine")
    commands = []
    for machine, text in commands_in("install.md", "Replace a server's machine"):
        text = re.sub(r"\bb\b", lost, text).replace(ADDRESSES["b"], ADDRESSES[lost])
        commands.append(Command({"a": survivor, "b": lost}.get(machine, machine), text))
    return commands


class Machines:
    """Run commands on the machines. `scp` copies between their home directories."""

    def __init__(self, root: Path, profile: str, checkout: Path = REPOSITORY) -> None:
        self._checkout = checkout
        self._root = root
        self._profile = profile
        self._running: dict[str, subprocess.Popen[bytes]] = {}
        self._numbers = count()
        self.release: Mapping[str, str] | None = None
        """The environment of an extracted release, if commands are to run that instead of the checkout."""
        # Most tests need no room list. The checkout of an earlier release has the samples without this option.
        self.adds_sample_rooms = "--sample-rooms" in (checkout / "ops/commands/cluster/configuration.py").read_text()
        for name in ADDRESSES:
            self.home(name).mkdir()

    def home(self, machine: str) -> Path:
        return self._root / machine

    def config(self, machine: str = "a") -> ClusterConfig:
        return load_next_start_config(self.home(machine) / "cluster")

    def on(self, machine: str) -> AbstractContextManager[None]:
        """Move this thread to a machine, for example to reach its web interface."""
        return network.inside(NAMESPACES[machine])

    def follow(self, commands: list[Command]) -> None:
        for command in commands:
            self.run(*command)

    def install(self, init_options: str = "") -> None:
        init, *other_commands = commands_in("install.md", "Create the cluster")
        self.follow([init._replace(text=f"{init.text} {init_options}"), *other_commands])

    def run(self, machine: str, command: str) -> str:
        """Run a command that must succeed, and return its output. A long-running one is left running."""
        if self.adds_sample_rooms and command.startswith("aulario init") and "--machine" in command:
            command += " --sample-rooms"
        program, *arguments = shlex.split(command)
        if program == "scp":
            self._copy(machine, *arguments[-2:])
        elif program == "aulario" and arguments[0] in ("up", "witness"):
            self._start(machine, command)
        else:
            result = self.attempt(machine, command)
            assert result.returncode == 0, f"{command} on {machine}: {result.stdout}{result.stderr}"
            return result.stdout
        return ""

    def attempt(self, machine: str, command: str, stdin: int = subprocess.DEVNULL) -> subprocess.CompletedProcess[str]:
        options = self._options(machine, command) | {"stdin": stdin}
        with self.on(machine):
            return subprocess.run(**options, capture_output=True, text=True, timeout=WITHIN_S, check=False)

    def allocations(self, machine: str) -> list[dict]:
        return [json.loads(line) for line in self.run(machine, "aulario allocations --all -o json").splitlines()]

    def status(self, machine: str = "a") -> dict:
        return fetch_cluster_status(self.config(machine))

    def wait_until_ready(self, machine: str = "a") -> None:
        wait_for(lambda: why_cluster_not_ready(self.status(machine)) is None, "a ready cluster")

    def stop(self, machine: str) -> None:
        """Press Ctrl-C in the terminal of a machine's long-running command."""
        process = self._running.pop(machine)
        process.send_signal(signal.SIGINT)
        assert process.wait(WITHIN_S) == 0

    def wait_for_exit(self, machine: str) -> None:
        """Wait until a machine's long-running command ends by itself."""
        self._running[machine].wait(WITHIN_S)
        del self._running[machine]

    def is_running(self, machine: str) -> bool:
        return machine in self._running

    def spawn(self, machine: str, command: str) -> subprocess.Popen[bytes]:
        """Start a further long-running command, which the caller must end."""
        with self.on(machine):
            return subprocess.Popen(**self._options(machine, command), preexec_fn=partial(die_with_parent, os.getpid()))

    def unplug(self, machine: str) -> None:
        """Disconnect a machine. As after a power cut, its peers get no answer, not even a reset."""
        network.ip(f"link set data-{NAMESPACES[machine]} down", host=network.SWITCH)

    def plug_in(self, machine: str) -> None:
        network.ip(f"link set data-{NAMESPACES[machine]} up", host=network.SWITCH)

    def destroy(self, machine: str) -> Path:
        """Kill a machine's processes and give it an empty home directory. Return the path of the old one."""
        self.kill(machine)
        remains = self.home(machine).rename(self._root / f"lost-{next(self._numbers)}")
        self.home(machine).mkdir()
        return remains

    def close(self) -> None:
        for machine in list(self._running):
            self.kill(machine)

    def kill(self, machine: str) -> None:
        process = self._running.pop(machine)
        children = set(read_process_ids(self.home(machine) / "cluster").values()) if process.poll() is None else set()
        for pid in children:  # first, because they would shut down cleanly if their parent died
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        process.kill()
        process.wait()
        wait_for_exit(*children)

    def environment(self) -> dict[str, str]:
        return environ({"AULARIO_TIMING_PROFILE": self._profile, "PYTHONPATH": str(self._checkout)})

    def _options(self, machine: str, command: str) -> dict:
        arguments = shlex.split(command)
        if arguments[0] == "aulario":
            arguments[:1] = [sys.executable, "-m", "aulario"] if self.release else command_prefix(self._checkout)
        environment = self.environment() | dict(self.release or {})
        return {"args": arguments, "cwd": self.home(machine), "env": environment, "stdin": subprocess.DEVNULL}

    def _start(self, machine: str, command: str) -> None:
        terminal = self._root / f"terminal-{next(self._numbers)}-{machine}"
        with terminal.open("wb") as output, self.on(machine):
            self._running[machine] = process = subprocess.Popen(
                **self._options(machine, command),
                stdout=output,
                stderr=output,
                preexec_fn=partial(die_with_parent, os.getpid()),
            )
        wait_for(lambda: "started" in terminal.read_text() or process.poll() is not None, f"{command} on {machine}")
        assert process.poll() is None, terminal.read_text()

    def _copy(self, machine: str, source: str, destination: str) -> None:
        address, name = destination.split(":")
        [receiver] = [other for other in ADDRESSES if ADDRESSES[other] == address]
        home = self.home(machine)
        paths = list(home.glob(os.path.relpath(home / source, home)))  # a command may print an absolute path
        assert paths, f"{source} does not exist on {machine}"
        for path in paths:
            copy = shutil.copytree if path.is_dir() else shutil.copy
            copy(path, self.home(receiver) / (name or path.name))


def _connect() -> None:
    """Put the machines, and the test itself, on one network."""
    network.ip("link add data type bridge", "link set data up", "addr add 10.0.0.1/24 dev data", host=network.SWITCH)
    network.ip("link set lo up", host=network.SWITCH)
    for host in network.HOSTS:
        network.join_bridge(host, "data")
    for machine, address in ADDRESSES.items():
        network.ip(f"addr add {address}/24 dev data", host=NAMESPACES[machine])


@contextmanager
def machines_in(root: Path, profile: str = "slow", checkout: Path = REPOSITORY) -> Iterator[Machines]:
    """Create the machines, with nothing installed. Skip the test if this host has no network namespaces."""
    try:
        with network.hosts(_connect):
            machines = Machines(root, profile, checkout)
            try:
                yield machines
            finally:
                machines.close()
    except UnsupportedHost as error:
        pytest.skip(str(error))


INSTALL = commands_in("install.md", "Create the cluster")
REPLACE_B = commands_in("install.md", "Replace a server's machine")
INSTALL_WITH_HTTPS = [*commands_in("install.md", "Create the cluster with HTTPS"), *INSTALL[1:]]
CERTIFICATE_NAMES = ADDRESSES["a"], ADDRESSES["b"], "rooms.example.edu"


def book(machines, machine, program, hours="Mo 8-10"):
    machines.run(machine, f"aulario request --faculty 1 {program} 1 0 --when '{hours}'")
