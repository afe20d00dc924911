"""Kill a process just before each of its file operations."""

import os
import shutil
import signal
import sys
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

FILE_EVENTS = frozenset(
    {"open", "os.rename", "os.remove", "os.mkdir", "os.chmod", "os.chown", "os.truncate", "os.rmdir", "os.link"}
)
"""The audit events of file operations. `open` includes reads."""


def killed_at_each_change(original: Path, change: Callable[[Path], object], steps_max: int = 200) -> Iterator[Path]:
    """Run `change` on copies of `original`, killing it before its first file operation, then its second, and so on.

    Yields each copy. The last is from a run that finished.
    """
    for step in range(1, steps_max):
        directory = original.with_name(f"killed-{step}")
        shutil.copytree(original, directory)
        child = os.fork()
        if child == 0:
            _run_until(step, partial(change, directory))
        _, status = os.waitpid(child, 0)
        assert os.WIFSIGNALED(status) or os.waitstatus_to_exitcode(status) == 0, "the change itself fails"
        yield directory
        if os.WIFEXITED(status):
            return
    raise AssertionError("the change did not finish within steps_max file operations")


def _run_until(step: int, change: Callable[[], object]) -> None:
    steps_left = step

    def count(event: str, arguments: tuple[object, ...]) -> None:
        nonlocal steps_left
        if event in FILE_EVENTS:
            steps_left -= 1
            if not steps_left:
                os.kill(os.getpid(), signal.SIGKILL)

    exit_code = 1
    try:
        sys.addaudithook(count)
        change()
        exit_code = 0
    finally:
        os._exit(exit_code)
