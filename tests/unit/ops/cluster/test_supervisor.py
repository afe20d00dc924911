"""The supervisor starts, stops and restarts real child processes."""

import json
import os
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path

import pytest

from es.atomic_files import write_file
from nodes.config.cluster import http_address
from nodes.process.logs import READING
from nodes.replication.status_client import fetch_status
from ops.cluster.supervisor import NOT_RESTARTED, Supervisor, next_restart_delay_s, spawn_aulario
from ops.config.directory import config_in_force
from ops.errors import OperationError
from ops.lab.scratch_directory import find_free_base_port
from tests.process.running_cluster import wait_for_exit
from tests.unit.ops.command import REPOSITORY, aulario
from tests.waiting import WITHIN_S


@pytest.fixture
def cluster(tmp_path: Path) -> Path:
    assert aulario("init", "--dir", tmp_path, "--base-port", find_free_base_port(), "--faculties", 1).returncode == 0
    return tmp_path


class SupervisedWitness:
    """A supervisor whose one child is a cluster's witness."""

    def __init__(self, directory: Path) -> None:
        self.pids: list[Mapping[str, int]] = []
        self.http = config_in_force(directory).witness.http
        self.log = directory / "logs" / "witness.log"
        self.supervisor = Supervisor(self.log.parent, self.pids.append)

    def unready_reason(self) -> str | None:
        status = fetch_status(self.http)
        return None if status is not None and status["pid"] == self.supervisor.pids()["witness"] else "no answer yet"


@pytest.fixture
def supervised(cluster: Path) -> Iterator[SupervisedWitness]:
    supervised_witness = SupervisedWitness(cluster)
    supervised_witness.supervisor.start({"witness": ["witness", "--dir", str(cluster)]})
    yield supervised_witness
    supervised_witness.supervisor.stop()


def alive(pid: int) -> bool:
    try:
        os.kill(pid, 0)
    except ProcessLookupError:
        return False
    return True


@pytest.mark.slow
def test_killed_child_can_be_revived(supervised: SupervisedWitness) -> None:
    supervisor = supervised.supervisor
    supervisor.await_ready(supervised.unready_reason, WITHIN_S)
    first = supervisor.pids()["witness"]
    os.kill(first, signal.SIGKILL)
    supervisor.restart_killed("witness")
    supervisor.await_ready(supervised.unready_reason, WITHIN_S)
    assert [started["witness"] for started in supervised.pids] == [first, supervisor.pids()["witness"]]
    assert supervisor.pids()["witness"] != first


@pytest.mark.slow
def test_child_death_ends_the_readiness_wait_without_a_restart(supervised: SupervisedWitness) -> None:
    supervisor = supervised.supervisor
    supervisor.await_ready(supervised.unready_reason, WITHIN_S)
    os.kill(supervisor.pids()["witness"], signal.SIGKILL)
    with pytest.raises(OperationError, match="witness was killed by SIGKILL") as raised:
        supervisor.await_ready(lambda: "never", WITHIN_S)
    assert raised.value.kind == 3
    assert supervisor.poll_exited() == []
    assert len(supervised.pids) == 1


LIMIT_S = 0.5


@pytest.mark.slow
@pytest.mark.parametrize(("event", "is_waited_for"), [(READING, True), ("waiting", False)])
def test_child_that_logs_replay_progress_extends_the_readiness_timeout(
    supervised: SupervisedWitness, event: str, is_waited_for: bool
) -> None:
    supervisor = supervised.supervisor
    supervisor.await_ready(supervised.unready_reason, WITHIN_S)
    ready_s = time.monotonic() + 4 * LIMIT_S

    def reads() -> str | None:
        with supervised.log.open("a") as log:
            log.write(json.dumps({"event": event, "seq": 256}) + "\n")
        return None if time.monotonic() > ready_s else "it reads"

    if is_waited_for:
        supervisor.await_ready(reads, LIMIT_S)
        assert time.monotonic() > ready_s
    else:
        with pytest.raises(OperationError, match="it reads"):
            supervisor.await_ready(reads, LIMIT_S)


