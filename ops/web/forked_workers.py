"""Compute slow responses in forked child processes, so that the event loop keeps serving other pages.

A child has a copy-on-write image of the read model, which is consistent and costs no serialization. A thread would
instead compete for the interpreter lock, and see the model change under it. Whatever a child modifies is lost. Other
threads may have held locks during the fork, so a child must not log or use ZeroMQ, LMDB or the event loop.
"""

import asyncio
import os
import pickle
import signal
from collections.abc import AsyncIterator, Callable
from contextlib import ExitStack
from traceback import format_exc
from typing import IO, Any, Final, NoReturn

from starlette.exceptions import HTTPException
from starlette.responses import Response, StreamingResponse

from nodes.process.forked_child import detach_from_parent
from nodes.process.memory_file import memory_file

RUNNING_MAX: Final = 3
PENDING_MAX: Final = 256
TIME_LIMIT_S: Final = 300.0
_CHUNK_BYTES: Final = 1 << 20

_RESULT, _HTTP_ERROR, _FAILURE = range(3)
_Job = Callable[[], tuple[Any, bytes | memoryview]]
"""A function that returns a picklable value and a body, which is passed on without pickling."""


class WorkerFailed(Exception):
    """A child process raised an unexpected exception or was killed."""


class ForkedWorkerPool:
    """Run functions in up to RUNNING_MAX children at a time. Use it only from the event loop's thread.

    Both methods re-raise the function's HTTPException, raise a 503 if too many calls are pending, and may raise
    WorkerFailed or OSError.
    """

    def __init__(self, time_limit_s: float = TIME_LIMIT_S) -> None:
        self._time_limit_s = time_limit_s
        self._worker_slots = asyncio.Semaphore(RUNNING_MAX)
        self._pending_count = 0

    async def call[Result](self, function: Callable[[], Result]) -> Result:
        """Return the result of `function`, which must be picklable."""
        result: Result
        result, body = await self._run_when_slot_free(lambda: (function(), b""))
        body.close()
        return result

    async def render_in_worker(self, render: Callable[[], Response]) -> Response:
        """Return the response of `render`. Its body is streamed, because copying a large one would stall the loop."""

        def render_job() -> tuple[Any, bytes | memoryview]:
            rendered = render()
            return (rendered.status_code, rendered.raw_headers), rendered.body

        (status, headers), body = await self._run_when_slot_free(render_job)
        response = StreamingResponse(_stream_chunks(body), status)
        response.raw_headers = headers
        return response

    async def _run_when_slot_free(self, job: _Job) -> tuple[Any, IO[bytes]]:
        if self._pending_count >= PENDING_MAX:
            raise HTTPException(503)
        self._pending_count += 1
        try:
            async with self._worker_slots:
                return await self._fork_and_run(job)
        finally:
            self._pending_count -= 1

    async def _fork_and_run(self, job: _Job) -> tuple[Any, IO[bytes]]:
        with ExitStack() as on_error:
            output = on_error.enter_context(memory_file())
            parent = os.getpid()
            if (pid := os.fork()) == 0:
                _run_child(job, output, parent)
            if code := await self._wait_for_child(pid):
                raise WorkerFailed(f"the worker process ended with status {code} (a negative one is a signal)")
            output.seek(0)
            kind, value = pickle.load(output)
            if kind != _RESULT:
                raise HTTPException(*value) if kind == _HTTP_ERROR else WorkerFailed(value)
            on_error.pop_all()
            return value, output

    async def _wait_for_child(self, pid: int) -> int:
        """Return a child's exit code. Kill the child at the time limit, or if the caller is cancelled."""
        timer = asyncio.get_running_loop().call_later(self._time_limit_s, os.kill, pid, signal.SIGKILL)
        try:
            # WNOWAIT keeps the id reserved, so no signal can reach another process.
            await asyncio.to_thread(os.waitid, os.P_PID, pid, os.WEXITED | os.WNOWAIT)
        finally:
            timer.cancel()
            os.kill(pid, signal.SIGKILL)
            _, status = os.waitpid(pid, 0)
        return os.waitstatus_to_exitcode(status)


async def _stream_chunks(body: IO[bytes]) -> AsyncIterator[bytes]:
    with body:
        while chunk := body.read(_CHUNK_BYTES):
            yield chunk
            await asyncio.sleep(0)


def _run_child(job: _Job, output: IO[bytes], parent: int) -> NoReturn:
    status = 1
    try:
        detach_from_parent(parent, keep=output.fileno())
        body: bytes | memoryview = b""
        try:
            value, body = job()
            head = _RESULT, value
        except HTTPException as error:
            head = _HTTP_ERROR, (error.status_code, error.detail, error.headers)
        except Exception:  # noqa: BLE001 - the parent logs it
            head = _FAILURE, format_exc()
        pickle.dump(head, output)
        output.write(body)
        output.flush()
        status = 0
    finally:
        os._exit(status)
