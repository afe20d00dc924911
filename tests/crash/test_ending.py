"""An interrupted crash check cleans up and exits with status 130. The next run removes a killed run's files."""

import os
import signal
import subprocess
import sys
from functools import partial
from pathlib import Path

import pytest

from nodes.process.parent_death import die_with_parent
from tests.crash import disks
from tests.crash.disks import PREFIX, scratch
from tests.packaging.environments import REPOSITORY
from tests.process.running_cluster import environ, wait_for
from tests.waiting import WITHIN_S

SCRATCH_ROOT = Path("/dev/shm")
INTERRUPTED = 130


@pytest.mark.skipif(not SCRATCH_ROOT.is_dir(), reason="requires /dev/shm")
@pytest.mark.parametrize("signal_number", [signal.SIGINT, signal.SIGTERM])
def test_interrupted_proof_exits_with_130_and_removes_its_files(signal_number: signal.Signals) -> None:
    command = [sys.executable, "-m", "tests.crash.crash_states", "--count", "10000000", "--seed", "3"]
    with subprocess.Popen(
        command,
        cwd=REPOSITORY,
        env=environ(),
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        process_group=0,
        preexec_fn=partial(die_with_parent, os.getpid()),
    ) as process:
        scratch_pattern = f"{PREFIX}{process.pid}-*"
        wait_for(lambda: list(SCRATCH_ROOT.glob(f"{scratch_pattern}/state")), "the child to check a state")
        os.killpg(process.pid, signal_number)  # signal the whole group, as a terminal does
        _, stderr = process.communicate(timeout=WITHIN_S)
    assert process.returncode == INTERRUPTED
    assert stderr.split() == ["seed", "3"]
    assert list(SCRATCH_ROOT.glob(scratch_pattern)) == []


@pytest.mark.parametrize("is_reaped", [True, False])
def test_scratch_removes_directories_of_dead_processes_only(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, is_reaped: bool
) -> None:
    monkeypatch.setattr(disks, "_scratch_root", lambda: tmp_path)
    dead_process = subprocess.Popen([sys.executable, "-c", ""])
    if is_reaped:
        dead_process.wait()
    else:
        os.waitid(os.P_PID, dead_process.pid, os.WEXITED | os.WNOWAIT)
    orphan, live_directory = tmp_path / f"{PREFIX}{dead_process.pid}-x", tmp_path / f"{PREFIX}{os.getpid()}-x"
    for directory in (orphan / "disk", live_directory):
        directory.mkdir(parents=True)
    with scratch() as new_directory:
        assert set(tmp_path.iterdir()) == {new_directory, live_directory}
    assert set(tmp_path.iterdir()) == {live_directory}
    dead_process.wait()
