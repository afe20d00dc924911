"""A process whose loop is too busy to read its sockets."""

import subprocess
import sys

import pytest

from tests.process.busy_loop import ROUNDS
from tests.process.running_cluster import REPOSITORY, environ
from tests.waiting import WITHIN_S


@pytest.mark.parametrize("kind", ["subscriber", "router"])
def test_busy_process_survives_a_full_queue_and_receives_again(kind: str) -> None:
    """libzmq aborts a process whose queue is full while ZeroMQ heartbeats are enabled."""
    process = subprocess.run(
        [sys.executable, "-m", "tests.process.busy_loop", kind],
        cwd=REPOSITORY,
        env=environ(),
        capture_output=True,
        text=True,
        timeout=WITHIN_S,
        check=False,
    )
    assert (process.returncode, process.stdout.split()) == (0, [str(ROUNDS)]), process.stderr
