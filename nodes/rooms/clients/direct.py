"""A cluster's client. It adds heartbeats, key changes and bookings to a connection to the primary."""

from collections import Counter, deque
from collections.abc import Callable, Iterable
from functools import cached_property, partial
from typing import Final, NamedTuple
from uuid import uuid4
lazy from concurrent.futures import Future

from es.name_validation import TEXT_CHARS_MAX
from es.replication.clock_reading import ClockReading
from nodes.config.cluster import ClusterConfig
from nodes.process.histogram import LEG_BOUNDS_US, Histogram
from nodes.process.loop import Socket, drain, read_clock
from nodes.replication.heartbeat_format import NODE_TOPIC, ServerHeartbeat, decode_node_heartbeat
from nodes.rooms import principals
from nodes.rooms.clients.call import PendingCall, ServerAnswer
from nodes.rooms.clients.connection import MAINTENANCE_US, PrimaryConnection
from nodes.rooms.clients.routing import build_acceptance, build_booking, configured_program_ids
from nodes.rooms.faculty.recent_latencies import RecentLatencies
from nodes.rooms.outage_reasons import is_copy_shortage
from nodes.rooms.wire.messages import UNKNOWN, ProgramRequest, Res
from nodes.transport import sockets
from nodes.transport.curve import CurveSecurity, NoSecurity, security_of
from nodes.transport.reconnect_watchdog import Reconnector
from projections.rooms.commands import UNAVAILABLE, Answer, Proposal, Reserve

POSITIONS_MAX: Final = 100
"""How many of the primary's log positions are kept, at most one for each MAINTENANCE_US."""

SHORTAGE_VALID_US: Final = 5_000_000
"""How long a heartbeat's report of too few copies is believed. On a busy machine, the next heartbeat may be late."""

IN_DOUBT_MAX: Final = 5_000
"""How many bookings with an unknown outcome are remembered."""


class Submission(NamedTuple):
    """A faculty's request. The client's thread calls `on_result`, which must neither block nor raise."""

    faculty_id: int
    request: ProgramRequest
    on_result: Callable[[Res], None]


