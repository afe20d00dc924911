"""`aulario replay` verifies in one process and applies in another. However it ends, both processes end with it."""

import os
import signal
import subprocess
import sys
from contextlib import contextmanager, suppress

import pytest

from tests.process.running_cluster import wait_for_exit
from tests.unit.ops.command import REPOSITORY
from tests.unit.ops.log.stored_timetable import store, timetable
from tests.waiting import WITHIN_S

REPLAY_WITH_STALLED_VERIFIER = """
import os, signal
from ops.__main__ import main
from projections.rooms.replay import BatchVerifier

def stall(self, batches):
    print(os.getppid(), os.getpid(), flush=True)
    signal.pause()

BatchVerifier.verify = stall
main()
"""


@pytest.fixture(scope="module")
def log(tmp_path_factory):
    return store(tmp_path_factory.mktemp("replay") / "log", timetable().batches)


@contextmanager
def stalled_replay(log):
    """Yield a running replay and the id of each of its processes."""
    arguments = [sys.executable, "-c", REPLAY_WITH_STALLED_VERIFIER, "replay", log]
    with subprocess.Popen(
        arguments, cwd=REPOSITORY, stdout=subprocess.PIPE, stderr=subprocess.PIPE, process_group=0
    ) as command:
        try:
            pids = command.pid, *map(int, command.stdout.readline().split())
            assert len(set(pids)) == 3
            yield command, dict(zip(("command", "state machine", "verifier"), pids, strict=True))
        finally:
            with suppress(ProcessLookupError):
                os.killpg(command.pid, signal.SIGKILL)


@pytest.mark.parametrize(
    ("target", "number", "exit_status", "error"),
    [
        ("command", signal.SIGINT, 130, ""),
        ("command", signal.SIGKILL, -signal.SIGKILL, ""),
        ("state machine", signal.SIGKILL, 137, ""),
        ("verifier", signal.SIGKILL, 137, ""),
        ("verifier", signal.SIGBUS, 4, "Error: the log in {log} is damaged: the process that read it died of SIGBUS"),
    ],
)
def test_a_signal_to_one_process_ends_all_of_them(log, target, number, exit_status, error):
    with stalled_replay(log) as (command, processes):
        os.kill(processes[target], number)
        output, errors = command.communicate(timeout=WITHIN_S)
        assert (command.returncode, output, errors.decode().strip()) == (exit_status, b"", error.format(log=log))
        wait_for_exit(*processes.values())
