"""Sample the CPU and memory usage of a cluster's processes from /proc in a background thread."""

import os
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from threading import Event, Thread
from typing import Final

from nodes.process.loop import read_clock
from ops.lab.report.run_record import ResourceUsage

EVERY_S: Final = 0.1
SAMPLES_MAX: Final = 600
"""The maximum number of samples per process. Beyond it, every other sample is dropped and the interval doubles."""

_TICKS_A_SECOND: Final = os.sysconf("SC_CLK_TCK")
_PAGE_BYTES: Final = os.sysconf("SC_PAGE_SIZE")
_STATE, _UTIME, _STIME, _RSS = 0, 11, 12, 21
"""Field indexes in /proc/PID/stat, counted from after the command name (see proc(5))."""


@dataclass(slots=True)
class _ProcessSamples:
    pid: int = 0
    cpu_ticks: int = 0
    last_sampled_us: int = 0
    at_us: list[int] = field(default_factory=list)
    cpu_percent: list[float] = field(default_factory=list)
    resident_bytes: list[int] = field(default_factory=list)

    def drop_alternate_samples(self) -> None:
        for samples in (self.at_us, self.cpu_percent, self.resident_bytes):
            del samples[::2]


class UsageSampler:
    """Sample the processes returned by `pids`, from construction until `stop` is called.

    The children of each process are summed under "NAME workers". A dead process has no samples until it is restarted.
    """

    def __init__(self, pids: Callable[[], Mapping[str, int]], every_s: float = EVERY_S) -> None:
        self._get_pids = pids
        self._interval_s = every_s
        self._samples_by_process: dict[str, _ProcessSamples] = {}
        self._stop_event = Event()
        self._thread = Thread(target=self._sample_until_stopped, name="usage-sampler", daemon=True)
        self._thread.start()

    def stop(self) -> list[ResourceUsage]:
        """Stop sampling and return the samples, sorted by process name."""
        self._stop_event.set()
        self._thread.join()
        return [
            ResourceUsage(name, series.at_us, series.cpu_percent, series.resident_bytes)
            for name, series in sorted(self._samples_by_process.items())
        ]

    def _sample_until_stopped(self) -> None:
        while not self._stop_event.wait(self._interval_s):
            self._sample_processes()
            if any(len(series.at_us) > SAMPLES_MAX for series in self._samples_by_process.values()):
                for series in self._samples_by_process.values():
                    series.drop_alternate_samples()
                self._interval_s *= 2

    def _sample_processes(self) -> None:
        at_us = read_clock().boot_us
        for name, pid in dict(self._get_pids()).items():
            used = _read_cpu_and_memory(pid)
            if used is None:
                continue
            self._record_sample(name, pid, at_us, *used)
            child_usages = map(_read_cpu_and_memory, child_pids(pid))
            children = [usage for usage in child_usages if usage is not None]
            if children:
                ticks = sum(child_ticks for child_ticks, _ in children)
                resident = sum(child_resident for _, child_resident in children)
                self._record_sample(f"{name} workers", pid, at_us, ticks, resident)

    def _record_sample(self, name: str, pid: int, at_us: int, ticks: int, resident_bytes: int) -> None:
        series = self._samples_by_process.setdefault(name, _ProcessSamples())
        if series.pid == pid:
            seconds = (at_us - series.last_sampled_us) / 1e6
            share = max(ticks - series.cpu_ticks, 0) / _TICKS_A_SECOND / seconds
            series.at_us.append(at_us)
            series.cpu_percent.append(round(100 * share, 1))
            series.resident_bytes.append(resident_bytes)
        series.pid, series.cpu_ticks, series.last_sampled_us = pid, ticks, at_us


def cpu_time_s(pid: int) -> float:
    """Return the CPU time that a process has used, in seconds at clock-tick resolution, or 0 if it has exited."""
    usage = _read_cpu_and_memory(pid)
    return 0.0 if usage is None else usage[0] / _TICKS_A_SECOND


def _read_cpu_and_memory(pid: int) -> tuple[int, int] | None:
    """Return a process's CPU ticks and resident bytes, or None if it has exited."""
    try:
        fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    except OSError, UnicodeDecodeError:
        return None
    if fields[_STATE] == "Z":
        return None
    return int(fields[_UTIME]) + int(fields[_STIME]), int(fields[_RSS]) * _PAGE_BYTES


def child_pids(pid: int) -> list[int]:
    """Return the ids of the current child processes of all of a process's threads."""
    try:
        threads = list(Path(f"/proc/{pid}/task").iterdir())
        return [int(child) for thread in threads for child in (thread / "children").read_text().split()]
    except OSError:
        return []
