"""Start a cluster by running the command that each process names as the next one."""

import json
import shlex

import pytest

from ops.lab.scratch_directory import find_free_base_port
from tests.process.running_cluster import aulario, spawn, wait_for

SLOW = {"AULARIO_TIMING_PROFILE": "slow"}


def named_command(text):
    return shlex.split(text.rpartition(": aulario ")[2])


@pytest.fixture
def start(tmp_path):
    """Return a function that starts a process, and returns another that waits for a line in its log."""
    processes = []

    def start_process(arguments):
        path = tmp_path / f"{len(processes)}.log"
        processes.append(spawn(*arguments, settings=SLOW, stderr=path))

        def find_line(text):
            events = (json.loads(line)["event"] for line in path.read_text().split("\n")[:-1])
            return next((event for event in events if text in event), None)

        return lambda text: wait_for(lambda: find_line(text), f"{text!r} in the log of {arguments}")

    yield start_process
    for process in processes:
        process.kill()
        process.communicate()


def test_each_command_names_the_next_and_the_servers_log_their_roles(tmp_path, start):
    directory = str(tmp_path / "my cluster")
    command = named_command(aulario("init", "--dir", directory, "--base-port", find_free_base_port()).stderr)
    logs = {}
    for name in ("witness", "server a", "server b"):
        assert command == [*name.split(), "--dir", directory]
        logs[name] = start(command)
        logs[name](" started")
        command = named_command(logs[name]("next, in another terminal"))
    assert command == ["request", "Algebra", "1", "0", "--faculty", "1", "--dir", directory]

    logs["server a"]("server b is in sync as a backup")
    logs["server b"]("following the primary, server a")
    logs["server b"]("missed event")
    logs["server b"]("in sync with the primary")


@pytest.mark.parametrize("command", ["witness", "server a"])
def test_process_without_a_cluster_names_init(tmp_path, command):
    process = aulario(*command.split(), "--dir", tmp_path)
    assert process.returncode == 2
    assert f"`aulario init --dir {tmp_path}`" in process.stderr
