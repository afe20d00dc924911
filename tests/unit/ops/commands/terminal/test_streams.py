"""If stdout cannot be written, a command reports that once on stderr and in its exit status."""

import fcntl
import os
import pty
import signal
import subprocess
import sys
import termios
from array import array
from functools import partial
from pathlib import Path

import pytest

from ops.log.reader import open_log_readonly
from tests.process.running_cluster import WITHIN_S, wait_for
from tests.unit.ops.command import REPOSITORY
from tests.unit.ops.log.node_logs import append

pytestmark = pytest.mark.slow

UNREACHABLE, INTEGRITY, READER_LEFT = 3, 4, 141
FULL = "Error: the output was lost: stdout: No space left on device"
CLOSED = "Error: the output was lost: stdout: Bad file descriptor"
LISTS = "keys list -o csv", "keys list -o json", "keys list", "config show", "config validate"


def run_redirected(command: str, redirected: str, directory: Path) -> tuple[int, list[str]]:
    """Run a command with shell redirections, and return its exit status and the lines of stderr."""
    shell = f"set -o pipefail; exec 2>{directory}/said; {sys.executable} -m ops.cli {command} {redirected}"
    environ = {**os.environ, "AULARIO_DIR": str(directory), "NO_COLOR": "1", "PYTHONPATH": str(REPOSITORY)}
    process = subprocess.run(["bash", "-c", shell], env=environ, timeout=WITHIN_S, check=False)
    return process.returncode, (directory / "said").read_text().splitlines()


@pytest.mark.parametrize("command", [*LISTS, "log show {}/server-a 1 2", "log tail {}/server-a -o csv", "--help"])
def test_full_stdout_is_reported_with_exit_status_3(history: Path, command: str) -> None:
    assert run_redirected(command.format(history), ">/dev/full", history) == (UNREACHABLE, [FULL])


def test_closed_stdout_is_reported_with_exit_status_3(history: Path) -> None:
    assert run_redirected("keys list", ">&-", history) == (UNREACHABLE, [CLOSED])


@pytest.mark.parametrize("command", ["log export {}/server-a -o csv", "config show -o json", "--help"])
def test_broken_pipe_exits_141_silently(history: Path, command: str) -> None:
    """Stdout is a FIFO whose reader has exited before anything is written."""
    os.mkfifo(history / "pipe")
    reader = os.open(history / "pipe", os.O_RDONLY | os.O_NONBLOCK)
    writer = os.open(history / "pipe", os.O_WRONLY)
    os.close(reader)
    try:
        process = subprocess.run(
            [sys.executable, "-m", "ops.cli", *command.format(history).split()],
            stdout=writer,
            stderr=subprocess.PIPE,
            env={**os.environ, "AULARIO_DIR": str(history), "PYTHONPATH": str(REPOSITORY)},
            check=False,
            timeout=WITHIN_S,
        )
    finally:
        os.close(writer)
    assert (process.returncode, process.stderr) == (READER_LEFT, b"")


def test_unwritable_stderr_does_not_change_the_exit_status(history: Path) -> None:
    for redirected, expected in ((">/dev/full 2>/dev/full", UNREACHABLE), ("2>/dev/full", 2), ("2>&-", 2)):
        command = "keys list" if expected == UNREACHABLE else "keys none"
        assert run_redirected(command, redirected, history)[0] == expected


def test_command_without_output_needs_no_stdout(history: Path) -> None:
    """A server process without a stdout still exits with its usual status."""
    code, stderr_lines = run_redirected("witness --config /nowhere", ">&-", history)
    assert (code, stderr_lines[-1]) == (2, "Error: /nowhere: No such file or directory")


@pytest.mark.parametrize("redirected", [">/dev/full", ">&-", "| true"])
def test_audit_verdict_reaches_stderr_when_stdout_is_lost(history: Path, redirected: str) -> None:
    with open_log_readonly(history / "server-a") as log:
        confirmed = next(entry for batch in log.batches() for entry in batch.entries if entry.type == "Confirmed")
    if "true" not in redirected:
        code, stderr_lines = run_redirected("audit check", redirected, history)
        assert (code, stderr_lines[-1].endswith("; no rule is broken")) == (UNREACHABLE, True)
    append(history / "server-a", confirmed._replace(offset=0))
    exit_status, stderr_lines = run_redirected("audit check", redirected, history)
    assert (exit_status, stderr_lines[-1].endswith("the logs break the rules")) == (INTEGRITY, True)


INTERRUPTED_AS_IT_WAS_WRITTEN = """
import os, signal, sys
from ops.commands.terminal import streams

write = streams._Stream.write

def interrupted(self, data):
    taken = write(self, data)
    os.kill(os.getpid(), signal.SIGINT)
    return taken

streams.install_safe_streams()
streams._Stream.write = interrupted
try:
    print("once", flush=True)
except KeyboardInterrupt:
    streams._Stream.write = write
    print("interrupted", flush=True)
"""


def test_interrupted_write_is_not_repeated() -> None:
    process = subprocess.run(
        [sys.executable, "-c", INTERRUPTED_AS_IT_WAS_WRITTEN],
        cwd=REPOSITORY,
        capture_output=True,
        text=True,
        timeout=WITHIN_S,
        check=False,
    )
    assert (process.returncode, process.stdout, process.stderr) == (0, "once\ninterrupted\n", "")


MORE_THAN_A_PIPE_TAKES = """
import os
from ops.commands.terminal import streams

streams.install_safe_streams()
try:
    print("line\\n" * 100_000)
except KeyboardInterrupt:
    os._exit(130)
"""


def test_write_blocked_on_a_full_pipe_can_be_interrupted() -> None:
    with subprocess.Popen(
        [sys.executable, "-c", MORE_THAN_A_PIPE_TAKES], cwd=REPOSITORY, stdout=subprocess.PIPE
    ) as process:
        try:
            assert process.stdout is not None
            wait_for(partial(is_full, process.stdout.fileno()), "the pipe is full")
            process.send_signal(signal.SIGINT)
            assert process.wait(WITHIN_S) == 130
        finally:
            process.kill()


def test_write_blocked_on_a_full_terminal_can_be_interrupted() -> None:
    """A full terminal accepts one more byte and then blocks."""
    master_fd, slave_fd = pty.openpty()
    with subprocess.Popen([sys.executable, "-c", MORE_THAN_A_PIPE_TAKES], cwd=REPOSITORY, stdout=slave_fd) as process:
        try:
            wait_for(partial(is_asleep_with_output, process.pid, master_fd), "the terminal is full")
            process.send_signal(signal.SIGINT)
            assert process.wait(WITHIN_S) == 130
        finally:
            process.kill()
            os.close(slave_fd)
            os.close(master_fd)


def is_asleep_with_output(pid: int, terminal: int) -> bool:
    unread_bytes = array("i", [0])
    fcntl.ioctl(terminal, termios.FIONREAD, unread_bytes)
    return unread_bytes[0] > 0 and Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] == "S"


def is_full(pipe: int) -> bool:
    unread_bytes = array("i", [0])
    fcntl.ioctl(pipe, termios.FIONREAD, unread_bytes)
    return unread_bytes[0] == fcntl.fcntl(pipe, fcntl.F_GETPIPE_SZ)
