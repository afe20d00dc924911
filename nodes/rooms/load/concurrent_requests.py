"""Send many academic programs' requests concurrently, recording results and latencies (requirements A3, A19).

Each program has its own REQ socket and the timeouts of nodes.rooms.clients.program_client. A request without a definite
result is retried with the same transaction id, up to ASKS_MAX tries in total.

An unanswered request is sent again on the same socket, which libzmq reconnects if necessary. On a busy machine, new
sockets would discard the handshakes in progress and add as many new ones, so that none might ever finish.
"""

from collections import deque
from collections.abc import Callable, Iterable

import zmq

from es.replication.clock_reading import ClockReading
from nodes.config.cluster import ClusterConfig
from nodes.process.host_names import wait_for_addresses
from nodes.process.loop import Loop, Socket, read_clock
from nodes.rooms import principals
from nodes.rooms.clients.program_client import AdaptiveTimeout, NoAnswer, ProgramReply, RequestRetryState
from nodes.rooms.clients.request_to_send import ASKS_MAX, SLACK_US, RequestToSend
from nodes.rooms.load.result_journal import ResultJournal
from nodes.rooms.wire.messages import NOT_RETRIED, UNKNOWN, Res
from nodes.transport import sockets
from nodes.transport.sockets import Context, SocketSecurity
from projections.rooms.commands import UNAVAILABLE
from projections.rooms.history.latency import DEFINITE, FinalReply


def run_concurrently(
    config: ClusterConfig,
    wishes: Iterable[RequestToSend],
    in_flight_max: int,
    context: Context,
    security_of: Callable[[int], SocketSecurity],
    on_told: Callable[[FinalReply], None],
    journal: ResultJournal | None = None,
    *,
    on_result: Callable[[int, Res], bool] = lambda *_: True,
    stops_on_signals: bool = False,
) -> list[FinalReply]:
    """Send all requests, `in_flight_max` at a time, and return their outcomes in order of completion.

    on_told            called from the event loop with each outcome
    security_of        returns the security for the programs of a faculty, given its id
    journal            records the definite results
    on_result          called with the faculty id and each final result; returns whether to continue
    stops_on_signals   stop early on SIGINT or SIGTERM, leaving the outcome of in-flight requests unknown
    """
    runner = _ConcurrentRunner(
        config=config,
        requests=wishes,
        in_flight_max=in_flight_max,
        context=context,
        security_of=security_of,
        on_outcome=on_told,
        journal=journal or ResultJournal(),
        on_result=on_result,
    )
    if stops_on_signals:
        runner.loop.stop_on_signals()
    try:
        runner.loop.run(runner)
    finally:
        runner.close()
    return runner.outcomes


