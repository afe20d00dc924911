"""Run the commands of a manual page in order, in an empty directory."""

import os
import re
import shlex
import subprocess
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import Final, NamedTuple

from nodes.process.parent_death import die_with_parent
from nodes.replication.status_client import fetch_status
from ops.cluster.status_polling import fetch_cluster_status, why_cluster_not_ready
from ops.config.directory import config_in_force
from ops.lab.scratch_directory import find_free_base_port
from tests.fork_server import command_prefix
from tests.process.running_cluster import WITHIN_S, environ, wait_for, without_events
from tests.pseudo_terminal import pseudo_terminal
from tests.time_zones import NO_ZONE

HOME: Final = "/srv/aulario"
"""The working directory that the manual assumes."""

TERMINAL_WIDTH: Final = 100

LONG_RUNNING: Final = ("up", "server", "witness", "faculty")
"""Commands that run until they are stopped."""

IDS: Final = re.compile(
    r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|\b[0-9a-f]{16}\b|(?m:^[0-9a-f]{8}(?=  ))"
    r"|(?<=  )[0-9a-f]{8}(?= [A-Z])"  # before a course's name in `log tail`
    r"|(?<=seq )\d+|(?<=/entrar#)[\w-]+|(?<=cluster aulario-)[0-9a-f]{8}"
)
"""Identifiers that differ in each run and that later commands refer to."""


class Example(NamedTuple):
    """A command from a page, and the output shown below it."""

    command: str
    output: str


def examples_in(text: str) -> Iterator[Example]:
    """Extract every command that follows a `$` prompt in the code blocks."""
    text = re.sub(r"(?m)^ready: .*[,;]\n(  .*\n)+", lambda lines: lines[0].replace("\n  ", " "), text)  # as in a pipe
    for block in re.findall(r"^```\w*\n(.*?)^```", text, re.MULTILINE | re.DOTALL):
        for session in re.findall(r"^\$ (.*\n(?:(?!\$ ).*\n)*)", block, re.MULTILINE):
            command, _, output = session.partition("\n")
            yield Example(command, output)


class Reader:
    """Runs commands as the manual shows them, except that `aulario` gets free ports."""

    def __init__(self, home: Path, *, in_terminal: bool = False, base_port: int | None = None) -> None:
        self._in_terminal = in_terminal
        self.home = home
        self._background: list[subprocess.Popen[bytes]] = []
        self._terminals = 0
        self._real_ids: dict[str, str] = {}
        home.mkdir(exist_ok=True)
        base_port = base_port or find_free_base_port()
        programs = home.parent / "bin"
        programs.mkdir()
        (programs / "aulario").write_text(
            f'#!/bin/sh\ncase "$1 $*" in *--only*) ;; up*|init*) set -- "$@" --base-port {base_port} ;; esac\n'
            f'exec {shlex.join(command_prefix())} "$@"\n'
        )
        (programs / "aulario").chmod(0o755)
        self.environ = environ(NO_ZONE) | {"PATH": f"{programs}:{os.environ['PATH']}"}
        self.environ["AULARIO_TIMING_PROFILE"] = "slow"  # a false failover would change the output
        self.environ["SUDO_USER"] = "registrar"  # the log names the account that runs a command

    def type(self, shown: Example) -> str:
        """Run a command, in the background if it is long-running.

        Return its output without log lines, and with temporary paths replaced by those that the manual shows.
        """
        command = re.sub(r"[\w-]+", lambda word: self._real_ids.get(word[0], word[0]), shown.command)
        output = self._start_background(command, shown.output) if is_long_running(shown) else self._run_to_end(command)
        self._real_ids |= zip(IDS.findall(shown.output), IDS.findall(output), strict=False)
        return output.replace(str(self.home), HOME)

    def wait_ready(self) -> None:
        """Wait until the cluster is ready and its logs are signed, as they would be for a human reader."""
        config = config_in_force(self.home / "cluster")
        wait_for(lambda: why_cluster_not_ready(fetch_cluster_status(config)) is None, "a ready cluster")
        for server in config.servers:
            wait_for(lambda http=server.http: is_signed(http), f"signatures of {server.name}")

    def stop(self) -> None:
        """Interrupt every background command, as Ctrl-C would."""
        for process in self._background:
            process.terminate()
        while self._background:
            assert self._background.pop().wait(WITHIN_S) == 0

    def _run_to_end(self, command: str) -> str:
        run = partial(subprocess.run, ["bash", "-c", command], cwd=self.home, timeout=WITHIN_S, check=False, text=True)
        if self._in_terminal:
            with pseudo_terminal(TERMINAL_WIDTH) as (terminal, lines):
                variables = self.environ | {"COLUMNS": str(TERMINAL_WIDTH)}
                process = run(env=variables, stdin=subprocess.DEVNULL, stdout=terminal, stderr=terminal)
            output = "".join(f"{line}\n" for line in lines)
        else:
            process = run(env=self.environ, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
            output = process.stdout
        assert process.returncode == 0, f"{command} ended with {process.returncode}: {output}"
        return output

    def _start_background(self, command: str, output: str) -> str:
        """Start a background command, and wait until it prints the documented output or logs that it has started."""
        self._terminals += 1
        terminal = self.home.parent / f"terminal-{self._terminals}"
        with terminal.open("wb") as screen:
            process = subprocess.Popen(
                ["bash", "-c", f"exec {command}"],
                cwd=self.home,
                env=self.environ,
                stdin=subprocess.DEVNULL,
                stdout=screen,
                stderr=subprocess.STDOUT,
                preexec_fn=partial(die_with_parent, os.getpid()),
            )
        self._background.append(process)

        def is_over() -> bool:
            lines = without_events(terminal.read_text()).splitlines()
            output_lines = [line for line in lines if not line.startswith("{")]
            return len(output_lines) >= output.count("\n") if output else "started" in " ".join(lines)

        wait_for(lambda: is_over() or process.poll() is not None, f"what {command} says")
        if output.startswith("Error: "):
            assert process.wait(WITHIN_S) != 0
            self._background.remove(process)
        lines = without_events(terminal.read_text()).splitlines(keepends=True)
        return "".join(line for line in lines if not line.startswith("{"))


def is_signed(http: str) -> bool:
    """Return whether a server has signed its whole log, which takes at most a second."""
    status = fetch_status(http)
    return status is not None and status["signed"] == status["seq"]


def is_long_running(shown: Example) -> bool:
    """Return whether a command runs until it is stopped."""
    return shown.command.startswith("aulario ") and shown.command.split()[1] in LONG_RUNNING


def normalized(text: str) -> str:
    """Remove what varies between runs: numbers, plurals after them, ids, empty lines and column widths.

    The lines about state digests are removed too, because they appear only after some seconds.
    """
    text = re.sub(r"(?m)^state digests? .*\n?", "", text)
    text = re.sub(r"(version [\d.]+)\+[\d.]+", r"\1", text)  # only a tagged commit has the plain version
    text = re.sub(r"\s+\n", "\n", f"\n{text}")
    text = re.sub(r"\b[0-9a-f]{64}\b|(?<=hash |gest )[0-9a-f]{12}\b", "HASH", IDS.sub("ID", text))
    text = re.sub(r"\b(\d+ \w+?)s?\b", r"\1", text)
    return re.sub(r" +|─+", " ", re.sub(r"\d+(\.\d+)?", "0", text))
