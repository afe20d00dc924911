"""Run tests.crash.writer as a subprocess and read its output."""

import os
import select
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from types import TracebackType

from nodes.process.parent_death import die_with_parent

WRITES_MAX = 1_000_000
"""Effectively unlimited, for a writer that a fault will stop."""
ENDS_WITHIN_S = 60.0
READ_BYTES = 65_536
FAILED = "failed "


class WriterProcess:
    """A writer that starts at once, and is killed when the block exits or this process dies.

    `prefix` is a wrapper command, such as strace, that exits with the writer.
    """

    def __init__(
        self, log: Path, seed: int, writes: int = WRITES_MAX, *weaknesses: str, prefix: Sequence[str] = ()
    ) -> None:
        arguments = [str(log), str(seed), str(writes), "/dev/stdout", *weaknesses]
        command = [*prefix, sys.executable, "-m", "tests.crash.writer", *arguments]
        die_with_this_process = partial(die_with_parent, os.getpid())
        self._process = subprocess.Popen(
            command, stdout=subprocess.PIPE, bufsize=0, process_group=0, preexec_fn=die_with_this_process
        )
        self._output = b""

    def wait_for_lines(self, lines: int) -> None:
        """Wait until the writer has printed `lines` lines or exited, or the timeout has passed."""
        self._read_until(lambda: self._output.count(b"\n") >= lines)

    def wait_for_exit(self) -> int | None:
        """Return the writer's exit status, or None if it timed out and was killed."""
        has_exited = self._read_until(lambda: False)
        self._kill()
        return self._process.returncode if has_exited else None

    def _read_until(self, is_enough: Callable[[], bool]) -> bool:
        """Read output until `is_enough()` or the timeout. Returns True if the writer closed its output first."""
        assert self._process.stdout is not None
        deadline_s = time.monotonic() + ENDS_WITHIN_S
        while not is_enough() and (remaining_s := deadline_s - time.monotonic()) > 0:
            if select.select([self._process.stdout], [], [], remaining_s)[0]:
                chunk = self._process.stdout.read(READ_BYTES)
                if not chunk:
                    self._process.wait(ENDS_WITHIN_S)
                    return True
                self._output += chunk
        return False

    @property
    def pid(self) -> int:
        """The pid of the writer, or of its wrapper command."""
        return self._process.pid

    @property
    def _lines(self) -> list[str]:
        return self._output.decode().splitlines()

    @property
    def acknowledged(self) -> int:
        """The number of the last acknowledged write: 0 for the log's creation, -1 for none."""
        return max((int(line) for line in self._lines if line.isdigit()), default=-1)

    @property
    def refusal(self) -> str | None:
        """The code of the error that stopped the writer, if any."""
        last_line = self._lines[-1] if self._lines else ""
        return last_line.split()[1] if last_line.startswith(FAILED) else None

    def __enter__(self) -> WriterProcess:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._kill()
        assert self._process.stdout is not None
        self._process.stdout.close()

    def _kill(self) -> None:
        """Kill the writer's whole process group."""
        if self._process.poll() is None:
            os.killpg(self._process.pid, signal.SIGKILL)
        self._process.wait()
