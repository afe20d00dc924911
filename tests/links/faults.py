"""Faults of links, processes and clocks that only tests do (ops.lab.drills.faults has the others)."""

from __future__ import annotations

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
from ops.lab.drills.faults import CutLinks, FaultContext, FaultTarget, IsOver, runs
from tests.links.namespace_labs import PacketLab
from tests.links.packets import Impairment
from tests.links.wall_clock import set_clock

CALLS_MAX: Final = 60
STRACE_ENDS_WITHIN_S: Final = 20.0
PERIOD_S: Final = 0.1
"""Shorter than every time after which a process is taken for dead."""

QUOTA: Final = 0.2


@dataclass(slots=True, frozen=True)
class Flap:
    """A cut that comes and goes."""

    cut: CutLinks
    every_ms: int

    @contextmanager
    def applied(self, scene: FaultContext) -> Iterator[IsOver]:
        """See DrillFault."""
        links, began_s = self.cut.resolved(scene), time.monotonic()

        def turn() -> bool:
            is_cut = int((time.monotonic() - began_s) * 1_000 / self.every_ms) % 2 == 0
            scene.lab.cut(links if is_cut else ())
            return True

        try:
            yield turn
        finally:
            scene.lab.cut(())


@dataclass(slots=True, frozen=True)
class Impair:
    """Packets of every link are lost, delayed or doubled: in a `PacketLab`."""

    impairment: Impairment

    @contextmanager
    def applied(self, scene: FaultContext) -> Iterator[IsOver]:
        """See DrillFault."""
        lab = scene.lab
        assert isinstance(lab, PacketLab)
        lab.impair(self.impairment)
        try:
            yield lambda: True
        finally:
            lab.impair(Impairment())


@dataclass(slots=True, frozen=True)
class ClockJump:
    """A process's wall clock moves at once. The cluster runs with `tests.links.wall_clock`."""

    role: FaultTarget
    ahead_s: int

    @contextmanager
    def applied(self, scene: FaultContext) -> Iterator[IsOver]:
        """See DrillFault."""
        directory, process = scene.lab.config.witness.data.parent, scene.process(self.role)
        set_clock(directory, process, self.ahead_s)
        try:
            yield lambda: True
        finally:
            set_clock(directory, process, 0)


@dataclass(slots=True, frozen=True)
class KillAtCall:
    """SIGKILL for a process as one of its threads enters a system call for the n-th time; n is drawn. The process is
    started again when the fault is undone."""

    role: FaultTarget
    call: str

    @contextmanager
    def applied(self, scene: FaultContext) -> Iterator[IsOver]:
        """See DrillFault."""
        if shutil.which("strace") is None:
            raise UnsupportedHost("kills at system calls are done with strace: apt-get install strace")
        name = scene.process(self.role)
        pid = scene.cluster.supervisor.pids()[name]
        injection = f"inject={self.call}:signal=KILL:when={scene.drawn.randint(1, CALLS_MAX)}"
        traced = ("-e", f"trace={self.call}", "-e", injection, "-p", str(pid))
        command = ["strace", "-f", "-qq", "-o", "/dev/null", *traced]
        with subprocess.Popen(command, stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as strace:
            try:
                yield lambda: not runs(pid)
            finally:
                strace.terminate()
                strace.wait(STRACE_ENDS_WITHIN_S)
                if not runs(pid):
                    scene.cluster.supervisor.revive(name)


@dataclass(slots=True, frozen=True)
class Throttle:
    """A process and its children run for a fifth of the time."""

    role: FaultTarget

    @contextmanager
    def applied(self, scene: FaultContext) -> Iterator[IsOver]:
        """See DrillFault."""
        group, done = scene.cluster.supervisor.pids()[scene.process(self.role)], Event()

        def turns() -> None:
            while not done.wait(PERIOD_S * QUOTA):
                os.killpg(group, signal.SIGSTOP)
                done.wait(PERIOD_S * (1 - QUOTA))
                os.killpg(group, signal.SIGCONT)

        thread = Thread(target=turns, daemon=True)
        thread.start()
        try:
            yield lambda: True
        finally:
            done.set()
            thread.join()


@dataclass(slots=True, frozen=True)
class NoDescriptors:
    """A process can open nothing new. If that ends it, it is started again when the fault is undone."""

    role: FaultTarget

    @contextmanager
    def applied(self, scene: FaultContext) -> Iterator[IsOver]:
        """See DrillFault."""
        name = scene.process(self.role)
        pid = scene.cluster.supervisor.pids()[name]
        taken = {int(one) for one in os.listdir(f"/proc/{pid}/fd")}
        limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)
        free = next(number for number in range(len(taken) + 1) if number not in taken)
        resource.prlimit(pid, resource.RLIMIT_NOFILE, (free, limits[1]))
        try:
            yield lambda: True
        finally:
            if runs(pid):
                with suppress(ProcessLookupError):
                    resource.prlimit(pid, resource.RLIMIT_NOFILE, limits)
            else:
                scene.cluster.supervisor.revive(name)
