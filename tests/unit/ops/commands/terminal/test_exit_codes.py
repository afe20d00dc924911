"""Each error ends a command with one line and its exit code."""

import errno
import os
import subprocess
import sys
from pathlib import Path

import click
import pytest

from es.errors import LogWriteFailed
from nodes.keys.key_file import KeysError
from ops.commands.terminal.exit_codes import run_and_exit
from ops.commands.terminal.options import process_options
from ops.errors import INTEGRITY, REFUSED, UNREACHABLE, USAGE, OperationError
from tests.unit.ops.command import REPOSITORY
from tests.waiting import WITHIN_S


@pytest.mark.parametrize(
    ("error", "message", "exit_code"),
    [
        (OperationError("the logs differ", INTEGRITY), "the logs differ", INTEGRITY),
        (LogWriteFailed("the log could not be written"), "the log could not be written", UNREACHABLE),
        (OSError(errno.EMFILE, os.strerror(errno.EMFILE)), "Too many open files", REFUSED),
        (OSError(errno.ENOSPC, os.strerror(errno.ENOSPC), "x"), "x: No space left on device", UNREACHABLE),
        (OSError(errno.EROFS, os.strerror(errno.EROFS), "x"), "x: Read-only file system", UNREACHABLE),
        (OSError(errno.ENOENT, os.strerror(errno.ENOENT), "no/x"), "no/x: No such file or directory", USAGE),
        (OSError(errno.EACCES, os.strerror(errno.EACCES), "x"), "x: Permission denied", USAGE),
        (OSError(errno.ENOENT, os.strerror(errno.ENOENT)), "No such file or directory", REFUSED),
        (MemoryError(), "out of memory", UNREACHABLE),
    ],
    ids=[
        "stopped",
        "its own",
        "the system's",
        "full disk",
        "read-only disk",
        "no such place",
        "no entry",
        "no name",
        "memory",
    ],
)
def test_expected_error_prints_one_line_and_sets_the_exit_code(
    error: Exception, message: str, exit_code: int, capsys: pytest.CaptureFixture[str]
) -> None:
    def command() -> None:
        raise error

    with pytest.raises(SystemExit) as exit_info:
        run_and_exit(command)
    assert (exit_info.value.code, capsys.readouterr().err) == (exit_code, f"Error: {message}\n")


def test_unexpected_exception_propagates() -> None:
    def command() -> None:
        raise KeyError("x")

    with pytest.raises(KeyError):
        run_and_exit(command)


@pytest.mark.parametrize(
    ("error", "exit_code"),
    [
        (KeysError("open to others"), REFUSED),
        (OSError(errno.EMFILE, "Too many open files"), UNREACHABLE),
        (KeyError("x"), UNREACHABLE),
    ],
    ids=["keys", "system", "fault"],
)
def test_process_exits_1_for_key_errors_and_3_for_other_failures(error: Exception, exit_code: int) -> None:
    @click.command()
    @process_options
    def process(**options: object) -> None:
        raise error

    with pytest.raises(SystemExit) as exit_info:
        run_and_exit(lambda: process.main([], standalone_mode=False))
    assert exit_info.value.code == exit_code


def test_ctrl_c_before_the_command_is_imported_leaves_no_traceback(tmp_path: Path) -> None:
    (tmp_path / "click.py").write_text(
        "import signal\nsignal.signal(signal.SIGINT, signal.default_int_handler)\nsignal.raise_signal(signal.SIGINT)\n"
    )
    environ = {**os.environ, "PYTHONPATH": f"{tmp_path}:{REPOSITORY}"}
    command = [sys.executable, "-P", "-m", "ops", "--help"]
    process = subprocess.run(command, env=environ, capture_output=True, text=True, timeout=WITHIN_S, check=False)
    assert (process.returncode, process.stdout, process.stderr) == (130, "", "")