class DirectClient(PrimaryConnection):
    """A connection under the key of `principal`. Raises KeysError if `security` is omitted and the key is not here.

    Other threads may read the public attributes.
    """

    def __init__(
        self, config: ClusterConfig, principal: principals.Principal, security: CurveSecurity | NoSecurity | None = None
    ) -> None:
        self.config = config
        self.results: Counter[tuple[int, str]] = Counter()
        """The number of bookings by faculty id and status."""
        self.latencies = Histogram(LEG_BOUNDS_US)
        self.recent_latencies = RecentLatencies()
        self.heartbeats: dict[str, tuple[ServerHeartbeat, ClockReading]] = {}
        self._heartbeat_positions: deque[tuple[int, int]] = deque(maxlen=POSITIONS_MAX)
        self._heartbeat_sockets: dict[str, Socket] = {}
        self._program_ids = configured_program_ids(config)
        self._bookings_in_doubt: deque[tuple[int, str]] = deque(maxlen=IN_DOUBT_MAX)
        servers = {server.name: server.requests for server in config.servers}
        super().__init__(servers, security or security_of(config, principal), config.timing)

    def submit(self, faculty_id: int, request: ProgramRequest) -> Future[Res]:
        """Request rooms and accept them. The result arrives within `answer_ms`, as UNKNOWN if necessary."""
        result: Future[Res] = Future()
        result.set_running_or_notify_cancel()  # the request may be executed even if its caller stops waiting
        self.submit_all([Submission(faculty_id, request, result.set_result)])
        return result

    def submit_all(self, submissions: Iterable[Submission]) -> None:
        """Send several requests together, in order. Each gets one result, as with `submit`."""
        calls = []
        started_us = read_clock().boot_us
        for submission in submissions:
            faculty_id, request, _ = submission
            if request.transaction_id is None:
                request = request._replace(transaction_id=str(uuid4()))
            reserve = build_booking(self.config, self._program_ids, faculty_id, request)
            calls.append(self._booking_call(submission, reserve, started_us))
        self.start_calls(calls)

    def first_position_after(self, boot_us: int) -> int | None:
        """Return the last event of a primary's log in its first heartbeat after `boot_us`, or None if there is none."""
        return next((seq for arrived_us, seq in self._heartbeat_positions.copy() if arrived_us > boot_us), None)

    def last_position_after(self, boot_us: int) -> int | None:
        """Like `first_position_after`, but from the newest heartbeat."""
        positions = self._heartbeat_positions.copy()
        return next((seq for arrived_us, seq in reversed(positions) if arrived_us > boot_us), None)

    def is_disconnected_from(self, server: str) -> bool:
        """Return whether the connection for a server's heartbeats is down."""
        socket = self._heartbeat_sockets.get(server)
        return socket is not None and self._reconnector.failing_since_us(socket) is not None

    @property
    def copy_shortage(self) -> str | None:
        """The newest primary's reason for refusing requests if it has fewer than `min_copies` copies, or None."""
        oldest_us = read_clock().boot_us - max(SHORTAGE_VALID_US, self._silence_us)
        recent = [heartbeat for heartbeat, arrival in list(self.heartbeats.values()) if arrival.boot_us > oldest_us]
        newest = max(recent, key=lambda heartbeat: (heartbeat.epoch, heartbeat.role == "primary"), default=None)
        return newest.waits_for if newest is not None and is_copy_shortage(newest.waits_for) else None

    def _booking_call(self, submission: Submission, message: Reserve | Answer, started_us: int) -> PendingCall:
        within_us = started_us + self.config.timing.answer_ms * 1_000 - read_clock().boot_us
        on_done = partial(self._on_booking_answer, submission, message, started_us)
        # A retry after BUSY would let the later requests of a list overtake this one.
        return PendingCall(message, within_us, on_done, waits_for_servers=True, retries_busy=False)

    # -- Methods that run in the connection's thread

    def _on_booking_answer(
        self, submission: Submission, message: Reserve | Answer, started_us: int, answer: ServerAnswer | None
    ) -> None:
        if isinstance(answer, Proposal):
            self.start_calls([self._booking_call(submission, build_acceptance(message), started_us)])
            return
        now = read_clock()
        booking = (submission.faculty_id, message.transaction_id)
        result = answer if isinstance(answer, Res) else None
        if result is None or result.status == UNAVAILABLE:
            # UNAVAILABLE promises that nothing was executed, but an earlier request with this id may have been.
            if result is None or booking in self._bookings_in_doubt:
                self._bookings_in_doubt.append(booking)
                reason = f"no definite result within {self.config.timing.answer_ms} ms"
                result = Res(message.transaction_id, UNKNOWN, None, f"{reason}; retry with the same transaction id")
            result = self._add_outage_causes(result, now)
        self._record_result(submission, result, started_us, now)
        submission.on_result(result)

    def _record_result(self, submission: Submission, result: Res, started_us: int, now: ClockReading) -> None:
        self.results[submission.faculty_id, result.status] += 1
        self.latencies.observe(now.boot_us - started_us)
        self.recent_latencies.observe(now.boot_us - started_us, now.boot_us)

    def _add_outage_causes(self, result: Res, now: ClockReading) -> Res:
        """Add to a result's reason what the servers are waiting for, according to their heartbeats."""
        reason = result.reason or ""
        for heartbeat, arrival in list(self.heartbeats.values()):
            is_recent = now.boot_us < arrival.boot_us + self._silence_us
            if is_recent and heartbeat.waits_for and heartbeat.waits_for not in reason:
                reason += f"; {heartbeat.waits_for}"
        return result._replace(reason=reason[:TEXT_CHARS_MAX])

    @cached_property
    def _reconnector(self) -> Reconnector:
        return Reconnector(self._loop, self._context)

    def _maintain(self, now: ClockReading) -> None:
        super()._maintain(now)
        self._reconnector.tick(now)
        if isinstance(self.security, CurveSecurity) and self.security.refresh().must_reopen:
            self._close_sockets()
        if not self._heartbeat_sockets:
            self._subscribe()

    def _subscribe(self) -> None:
        for server in self.config.servers:
            peer = principals.server(server.name)
            socket = sockets.subscribe_to_heartbeats(self._context, server.heartbeats, NODE_TOPIC, peer, self.security)
            self._loop.register(socket, partial(self._on_heartbeats, server.name, socket))
            self._reconnector.watch_socket(socket)
            self._heartbeat_sockets[server.name] = socket

    def _on_heartbeats(self, server: str, socket: Socket, now: ClockReading) -> None:
        heartbeats = [decode_node_heartbeat(frames[0]) for frames in drain(socket)]
        heartbeat = heartbeats[-1] if heartbeats else None
        if heartbeat is None or heartbeat.node != server:  # a server may only report about itself
            return
        self.heartbeats[server] = heartbeat, now
        if heartbeat.active and (
            not self._heartbeat_positions or now.boot_us >= self._heartbeat_positions[-1][0] + MAINTENANCE_US
        ):
            self._heartbeat_positions.append((now.boot_us, heartbeat.seq))
        self._on_role(server, heartbeat.active, now.boot_us, heartbeat.epoch)

    def _close_sockets(self) -> None:
        super()._close_sockets()
        while self._heartbeat_sockets:
            _, socket = self._heartbeat_sockets.popitem()
            self._loop.unregister(socket)
            self._reconnector.unwatch_socket(socket)
            socket.close()
