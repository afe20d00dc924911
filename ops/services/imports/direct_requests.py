"""Send a list of requests straight to the primary, with the same results as if they were sent one by one."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from queue import SimpleQueue

from nodes.config.cluster import ASYNC, FacultyConfig
from nodes.rooms.clients.concurrent_requests import RequestToSend
from nodes.rooms.clients.interrupts import defer_interrupts, interruptible
from nodes.rooms.clients.send_queue import SendQueue
from nodes.rooms.direct_client import DirectClient, Submission
from nodes.rooms.wire.schema import ProgramRequest, Res


def send_in_order(
    client: DirectClient,
    requests: Sequence[tuple[int, ProgramRequest]],
    at_once_max: int,
    on_result: Callable[[int, Res], bool],
) -> None:
    """Send (faculty id, request) pairs, as `ask_in_order` does through faculty processes.

    `on_result` gets each faculty id and result, and returns whether to continue. Requests in flight are awaited,
    unless a signal raises KeyboardInterrupt. The order is kept only if no two faculties use the same transaction id.
    """
    # All faculties share one connection, so the queue may treat them as one. Only a worker pool reorders its requests.
    any_faculty = FacultyConfig(0, "", ASYNC, "", "", Path())
    batch = [RequestToSend(any_faculty, request) for _, request in requests]
    queue = SendQueue(batch, lambda _: at_once_max, keeps_order=lambda _: client.config.workers_for == "lbb")
    finished: SimpleQueue[tuple[int, Res]] = SimpleQueue()

    def put_result(position: int, result: Res) -> None:
        finished.put((position, result))

    in_flight = 0
    should_continue = True
    with defer_interrupts():
        while True:
            if should_continue and (positions := queue.take_sendable()):
                client.submit_all([Submission(*requests[each], partial(put_result, each)) for each in positions])
                in_flight += len(positions)
            if not in_flight:
                return
            with interruptible():
                results = [finished.get()]
            while not finished.empty():
                results.append(finished.get())
            in_flight -= len(results)
            for position, result in sorted(results):
                queue.finish(position)
                faculty_id, _ = requests[position]
                should_continue &= on_result(faculty_id, result)
