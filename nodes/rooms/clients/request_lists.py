"""Send a list of requests for rooms, with the same results as if they were sent one by one."""

from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from itertools import groupby
from pathlib import Path
from queue import SimpleQueue
from typing import Final

from nodes.config.cluster import ASYNC, FacultyConfig
from nodes.process.interrupts import defer_interrupts, interruptible
from nodes.rooms import principals
from nodes.rooms.clients.direct import DirectClient, Submission
from nodes.rooms.clients.ordered_requests import ask_in_order
from nodes.rooms.clients.request_to_send import RequestToSend
from nodes.rooms.clients.routing import address
from nodes.rooms.clients.send_queue import SendQueue
from nodes.rooms.clients.sender import Sender
from nodes.rooms.wire.messages import ProgramRequest, Res
from nodes.transport.sockets import context

AT_ONCE_MAX: Final = 50
"""The maximum number of requests in flight: enough to keep a cluster busy without being rate-limited."""


def request_list(
    sender: Sender,
    requests: Sequence[tuple[int, ProgramRequest]],
    on_result: Callable[[int, Res], bool],
    stops_on_signals: bool,
) -> None:
    """Send (faculty id, request) pairs. Their order is kept only if no two faculties use the same transaction id.

    `on_result` gets each faculty id and result, and returns whether to continue. Requests in flight are then awaited,
    but not after a signal.
    """
    with suppress(KeyboardInterrupt):
        if sender.direct is None:
            _send_through_faculties(sender, requests, on_result, stops_on_signals)
            return
        addressed = []
        for faculty_id, request in requests:
            _, request = address(sender.caller, principals.program(faculty_id), request)
            addressed.append((faculty_id, request))
        # The first request goes alone, so that its result can show an outdated plan before the others are in flight.
        if send_in_order(sender.direct, addressed[:1], 1, on_result):
            send_in_order(sender.direct, addressed[1:], AT_ONCE_MAX, on_result)


def _send_through_faculties(
    sender: Sender,
    requests: Sequence[tuple[int, ProgramRequest]],
    on_result: Callable[[int, Res], bool],
    stops_on_signals: bool,
) -> None:
    config = sender.config
    outcomes = list[bool]()

    def record_result(faculty_id: int, result: Res) -> bool:
        outcomes.append(on_result(faculty_id, result))
        return outcomes[-1]

    # Each faculty's first request goes alone, because only a single request reports why a faculty is unreachable.
    first_requests = dict(reversed(requests))
    for _, pairs in groupby(requests, lambda pair: pair[0] if pair[1] is first_requests[pair[0]] else None):
        batch = [RequestToSend(config.faculty(faculty_id), request) for faculty_id, request in pairs]
        if len(batch) == 1:
            [(faculty, request)] = batch
            record_result(faculty.id, sender.request_rooms(faculty.id, request))
        else:
            with context() as sockets:
                ask_in_order(
                    batch,
                    config.timing.answer_ms,
                    sockets,
                    lambda faculty_id: sender.security(principals.program(faculty_id)),
                    AT_ONCE_MAX,
                    record_result,
                    stops_on_signals=stops_on_signals,
                    keeps_order=lambda faculty: faculty.pattern == ASYNC and config.workers_for == "lbb",
                )
        if outcomes.count(True) < len(batch):
            return
        outcomes.clear()


def send_in_order(
    client: DirectClient,
    requests: Sequence[tuple[int, ProgramRequest]],
    in_flight_max: int,
    on_result: Callable[[int, Res], bool],
) -> bool:
    """Send a list straight to the primary, and return whether to continue. A signal raises KeyboardInterrupt."""
    # All faculties share one connection, so the queue may treat them as one. Only a worker pool reorders its requests.
    any_faculty = FacultyConfig(0, "", ASYNC, "", "", Path())
    batch = [RequestToSend(any_faculty, request) for _, request in requests]
    queue = SendQueue(batch, in_flight_max, keeps_order=lambda _: client.config.workers_for == "lbb")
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
                return should_continue
            with interruptible():
                results = [finished.get()]
            while not finished.empty():
                results.append(finished.get())
            in_flight -= len(results)
            for position, result in sorted(results):
                queue.finish(position)
                faculty_id, _ = requests[position]
                should_continue &= on_result(faculty_id, result)
