"""Send a list of requests straight to the primary, with the same results as if they were sent one by one."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from concurrent.futures import Future
from pathlib import Path
from queue import SimpleQueue

from nodes.config.cluster import ASYNC, FacultyConfig
from nodes.rooms.clients.concurrent_requests import RequestToSend
from nodes.rooms.clients.interrupts import defer_interrupts, interruptible
from nodes.rooms.clients.send_queue import SendQueue
from nodes.rooms.direct_client import DirectClient
from nodes.rooms.wire.schema import ProgramRequest, Res


def send_in_order(
    client: DirectClient,
    requests: Sequence[tuple[int, ProgramRequest]],
    at_once_max: int,
    on_result: Callable[[int, Res], bool],
) -> None:
    """Send (faculty id, request) pairs, as `ask_in_order` does through faculty processes.

    `on_result` gets each faculty id and result, and returns whether to continue. Requests in flight are awaited,
    unless a signal raises KeyboardInterrupt.
    """
    # The queue needs only the faculties' ids, and an added faculty has no configuration.
    batch = [
        RequestToSend(FacultyConfig(faculty_id, "", ASYNC, "", "", Path()), request) for faculty_id, request in requests
    ]
    queue = SendQueue(batch, lambda _: at_once_max, keeps_order=lambda _: client.config.workers_for == "lbb")
    in_flight: dict[Future[Res], int] = {}
    finished: SimpleQueue[Future[Res]] = SimpleQueue()
    should_continue = True
    with defer_interrupts():
        while True:
            for position in queue.take_sendable() if should_continue else ():
                result = client.submit(*requests[position])
                in_flight[result] = position
                result.add_done_callback(finished.put)
            if not in_flight:
                return
            with interruptible():
                results = [finished.get()]
            while not finished.empty():
                results.append(finished.get())
            for result in sorted(results, key=in_flight.__getitem__):
                position = in_flight.pop(result)
                queue.finish(position)
                faculty_id, _ = requests[position]
                should_continue &= on_result(faculty_id, result.result())
