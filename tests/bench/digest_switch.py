"""`python -m tests.bench.digest_switch FILE …`: run a server command with state digests on in alternate seconds.

Only tests.bench.digest_cost uses this. A child process that is still hashing at the end of its second is suspended for
the next one. Each fork and each finished child append a line of JSON to FILE.
"""

import json
import os
import signal
import sys
import time
from contextlib import suppress
from pathlib import Path
from threading import Thread
from typing import Final

from es.log.snapshot import Projection, encode_state
from es.replication import digests
from nodes.replication.digests import hashing_process
from nodes.replication.digests.manager import DigestManager
from ops import cli

SLICE_US: Final = 1_000_000


def has_digests(wall_us: int) -> bool:
    """Return whether state digests are enabled at this time. In a new cluster, log time equals wall-clock time."""
    return wall_us // SLICE_US % 2 == 0


def _memory_mb(*fields: str) -> float:
    lines = Path("/proc/self/smaps_rollup").read_text().splitlines()
    return sum(int(line.split()[1]) for line in lines if line.startswith(fields)) / 1_024


def _report(file: Path, **figures: float) -> None:
    with file.open("a") as lines:
        lines.write(json.dumps(figures) + "\n")


def _install(file: Path) -> None:
    start, fork = DigestManager._start, os.fork
    running: list[int] = []

    def start_if_enabled(self: DigestManager, batch_hash: bytes, log_time_us: int) -> None:
        if has_digests(log_time_us):
            start(self, batch_hash, log_time_us)

    def timed_fork() -> int:
        began_s = time.perf_counter()
        if pid := fork():
            running[:] = [pid]
            _report(file, fork_ms=(time.perf_counter() - began_s) * 1_000)
        return pid

    def measured_encoding(state: Projection) -> bytes:
        server_mb = _memory_mb("Rss:")
        plain = state.to_plain()
        state.to_plain = lambda: plain  # type: ignore[method-assign]  # keeps the copy alive until it is measured
        encoded = encode_state(state)
        cpu_s, child_mb = time.process_time(), _memory_mb("Private_")
        _report(file, events=state.seq, child_cpu_s=cpu_s, child_mb=child_mb, server_mb=server_mb)
        return encoded

    def suspend_between_slices() -> None:
        while True:
            time.sleep((SLICE_US - time.time_ns() // 1_000 % SLICE_US) / 1e6)
            number = signal.SIGCONT if has_digests(time.time_ns() // 1_000) else signal.SIGSTOP
            for pid in running:
                with suppress(ChildProcessError, ProcessLookupError):
                    os.waitid(os.P_PID, pid, os.WEXITED | os.WNOHANG | os.WNOWAIT)  # raises unless it is still ours
                    os.kill(pid, number)

    digests.INTERVAL_US = digests.SMALL_LOG_INTERVAL_US = SLICE_US  # type: ignore[misc]
    DigestManager._start = start_if_enabled  # type: ignore[method-assign]
    os.fork = timed_fork
    hashing_process.encode_state = measured_encoding  # type: ignore[attr-defined, assignment]
    Thread(target=suspend_between_slices, daemon=True).start()


def main(file: str, *command: str) -> None:
    """Run the `aulario` arguments at the end of `command`."""
    _install(Path(file))
    sys.argv = ["aulario", *command[command.index("ops.cli") + 1 :]]
    cli.main()


if __name__ == "__main__":
    main(*sys.argv[1:])
