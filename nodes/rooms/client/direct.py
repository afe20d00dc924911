"""Internal: an open connection to the primary for any faculty's requests, under a web or operator key.

A background thread runs a `FacultyCore`, so retries and failovers work as in a faculty process. All faculties share it
and its connection to each server, so their requests travel in common arrays and arrive in order. But a reply names only
its transaction. If a second faculty uses the same id, its request therefore takes another channel.
"""

from __future__ import annotations

import os
from collections import Counter, deque
from collections.abc import Callable, Iterable
from concurrent.futures import Future
from functools import partial
from threading import Thread
from typing import Final, NamedTuple
from uuid import uuid4

import zmq

from es.replication.clock_reading import ClockReading
from nodes.config.cluster import ClusterConfig
from nodes.process.histogram import LEG_BOUNDS_US, Histogram
from nodes.process.loop import Loop, drain, read_clock
from nodes.replication.heartbeat_format import NODE_TOPIC, ServerHeartbeat, decode_node_heartbeat
from nodes.rooms import principals, wire
from nodes.rooms.client.routing import configured_program_ids
from nodes.rooms.faculty.core import FacultyCore, FacultySettings
from nodes.rooms.faculty.effects import (
    AbandonTransaction,
    AnswerProgram,
    DiscardUnsent,
    Effect,
    RecordLatency,
    SubmitToServer,
)
from nodes.rooms.faculty.program_registry import ProgramRegistry
from nodes.rooms.faculty.recent_latencies import RecentLatencies
from nodes.rooms.faculty.server_connections import PersistentConnections
from nodes.rooms.wire.schema import NOT_ACTIVE, DroppedMessage, InvalidMessage, ProgramRequest, Res
from nodes.transport import sockets
from nodes.transport.curve import CurveSecurity, security_of
from nodes.transport.reconnect_watchdog import Reconnector
from nodes.transport.sockets import Socket, send_parts

MAINTENANCE_US: Final = 250_000
IDLE_US: Final = 30_000_000
"""A channel is closed after this long without a request."""

POSITIONS_MAX: Final = 100
"""How many of the primary's log positions are kept, at most one for each MAINTENANCE_US."""


class Submission(NamedTuple):
    """A faculty's request. The client's thread calls `on_result`, which must neither block nor raise."""

    faculty_id: int
    request: ProgramRequest
    on_result: Callable[[Res], None]


class _DirectCore(FacultyCore):
    """A core that serves every faculty of the cluster."""

    def __init__(self, config: ClusterConfig, settings: FacultySettings) -> None:
        super().__init__(settings, ProgramRegistry(), lambda: str(uuid4()))
        self._configured_ids = configured_program_ids(config)

    def faculty_using(self, transaction_id: str | None) -> int | None:
        """Return the faculty whose request with this id is in flight or recently finished, or None."""
        if transaction_id is None:
            return None
        transaction = self._in_flight.get(transaction_id) or self._finished_transactions.find_latest(transaction_id)
        return None if transaction is None else transaction.reserve.faculty_id

    def on_submission(self, submission: Submission, faculty_name: str, now: ClockReading) -> list[Effect]:
        faculty_id, request, _ = submission
        transaction_id = self._generate_id() if request.transaction_id is None else request.transaction_id
        # The primary finds the id of a program that has no configured one.
        program_id = self._configured_ids.get((faculty_id, request.program), 0)
        reserve = self._build_reserve(transaction_id, program_id, request)._replace(
            faculty_id=faculty_id, faculty=faculty_name, by_name=True, over_capacity=request.over_capacity
        )
        return self._admit_request(submission, request, transaction_id, reserve, now)

    def probe(self, server: str, now: ClockReading) -> list[Effect]:
        """Send the oldest request to a server that may be the primary."""
        return self._submit(next(iter(self._in_flight.values())), server, now)


