"""A pytest plugin that ends a hung test together with the processes that it started.

pytest-timeout only raises an exception in the test. That alone is not enough, because a `with Popen(...)` block then
waits for its child without a limit.
"""

import os
import signal
import time
from collections import defaultdict
from collections.abc import Generator
from contextlib import suppress
from pathlib import Path
from types import FrameType

import pytest

LONG_TEST_TIMEOUT_S = 900
"""For tests marked `prove`. The timeout of the others is in pyproject.toml."""

PARENT_FIELD, START_TIME_FIELD = 1, 19
"""Positions in /proc/PID/stat, counted from the field after the command's name."""


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    for item in items:
        if item.get_closest_marker("prove"):
            item.add_marker(pytest.mark.timeout(LONG_TEST_TIMEOUT_S))


@pytest.hookimpl(wrapper=True)
def pytest_timeout_set_timer() -> Generator[None, object, object]:
    result = yield
    fail_test = signal.getsignal(signal.SIGALRM)
    started_tick = int(time.clock_gettime(time.CLOCK_BOOTTIME) * os.sysconf("SC_CLK_TCK"))

    def kill_children_and_fail_test(number: int, frame: FrameType | None) -> None:
        try:
            fail_test(number, frame)  # returns only under a debugger
        except pytest.fail.Exception:
            for pid in descendants_started_since(started_tick):
                with suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            raise

    if callable(fail_test):
        signal.signal(signal.SIGALRM, kill_children_and_fail_test)
    return result


def descendants_started_since(tick: int) -> list[int]:
    """Return the ids of this process's recent descendants. Older ones belong to fixtures that other tests need."""
    children = defaultdict(list)
    for path in Path("/proc").glob("[0-9]*/stat"):
        with suppress(FileNotFoundError, ProcessLookupError):
            fields = path.read_text(errors="replace").rpartition(")")[2].split()
            children[int(fields[PARENT_FIELD])].append((int(path.parent.name), int(fields[START_TIME_FIELD])))

    recent, parents = [], [os.getpid()]
    while parents:
        for pid, started_tick in children[parents.pop()]:
            parents.append(pid)
            if started_tick >= tick:
                recent.append(pid)
    return recent
