"""Send a list of requests straight to the primary, with the same results as if they were sent one by one."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from concurrent.futures import FIRST_COMPLETED, Future, wait
from pathlib import Path

from nodes.config.cluster import ASYNC, FacultyConfig
from nodes.rooms.clients.concurrent_requests import RequestToSend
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

    `on_result` gets each faculty id and result, and returns whether to continue. Requests in flight are always awaited.
    """
    # The queue needs only the faculties' ids, and an added faculty has no configuration.
    batch = [
        RequestToSend(FacultyConfig(faculty_id, "", ASYNC, "", "", Path()), request) for faculty_id, request in requests
    ]
    queue = SendQueue(batch, lambda _: at_once_max, keeps_order=lambda _: client.config.workers_for == "lbb")
    in_flight: dict[Future[Res], int] = {}
    should_continue = True
    while True:
        for position in queue.take_sendable() if should_continue else ():
            in_flight[client.submit(*requests[position])] = position
        if not in_flight:
            return
        finished, _ = wait(in_flight, return_when=FIRST_COMPLETED)
        for result in sorted(finished, key=in_flight.__getitem__):
            position = in_flight.pop(result)
            queue.finish(position)
            faculty_id, _ = requests[position]
            should_continue &= on_result(faculty_id, result.result())
