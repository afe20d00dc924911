"""An unanswered request and `aulario status` both name the unreachable node."""

import re
import shutil
import signal
import socket as tcp
from pathlib import Path

import pytest

from ops.config.directory import read_process_ids
from tests.process.running_cluster import RunningCluster, aulario, cluster, wait_for

SETTINGS = {"AULARIO_TIMING_PROFILE": "slow", "AULARIO_TIMING_ANSWER_MS": "3000"}
"""A program's attempts then end after 2.5, 3.75 and 5 s, so the faculty's UNKNOWN does not fall between two."""
REQUEST = "request", "Filosofía", 7, 2, "--faculty", 1


def test_reply_names_the_dead_witness_when_no_server_can_become_primary(tmp_path: Path) -> None:
    reason = "the witness is unreachable, so no server can become primary; restart the witness"
    with cluster(tmp_path / "c", "--faculties", 1, settings=SETTINGS) as running:
        passive = running.passive()
        running.kill(running.complete_status()["witness"]["pid"])
        running.kill(running.active()["pid"])
        wait_for(lambda: running.server(passive["name"])["waits_for"] == reason, "the backup knows why it may not lead")
        process = aulario(*REQUEST, "--dir", running.directory)
        assert (process.returncode, reason in process.stdout) == (3, True), process.stdout
        process = aulario("release", "t1", "--faculty", 1, "--reason", "gotera", "--dir", running.directory)
        assert (process.returncode, reason in process.stdout) == (3, True), process.stdout
        status = aulario("status", "--dir", running.directory)
        assert status.stdout.splitlines()[-1] == "down: cannot commit, because no server answers as primary"
        cause, step = status.stderr.splitlines()
        assert re.fullmatch(r"no answer from server-\w, witness", cause) and "`aulario witness --dir" in step


def test_commands_name_the_missing_processes_when_the_primary_cannot_commit(tmp_path: Path) -> None:
    courses = tmp_path / "courses.csv"
    courses.write_text("Course;Students;Hours\nAlgebra;30;Mo 8-10\n")
    with cluster(tmp_path / "c", "--faculties", 2, "--servers", 2, settings=SETTINGS) as running:
        directory = running.directory
        wait_for(lambda: aulario("term", "use", "T", "--dir", directory).returncode == 0, "a first commit")
        assert aulario("import", courses, "--faculty", 2, "--yes", "--dir", directory).returncode == 0
        backup = running.passive()
        # Without the witness, the primary cannot remove its backup. It accepts requests, and never answers them.
        running.kill(running.complete_status()["witness"]["pid"])
        running.kill(backup["pid"])
        wait_for(lambda: "down:" in aulario("status", "--dir", directory).stdout, "the diagnosis")

        for command in (
            "undo-import --yes",
            f"import {courses} --faculty 1 --yes",
            "request --faculty 1 Art 1 0",
            "term use U",
            "term close T --yes",
        ):
            process = aulario(*command.split(), "--dir", directory)
            output = process.stdout + process.stderr
            assert process.returncode == 3, output
            assert f"`aulario server {backup['name']} --dir {directory}`" in output, output
            assert f"`aulario witness --dir {directory}`" in output, output


def test_status_does_not_advise_starting_a_web_interface_that_is_running_but_silent(tmp_path: Path) -> None:
    with cluster(tmp_path / "c", "--faculties", 1, settings=SETTINGS, pages=True) as running:
        running.kill(read_process_ids(running.directory)["web"], signal.SIGSTOP)
        cause, step = aulario("status", "--dir", running.directory).stderr.splitlines()
        assert cause == "running, but not responding: web-a"
        assert "still starting" in step


@pytest.mark.parametrize("pattern", ["async", "lbb"])
def test_a_faculty_with_a_wrong_port_names_the_server_and_the_address(tmp_path: Path, pattern: str) -> None:
    with cluster(tmp_path / "c", "--faculties", 1, settings=SETTINGS) as running, tcp.socket() as bound:
        bound.bind(("127.0.0.1", 0))  # the port is taken, and nobody listens
        server, wrong_endpoint = running.active(), f"tcp://127.0.0.1:{bound.getsockname()[1]}"
        other_config = _copied(running, server["requests"], wrong_endpoint)
        running.kill(running.complete_status()["faculties"][0]["pid"])
        running.start_process("faculty", 1, "--pattern", pattern, "--config", other_config)
        warning = f"symptom: faculty-1 cannot connect to server-{server['name']} at {wrong_endpoint}\n"
        wait_for(
            lambda: warning in aulario("status", "--verbose", "--config", other_config).stderr, "the faculty says it"
        )
        assert "the configuration differs" in aulario("status", "--config", other_config).stderr
        process = aulario(*REQUEST, "--config", other_config)
        assert (process.returncode, process.stdout.split()[0]) == (3, "UNKNOWN")
        assert f"server {server['name']} does not answer at {wrong_endpoint}" in process.stdout
        stderr = running.directory.with_suffix(".faculty.stderr").read_text()
        assert wrong_endpoint in next(line for line in stderr.splitlines() if "a server does not answer" in line)


def _copied(running: RunningCluster, endpoint: str, wrong_endpoint: str) -> Path:
    """Create a copy of the configuration with a mistyped address, as another machine might have."""
    other_directory = running.directory.with_name("elsewhere")
    other_directory.mkdir()
    shutil.copytree(running.directory / "keys", other_directory / "keys")
    text = (running.directory / "aulario.toml").read_text(encoding="utf-8")
    assert f'"{endpoint}"' in text
    copy = other_directory / "aulario.toml"
    copy.write_text(text.replace(f'"{endpoint}"', f'"{wrong_endpoint}"'), encoding="utf-8")
    return copy