class _ConcurrentRunner:
    """Run all simulated program clients in a private event loop, which stops when they have finished."""

    def __init__(
        self,
        config: ClusterConfig,
        requests: Iterable[RequestToSend],
        in_flight_max: int,
        context: Context,
        security_of: Callable[[int], SocketSecurity],
        on_outcome: Callable[[FinalReply], None],
        journal: ResultJournal,
        on_result: Callable[[int, Res], bool],
    ) -> None:
        self.loop = Loop()
        self.context = context
        self.security_of = security_of
        timeout_us = config.timing.answer_ms * 1_000 + SLACK_US
        # The first replies of a burst are fast, and must not shrink the timeout of the requests queued behind them.
        self.timeout = AdaptiveTimeout(timeout_us // 2, timeout_us)
        self.outcomes: list[FinalReply] = []
        self.journal = journal
        self.on_result = on_result
        self._on_outcome = on_outcome
        self._waiting_requests = deque(requests)
        wait_for_addresses({faculty.endpoint for faculty, _ in self._waiting_requests})
        self._in_flight_max = in_flight_max
        self._in_flight: set[_ProgramCall] = set()

    def deadline(self) -> int | None:
        """Return the earliest deadline of any attempt, or 0 (immediately) if nothing is in flight."""
        if not self._in_flight:
            return 0
        return min((program.until_us for program in self._in_flight), default=None)

    def on_turn(self, now: ClockReading) -> None:
        """Retry the attempts that timed out, and start waiting programs up to the concurrency limit."""
        for program in [call for call in self._in_flight if now.boot_us >= call.until_us]:
            program.on_timeout(now)
        while self._waiting_requests and len(self._in_flight) < self._in_flight_max:
            program = _ProgramCall(self, self._waiting_requests.popleft())
            self._in_flight.add(program)
            program.begin()
        if not self._in_flight:
            self.loop.stop()

    def record_outcome(self, program: _ProgramCall, outcome: FinalReply) -> None:
        """Record the final outcome of one program's request."""
        self._in_flight.discard(program)
        self.outcomes.append(outcome)
        self._on_outcome(outcome)

    def close(self) -> None:
        """Close all sockets and the event loop."""
        for program in self._in_flight:
            program.disconnect()
        self.loop.close()


class _ProgramCall:
    """A client that sends one academic program's request and retries it as necessary."""

    def __init__(self, runner: _ConcurrentRunner, request_to_send: RequestToSend) -> None:
        self._runner = runner
        self._faculty, self._request = request_to_send
        self._socket: Socket | None = None
        self._retry_state: RequestRetryState
        self._start_count = self._attempt_count = 0
        self._is_in_doubt = False
        self._started_us = read_clock().boot_us
        self.until_us = 0

    def begin(self) -> None:
        """Start or restart the request, always with the same transaction id."""
        self._start_count += 1
        self._retry_state = RequestRetryState(self._request, self._runner.timeout, read_clock().boot_us)
        self._request = self._request._replace(transaction_id=self._retry_state.transaction_id)
        self.attempt()

    def disconnect(self) -> None:
        """Close the socket, if there is one."""
        if self._socket is not None:
            self._runner.loop.unregister(self._socket)
            self._socket.close()
            self._socket = None

    def on_timeout(self, now: ClockReading) -> None:
        """Start the next attempt, unless a reply has arrived in the meantime. Sending would discard it."""
        if (reply := self._receive(now)) is not None:
            self._handle_reply(reply)
        else:
            self.attempt()

    def attempt(self) -> None:
        """Send the request, or give up if no attempts are left."""
        until_us = self._retry_state.next_attempt()
        if until_us is None:
            self._handle_reply(self._retry_state.give_up(read_clock().boot_us))
            return
        self._attempt_count += 1
        self.until_us = until_us
        if self._socket is not None:
            try:
                self._socket.send(self._retry_state.payload, zmq.NOBLOCK)
            except zmq.Again:  # libzmq abandons a connection on which it received invalid data
                self.disconnect()
            else:
                return
        faculty, runner = self._faculty, self._runner
        security = runner.security_of(faculty.id)
        self._socket = sockets.connect_resendable_req(
            runner.context, faculty.endpoint, principals.faculty(faculty.id), security
        )
        self._runner.loop.register(self._socket, self._on_ready)
        self._socket.send(self._retry_state.payload, zmq.NOBLOCK)

    def _on_ready(self, now: ClockReading) -> None:
        if (reply := self._receive(now)) is not None:
            self._handle_reply(reply)

    def _receive(self, now: ClockReading) -> ProgramReply | None:
        """Return the reply, if one has arrived. Any message ends the socket, so that no stale reply can follow it."""
        if self._socket is None:
            return None
        try:
            payload = self._socket.recv(zmq.NOBLOCK)
        except zmq.Again:
            return None
        self.disconnect()
        return self._retry_state.on_payload(payload, now.boot_us)

    def _handle_reply(self, reply: ProgramReply | NoAnswer) -> None:
        response = reply.res if isinstance(reply, ProgramReply) else Res(reply.transaction_id, UNKNOWN)
        self._is_in_doubt |= response.status == UNKNOWN
        if (
            response.status in (UNKNOWN, UNAVAILABLE)
            and response.code not in NOT_RETRIED
            and self._start_count < ASKS_MAX
        ):
            self.begin()
            return
        self.disconnect()
        if response.status == UNAVAILABLE and self._is_in_doubt:
            response = Res(response.transaction_id, UNKNOWN, None, response.reason)  # an earlier try may have succeeded
        if response.status in DEFINITE:
            self._runner.journal.record_result(self._faculty.id, response, self._started_us)
        self._runner.record_outcome(self, self._final_reply(response))
        if not self._runner.on_result(self._faculty.id, response):
            self._runner.loop.stop()

    def _final_reply(self, response: Res) -> FinalReply:
        request, faculty = self._request, self._faculty
        return FinalReply(
            faculty_id=faculty.id,
            program=request.program,
            transaction_id=response.transaction_id,
            term=request.term,
            classrooms=request.classrooms,
            labs=request.labs,
            pattern=faculty.pattern,
            status=response.status,
            code=response.code,
            epoch=response.receipt.epoch if response.receipt is not None else None,
            attempts=self._attempt_count,
            began_us=self._started_us,
            us=read_clock().boot_us - self._started_us,
        )
