"""Link, process and clock faults that only tests inject. See ops.lab.drills.faults for the others."""

import os
import resource
import shutil
import signal
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from threading import Event, Thread
from typing import Final

from ops.lab.check_results import UnsupportedHost
from ops.lab.drills.faults import CutLinks, FaultContext, FaultTarget, IsOver, is_process_alive
from tests.links.namespace_labs import PacketLab
from tests.links.packets import Impairment
from tests.links.wall_clock import set_clock

CALLS_MAX: Final = 60
STRACE_ENDS_WITHIN_S: Final = 20.0
PERIOD_S: Final = 0.1
"""Shorter than every failure detection timeout."""

QUOTA: Final = 0.2


@dataclass(slots=True, frozen=True)
class Flap:
    """Links that are cut and restored periodically."""

    cut: CutLinks
    every_ms: int

    @contextmanager
    def inject(self, context: FaultContext) -> Iterator[IsOver]:
        """Cut and restore the links periodically during the block."""
        links, started_s = self.cut.resolve_links(context), time.monotonic()

        def toggle_links() -> bool:
            is_cut = int((time.monotonic() - started_s) * 1_000 / self.every_ms) % 2 == 0
            context.environment.block_links(links if is_cut else ())
            return True

        try:
            yield toggle_links
        finally:
            context.environment.block_links(())


@dataclass(slots=True, frozen=True)
class Impair:
    """Packet loss, delay or duplication on every link. Requires a `PacketLab`."""

    impairment: Impairment

    @contextmanager
    def inject(self, context: FaultContext) -> Iterator[IsOver]:
        """Impair all links during the block."""
        lab = context.environment
        assert isinstance(lab, PacketLab)
        lab.impair(self.impairment)
        try:
            yield lambda: True
        finally:
            lab.impair(Impairment())


@dataclass(slots=True, frozen=True)
class ClockJump:
    """A jump of one process's wall clock. The cluster must run with `tests.links.wall_clock`."""

    role: FaultTarget
    ahead_s: int

    @contextmanager
    def inject(self, context: FaultContext) -> Iterator[IsOver]:
        """Shift the process's wall clock during the block."""
        directory, process = context.environment.config.witness.data.parent, context.process_with_role(self.role)
        set_clock(directory, process, self.ahead_s)
        try:
            yield lambda: True
        finally:
            set_clock(directory, process, 0)


@dataclass(slots=True, frozen=True)
class KillAtCall:
    """Kill a process when one of its threads enters a system call for the n-th time, where n is random.

    The process is restarted when the fault is undone.
    """

    role: FaultTarget
    call: str

    @contextmanager
    def inject(self, context: FaultContext) -> Iterator[IsOver]:
        if shutil.which("strace") is None:
            raise UnsupportedHost("killing at a system call requires strace: apt-get install strace")
        name = context.process_with_role(self.role)
        pid = context.cluster.supervisor.pids()[name]
        injection = f"inject={self.call}:signal=KILL:when={context.rng.randint(1, CALLS_MAX)}"
        trace_options = ("-e", f"trace={self.call}", "-e", injection, "-p", str(pid))
        command = ["strace", "-f", "-qq", "-o", "/dev/null", *trace_options]
        with subprocess.Popen(command, stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as strace:
            try:
                yield lambda: not is_process_alive(pid)
            finally:
                strace.terminate()
                strace.wait(STRACE_ENDS_WITHIN_S)
                if not is_process_alive(pid):
                    context.cluster.supervisor.restart_killed(name)


@dataclass(slots=True, frozen=True)
class Throttle:
    """Limit a process and its children to a fifth of the time, by stopping and continuing them."""

    role: FaultTarget

    @contextmanager
    def inject(self, context: FaultContext) -> Iterator[IsOver]:
        """Throttle the process during the block."""
        group, stop_event = context.cluster.supervisor.pids()[context.process_with_role(self.role)], Event()

        def throttle() -> None:
            while not stop_event.wait(PERIOD_S * QUOTA):
                os.killpg(group, signal.SIGSTOP)
                stop_event.wait(PERIOD_S * (1 - QUOTA))
                os.killpg(group, signal.SIGCONT)

        thread = Thread(target=throttle, daemon=True)
        thread.start()
        try:
            yield lambda: True
        finally:
            stop_event.set()
            thread.join()


@dataclass(slots=True, frozen=True)
class NoDescriptors:
    """Prevent a process from opening file descriptors. If it exits, it is restarted when the fault is undone."""

    role: FaultTarget

    @contextmanager
    def inject(self, context: FaultContext) -> Iterator[IsOver]:
        name = context.process_with_role(self.role)
        pid = context.cluster.supervisor.pids()[name]
        open_fds = {int(fd) for fd in os.listdir(f"/proc/{pid}/fd")}
        limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)
        first_free_fd = next(number for number in range(len(open_fds) + 1) if number not in open_fds)
        resource.prlimit(pid, resource.RLIMIT_NOFILE, (first_free_fd, limits[1]))
        try:
            yield lambda: True
        finally:
            if is_process_alive(pid):
                with suppress(ProcessLookupError):
                    resource.prlimit(pid, resource.RLIMIT_NOFILE, limits)
            else:
                context.cluster.supervisor.restart_killed(name)
