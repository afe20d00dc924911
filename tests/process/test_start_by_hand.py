"""Start a cluster by running the command that each process names as the next one."""

import json
import re
import shlex
from functools import partial

import pytest

from nodes.keys.secret_keys import secret_path
from nodes.rooms.principals import OPERATOR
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


@pytest.mark.parametrize(("started", "missing"), [("server b", "witness"), ("witness", "server b")])
def test_failed_commands_name_only_the_missing_process(tmp_path, start, started, missing):
    directory, courses = tmp_path / "cluster", tmp_path / "courses.csv"
    courses.write_text("Course;Students;Hours\nAlgebra;30;Mo 8-10\n")
    aulario("init", "--dir", directory, "--base-port", find_free_base_port(), "--min-copies", 2)
    for name in ("server a", started):
        start([*name.split(), "--dir", directory])(" started")
    if missing == "server b":  # a cluster that has served sends imports straight to the primary
        backup = spawn("server", "b", "--dir", directory, settings=SLOW, stderr=tmp_path / "b.log")
        try:
            wait_for(lambda: aulario("term", "use", "T", "--dir", directory).returncode == 0, "a first commit")
        finally:
            backup.kill()
            backup.communicate()
        wait_for(lambda: "refuses requests" in aulario("status", "--dir", directory).stderr, "too few copies")

    for command in (
        f"import {courses} --faculty 1 --yes",
        "request --faculty 1 Art 1 0",
        "term use T",
        "term close T --yes",
    ):
        process = aulario(*command.split(), "--dir", directory, environ={"AULARIO_TIMING_ANSWER_MS": "3000"})
        output = process.stdout + process.stderr
        assert process.returncode == 3, output
        assert f"`aulario {missing} --dir {directory}`" in output
        assert not re.search(r"aulario (faculty|up)(?!` if that runs it)", output), output


def test_status_explains_a_wait_for_unused_faculties_and_keeps_waiting(tmp_path, start):
    directory, errors = tmp_path / "cluster", tmp_path / "status.log"
    aulario("init", "--dir", directory, "--base-port", find_free_base_port(), "--faculties", 2)
    assert "waiting only" not in aulario("status", "--wait", 1, "--dir", directory).stderr
    for name in ("witness", "server a", "server b"):
        start([*name.split(), "--dir", directory])
    status = spawn("status", "--wait", 100, "--dir", directory, settings=SLOW, stderr=errors)
    try:
        wait_for(lambda: "omit --wait" in errors.read_text(), "the explanation")
        assert status.poll() is None
        secret_path(directory / "keys", OPERATOR).unlink()  # without this key, a request needs its faculty
        assert "aulario faculty 1 --dir" in aulario("request", "--faculty", 1, "Art", 1, 0, "--dir", directory).stdout
        start(shlex.split(errors.read_text().split("`")[1])[1:])
        assert status.wait(60) == 0
    finally:
        status.kill()
        status.communicate()
    assert errors.read_text().count("waiting only") == 1


@pytest.mark.parametrize("subdirectory", [".", "server-a"])
def test_command_inside_a_cluster_finds_it_or_names_its_directory(tmp_path, subdirectory):
    for name in ("cluster", "campus"):
        aulario("init", "--dir", tmp_path / name, "--base-port", find_free_base_port())
    run = partial(aulario, cwd=tmp_path / "cluster" / subdirectory)
    assert run("keys", "list").stdout == run("keys", "list", "--dir", tmp_path / "cluster").stdout != ""
    assert run("keys", "list", "--dir", "cluster").returncode == 2
    run("init")
    assert not (tmp_path / "cluster" / subdirectory / "cluster").exists()

    run = partial(aulario, cwd=tmp_path / "campus" / subdirectory)
    for command in ("status", "witness", "audit check"):
        process = run(*command.split())
        assert (process.returncode, f"(--dir {tmp_path / 'campus'})\n" in process.stderr) == (2, True)
