"""The log writer process exits when its parent dies, even if it runs under a wrapper command."""

import os
import signal
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import pytest

from ops.lab.check_results import UnsupportedHost
from tests.crash.injection import check_permitted
from tests.process.running_cluster import wait_for_exit

PROGRAM = """
import sys
from pathlib import Path
from tests.crash.writer_process import WriterProcess
with WriterProcess(Path(sys.argv[1]), 7, prefix=sys.argv[2:]) as writer:
    writer.wait_for_lines(1)
    print(writer.pid, flush=True)
    input()
"""


HANGS = ("sh", "-c", "echo 0; exec sleep 1000")
"""Simulates a writer with a hung disk. An active writer would exit anyway when its output pipe closes."""

STRACE = ("strace", "-f", "-qq", "-o", "/dev/null")


@pytest.mark.parametrize("prefix", [(), HANGS, STRACE], ids=["writing", "hanging", "under strace"])
def test_writer_exits_when_its_parent_is_killed(tmp_path: Path, prefix: tuple[str, ...]) -> None:
    if prefix is STRACE:
        try:
            check_permitted()
        except UnsupportedHost as error:
            pytest.skip(str(error))
    command = [sys.executable, "-c", PROGRAM, str(tmp_path / "log"), *prefix]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as parent:
        assert parent.stdout is not None
        group = int(parent.stdout.readline())
        members = _members(group)
        parent.kill()
    try:
        assert members
        wait_for_exit(*members)
    finally:
        with suppress(ProcessLookupError):
            os.killpg(group, signal.SIGKILL)


def _members(group: int) -> list[int]:
    """Return the pids in a process group."""
    pids = (int(path.name) for path in Path("/proc").iterdir() if path.name.isdigit())
    return [pid for pid in pids if _group_of(pid) == group]


def _group_of(pid: int) -> int | None:
    try:
        return os.getpgid(pid)
    except ProcessLookupError:
        return None
