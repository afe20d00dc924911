"""Make system calls fail, stall or kill their process, using strace's fault injection."""

import shutil
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

from ops.lab.check_results import UnsupportedHost

DISK_CALLS = "fdatasync,fsync,pwrite64,writev"
ATTACHED_WITHIN_S = 20.0
POLL_S = 0.01


class Injection(NamedTuple):
    """A fault to inject into the system call `call`.

    `when` selects a thread's invocations in strace's syntax: `3+` means the third and all later ones.
    """

    call: str
    fault: str
    when: str

    def options(self) -> list[str]:
        """Return strace's options for injecting into all threads of a process."""
        expression = f"inject={self.call}:{self.fault}:when={self.when}"
        return ["-f", "-e", f"trace={DISK_CALLS}", "-e", expression]

    def __str__(self) -> str:
        return f"{self.call} {self.when}: {self.fault}"


def was_injected(trace: str, file: str) -> bool:
    """Return whether the output of `strace -f -y` shows an injected failure of a call on `file`.

    strace splits a call over two lines if another thread's call interrupts it.
    """
    unfinished_calls: dict[str, str] = {}
    for line in trace.splitlines():
        thread, _, call = line.partition(" ")
        if call.endswith("<unfinished ...>"):
            unfinished_calls[thread] = call
            continue
        if "resumed>" in call:
            call = unfinished_calls.pop(thread, "") + call
        if "(INJECTED)" in call and f"/{file}>" in call:
            return True
    return False


def check_permitted() -> None:
    """Raise UnsupportedHost if strace cannot be used on this host."""
    if shutil.which("strace") is None:
        raise UnsupportedHost("failing calls are injected with strace: apt-get install strace")
    probe = ["strace", "-f", "-qq", "-o", "/dev/null", "-e", "trace=none", "true"]
    process = subprocess.run(probe, capture_output=True, text=True, check=False)
    if process.returncode:
        raise UnsupportedHost(f"strace may not trace a process here: {process.stderr.strip()}")


@contextmanager
def attached(pid: int, injection: Injection, stderr_path: Path) -> Iterator[None]:
    """Inject into a running process for the duration of the block. Raises UnsupportedHost if strace cannot attach."""
    with stderr_path.open("wb") as stderr:
        command = ["strace", "-o", "/dev/null", *injection.options(), "-p", str(pid)]
        strace = subprocess.Popen(command, stderr=stderr)
    deadline_s = time.monotonic() + ATTACHED_WITHIN_S
    try:
        while b"attached" not in stderr_path.read_bytes():
            if strace.poll() is not None or time.monotonic() > deadline_s:
                raise UnsupportedHost(f"strace may not attach to process {pid} here: {stderr_path.read_text().strip()}")
            time.sleep(POLL_S)
        yield
    finally:
        strace.terminate()
        strace.wait()