class DirectClient:
    """A client of the servers that runs until `close`. Raises KeysError if `principal` has no key here.

    `submit`, `submit_all` and `close` may be called from any thread, and other threads may read the public attributes.
    """

    def __init__(self, config: ClusterConfig, principal: principals.Principal) -> None:
        self.config = config
        self.security = security_of(config, principal)
        self.results: Counter[tuple[int, str]] = Counter()
        """The number of results by faculty id and status."""
        self.latencies = Histogram(LEG_BOUNDS_US)
        self.recent_latencies = RecentLatencies()
        self._heartbeat_positions: deque[tuple[int, int]] = deque(maxlen=POSITIONS_MAX)
        self.heartbeats: dict[str, tuple[ServerHeartbeat, ClockReading]] = {}
        self.loop, self.context = Loop(), sockets.context()
        self.reconnector = Reconnector(self.loop, self.context)
        self._heartbeat_timeout_us = config.timing.hb_interval_ms * config.timing.hb_liveness * 1_000
        self._channels: list[_Channel] = []
        self._heartbeat_sockets: list[Socket] = []
        self._inbox: deque[Submission] = deque()
        self._wakeup_fd = os.eventfd(0, os.EFD_NONBLOCK | os.EFD_CLOEXEC)
        self._maintenance_due_us = 0
        self._thread = Thread(target=self._run, name="direct client", daemon=True)
        self._thread.start()

    def submit(self, faculty_id: int, request: ProgramRequest) -> Future[Res]:
        """Send a request. Its result arrives within `answer_ms`, with the status UNKNOWN if necessary."""
        result: Future[Res] = Future()
        result.set_running_or_notify_cancel()  # the request may be executed even if its caller stops waiting
        self.submit_all([Submission(faculty_id, request, result.set_result)])
        return result

    def submit_all(self, submissions: Iterable[Submission]) -> None:
        """Send several requests together, in order. Each gets one result, as with `submit`."""
        self._inbox.extend(submissions)
        os.eventfd_write(self._wakeup_fd, 1)

    def close(self) -> None:
        """End the requests in flight, and release all sockets."""
        self.loop.stop()
        self._thread.join()
        self.loop.close()
        os.close(self._wakeup_fd)

    @property
    def in_flight(self) -> int:
        return sum(channel.core.in_flight for channel in self._channels.copy())

    @property
    def active_server(self) -> str | None:
        """The name of the primary, or None while none is known."""
        oldest_us = read_clock().boot_us - self._heartbeat_timeout_us
        recent = [heartbeat for heartbeat, arrival in list(self.heartbeats.values()) if arrival.boot_us > oldest_us]
        active = [heartbeat for heartbeat in recent if heartbeat.active]
        return max(active, key=lambda heartbeat: heartbeat.epoch).node if active else None

    def first_position_after(self, boot_us: int) -> int | None:
        """Return the last event of a primary's log in its first heartbeat after `boot_us`, or None if there is none."""
        return next((seq for arrived_us, seq in self._heartbeat_positions.copy() if arrived_us > boot_us), None)

    def last_position_after(self, boot_us: int) -> int | None:
        """Like `first_position_after`, but from the newest heartbeat."""
        positions = self._heartbeat_positions.copy()
        return next((seq for arrived_us, seq in reversed(positions) if arrived_us > boot_us), None)

    # -- Methods that run in the client's thread

    def _run(self) -> None:
        self.loop.register(self._wakeup_fd, self._start_requests)
        self._subscribe()
        while not self.loop.is_stopping:
            self.loop.turn(self)
        self._disconnect(self.loop.clock())
        self.context.term()

    def deadline(self) -> int:
        deadlines = [channel.core.deadline() for channel in self._channels]
        return min([self._maintenance_due_us, *filter(None, deadlines)])

    def on_turn(self, now: ClockReading) -> None:
        for channel in self._channels:
            channel.execute(channel.core.tick(now))
            channel.flush()
        if now.boot_us >= self._maintenance_due_us:
            self._maintain_connections(now)

    def _maintain_connections(self, now: ClockReading) -> None:
        self._maintenance_due_us = now.boot_us + MAINTENANCE_US
        self.reconnector.tick(now)
        if isinstance(self.security, CurveSecurity) and self.security.refresh().must_reopen:
            self._disconnect(now)
            self._subscribe()
        for channel in self._channels.copy():
            channel.search_for_primary(now)
            if not channel.core.in_flight and now.boot_us > channel.used_us + IDLE_US:
                self._channels.remove(channel)
                channel.close(now)

    def _start_requests(self, now: ClockReading) -> None:
        os.eventfd_read(self._wakeup_fd)
        faculty_names = self.config.faculty_names()
        while self._inbox:
            submission = self._inbox.popleft()
            channel = self._channel_for(submission)
            channel.used_us = now.boot_us
            channel.execute(channel.core.on_submission(submission, faculty_names[submission.faculty_id], now))

    def _channel_for(self, submission: Submission) -> _Channel:
        """Return the channel of a retry's earlier attempt, or else the first on which the transaction id is unused."""
        free_channel = None
        for channel in self._channels:
            faculty_id = channel.core.faculty_using(submission.request.transaction_id)
            if faculty_id == submission.faculty_id:
                return channel
            if faculty_id is None and free_channel is None:
                free_channel = channel
        if free_channel is None:
            free_channel = _Channel(self, self._settings())
            self._channels.append(free_channel)
        return free_channel

    def _settings(self) -> FacultySettings:
        config = self.config
        return FacultySettings(
            faculty_id=0,  # each request names its own faculty
            name="",
            term=config.current_term,
            servers={server.name: server.requests for server in config.servers},
            retry_us=config.timing.retry_ms * 1_000,
            answer_us=config.timing.answer_ms * 1_000,
            silence_us=self._heartbeat_timeout_us,
            one_round_trip=True,
        )

    def hears(self, server: str, now: ClockReading) -> bool:
        """Return whether a server's heartbeats arrive."""
        _, arrival = self.heartbeats.get(server, (None, None))
        return arrival is not None and now.boot_us < arrival.boot_us + self._heartbeat_timeout_us

    def _subscribe(self) -> None:
        for server in self.config.servers:
            peer = principals.server(server.name)
            socket = sockets.subscribe_to_heartbeats(self.context, server.heartbeats, NODE_TOPIC, peer, self.security)
            self.loop.register(socket, partial(self._on_heartbeats, server.name, socket))
            self.reconnector.watch_socket(socket)
            self._heartbeat_sockets.append(socket)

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
        for channel in self._channels:
            channel.execute(channel.core.on_heartbeat(heartbeat, now))

    def _disconnect(self, now: ClockReading) -> None:
        while self._channels:
            self._channels.pop().close(now)
        while self._heartbeat_sockets:
            self.close_socket(self._heartbeat_sockets.pop())

    def close_socket(self, socket: Socket) -> None:
        self.loop.unregister(socket)
        self.reconnector.unwatch_socket(socket)
        socket.close()


