"""Pipeline a list of requests, with the same results as if they were sent one by one.

This client uses one connection per faculty, because a faculty receives the requests of a connection in the order in
which they were sent. `SendQueue` decides which requests may be in flight together.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from typing import Final, NamedTuple

from es.replication.clock_reading import ClockReading
from nodes.config.cluster import FacultyConfig
from nodes.process.host_names import wait_for_addresses
from nodes.process.loop import Loop
from nodes.rooms import principals
from nodes.rooms.clients.faculty_connection import FacultyConnection
from nodes.rooms.clients.request_to_send import ASKS_MAX, SLACK_US, RequestToSend
from nodes.rooms.clients.send_queue import SendQueue
from nodes.rooms.wire.messages import NOT_RETRIED, UNKNOWN, ProgramRequest, Res
from nodes.transport import sockets
from nodes.transport.sockets import Context, SocketSecurity
from projections.rooms.commands import UNAVAILABLE

SILENT_US: Final = 2_000_000
"""If the oldest request in flight is unanswered for this long, all are resent on a new connection.

A faculty that is still processing them recognizes them as duplicates.
"""


class _SentRequest(NamedTuple):
    position: int
    started_us: int


def ask_in_order(
    wishes: Sequence[RequestToSend],
    answer_ms: int,
    context: Context,
    security_of: Callable[[int], SocketSecurity],
    in_flight_max: int,
    on_result: Callable[[int, Res], bool],
    *,
    stops_on_signals: bool = False,
    keeps_order: Callable[[FacultyConfig], bool] = lambda _: True,
) -> None:
    """Send all requests, overlapping ones in order, and report their results. Each must have a transaction id.

    answer_ms          the maximum time that a faculty takes to reply
    security_of        returns the security for the programs of a faculty, given its id
    on_result          called with the faculty id and each result; returns whether to continue. After False, the
                       requests already in flight are still awaited
    stops_on_signals   stop immediately on SIGINT or SIGTERM, leaving the outcome of in-flight requests unknown
    keeps_order        returns whether the server decides a faculty's requests in the order in which they were sent

    A request without a definite result is retried before any new one is sent, up to ASKS_MAX tries in total.
    """
    wait_for_addresses({faculty.endpoint for faculty, _ in wishes})
    queue = SendQueue(wishes, in_flight_max, keeps_order)
    pipeline = _OrderedPipeline(wishes, answer_ms * 1_000 + SLACK_US, context, security_of, queue, on_result)
    if stops_on_signals:
        pipeline.loop.stop_on_signals()
    try:
        pipeline.loop.run(pipeline)
    finally:
        pipeline.close()


class _OrderedPipeline:
    """Send a list of room requests, several at a time, without waiting for each reply.

    It runs its own event loop. `_in_flight` holds the unanswered requests in the order in which they were sent.
    """

    def __init__(
        self,
        requests: Sequence[RequestToSend],
        answer_us: int,
        context: Context,
        security_of: Callable[[int], SocketSecurity],
        queue: SendQueue,
        on_result: Callable[[int, Res], bool],
    ) -> None:
        self.loop = Loop()
        self._requests = requests
        self._answer_timeout_us = answer_us
        self._context = context
        self._security_of = security_of
        self._queue = queue
        self._on_result = on_result
        self._in_flight: dict[str, _SentRequest] = {}
        self._retry_indexes: list[int] = []
        self._attempt_counts: Counter[int] = Counter()
        self._in_doubt_indexes: set[int] = set()
        self._should_continue = True
        self._connections: dict[int, FacultyConnection] = {}
        self._connected_us = 0

    @property
    def _oldest_request(self) -> _SentRequest:
        return next(iter(self._in_flight.values()))

    def deadline(self) -> int:
        if not self._in_flight:
            return 0
        started_us = self._oldest_request.started_us
        return min(started_us + self._answer_timeout_us, max(started_us, self._connected_us) + SILENT_US)

    def on_turn(self, now: ClockReading) -> None:
        """Expire overdue requests, resend those that may be lost, and send as many new ones as allowed."""
        while self._in_flight and now.boot_us >= self._oldest_request.started_us + self._answer_timeout_us:
            overdue = self._requests[self._oldest_request.position]
            self._handle_result(overdue.faculty.id, Res(_transaction_id_of(overdue), UNKNOWN))
        if self._in_flight and now.boot_us >= self.deadline():
            self._disconnect()
            self._connected_us = now.boot_us
            positions: Sequence[int] = [position for position, _ in self._in_flight.values()]
            self._in_doubt_indexes.update(positions)
            self._send(positions)
        if not self._in_flight:
            self._queue.retry(self._retry_indexes)
            self._retry_indexes.clear()
        if self._should_continue and not self._retry_indexes:
            positions = self._queue.take_sendable()
            for position in positions:
                self._attempt_counts[position] += 1
                self._in_flight[_transaction_id_of(self._requests[position])] = _SentRequest(position, now.boot_us)
            self._send(positions)
        if not self._in_flight:
            self.loop.stop()

    def close(self) -> None:
        """Close all sockets and the event loop."""
        self._disconnect()
        self.loop.close()

    def _send(self, positions: Iterable[int]) -> None:
        by_connection = defaultdict[FacultyConnection, list[ProgramRequest]](list)
        for position in positions:
            faculty, request = self._requests[position]
            by_connection[self._connections.get(faculty.id) or self._connect(faculty)].append(request)
        for connection, requests in by_connection.items():
            connection.send(requests)

    def _connect(self, faculty: FacultyConfig) -> FacultyConnection:
        peer = principals.faculty(faculty.id)
        security = self._security_of(faculty.id)
        connection = FacultyConnection(
            sockets.connect_pipelined_dealer(self._context, faculty.endpoint, peer, security)
        )
        self._connections[faculty.id] = connection
        self.loop.register(connection.socket, partial(self._on_ready, faculty.id, connection))
        return connection

    def _disconnect(self) -> None:
        for connection in self._connections.values():
            self.loop.unregister(connection.socket)
            connection.socket.close()
        self._connections.clear()

    def _on_ready(self, faculty_id: int, connection: FacultyConnection, _: ClockReading) -> None:
        for response in connection.receive():
            self._handle_result(faculty_id, response)

    def _handle_result(self, faculty_id: int, response: Res) -> None:
        sent_request = self._in_flight.pop(response.transaction_id, None)
        if sent_request is None:
            return  # a duplicate reply to a resent request
        self._queue.finish(sent_request.position)
        if response.status == UNKNOWN:
            self._in_doubt_indexes.add(sent_request.position)
        elif response.status == UNAVAILABLE and sent_request.position in self._in_doubt_indexes:
            response = Res(
                response.transaction_id, UNKNOWN, None, response.reason
            )  # an earlier attempt may have succeeded
        is_retryable = response.status in (UNKNOWN, UNAVAILABLE) and response.code not in NOT_RETRIED
        if is_retryable and self._should_continue and self._attempt_counts[sent_request.position] < ASKS_MAX:
            self._retry_indexes.append(sent_request.position)
        elif not self._on_result(faculty_id, response):
            self._should_continue = False


def _transaction_id_of(request_to_send: RequestToSend) -> str:
    assert request_to_send.request.transaction_id is not None, (
        "a request needs a transaction id so that it can be retried"
    )
    return request_to_send.request.transaction_id