@pytest.mark.slow
def test_restart_brings_back_a_killed_child(supervised: SupervisedWitness) -> None:
    supervisor = supervised.supervisor
    supervisor.await_ready(supervised.unready_reason, WITHIN_S)
    os.kill(supervisor.pids()["witness"], signal.SIGKILL)
    ended_names: list[str] = []
    while len(supervised.pids) == 1:
        ended_names += supervisor.poll_exited()
        assert supervisor.restart_due_processes() == []
    assert ended_names == ["witness"]
    supervisor.await_ready(supervised.unready_reason, WITHIN_S)


@pytest.mark.parametrize(
    ("exit_status", "needs_operator"),
    [(-signal.SIGKILL, False), (-signal.SIGSEGV, False), (0, False), (1, False), (2, True), (3, False), (4, True)],
)
def test_usage_and_integrity_errors_are_not_restarted(exit_status: int, needs_operator: bool) -> None:
    assert (exit_status in NOT_RESTARTED) == needs_operator


def test_restart_backoff_doubles_and_resets_after_a_long_run() -> None:
    pause_s, pauses_s = 0.0, []
    for _ in range(8):
        pause_s = next_restart_delay_s(pause_s, lived_s=0.4)
        pauses_s.append(pause_s)
    assert pauses_s == [1, 2, 4, 8, 16, 30, 30, 30]
    assert next_restart_delay_s(30, lived_s=29) == 30
    assert (
        next_restart_delay_s(30, lived_s=31)
        == next_restart_delay_s(2, lived_s=6)
        == next_restart_delay_s(0, lived_s=6)
        == 1
    )
    assert next_restart_delay_s(2, lived_s=4) == 4


@pytest.mark.slow
def test_process_with_damaged_log_stays_down_while_others_restart(cluster: Path) -> None:
    (cluster / "server-a" / "data.mdb").write_bytes(b"no log")
    started: list[Mapping[str, int]] = []
    supervisor = Supervisor(cluster / "logs", started.append)
    supervisor.start({name: [*name.split("-"), "--dir", str(cluster)] for name in ("server-a", "witness")})
    try:
        assert until(supervisor.poll_exited) == ["server-a"]
        assert supervisor.exit_error("server-a").kind == 4
        assert supervisor.restart_delay_s("server-a") is None
        witness = config_in_force(cluster).witness.http
        assert until(lambda: [witness] if fetch_status(witness) else []) == [witness]
        os.kill(supervisor.pids()["witness"], signal.SIGKILL)
        assert until(supervisor.poll_exited) == ["witness"]
        assert supervisor.restart_delay_s("witness") == 1
        while len(started) == 1:
            assert supervisor.restart_due_processes() == []
        assert started[1]["witness"] != started[0]["witness"]
        assert started[1]["server-a"] == started[0]["server-a"], "it was not started again, though it ended before"
        (cluster / "server-a" / "data.mdb").unlink()
        supervisor.restart_killed("server-a")
        assert until(supervisor.poll_exited) == ["server-a"], "an explicit revive starts it"
    finally:
        supervisor.stop()


@pytest.mark.slow
def test_failed_restart_is_reported_and_retried(cluster: Path) -> None:
    """This imitates a full disk, on which neither the child's log nor the process list can be written."""
    logs, pid_file = cluster / "logs", cluster / "processes"
    supervisor = Supervisor(logs, lambda pids: write_file(pid_file, repr(dict(pids))))
    supervisor.start({"witness": ["witness", "--dir", str(cluster)]})
    partial = pid_file.with_name(f".processes.{os.getpid()}.part")
    try:
        first = supervisor.pids()["witness"]
        os.kill(first, signal.SIGKILL)
        logs.rename(cluster / "elsewhere")
        partial.mkdir()
        ended_names = until(supervisor.poll_exited)
        assert ended_names == ["witness"]
        (refused,) = until(supervisor.restart_due_processes)
        assert refused.startswith("could not restart witness: ") and "No such file" in refused
        assert str(supervisor.exit_error("witness")) == "witness was killed by SIGKILL"

        logs.mkdir()
        (refused,) = supervisor.restart_due_processes()
        assert refused.startswith("could not write the process list: ")
        second = supervisor.pids()["witness"]
        assert second != first
        assert pid_file.read_text() == repr({"witness": first})

        partial.rmdir()
        assert supervisor.restart_due_processes() == []
        assert pid_file.read_text() == repr({"witness": second})
        assert supervisor.pids()["witness"] == second, "retrying the write must not restart the child"
    finally:
        supervisor.stop()


