"""Worker process for the request-reply pattern.

A worker decodes and validates client requests and encodes the server's replies. It keeps no state between jobs, so any
worker can handle any step of a transaction, and losing one costs only a retry.
"""

import os
import sys
from typing import Any

from es.replication.clock_reading import ClockReading
from nodes.process import logs
from nodes.process.loop import Loop, drain, run_process
from nodes.process.parent_death import die_with_parent
from nodes.rooms.server.worker_protocol import DECODE, DECODED, ENCODED, READY, decode_job, encode_job, pack, unpack
from nodes.transport import sockets


class Worker:
    """Run the decoding and encoding jobs received from the broker, in the worker's event loop."""

    def __init__(self, endpoint: str, loop: Loop, context: sockets.Context) -> None:
        self._dealer = sockets.connect_worker_dealer(context, endpoint)
        self._dealer.send(pack((READY, os.getpid())))
        loop.register(self._dealer, self._on_ready)

    def deadline(self) -> int | None:
        """Return None: a worker has no timers."""
        return None

    def on_turn(self, now: ClockReading) -> None:
        """Do nothing: results are sent as soon as their job is done."""

    def close(self) -> None:
        self._dealer.close()

    def _on_ready(self, now: ClockReading) -> None:
        for frames in drain(self._dealer):
            sockets.send_parts(self._dealer, *map(_run_job, frames))


def _run_job(request: bytes) -> bytes:
    kind, job_id, *arguments = unpack(request)
    result: tuple[Any, ...] = (
        (DECODED, job_id, *decode_job(arguments[0])) if kind == DECODE else (ENCODED, job_id, encode_job(*arguments))
    )
    packed_bytes: bytes = pack(result)
    return packed_bytes


def main() -> None:
    """Run `python -m nodes.rooms.server.codec_worker ENDPOINT PARENT_PID` until SIGTERM or until the parent exits."""
    endpoint = sys.argv[1]
    parent = int(sys.argv[2])
    die_with_parent(parent)
    logs.configure_on_first_log(node=f"worker:{os.getpid()}", process="worker")
    loop = Loop()
    context = sockets.context()
    loop.stop_on_signals()
    worker = Worker(endpoint, loop, context)
    run_process(loop, worker, worker.close, loop.close, context.term)


if __name__ == "__main__":
    main()
