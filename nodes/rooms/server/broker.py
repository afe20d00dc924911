"""Load-balancing broker for the request-reply pattern (requirement A5).

The broker keeps a queue of idle worker processes and gives the next job to the one that has been idle longest. Small
jobs have priority, and large jobs leave one worker free for them. If a worker dies, it is restarted and its jobs are
retried on other workers.
"""

import os
import subprocess
import sys
from collections import Counter, OrderedDict, deque
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any, Final

import zmq

from es.file_descriptors import call_with_spare_descriptors
from es.replication.clock_reading import ClockReading
from nodes.process.logs import logger
from nodes.process.loop import Loop, drain
from nodes.rooms.server.worker_protocol import DECODE, ENCODE, READY, pack, unpack
from nodes.transport import sockets
from nodes.transport.encoding import SMALL_BYTES

JOBS_MAX: Final = 10_000
"""Maximum number of queued and running jobs. Further requests stay in the per-client queues."""

WAITING_BYTES_MAX: Final = 64 << 10
"""Maximum total size of each job queue (small and large), which is a few milliseconds of work.

Further requests stay in the per-client queues, which are served fairly.
"""

TOGETHER_MAX: Final = 32
"""Maximum number of small jobs sent to a worker in one message.

Jobs are batched because sending a message costs more than running a small job. Retried jobs are sent one at a time.
"""

ATTEMPTS_MAX: Final = 3
"""A job is dropped after this many workers have died while running it."""

JOB_LIMIT_US: Final = 2_000_000
"""A worker that spends longer than this on a job is killed."""

RESPAWN_US: Final = 200_000
"""Minimum interval between two process starts in the same pool slot."""

IPC_PATH_MAX: Final = 100
"""Maximum length of a Unix socket path, in bytes."""

BROKER_WHYS: Final = ("job dropped", "worker died", "worker stuck", "late result")

Done = Callable[..., None]


@dataclass(slots=True)
class WorkerJob:
    """A serialized job. The broker's event loop calls `done(*result, now)` with the worker's result."""

    request: bytes
    on_done: Done
    attempts: int = 0

    @property
    def is_large(self) -> bool:
        """Whether the job belongs in the low-priority queue, so that it does not delay small jobs."""
        return len(self.request) > SMALL_BYTES


@dataclass(slots=True)
class JobQueue:
    """Ids of waiting jobs, and the total size of their requests."""

    jobs: deque[int] = field(default_factory=deque)
    bytes: int = 0


@dataclass(slots=True)
class WorkerSlot:
    """A slot in the worker pool, and the process that currently fills it."""

    started_us: int
    popen: subprocess.Popen[bytes] | None = None
    exit_pipe: int = -1
    """Read end of a pipe that only the worker holds open; it becomes readable when the worker exits."""


@dataclass(slots=True)
class BusyWorker:
    """The jobs that a worker is running, and when they were dispatched."""

    job_ids: list[int]
    since_us: int
    pid: int