def until(attempt: Callable[[], list[str]]) -> list[str]:
    """Call `attempt` until it returns a non-empty result."""
    deadline_s = time.monotonic() + WITHIN_S
    while not (result := attempt()):
        assert time.monotonic() < deadline_s
    return result


@pytest.mark.slow
def test_stop_ends_even_a_frozen_child(supervised: SupervisedWitness) -> None:
    supervisor = supervised.supervisor
    supervisor.await_ready(supervised.unready_reason, WITHIN_S)
    pid = supervisor.pids()["witness"]
    os.kill(pid, signal.SIGSTOP)
    supervisor.stop()
    assert not alive(pid)
    assert "witness stopped" in supervised.log.read_text(), "it was asked to stop, not only killed"


@pytest.mark.slow
def test_startup_failure_passes_on_the_childs_message_and_exit_code(cluster: Path) -> None:
    endpoint = config_in_force(cluster).witness.endpoint.removeprefix("tcp://")
    with socket.create_server(http_address(f"http://{endpoint}")):
        supervisor = Supervisor(cluster / "logs", lambda pids: None)
        supervisor.start({"witness": ["witness", "--dir", str(cluster)]})
        try:
            with pytest.raises(OperationError, match=rf"^witness: .*{endpoint}") as raised:
                supervisor.await_ready(lambda: "never", WITHIN_S)
        finally:
            supervisor.stop()
    assert raised.value.kind == 3
    assert "\n" not in str(raised.value)


@pytest.mark.slow
def test_a_child_dies_with_its_parent(cluster: Path) -> None:
    code = (
        "import sys, time\n"
        "from pathlib import Path\n"
        "from ops.cluster.supervisor import Supervisor\n"
        "from tests.unit.ops.cluster.test_supervisor import WITHIN_S, SupervisedWitness\n"
        "witness = SupervisedWitness(Path(sys.argv[1]))\n"
        "witness.supervisor.start({'witness': ['witness', '--dir', sys.argv[1]]})\n"
        "witness.supervisor.await_ready(witness.unready_reason, WITHIN_S)\n"
        "print(witness.supervisor.pids()['witness'], flush=True)\n"
        "sys.stdin.read()\n"
    )
    parent = subprocess.Popen(
        [sys.executable, "-c", code, str(cluster)],
        cwd=REPOSITORY,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
    )
    with parent:
        assert parent.stdout is not None
        child = int(parent.stdout.readline())
        parent.kill()
        wait_for_exit(child)


@pytest.mark.timeout(int(WITHIN_S))
def test_stop_ends_although_an_interrupt_left_a_childs_lock_held(tmp_path: Path) -> None:
    supervisor = Supervisor(tmp_path, lambda pids: None)
    supervisor.start({"short": ["--version"]})
    process = supervisor._children["short"].process
    process._waitpid_lock.acquire()  # as after a KeyboardInterrupt inside Popen.poll
    supervisor.stop()
    assert process.returncode is not None
    assert not Path(f"/proc/{process.pid}").exists()


def test_slow_start_is_reported_and_waited_for(tmp_path):
    warnings = []
    supervisor = Supervisor(tmp_path, lambda _: None, on_slow_start=warnings.append)
    supervisor.await_ready(lambda: None if len(warnings) == 2 else "no answer from witness", 0)
    assert [warning.partition(": ")[2] for warning in warnings] == ["no answer from witness"] * 2


def test_error_is_reported_if_the_process_exits_before_the_supervisor_continues(tmp_path, monkeypatch):
    def spawn_and_fall_behind(*arguments, **options):
        process = spawn_aulario(*arguments, **options)
        process.wait(WITHIN_S)
        return process

    monkeypatch.setattr("ops.cluster.supervisor.spawn_aulario", spawn_and_fall_behind)
    supervisor = Supervisor(tmp_path / "logs", lambda _pids: None)
    supervisor.start({"witness": ["witness", "--dir", str(tmp_path / "missing")]})
    assert "there is no cluster" in str(supervisor.exit_error("witness"))