class _Channel(PersistentConnections):
    """A core and its connection to each server."""

    def __init__(self, client: DirectClient, settings: FacultySettings) -> None:
        super().__init__()
        self._client = client
        self.used_us = self._probe_count = 0
        self.core = _DirectCore(client.config, settings)
        for heartbeat, arrival in sorted(client.heartbeats.values(), key=lambda entry: entry[1].boot_us):
            self.core.on_heartbeat(heartbeat, arrival)
        self._dealers: dict[str, Socket] = {}
        for server, endpoint in settings.servers.items():
            dealer = sockets.connect_request_dealer(
                client.context, endpoint, principals.server(server), client.security
            )
            self._dealers[server] = dealer
            client.reconnector.watch_socket(dealer)
            self._register_socket(server)

    def send(self, server: str, payload: bytes) -> bool:
        try:
            send_parts(self._dealers[server], b"", payload)
        except zmq.Again:  # also while it is still connecting
            self._register_socket(server, until_writable=True)
            return False
        return True

    def execute(self, effects: list[Effect]) -> None:
        client = self._client
        for effect in effects:
            match effect:
                # The frequent effects come first, and are not destructured by the pattern, which is slow.
                case RecordLatency():
                    if effect.leg == "program":
                        client.latencies.observe(effect.duration_us)
                        client.recent_latencies.observe(effect.duration_us, effect.ended_us)
                case SubmitToServer():
                    self.submit(*effect)
                case AnswerProgram():
                    submission, response = effect
                    assert isinstance(submission, Submission)
                    client.results[submission.faculty_id, response.status] += 1
                    submission.on_result(response)
                case AbandonTransaction(transaction_id):
                    self.abandon(transaction_id)
                case DiscardUnsent():
                    self.discard_unsent()

    def search_for_primary(self, now: ClockReading) -> None:
        """Try the next server that is connected but silent, because a firewall may pass requests but not heartbeats."""
        if self.core.active_server is not None or not self.core.in_flight:
            return
        silent = [name for name in self._dealers if self._is_writable(name) and not self._client.hears(name, now)]
        if silent:
            self._probe_count += 1
            self.execute(self.core.probe(silent[self._probe_count % len(silent)], now))
            self.flush()

    def _is_writable(self, server: str) -> bool:
        return bool(int(self._dealers[server].get(zmq.EVENTS)) & zmq.POLLOUT)

    def close(self, now: ClockReading) -> None:
        self.execute(self.core.fail_in_flight(now))
        for dealer in self._dealers.values():
            self._client.close_socket(dealer)

    def _register_socket(self, server: str, *, until_writable: bool = False) -> None:
        on_ready = partial(self._on_ready, server)
        self._client.loop.register(self._dealers[server], on_ready, until_writable=until_writable)

    def _on_ready(self, server: str, now: ClockReading) -> None:
        dealer = self._dealers[server]
        if server in self.blocked_servers and self._is_writable(server):
            self.blocked_servers.remove(server)
            self._register_socket(server)
        for frames in drain(dealer):
            for message in wire.decode_answers(frames[-1]).messages:
                if not isinstance(message, DroppedMessage | InvalidMessage):
                    self.execute(self.core.on_server_message(server, message, now))
                    if not self._client.hears(server, now):
                        # The reply stands in for a heartbeat. With epoch 0, any real primary's heartbeat overrides it.
                        is_active = not isinstance(message, Res) or message.code != NOT_ACTIVE
                        self.execute(self.core.on_heartbeat(ServerHeartbeat(server, "", 0, 0, is_active, "", ()), now))
