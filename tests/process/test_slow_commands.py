"""A primary keeps its role while a command computes, but not while it is blocked or stuck."""

import json
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

import pytest

from nodes.config.cluster import PROFILES
from nodes.rooms.clients.sender import Sender
from nodes.rooms.principals import OPERATOR
from nodes.rooms.wire.messages import DatesRequest
from ops.cluster.launcher import running_cluster
from ops.cluster.supervisor import PLAIN, LaunchOptions
from ops.config.directory import load_next_start_config, log_directory
from ops.lab.scratch_directory import find_free_base_port
from tests.process.running_cluster import aulario
from tests.process.slow_server import SLOW_S

pytestmark = pytest.mark.timing


@pytest.fixture(scope="module")
def directory(tmp_path_factory):
    directory = tmp_path_factory.mktemp("d") / "c"
    assert aulario("init", "--dir", directory, "--faculties", 1, "--base-port", find_free_base_port()).returncode == 0
    slow_server = LaunchOptions((sys.executable, "-P", "-m", "tests.process.slow_server"))
    config = replace(load_next_start_config(directory), timing=PROFILES["slow"], time_zone="UTC")
    with running_cluster(directory, config, lambda name: slow_server if name.startswith("server") else PLAIN):
        yield directory


def primary(directory):
    status = json.loads(aulario("status", "--wait", "--dir", directory, "-o", "json").stdout)
    return next(server for server in status["servers"] if server["role"] == "primary")


def send_slow_command(directory, mode, server):
    dates = "2027-02-01", "2027-05-28", "--pause", f"2027-04-12 {mode} {server['pid']}"
    return aulario("term", "dates", mode, *dates, "--dir", directory)


def test_r9_a_computing_primary_keeps_its_role_and_logs_the_command(directory):
    before, started_s = primary(directory), time.monotonic()
    result = send_slow_command(directory, "computes", before)
    elapsed_s = time.monotonic() - started_s

    assert result.returncode == 0, result.stderr
    after = primary(directory)
    assert (after["pid"], after["epoch"]) == (before["pid"], before["epoch"])
    lines = (log_directory(directory) / f"server-{before['name']}.log").read_text().splitlines()
    logged = [json.loads(line) for line in lines if "slow command" in line][-1]
    assert logged["command"] == "SetTermDates"
    assert SLOW_S * 0.8 < logged["duration_ms"] / 1_000 < elapsed_s


def test_r9_queued_slow_commands_do_not_add_up_to_a_failover(directory):
    before, config = primary(directory), load_next_start_config(directory)
    config = replace(config, timing=replace(config.timing, answer_ms=60_000))

    def add_break(day):
        pause = f"2027-04-{day}", f"2027-04-{day}", f"queues {before['pid']}"
        request = DatesRequest(f"break-{day}", "queues", first="2027-02-01", last="2027-05-28", pauses=(pause,))
        return Sender(config).send(request, OPERATOR)

    with ThreadPoolExecutor(12) as pool:
        assert all(answer.receipt for answer in pool.map(add_break, range(10, 22)))
    after = primary(directory)
    assert (after["pid"], after["epoch"]) == (before["pid"], before["epoch"])


@pytest.mark.parametrize("mode", ["loops", "blocks", "hangs"])
def test_r9_a_stuck_primary_is_replaced(directory, mode):
    before = primary(directory)
    send_slow_command(directory, mode, before)
    assert primary(directory)["pid"] != before["pid"]
