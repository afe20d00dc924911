"""Responses that are computed in child processes."""

import asyncio
import os
import signal
import socket
import time
from pathlib import Path

import pytest
from starlette.exceptions import HTTPException
from starlette.responses import Response

from ops.web import forked_workers
from ops.web.forked_workers import ForkedWorkerPool, WorkerFailed
from tests.waiting import WITHIN_S


def wait_for_file(path):
    deadline_s = time.monotonic() + WITHIN_S
    while not path.exists():
        assert time.monotonic() < deadline_s, f"{path.name} did not appear"
        time.sleep(0.01)


def test_forked_worker_renders_from_its_own_copy_without_blocking_the_server(tmp_path):
    state = {"text": "a" * 3_000_000}

    def render():
        (tmp_path / "started").touch()
        wait_for_file(tmp_path / "continued")
        return Response(state["text"], 201, {"X-Name": "b"})

    async def main():
        pending = asyncio.create_task(ForkedWorkerPool().render_in_worker(render))
        await asyncio.to_thread(wait_for_file, tmp_path / "started")
        state["text"] = "changed"
        (tmp_path / "continued").touch()
        response = await pending
        assert (response.status_code, response.headers["x-name"]) == (201, "b")
        assert response.headers["content-length"] == "3000000"
        assert b"".join([chunk async for chunk in response.body_iterator]) == b"a" * 3_000_000

    asyncio.run(main())


def test_a_child_does_not_keep_the_servers_sockets_open():
    def sockets():
        links = [path for path in Path("/proc/self/fd").iterdir() if int(path.name) > 2 and path.is_symlink()]
        return sum("socket" in os.readlink(path) for path in links)

    with socket.socket():
        assert sockets() > 0
        assert asyncio.run(ForkedWorkerPool().call(sockets)) == 0


def test_forked_worker_errors_are_raised_in_the_parent_process():
    def refuse():
        raise HTTPException(404, "no such room")

    with pytest.raises(HTTPException, match="404: no such room"):
        asyncio.run(ForkedWorkerPool().call(refuse))
    with pytest.raises(WorkerFailed, match="ZeroDivisionError"):
        asyncio.run(ForkedWorkerPool().call(lambda: 1 / 0))
    with pytest.raises(WorkerFailed, match=f"status {-signal.SIGKILL}"):
        asyncio.run(ForkedWorkerPool(time_limit_s=0.01).call(lambda: time.sleep(WITHIN_S)))


def test_calls_are_limited_and_cancelling_one_ends_its_child(tmp_path, monkeypatch):
    monkeypatch.setattr(forked_workers, "RUNNING_MAX", 1)
    monkeypatch.setattr(forked_workers, "PENDING_MAX", 2)

    def sleep():
        (tmp_path / "new").write_text(str(os.getpid()))
        (tmp_path / "new").rename(tmp_path / "pid")
        time.sleep(WITHIN_S)

    async def main():
        pool = ForkedWorkerPool()
        first = asyncio.create_task(pool.call(sleep))
        second = asyncio.create_task(pool.call((tmp_path / "cancelled").exists))
        await asyncio.to_thread(wait_for_file, tmp_path / "pid")
        with pytest.raises(HTTPException, match="503"):
            await pool.call(int)
        (tmp_path / "cancelled").touch()
        first.cancel()
        assert await second
        assert not Path("/proc", (tmp_path / "pid").read_text()).exists()

    asyncio.run(main())


def test_a_worker_runs_on_a_python_without_memfd_create(monkeypatch):
    monkeypatch.delattr(os, "memfd_create", raising=False)
    assert asyncio.run(ForkedWorkerPool().call(lambda: "result")) == "result"
