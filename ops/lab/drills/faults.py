"""Faults that can be injected into a cluster.

A fault is an immutable value that names its target by role. Its `inject` context manager injects it into the process
that currently has that role, and reverts it on exit.
"""

import math
import os
import random
import signal
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass
from enum import StrEnum
from pathlib import Path
from typing import Protocol, TypeAlias

from ops.cluster.launcher import RunningCluster
from ops.lab.drills.environments import POINTS, DrillEnvironment, Link

IsOver: TypeAlias = Callable[[], bool]
"""Polled while a fault is active. Returns True once the fault has run its course."""


class FaultTarget(StrEnum):
    """The target of a fault.

    `CLIENTS` share a host with the witness and the faculties. `FACULTY` is the first faculty, and `BROKER` is the first
    faculty that uses the load-balancing broker pattern (`lbb`).
    """

    PRIMARY = "primary"
    BACKUP = "backup"
    WITNESS = "witness"
    CLIENTS = "clients"
    FACULTY = "faculty"
    BROKER = "broker"
    EVERYONE = "everyone"


@dataclass(slots=True, frozen=True)
class FaultContext:
    """The context of a fault: the cluster, its environment, its current primary and epoch, and a random generator."""

    environment: DrillEnvironment
    cluster: RunningCluster
    primary: str
    backup: str
    epoch: int
    rng: random.Random

    def network_nodes_with_role(self, role: FaultTarget) -> tuple[str, ...]:
        """Return the names of the network nodes (hosts or witness) that currently have a role, such as primary."""
        if role is FaultTarget.EVERYONE:
            return POINTS
        return (
            {FaultTarget.PRIMARY: self.primary, FaultTarget.BACKUP: self.backup, FaultTarget.WITNESS: "w"}.get(
                role, "c"
            ),
        )

    def process_with_role(self, role: FaultTarget) -> str:
        """Return the name of the process that currently has the role."""
        faculties = self.environment.config.faculties
        match role:
            case FaultTarget.PRIMARY | FaultTarget.BACKUP:
                return f"server-{self.network_nodes_with_role(role)[0]}"
            case FaultTarget.FACULTY:
                return f"faculty-{faculties[0].id}"
            case FaultTarget.BROKER:
                return f"faculty-{next(faculty.id for faculty in faculties if faculty.pattern == 'lbb')}"
            case FaultTarget.WITNESS:
                return "witness"
            case FaultTarget.CLIENTS | FaultTarget.EVERYONE:
                raise ValueError(f"{role} does not map to a single cluster process")


class DrillFault(Protocol):
    """A fault that can be injected into a cluster and reverted."""

    def inject(self, fault_context: FaultContext) -> AbstractContextManager[IsOver]:
        """Inject the fault and revert it on exit. Raise `UnsupportedHost` if this environment does not support it."""
        ...


@dataclass(slots=True, frozen=True)
class CutLinks:
    """A network partition that blocks the given directed (source, target) links."""

    links: tuple[tuple[FaultTarget, FaultTarget], ...]

    @contextmanager
    def inject(self, fault_context: FaultContext) -> Iterator[IsOver]:
        fault_context.environment.block_links(self.resolve_links(fault_context))
        try:
            yield lambda: True
        finally:
            fault_context.environment.block_links(())

    def resolve_links(self, fault_context: FaultContext) -> set[Link]:
        """Return the links to block, with each role (such as primary) replaced by its current network nodes."""
        return {
            (source, target)
            for sources, targets in self.links
            for source in fault_context.network_nodes_with_role(sources)
            for target in fault_context.network_nodes_with_role(targets)
            if source != target and {source, target} != {"w", "c"}  # both are on the same host
        }


def bidirectional_links(first: FaultTarget, second: FaultTarget) -> tuple[tuple[FaultTarget, FaultTarget], ...]:
    """Return the network links in both directions between two roles, such as primary and backup."""
    return (first, second), (second, first)


@dataclass(slots=True, frozen=True)
class PauseProcess:
    """Freeze a process and its children for a log-uniformly random time between `min_ms` and `max_ms`."""

    role: FaultTarget
    min_ms: int
    max_ms: int

    @contextmanager
    def inject(self, fault_context: FaultContext) -> Iterator[IsOver]:
        group = fault_context.cluster.supervisor.pids()[fault_context.process_with_role(self.role)]
        duration_s = math.exp(fault_context.rng.uniform(math.log(self.min_ms), math.log(self.max_ms))) / 1_000
        os.killpg(group, signal.SIGSTOP)
        deadline_s = time.monotonic() + duration_s

        def has_pause_ended() -> bool:
            is_past_deadline = time.monotonic() >= deadline_s
            if is_past_deadline:
                os.killpg(group, signal.SIGCONT)
            return is_past_deadline

        try:
            yield has_pause_ended
        finally:
            os.killpg(group, signal.SIGCONT)


@dataclass(slots=True, frozen=True)
class KillProcess:
    """Kill a process with SIGKILL, and restart it when the fault is reverted."""

    role: FaultTarget

    @contextmanager
    def inject(self, fault_context: FaultContext) -> Iterator[IsOver]:
        name = fault_context.process_with_role(self.role)
        pid = fault_context.cluster.supervisor.pids()[name]
        os.kill(pid, signal.SIGKILL)
        try:
            yield lambda: not is_process_alive(pid)
        finally:
            fault_context.cluster.supervisor.restart_killed(name)


def is_process_alive(pid: int) -> bool:
    """Return whether any thread of a process has yet to exit.

    A process shows as a zombie once its main thread has exited, but it keeps its ports and locks until the last thread
    has. On a busy machine that can take longer than starting its replacement.
    """
    try:
        status = Path(f"/proc/{pid}/status").read_bytes()
    except FileNotFoundError, ProcessLookupError:
        return False
    return b"\nState:\tZ" not in status or b"\nThreads:\t1\n" not in status
