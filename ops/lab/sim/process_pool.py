"""A process pool that returns results in order and bounds the number of queued tasks."""

import gc
import os
import signal
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future, ProcessPoolExecutor
from contextlib import contextmanager
from multiprocessing import active_children, get_context
from typing import Any

from nodes.process.parent_death import die_with_parent

TASKS_PER_PROCESS = 3
"""Tasks submitted per process: one running, and two queued while the caller waits for the oldest result."""

TERMINATION_SIGNALS = (signal.SIGINT, signal.SIGTERM)

_fork = get_context("fork")
"""Workers exit when their parent does, so they must be forked from this process and not from a fork server."""


class ProcessPool:
    """Run tasks in `jobs` worker processes, or in this process if `executor` is None."""

    def __init__(self, executor: ProcessPoolExecutor | None, jobs: int) -> None:
        self._executor = executor
        self._in_flight_max = TASKS_PER_PROCESS * jobs

    def map_in_order[Result](self, call: Callable[..., Result], tasks: Iterable[tuple[Any, ...]]) -> Iterator[Result]:
        """Yield `call(*task)` for each task, in order. `tasks` is consumed only as capacity becomes available."""
        if self._executor is None:
            yield from (call(*task) for task in tasks)
            return
        in_flight: deque[Future[Result]] = deque()
        for task in tasks:
            in_flight.append(self._executor.submit(call, *task))
            if len(in_flight) >= self._in_flight_max:
                yield in_flight.popleft().result()
        while in_flight:
            yield in_flight.popleft().result()


@contextmanager
def open_pool(jobs: int) -> Iterator[ProcessPool]:
    """Open a pool for the duration of the block. Tasks still queued at its end are cancelled."""
    if jobs == 1:
        yield ProcessPool(None, 1)
        return
    existing_children = active_children()
    with ProcessPoolExecutor(jobs, _fork, initializer=_initialize_worker, initargs=(os.getpid(),)) as executor:
        try:
            _start_workers(executor)
            yield ProcessPool(executor, jobs)
        except BaseException:
            for worker in active_children():
                if worker not in existing_children:
                    worker.terminate()  # its result is not needed any more
            raise
        finally:
            executor.shutdown(cancel_futures=True)


def _start_workers(executor: ProcessPoolExecutor) -> None:
    """Start all workers with SIGINT and SIGTERM blocked.

    An executor that is interrupted while starting workers can hang or leave a worker behind.
    """
    previous_mask = signal.pthread_sigmask(signal.SIG_BLOCK, TERMINATION_SIGNALS)
    try:
        executor.submit(os.getpid)  # with fork, the first task starts all workers
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, previous_mask)


def _initialize_worker(parent: int) -> None:
    """Set up a worker: ignore Ctrl-C, exit with the parent, and exclude inherited objects from garbage collection."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, TERMINATION_SIGNALS)
    die_with_parent(parent)
    gc.freeze()
