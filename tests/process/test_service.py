"""A process that runs as systemd starts it: without a terminal, and with its output in the journal."""

import json
import os
import signal
import socket
import subprocess
import sys
from contextlib import contextmanager

from nodes.replication.status_client import fetch_status
from ops.config.directory import load_next_start_config
from ops.lab.scratch_directory import find_free_base_port
from tests.process.running_cluster import WITHIN_S, aulario, environ


@contextmanager
def service(*arguments):
    journal, stream = socket.socketpair()
    journal.settimeout(WITHIN_S)
    with stream:
        status = os.fstat(stream.fileno())
        variables = environ({"JOURNAL_STREAM": f"{status.st_dev}:{status.st_ino}"})
        command = [sys.executable, "-m", "ops.cli", *arguments]
        process = subprocess.Popen(command, stderr=stream, env=variables, start_new_session=True)
    with process, journal, journal.makefile() as lines:
        try:
            yield process, lines
        finally:
            process.kill()


def test_service_survives_sighup_logs_priorities_and_notices_an_edit(tmp_path):
    init = aulario("init", "--dir", tmp_path, "--faculties", 1, "--base-port", find_free_base_port(), "--systemd")
    assert "sudo systemctl enable --now aulario-server-a.service" in init.stderr
    assert " --log-text" in (tmp_path / "systemd" / "aulario-faculties.service").read_text()
    with service("faculty", "1", "--log-text", "--dir", tmp_path) as (process, lines):
        assert any(line.startswith("<6>faculty started ") for line in lines)
        process.send_signal(signal.SIGHUP)
        assert any(line.startswith("<4>a server does not answer ") for line in lines)
        path = tmp_path / "aulario.toml"
        path.write_text(path.read_text().replace("[timing]", "[timing]\nretry_ms = 1500"))
        status = fetch_status(load_next_start_config(tmp_path).faculty(1).http)
        assert status["settings"]["pending_restart"] == ["timing"]


def test_unit_of_an_earlier_release_still_logs_json(tmp_path):
    aulario("init", "--dir", tmp_path, "--faculties", 1, "--base-port", find_free_base_port())
    with service("faculty", "1", "--dir", tmp_path) as (_, lines):
        warning = json.loads(next(line for line in lines if line.startswith("<4>")).removeprefix("<4>"))
    assert (warning["level"], warning["process"]) == ("warning", "faculty")
    assert {"event", "ts"} <= warning.keys()


def test_name_that_resolves_to_loopback_is_an_error(tmp_path):
    aulario("init", "--dir", tmp_path, "--faculties", 0, "--base-port", find_free_base_port())
    path = tmp_path / "aulario.toml"
    path.write_text(path.read_text().replace("127.0.0.1", "localhost"))
    (tmp_path / "machine").write_text("a\n")
    with service("server", "a", "--dir", tmp_path) as (process, lines):
        assert lines.readline().startswith("<3>Error: localhost resolves to 127.0.0.1 here")
        assert process.wait(WITHIN_S) == 2
