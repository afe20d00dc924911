"""A Linux control group with `cpu.idle`, whose processes run only while a CPU is idle.

The SCHED_IDLE policy alone is not enough, because the kernel first shares CPUs among sessions (autogroups). A process
in its own session keeps a CPU until its time slice ends, which delays other processes by milliseconds.
"""

import os
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Final
from uuid import uuid4

CPU_CONTROLLERS: Final = (Path("/sys/fs/cgroup/cpu"), Path("/sys/fs/cgroup"))
"""Where control groups of processors are: version 1, version 2."""

Enter = Callable[[], None]
"""Called in a process: it is one of the group from then on."""


@contextmanager
def idle_group() -> Iterator[tuple[Enter, bool]]:
    """Yield a function that moves its process into the group, and whether the group could be created.

    Creating it needs root; otherwise the function only lowers the priority. All members must have exited at the end.
    """
    group = _create_group()
    if group is None:
        yield _lower_priority, False
        return
    try:
        yield lambda: _write(group / "cgroup.procs", "0"), True
    finally:
        with suppress(OSError):
            group.rmdir()


def _create_group() -> Path | None:
    for controller in CPU_CONTROLLERS:
        group = controller / f"aulario-idle-{uuid4()}"
        try:
            group.mkdir()
        except OSError:
            continue
        try:
            _write(group / "cpu.idle", "1")
        except OSError:
            group.rmdir()
            continue
        return group
    return None


def _lower_priority() -> None:
    os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
    with suppress(FileNotFoundError):  # a kernel without autogroups
        _write(Path("/proc/self/autogroup"), "19")


def _write(path: Path, content: str) -> None:
    path.write_text(content, encoding="ascii")
