"""Faults that can be injected into a cluster.

A fault is an immutable value that names its target by role. Its `applied` context manager injects it into the process
that currently has that role, and reverts it on exit.
"""

from __future__ import annotations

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

from ops.cluster.running import RunningCluster
from ops.lab.drills.labs import POINTS, Lab, Link

IsOver: TypeAlias = Callable[[], bool]
"""Polled while a fault is active. Returns True once the fault has run its course."""


class Role(StrEnum):
    """The target of a fault.

    `CLIENTS` share a host with the witness and the faculties. `FACULTY` is the first faculty, and `BROKER` is the first
    faculty that uses the lbb pattern.
    """

    PRIMARY = "primary"
    BACKUP = "backup"
    WITNESS = "witness"
    CLIENTS = "clients"
    FACULTY = "faculty"
    BROKER = "broker"
    EVERYONE = "everyone"


@dataclass(slots=True, frozen=True)
class Scene:
    """The context of a fault: the cluster, its environment, its current primary and epoch, and a random generator."""

    lab: Lab
    cluster: RunningCluster
    primary: str
    backup: str
    epoch: int
    drawn: random.Random

    def points(self, role: Role) -> tuple[str, ...]:
        """Return the network nodes (see `ops.lab.drills.labs`) that a role currently maps to."""
        if role is Role.EVERYONE:
            return POINTS
        return ({Role.PRIMARY: self.primary, Role.BACKUP: self.backup, Role.WITNESS: "w"}.get(role, "c"),)

    def process(self, role: Role) -> str:
        """Return the name of the process that currently has the role."""
        faculties = self.lab.config.faculties
        match role:
            case Role.PRIMARY | Role.BACKUP:
                return f"server-{self.points(role)[0]}"
            case Role.FACULTY:
                return f"faculty-{faculties[0].id}"
            case Role.BROKER:
                return f"faculty-{next(faculty.id for faculty in faculties if faculty.pattern == 'lbb')}"
            case Role.WITNESS:
                return "witness"
            case Role.CLIENTS | Role.EVERYONE:
                raise ValueError(f"{role} does not map to a single cluster process")


class Fault(Protocol):
    """A fault that can be injected into a cluster and reverted."""

    def applied(self, scene: Scene) -> AbstractContextManager[IsOver]:
        """Inject the fault and revert it on exit. Raise `NotPermitted` if this environment does not support it."""
        ...


@dataclass(slots=True, frozen=True)
class Cut:
    """A network partition that blocks the given directed (source, target) links."""

    links: tuple[tuple[Role, Role], ...]

    @contextmanager
    def applied(self, scene: Scene) -> Iterator[IsOver]:
        scene.lab.cut(self.resolved(scene))
        try:
            yield lambda: True
        finally:
            scene.lab.cut(())

    def resolved(self, scene: Scene) -> set[Link]:
        """Return the links between the network nodes that currently have these roles."""
        return {
            (source, target)
            for sources, targets in self.links
            for source in scene.points(sources)
            for target in scene.points(targets)
            if source != target and {source, target} != {"w", "c"}  # both are on the same host
        }


def both(one: Role, other: Role) -> tuple[tuple[Role, Role], ...]:
    """Return the links in both directions between two roles."""
    return (one, other), (other, one)


@dataclass(slots=True, frozen=True)
class Pause:
    """Freeze a process and its children for a log-uniformly random time between `least_ms` and `most_ms`."""

    role: Role
    least_ms: int
    most_ms: int

    @contextmanager
    def applied(self, scene: Scene) -> Iterator[IsOver]:
        group = scene.cluster.supervisor.pids()[scene.process(self.role)]
        duration_s = math.exp(scene.drawn.uniform(math.log(self.least_ms), math.log(self.most_ms))) / 1_000
        os.killpg(group, signal.SIGSTOP)
        deadline_s = time.monotonic() + duration_s

        def is_over() -> bool:
            over = time.monotonic() >= deadline_s
            if over:
                os.killpg(group, signal.SIGCONT)
            return over

        try:
            yield is_over
        finally:
            os.killpg(group, signal.SIGCONT)


@dataclass(slots=True, frozen=True)
class Kill:
    """Kill a process with SIGKILL, and restart it when the fault is reverted."""

    role: Role

    @contextmanager
    def applied(self, scene: Scene) -> Iterator[IsOver]:
        name = scene.process(self.role)
        pid = scene.cluster.supervisor.pids()[name]
        os.kill(pid, signal.SIGKILL)
        try:
            yield lambda: not runs(pid)
        finally:
            scene.cluster.supervisor.revive(name)


def runs(pid: int) -> bool:
    """Return whether a process exists and is not a zombie."""
    try:
        return Path(f"/proc/{pid}/stat").read_text(encoding="ascii").rpartition(")")[2].split()[0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False
