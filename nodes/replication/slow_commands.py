"""Keep a primary in its role while a command computes, and log the command (replication rule R9).

The event loop sends nothing while the application decides. A takeover needs silence at the witness too (R5), so a
signal handler continues the heartbeats to the witness. Its timer counts processor time, and so stops if the process is
frozen or blocked.
"""

import signal
import threading
import time
from collections import Counter
from collections.abc import Callable
from types import FrameType
from typing import Final

from es.replication.application_runner import ApplicationRunner
from es.replication.clock_reading import ClockReading
from es.replication.timing import COMPUTING_US_MAX, Timing
from nodes.process.logs import logger
from nodes.process.loop import read_clock

SAMPLE_INTERVAL_S: Final = 0.01


class SlowCommandMonitor:
    """Call `send_heartbeat` regularly while one turn of the event loop computes in application code.

    Only application code, which does no I/O, is interrupted for that. `send_heartbeat` may thus use the loop's sockets.
    """

    def __init__(self, timing: Timing, send_heartbeat: Callable[[], None]) -> None:
        self._timing = timing
        self._send_heartbeat = send_heartbeat
        self._samples: Counter[str] = Counter()
        """How often each type of command was found running in this turn."""
        self._started_us = self._heartbeat_us = 0
        self._thread_time_s = 0.0
        self._has_given_up = False

    def start(self) -> None:
        """Start the timer. It has no effect unless the event loop runs in the main thread, which handles signals."""
        if threading.current_thread() is not threading.main_thread():
            return
        signal.signal(signal.SIGPROF, self._on_timer)
        signal.siginterrupt(signal.SIGPROF, False)
        signal.setitimer(signal.ITIMER_PROF, SAMPLE_INTERVAL_S, SAMPLE_INTERVAL_S)

    def stop(self) -> None:
        signal.setitimer(signal.ITIMER_PROF, 0)

    def finish_commands(self, now: ClockReading) -> ClockReading:
        """Log this turn's commands if they were slow. Return `now`, or a new reading if they have outdated it."""
        if not self._samples:
            return now
        now = read_clock()
        if now.boot_us - self._started_us > self._timing.stall_us:
            self._log("slow command", now)
        self._samples.clear()
        self._has_given_up = False
        return now

    def _on_timer(self, _: int, frame: FrameType | None) -> None:
        command = _running_command(frame)
        if command is None or self._has_given_up:
            return
        # The timer also counts other threads, which may be busy while the application is blocked.
        previous_s = self._thread_time_s
        self._thread_time_s = time.thread_time()
        if self._thread_time_s - previous_s < SAMPLE_INTERVAL_S / 10:
            return
        now = read_clock()
        if not self._samples:
            self._started_us = now.boot_us
        self._samples[command] += 1
        if now.boot_us - self._started_us >= COMPUTING_US_MAX:
            self._has_given_up = True
            self._log("command is still running; allowing a failover", now)
        elif now.boot_us - max(self._started_us, self._heartbeat_us) >= self._timing.beacon_us:
            self._heartbeat_us = now.boot_us
            self._send_heartbeat()

    def _log(self, event: str, now: ClockReading) -> None:
        [(command, _)] = self._samples.most_common(1)
        logger().warning(event, command=command, duration_ms=(now.boot_us - self._started_us) // 1_000)


def _running_command(frame: FrameType | None) -> str | None:
    """Return the type of the command that is being decided or applied, or None.

    Reading the stack spares every command the cost of announcing itself.
    """
    while frame is not None:
        if frame.f_globals is globals():  # the timer interrupted its own handler, which may be using a socket
            return None
        if frame.f_code is ApplicationRunner.decide.__code__:
            return type(frame.f_locals["command"]).__name__
        frame = frame.f_back
    return None