class Broker:
    """Run a pool of worker processes and distribute jobs to them. Call `tick` no later than `next_check_us`.

    With `on_demand`, the workers start only when `start` is first called.
    """

    def __init__(
        self, size: int, directory: Path, loop: Loop, context: sockets.Context, *, on_demand: bool = False
    ) -> None:
        self._needs_workers = not on_demand
        self._has_started = False
        self._loop = loop
        self._directory_fd = os.open(directory, os.O_PATH | os.O_DIRECTORY)
        """Inherited by the workers. It provides a short path to the socket if the real one is too long."""
        path = directory / "workers"
        if len(bytes(path)) > IPC_PATH_MAX:
            path = Path(f"/proc/self/fd/{self._directory_fd}/workers")
        path.unlink(missing_ok=True)
        self._endpoint = f"ipc://{path}"
        self._router = sockets.bind_worker_router(context, self._endpoint)
        path.chmod(0o600)  # regardless of umask: any process with write access could pose as a worker
        loop.register(self._router, self._on_ready)
        self.ignored: Counter[str] = Counter(dict.fromkeys(BROKER_WHYS, 0))
        self._jobs: dict[int, WorkerJob] = {}
        self._small_jobs = JobQueue()
        self._large_jobs = JobQueue()
        self._last_job_id = 0
        self._idle_workers: OrderedDict[bytes, int] = OrderedDict()
        self._busy_workers: dict[bytes, BusyWorker] = {}
        self._worker_slots = [WorkerSlot(-RESPAWN_US) for _ in range(size)]
        self.next_check_us = 0
        """When the next health check of the pool is due, in µs since boot."""

    @property
    def pids(self) -> list[int]:
        """Process ids of the running workers."""
        return [slot.popen.pid for slot in self._worker_slots if slot.popen is not None]

    def start(self) -> bool:
        """Have the next `tick` start the workers if necessary. Return whether one has finished starting."""
        if not self._needs_workers:
            self._needs_workers, self.next_check_us = True, 0
        return self._has_started

    def is_full(self, size_bytes: int) -> bool:
        """Return True if the broker cannot currently accept another request of this size."""
        queue = self._large_jobs if size_bytes > SMALL_BYTES else self._small_jobs
        return len(self._jobs) >= JOBS_MAX or queue.bytes >= WAITING_BYTES_MAX

    def decode(self, payload: bytes, on_done: Done) -> None:
        """Queue a job that decodes and validates a request.

        Calls `done(encoding, is_array, tagged_messages, now)` when it finishes.
        """
        self._enqueue(lambda job_id: (DECODE, job_id, payload), on_done)

    def encode(self, encoding: str, answers: list[tuple[Any, ...]], on_done: Done) -> None:
        """Queue a job that encodes replies. Calls `done(payload, now)` when it finishes."""
        self._enqueue(lambda job_id: (ENCODE, job_id, encoding, answers), on_done)

    def _enqueue(self, request: Callable[[int], tuple[Any, ...]], on_done: Done) -> None:
        self._last_job_id += 1
        job = self._jobs[self._last_job_id] = WorkerJob(pack(request(self._last_job_id)), on_done)
        queue = self._queue_of(job)
        queue.jobs.append(self._last_job_id)
        queue.bytes += len(job.request)

    def _queue_of(self, job: WorkerJob) -> JobQueue:
        return self._large_jobs if job.is_large else self._small_jobs

    def _choose_next_queue(self) -> JobQueue | None:
        """Return the queue to serve next, if any. A pool of several workers keeps one free for small jobs."""
        if self._small_jobs.jobs:
            return self._small_jobs
        large_jobs_running = sum(
            self._jobs[busy_worker.job_ids[0]].is_large for busy_worker in self._busy_workers.values()
        )
        return (
            self._large_jobs
            if self._large_jobs.jobs and large_jobs_running < max(len(self._worker_slots) - 1, 1)
            else None
        )

    def dispatch(self, now_us: int) -> None:
        """Send queued jobs to idle workers, starting with the worker that has been idle longest."""
        while self._idle_workers and (queue := self._choose_next_queue()) is not None:
            route, pid = self._idle_workers.popitem(last=False)
            job_ids = [queue.jobs.popleft()]
            if queue is self._small_jobs and not self._jobs[job_ids[0]].attempts:
                while queue.jobs and len(job_ids) < TOGETHER_MAX and not self._jobs[queue.jobs[0]].attempts:
                    job_ids.append(queue.jobs.popleft())
            requests = [self._jobs[job_id].request for job_id in job_ids]
            try:
                sockets.send_parts(self._router, route, *requests)
            except zmq.ZMQError as error:
                if error.errno not in (zmq.EHOSTUNREACH, zmq.EAGAIN):
                    raise
                queue.jobs.extendleft(reversed(job_ids))  # the worker is gone; _on_worker_exit will replace it
                continue
            queue.bytes -= sum(map(len, requests))
            self._busy_workers[route] = BusyWorker(job_ids, now_us, pid)

    def tick(self, now: ClockReading) -> None:
        """Restart dead workers, kill stuck ones and dispatch queued jobs."""
        if now.boot_us >= self.next_check_us:
            self.next_check_us = now.next_multiple_us(RESPAWN_US)  # together with a heartbeat
            for slot in self._worker_slots:
                if self._needs_workers and slot.popen is None and now.boot_us - slot.started_us >= RESPAWN_US:
                    self._start(slot, now)
            for busy_worker in list(self._busy_workers.values()):
                if now.boot_us - busy_worker.since_us > JOB_LIMIT_US:
                    self._kill(busy_worker)
        if self._small_jobs.jobs or self._large_jobs.jobs:
            self.dispatch(now.boot_us)

    def close(self) -> None:
        """Terminate the workers and close the socket."""
        running_slots = [slot for slot in self._worker_slots if slot.popen is not None]
        for slot in running_slots:
            assert slot.popen is not None
            self._loop.unregister(slot.exit_pipe)
            os.close(slot.exit_pipe)
            slot.popen.terminate()
        for slot in running_slots:
            assert slot.popen is not None
            try:
                slot.popen.wait(2)
            except subprocess.TimeoutExpired:
                slot.popen.kill()
                slot.popen.wait()
        self._loop.unregister(self._router)
        self._router.close()
        os.close(self._directory_fd)

    def _start(self, slot: WorkerSlot, now: ClockReading) -> None:
        slot.started_us = now.boot_us
        command = [sys.executable, "-m", "nodes.rooms.server.codec_worker", self._endpoint, str(os.getpid())]
        slot.exit_pipe, write_end = call_with_spare_descriptors(os.pipe)
        fds = write_end, self._directory_fd
        try:
            slot.popen = call_with_spare_descriptors(
                lambda: subprocess.Popen(command, stdin=subprocess.DEVNULL, pass_fds=fds)
            )
        finally:
            os.close(write_end)
        self._loop.register(slot.exit_pipe, partial(self._on_worker_exit, slot))

    def _on_worker_exit(self, slot: WorkerSlot, now: ClockReading) -> None:
        """Requeue the jobs of a dead worker and schedule its restart."""
        assert slot.popen is not None
        pid = slot.popen.pid
        status = slot.popen.wait()
        self._loop.unregister(slot.exit_pipe)
        os.close(slot.exit_pipe)
        slot.popen, slot.exit_pipe = None, -1
        self.next_check_us = min(self.next_check_us, max(now.boot_us, slot.started_us + RESPAWN_US))
        self.ignored["worker died"] += 1
        logger().warning("worker died; starting a replacement", pid=pid, status=status)
        self._idle_workers = OrderedDict(
            (route, idle_pid) for route, idle_pid in self._idle_workers.items() if idle_pid != pid
        )
        for route, busy_worker in list(self._busy_workers.items()):
            if busy_worker.pid == pid:
                del self._busy_workers[route]
                for job_id in reversed(busy_worker.job_ids):
                    self._retry_or_drop(job_id)

    def _retry_or_drop(self, job_id: int) -> None:
        job = self._jobs[job_id]
        job.attempts += 1
        if job.attempts < ATTEMPTS_MAX:
            queue = self._queue_of(job)
            queue.jobs.appendleft(job_id)
            queue.bytes += len(job.request)
        else:
            del self._jobs[job_id]
            self.ignored["job dropped"] += 1

    def _kill(self, busy_worker: BusyWorker) -> None:
        for slot in self._worker_slots:
            if slot.popen is not None and slot.popen.pid == busy_worker.pid:
                self.ignored["worker stuck"] += 1
                slot.popen.kill()

    def _on_ready(self, now: ClockReading) -> None:
        for route, *frames in drain(self._router):
            results = [unpack(frame) for frame in frames]
            if results[0][0] == READY:
                self._idle_workers[route] = results[0][1]
                self._has_started = True
                continue
            busy_worker = self._busy_workers.pop(route, None)
            if busy_worker is None:
                self.ignored["late result"] += 1
                continue
            self._idle_workers[route] = busy_worker.pid
            for _, job_id, *result in results:
                self._jobs.pop(job_id).on_done(*result, now)
        self.dispatch(now.boot_us)
