"""Read the processor time of whole process trees, including the children that have already exited."""

import os
from collections.abc import Mapping
from pathlib import Path
from typing import Final

from ops.lab.report.resource_usage import child_pids

_TICKS_A_SECOND: Final = os.sysconf("SC_CLK_TCK")


def own_and_children_s(pid: int) -> tuple[float, float]:
    """Return the user and system time of a process, and that of all its present and past descendants."""
    while True:
        children = child_pids(pid)
        own_s, reaped_s = _stat_s(pid)
        try:
            running_s = sum(map(tree_s, children))
        except FileNotFoundError, ProcessLookupError:
            continue  # a child was reaped meanwhile, which moved its time to the parent's counters
        return own_s, reaped_s + running_s


def tree_s(pid: int) -> float:
    return sum(own_and_children_s(pid))


def used_since(before: Mapping[str, float], after: Mapping[str, float]) -> dict[str, float]:
    return {name: seconds - before[name] for name, seconds in after.items()}


def _stat_s(pid: int) -> tuple[float, float]:
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    utime, stime, cutime, cstime = map(int, fields[11:15])
    return (utime + stime) / _TICKS_A_SECOND, (cutime + cstime) / _TICKS_A_SECOND
