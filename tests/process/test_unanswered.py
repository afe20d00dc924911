"""Who is not answered learns from the answer, and from `aulario status`, who is missing."""

from __future__ import annotations

import shutil
import socket as tcp
from pathlib import Path

import pytest

from tests.process.running_cluster import RunningCluster, aulario, cluster, wait_for

SETTINGS = {"AULARIO_TIMING_ANSWER_MS": "3000"}
"""A program's attempts then end after 2.5, 3.75 and 5 s, so the faculty's UNKNOWN does not fall between two."""
ASKED = "request", "Filosofía", 7, 2, "--faculty", 1


def test_while_the_witness_is_dead_too_who_asks_hears_that_no_server_may_lead(tmp_path: Path) -> None:
    why = "the witness is unreachable, so no server can become primary; restart the witness"
    with cluster(tmp_path / "c", "--faculties", 1, settings=SETTINGS) as running:
        passive = running.passive()
        running.kill(running.status()["witness"]["pid"])
        running.kill(running.active()["pid"])
        wait_for(lambda: running.server(passive["name"])["waits_for"] == why, "the backup knows why it may not lead")
        told = aulario(*ASKED, "--dir", running.directory)
        assert (told.returncode, why in told.stdout) == (3, True), told.stdout
        told = aulario("release", "t1", "--faculty", 1, "--reason", "gotera", "--dir", running.directory)
        assert (told.returncode, why in told.stdout) == (3, True), told.stdout
        shown = aulario("status", "--dir", running.directory)
        assert shown.stderr == f"server-{passive['name']} waits: {why}\n"


@pytest.mark.parametrize("pattern", ["async", "lbb"])
def test_a_faculty_with_a_wrong_port_names_the_server_and_the_address(tmp_path: Path, pattern: str) -> None:
    with cluster(tmp_path / "c", "--faculties", 1, settings=SETTINGS) as running, tcp.socket() as bound:
        bound.bind(("127.0.0.1", 0))  # the port is taken, and nobody listens
        server, wrong = running.active(), f"tcp://127.0.0.1:{bound.getsockname()[1]}"
        elsewhere = _copied(running, server["requests"], wrong)
        running.kill(running.status()["faculties"][0]["pid"])
        running.start_process("faculty", 1, "--pattern", pattern, "--config", elsewhere)
        silent = f"server-{server['name']} does not answer faculty-1 at {wrong}\n"
        wait_for(lambda: aulario("status", "--config", elsewhere).stderr == silent, "the faculty says it")
        told = aulario(*ASKED, "--config", elsewhere)
        assert (told.returncode, told.stdout.split()[0]) == (3, "UNKNOWN")
        assert f"server {server['name']} does not answer at {wrong}" in told.stdout
        said = running.directory.with_suffix(".faculty.stderr").read_text()
        assert wrong in next(line for line in said.splitlines() if "a server does not answer" in line)


def _copied(running: RunningCluster, endpoint: str, wrong: str) -> Path:
    """The configuration of another machine, where an address was mistyped."""
    elsewhere = running.directory.with_name("elsewhere")
    elsewhere.mkdir()
    shutil.copytree(running.directory / "keys", elsewhere / "keys")
    text = (running.directory / "aulario.toml").read_text(encoding="utf-8")
    assert f'"{endpoint}"' in text
    copy = elsewhere / "aulario.toml"
    copy.write_text(text.replace(f'"{endpoint}"', f'"{wrong}"'), encoding="utf-8")
    return copy
