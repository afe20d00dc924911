"""Scheduling priority of background processes."""

import atexit
import os
import signal
import time
from contextlib import suppress
from pathlib import Path
from types import FrameType
from typing import Final

PAUSE_FACTOR: Final = 9
"""Background work pauses this many times as long as it has worked, and so uses a tenth of a processor."""

WORK_S: Final = 0.005
"""The processor time that a throttled process uses between two pauses."""

ACTIVE_S: Final = 1.0
"""A server counts as active for this long after it has written to its log."""


def use_idle_priority() -> None:
    """Let this process run only when a processor is idle, or at the lowest priority that the system allows."""
    try:
        os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
    except OSError, AttributeError:  # musl does not implement the call, and a sandbox may forbid it
        with suppress(OSError):
            os.nice(19)


def throttle_delay_s(work_s: float, log_file: Path) -> float:
    """Return how long to pause after `work_s` of background work: 0 unless a server is writing to `log_file`."""
    try:
        is_active = abs(time.time() - log_file.stat().st_mtime) < ACTIVE_S
    except OSError:
        return 0.0
    return min(PAUSE_FACTOR * work_s, ACTIVE_S) if is_active else 0.0


def throttle_while_written(log_file: Path) -> None:
    """Limit this process to a tenth of a processor whenever a server is writing to `log_file`.

    Idle priority is not enough to keep requests fast. A process that runs at that priority still shares caches and
    cores with the servers, and uses up the processor time of their container or scheduling group.

    Call this from the main thread. It takes over SIGPROF.
    """

    def sleep_if_throttled(_number: int, _frame: FrameType | None) -> None:
        if pause_s := throttle_delay_s(WORK_S, log_file):
            time.sleep(pause_s)

    signal.signal(signal.SIGPROF, sleep_if_throttled)
    signal.setitimer(signal.ITIMER_PROF, WORK_S, WORK_S)
    atexit.register(signal.setitimer, signal.ITIMER_PROF, 0)  # at exit, Python restores the default action: termination
