"""`aulario sim` leaves no worker process behind when it is interrupted or killed."""

import os
import signal
import subprocess
import sys
from functools import partial
from pathlib import Path

import pytest

from nodes.process.parent_death import die_with_parent
from tests.process.running_cluster import REPOSITORY, environ, wait_for
from tests.waiting import WITHIN_S

JOBS = 2
INTERRUPTED = 130


def workers_of(pid: int) -> list[int] | None:
    """Wait until the simulator has started all its workers, and return their process ids."""
    children = Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
    return [int(child) for child in children] if len(children) == JOBS else None


@pytest.mark.slow
@pytest.mark.parametrize(
    ("number", "code"),
    [(signal.SIGINT, INTERRUPTED), (signal.SIGTERM, INTERRUPTED), (signal.SIGKILL, -signal.SIGKILL)],
)
def test_no_worker_outlives_the_sim_command(number: signal.Signals, code: int) -> None:
    command = [sys.executable, "-m", "ops.cli", "sim", "--seeds", "100000", "--load", "rooms", "--jobs", str(JOBS)]
    with subprocess.Popen(
        command,
        cwd=REPOSITORY,
        env=environ(),
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        preexec_fn=partial(die_with_parent, os.getpid()),
    ) as process:
        wait_for(lambda: workers_of(process.pid), "all of its workers")
        process.send_signal(number)
        stdout, _ = process.communicate(timeout=WITHIN_S)  # returns once every worker has closed stdout
    assert (process.returncode, stdout) == (code, b"")
