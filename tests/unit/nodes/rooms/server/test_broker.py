"""How the broker schedules jobs on workers, which are plain sockets here rather than processes."""

import os
import subprocess
from collections.abc import Iterator
from functools import partial
from pathlib import Path

import pytest
import zmq

from es.replication.clock_reading import ClockReading
from nodes.process.loop import Loop, Socket
from nodes.rooms.server.broker import IPC_PATH_MAX, WAITING_BYTES_MAX, Broker, WorkerSlot
from nodes.rooms.server.worker_protocol import DECODED, READY, pack, unpack
from nodes.transport import sockets
from nodes.transport.encoding import SMALL_BYTES
from tests.process.running_cluster import wait_for
from tests.waiting import WITHIN_S

WITHIN_MS = int(1_000 * WITHIN_S)
SMALL, LARGE = b"s" * 100, b"L" * (SMALL_BYTES + 1)


class Pool:
    """A broker with `size` simulated workers."""

    def __init__(self, directory: Path, size: int, on_demand: bool = False) -> None:
        self.context = sockets.context()
        self.loop = Loop()
        self.broker = Broker(size, directory, self.loop, self.context, on_demand=on_demand)
        self.workers = [
            sockets.connect_worker_dealer(self.context, f"ipc://{directory / 'workers'}") for _ in range(size)
        ]
        self.done: list[str] = []
        self.fetched: list[bytes] = []
        for number, worker in enumerate(self.workers):
            assert worker.poll(WITHIN_MS, zmq.POLLOUT)
            worker.send(pack((READY, number)))
        while len(self.broker._idle_workers) < size:
            self.loop.turn(self)

    def deadline(self) -> int:
        return self.loop.clock().boot_us

    def on_turn(self, now: ClockReading) -> None:
        """Do nothing."""

    def submit(self, *payloads: bytes) -> None:
        for payload in payloads:
            self.broker.decode(payload, lambda name, *_: self.done.append(name))
        self.broker.dispatch(0)

    def finish(self, worker: Socket, *job_ids: int) -> None:
        worker.send_multipart([pack((DECODED, job_id, str(job_id), False, ())) for job_id in job_ids])
        expected_count = len(self.done) + len(job_ids)
        self.fetched.clear()
        while len(self.done) < expected_count:
            self.loop.turn(self)

    def kill_worker(self) -> None:
        """Simulate the death of the worker that has been busy longest."""
        busy = next(iter(self.broker._busy_workers.values()))
        exit_pipe, write_end = os.pipe()
        child = subprocess.Popen(["true"], pass_fds=[write_end])
        os.close(write_end)
        busy.pid = child.pid
        self.loop.register(exit_pipe, partial(self.broker._on_worker_exit, WorkerSlot(0, child, exit_pipe)))
        deaths_before = self.broker.ignored["worker died"]
        while self.broker.ignored["worker died"] == deaths_before:
            self.loop.turn(self)

    def jobs(self) -> list[bytes]:
        """Return the payloads of the jobs that workers currently have."""
        in_flight = sum(len(busy.job_ids) for busy in self.broker._busy_workers.values())
        while len(self.fetched) < in_flight:
            for worker in self.workers:
                if worker.poll(1):
                    self.fetched += [unpack(job)[2] for job in worker.recv_multipart()]
        return self.fetched

    def close(self) -> None:
        for worker in self.workers:
            worker.close()
        self.broker.close()
        self.loop.close()
        self.context.term()


@pytest.fixture
def pool(tmp_path: Path) -> Iterator[Pool]:
    pool = Pool(tmp_path, 2)
    yield pool
    pool.close()


def test_large_jobs_leave_one_worker_free_for_small_jobs(pool: Pool) -> None:
    pool.submit(LARGE, LARGE)
    assert pool.jobs() == [LARGE]


def test_small_jobs_go_first(pool: Pool) -> None:
    pool.broker._idle_workers.popitem()
    pool.submit(SMALL, LARGE, SMALL)
    assert pool.jobs() == [SMALL, SMALL]
    assert list(pool.broker._large_jobs.jobs) == [2]


def test_jobs_of_a_dead_worker_are_retried_one_at_a_time(pool: Pool) -> None:
    """One of the jobs may have killed the worker, and must not fail the others again."""
    pool.submit(SMALL, SMALL, SMALL)
    assert pool.jobs() == [SMALL] * 3
    pool.kill_worker()
    pool.broker.dispatch(0)
    assert [busy.job_ids for busy in pool.broker._busy_workers.values()] == [[1]]


def test_full_queue_of_large_jobs_still_accepts_small_jobs(pool: Pool) -> None:
    pool.submit(*[LARGE] * (2 + WAITING_BYTES_MAX // len(LARGE)))
    assert pool.broker.is_full(len(LARGE))
    assert not pool.broker.is_full(len(SMALL))


def test_a_worker_reaches_its_broker_in_a_directory_with_a_long_path(tmp_path: Path) -> None:
    directory = tmp_path / ("d" * IPC_PATH_MAX)
    directory.mkdir()
    pool = Pool(directory, 0)
    pool.broker._worker_slots.append(WorkerSlot(0))  # a real process
    try:
        pool.broker.tick(pool.loop.clock())
        pool.submit(b"{}")
        wait_for(lambda: pool.loop.turn(pool) or pool.done, "the worker's result")
        assert (directory / "workers").is_socket(), "a socket elsewhere would be left behind by a killed server"
    finally:
        pool.close()


def test_single_worker_runs_small_jobs_and_then_large_ones(tmp_path: Path) -> None:
    pool = Pool(tmp_path, 1)
    try:
        pool.submit(SMALL, LARGE, SMALL)
        for job_ids, jobs in (((1, 3), [SMALL, SMALL]), ((2,), [LARGE])):
            assert pool.jobs() == jobs
            pool.finish(pool.workers[0], *job_ids)
        assert pool.done == ["1", "3", "2"]
    finally:
        pool.close()


def test_workers_on_demand_start_when_first_needed(tmp_path: Path) -> None:
    pool = Pool(tmp_path, 0, on_demand=True)
    pool.broker._worker_slots.append(WorkerSlot(0))  # a real process
    try:
        pool.broker.tick(pool.loop.clock())
        assert pool.broker.pids == []
        assert not pool.broker.start()
        pool.broker.tick(pool.loop.clock())
        assert len(pool.broker.pids) == 1
        assert not pool.broker.start(), "the process runs, but cannot take a job yet"
        wait_for(lambda: pool.loop.turn(pool) or pool.broker.start(), "the worker")
        pool.submit(b"{}")
        wait_for(lambda: pool.loop.turn(pool) or pool.done, "the worker's result")
    finally:
        pool.close()
