"""Real servers whose wall clocks are wrong by days."""

import json
import os
import subprocess
import sys
import time
from functools import partial

import pytest

from nodes.process.parent_death import die_with_parent
from ops.cluster.status_polling import fetch_cluster_status
from ops.cluster.supervisor import default_launch_options
from ops.config.directory import load_next_start_config
from ops.lab.check_results import UnsupportedHost
from ops.lab.scratch_directory import find_free_base_port
from tests.links.wall_clock import set_clock, with_wall_clocks
from tests.process.running_cluster import aulario, environ, wait_for

NINE_DAYS_S = 9 * 86_400
SLOW = {"AULARIO_TIMING_PROFILE": "slow"}


class Pair:
    """A witness and two servers, each with its own wall clock."""

    def __init__(self, root):
        self.root = root
        self.directory = root / "cluster"
        self.processes = {}
        self._launch_options = with_wall_clocks(root, default_launch_options)
        aulario("init", "--dir", self.directory, "--base-port", find_free_base_port(), "--faculties", 1)
        self._config = load_next_start_config(self.directory)

    def start(self, ahead_s):
        for name, command in {"witness": ["witness"], "a": ["server", "a"], "b": ["server", "b"]}.items():
            variables = environ(SLOW) | self._launch_options(name).environ
            set_clock(self.root, name, ahead_s.get(name, 0))
            self.processes[name] = subprocess.Popen(
                [sys.executable, "-m", "aulario", *command, "--dir", self.directory],
                env=variables,
                preexec_fn=partial(die_with_parent, os.getpid()),
            )
            if name == "a":
                self.wait_for_primary("a")
        wait_for(lambda: self.server("a")["in_sync"] == ["a", "b"], "both servers in sync")

    def server(self, name):
        return next(server for server in fetch_cluster_status(self._config)["servers"] if server["name"] == name)

    def wait_for_primary(self, name):
        wait_for(lambda: self.server(name)["active"], f"{name} as primary")

    def days_ahead_of_a_new_booking(self, name):
        result = aulario("request", "--faculty", 1, "Algebra", 1, 0, "--dir", self.directory)
        assert result.returncode == 0, result.stderr
        last_event = aulario("log", "export", self.directory / f"server-{name}").stdout.splitlines()[-1]
        return round((json.loads(last_event)["ts"] / 1e6 - time.time()) / 86_400)


@pytest.fixture
def pair(tmp_path):
    try:
        servers = Pair(tmp_path)
    except UnsupportedHost as error:
        pytest.skip(str(error))
    yield servers
    for process in servers.processes.values():
        process.kill()
        process.wait()


def test_restart_of_the_primary_does_not_spread_the_backups_clock(pair):
    pair.start({"b": NINE_DAYS_S})
    pair.processes["a"].terminate()
    pair.wait_for_primary("b")
    assert pair.days_ahead_of_a_new_booking("b") == 0


def test_status_advises_a_switchover_that_corrects_log_time(pair):
    pair.start({"a": -NINE_DAYS_S, "b": -NINE_DAYS_S})
    for name in "ab":
        set_clock(pair.root, name, 0)
    assert pair.days_ahead_of_a_new_booking("a") == -9
    assert "`aulario switchover" in aulario("status", "--dir", pair.directory).stderr
    assert aulario("switchover", "--dir", pair.directory).returncode == 0
    assert pair.days_ahead_of_a_new_booking("b") == 0
