"""The I/O layer of a faculty: pass incoming messages to `FacultyCore`, and execute the actions that it returns.

The two messaging patterns differ only in the uplink, which sends messages to the servers.
"""

import os
from collections.abc import Callable
from functools import partial
from typing import Any, Final, Protocol
from urllib.parse import urlsplit
from uuid import uuid4

import zmq

from es.replication.clock_reading import ClockReading
from nodes.config.cluster import ClusterConfig, FacultyConfig
from nodes.config.digests import process_digests
from nodes.keys import principals
from nodes.process.disk_space import disk_status
from nodes.process.logs import logger
from nodes.process.loop import PollRegistry, drain, read_clock
from nodes.replication.application_failures import FRONTEND, FailureReporter
from nodes.replication.heartbeat_format import NODE_TOPIC, decode_node_heartbeat
from nodes.rooms import wire
from nodes.rooms.faculty import program_registry
from nodes.rooms.faculty.core import BACKOFF_MAX, FacultyCore, FacultySettings
from nodes.rooms.faculty.effects import (
    AbandonTransaction,
    AcknowledgeEmptyArray,
    AnswerProgram,
    DiscardUnsent,
    Effect,
    RecordLatency,
    RecordOutage,
    RejectImpersonation,
    SavePrograms,
    ServerChanged,
    SubmitToServer,
)
from nodes.rooms.faculty.metrics import FacultyMetrics
from nodes.rooms.faculty.program_queues import BACKLOG_FULL, ProgramQueues, ReplyRoute
from nodes.rooms.faculty.program_registry import ProgramRegistry
from nodes.rooms.faculty.recent_latencies import RecentLatencies
from nodes.rooms.faculty.unreachable_servers import UnreachableServers
from nodes.rooms.latency_file import LatencyFileWriter
from nodes.rooms.permissions import PROGRAMS
from nodes.rooms.principals import program_id_of
from nodes.rooms.wire.messages import DroppedMessage, InvalidMessage
from nodes.transport import sockets
from nodes.transport.authenticator import Authenticator
from nodes.transport.encoding import SMALL_BYTES, pack_payloads, pack_single_payload
from nodes.transport.listener import PEER_FULL, PEER_GONE, Listener, PeerSession
from nodes.transport.reconnect_watchdog import Reconnector
from nodes.transport.rejection_log import IDENTITY
from nodes.transport.reopen_on_key_change import reopen
from nodes.transport.sockets import Context
from projections.rooms.commands import Answer, Reserve
from projections.rooms.history.latency import MeasuredResult

SHELL_WHYS: Final = (
    *wire.WHYS, "bad_frames", "bad_field", "bad_beat", "not_its_own", "program_gone", "server_full", "timing_lost",
    BACKLOG_FULL, "called_again",
)  # fmt: skip


REST_US: Final = 4_000
"""How long reading from programs pauses after one overflowed its queue, so that TCP applies backpressure."""

LOOK_US: Final = 250_000
"""Interval of connection and key maintenance. It is aligned, so all faculties of a process wake up together."""

EARLY_MAINTENANCE_US: Final = 100_000
"""An idle faculty that a backup's heartbeat wakes does its maintenance up to this much early, to save a wake-up."""

READ_MESSAGES_MAX: Final = 32
"""Messages read from programs per loop iteration."""


class Uplink(Protocol):
    """Send a faculty's messages to the servers. No method blocks."""

    def submit(self, transaction_id: str, server: str, message: Reserve | Answer) -> None:
        """Queue a message for a server, replacing any unsent message of the same transaction."""
        ...

    def abandon(self, transaction_id: str) -> None:
        """Drop the transaction's unsent message and close its dedicated connection, if any."""
        ...

    def discard_unsent(self) -> None:
        """Drop all unsent messages, but keep the connections."""
        ...

    def flush(self) -> None:
        """Send the queued messages. Called at the end of each loop iteration."""
        ...

    def close(self) -> None:
        """Release all sockets."""
        ...


class FacultyShell:
    """Connect one `FacultyCore` to its sockets and files, and run it in the event loop."""

    def __init__(
        self,
        config: ClusterConfig,
        faculty: FacultyConfig,
        pattern: str,
        loop: PollRegistry,
        context: Context,
        authenticator: Authenticator,
        make_uplink: Callable[[FacultyShell], Uplink],
    ) -> None:
        self.loop = loop
        self.context = context
        self._authenticator = authenticator
        self.security = authenticator.security
        self._config = config
        self.servers = {server.name: server.requests for server in config.servers}
        self._faculty_config = faculty
        self._messaging_pattern = pattern
        self.core = FacultyCore(build_faculty_settings(config, faculty), _load_programs(config, faculty), _generate_id)
        self.metrics = FacultyMetrics(self.core, faculty.id, pattern, SHELL_WHYS, faculty.name)
        self.failures = FailureReporter([FRONTEND])
        self._program_queues: ProgramQueues[PeerSession] = ProgramQueues(
            self.core,
            config.limits,
            self.metrics.ignored,
            lambda session: self._listener.refuse_if_revoked(session),
            pattern,
            self.failures.report_or_raise,
        )
        self._latency_file = LatencyFileWriter(faculty.data)
        self._latency_samples: list[MeasuredResult] = []
        self._recent_latencies = RecentLatencies()
        self._array_replies: dict[ReplyRoute[PeerSession], list[bytes]] = {}
        """The replies of this loop iteration to requests that came in arrays."""
        self._unreachable_servers = UnreachableServers(config.servers)
        self._make_uplink = make_uplink
        self.reconnector = Reconnector(loop, context)
        self.endpoint = faculty.endpoint
        self._next_maintenance_us = self._core_due_us = 0
        self._unwatched_server: str | None = None
        """The primary, while this faculty is idle. Its heartbeats are then read whenever the faculty wakes anyway."""
        self._received_request = False
        self._is_listening = self._is_connected = False
        self._listen()
        self._connect_servers()

    def _listen(self) -> None:
        """Open the socket that programs connect to."""
        router = sockets.bind_request_router(self.context, self.endpoint, self.security, PROGRAMS)
        self.endpoint = sockets.bound_endpoint(router)
        self._listener = Listener(
            PROGRAMS, router, self._authenticator, self.loop, self.context, self._on_program_messages
        )
        self._listener_key_fingerprint = self._authenticator.key_fingerprint
        self._is_listening = True

    def _connect_servers(self) -> None:
        """Connect to every server's request and heartbeat endpoints."""
        self._heartbeat_sockets = {
            server.name: sockets.subscribe_to_heartbeats(
                self.context, server.heartbeats, NODE_TOPIC, principals.server(server.name), self.security
            )
            for server in self._config.servers
        }
        self._watch_heartbeats()
        self.dealers = {
            name: sockets.connect_request_dealer(self.context, endpoint, principals.server(name), self.security)
            for name, endpoint in self.servers.items()
        }
        for socket in (*self._heartbeat_sockets.values(), *self.dealers.values()):
            self.reconnector.watch_socket(socket)
        self._uplink = self._make_uplink(self)
        self._is_connected = True

    def status(self) -> dict[str, Any]:
        """Return the JSON object of /status."""
        return {
            "kind": "faculty",
            "id": self._faculty_config.id,
            "name": self._faculty_config.name,
            "pid": os.getpid(),
            "cluster_id": self._config.cluster_id,
            "key": self._authenticator.key_fingerprint,
            "configuration_digests": process_digests(self._config),
            "key_digests": self._authenticator.key_digests,
            "disk": disk_status(self._faculty_config.data),
            "pattern": self._messaging_pattern,
            "one_round_trip": self._faculty_config.uses_one_round_trip,
            "endpoint": self._faculty_config.endpoint,
            "follows": self.core.active_server,
            "unreached": self._unreachable_servers.addresses,
            "epoch": self.core.epoch,
            "in_flight": self.core.in_flight,
            "recent_latencies_us": self._recent_latencies.counts(read_clock().boot_us),
        }

    def deadline(self) -> int:
        core_us = self.core.deadline()
        self._core_due_us = self._next_maintenance_us if core_us is None else core_us
        next_turn_us = self._program_queues.queues.next_turn_us
        due_us = min(self._core_due_us, self._next_maintenance_us)
        return due_us if next_turn_us is None else min(due_us, next_turn_us)

    def on_turn(self, now: ClockReading) -> None:
        if self._unwatched_server is not None:
            self._on_heartbeats(self._unwatched_server, now)
        if self._program_queues.queues.next_turn_us is not None:
            self._execute_effects(self._program_queues.forward_queued(now))
        if now.boot_us >= self._core_due_us:
            self._execute_effects(self.core.tick(now))
        self._uplink.flush()
        if self._array_replies:
            self._send_replies()
        if self._latency_samples:
            self._flush_timings()
        if self._unwatched_server not in (None, self.core.active_server):
            self._watch_heartbeats()
        early_us = 0 if self._unwatched_server is None else EARLY_MAINTENANCE_US
        if now.boot_us >= self._next_maintenance_us - early_us:
            self._maintain_connections(now)

    def _maintain_connections(self, now: ClockReading) -> None:
        is_early = now.boot_us < self._next_maintenance_us
        self._next_maintenance_us = now.boot_us + LOOK_US if is_early else now.next_multiple_us(LOOK_US)
        self._listener.tick(now)
        # An idle faculty stops waking up for the primary's heartbeats. A backup's may announce a new primary.
        primary = self.core.active_server
        if self.is_idle and not self._received_request and self._unwatched_server is None and primary is not None:
            self._unwatched_server = primary
            self.loop.unregister(self._heartbeat_sockets[primary])
        self._received_request = False
        self._unreachable_servers.check(
            self.can_send_to, lambda server: self.core.has_recent_heartbeat(server, now), now.boot_us
        )
        self.core.unreachable_addresses = self._unreachable_servers.addresses
        self.metrics.ignored["timing_lost"] = self._latency_file.lost_count
        self.metrics.ignored["called_again"] += self.reconnector.tick(now)
        if self._authenticator.tick(now):
            if (
                self._authenticator.key_fingerprint != self._listener_key_fingerprint
            ):  # programs stay connected unless its own key changed
                reopen(self.loop, self._stop_listening, self._listen)
            reopen(self.loop, self._disconnect_servers, self._connect_servers)

    def can_send_to(self, server: str) -> bool:
        """Return whether the persistent connection to `server` is writable."""
        return bool(int(self.dealers[server].get(zmq.EVENTS)) & zmq.POLLOUT)

    def on_payload(self, server: str, payload: bytes, now: ClockReading) -> None:
        """Decode a payload from a server and pass its messages to `FacultyCore`."""
        for message in wire.decode_answers(payload).messages:
            if isinstance(message, DroppedMessage):
                self.metrics.ignored[message.why] += 1
            elif isinstance(message, InvalidMessage):
                self.metrics.ignored["bad_field"] += 1
            else:
                self._execute_effects(self.core.on_server_message(server, message, now))

    def close(self) -> None:
        """Close all sockets and flush the file of latency samples."""
        self._stop_listening()
        self._disconnect_servers()
        if self._latency_samples:
            self._flush_timings()
        self._latency_file.close()

    @property
    def is_idle(self) -> bool:
        """Whether no program waits for an answer."""
        return not self.core.in_flight and self._program_queues.queues.next_turn_us is None

    def refuse_all_requests(self) -> None:
        """End all pending requests so that their programs retry, and refuse new ones."""
        self.core.in_flight_max = 0
        self._execute_effects(self.core.fail_in_flight(self.loop.clock()))

    def _stop_listening(self) -> None:
        if self._is_listening:
            self._is_listening = False
            self._execute_effects(self.core.fail_in_flight(self.loop.clock()))
            self._send_replies()
            self._listener.close()

    def _disconnect_servers(self) -> None:
        if not self._is_connected:
            return
        self._is_connected = False
        self._uplink.close()
        for server, heartbeat_socket in self._heartbeat_sockets.items():
            if server != self._unwatched_server:
                self.loop.unregister(heartbeat_socket)
        for socket in (*self._heartbeat_sockets.values(), *self.dealers.values()):
            self.reconnector.unwatch_socket(socket)
            socket.close()

    def _watch_heartbeats(self) -> None:
        """Register all heartbeat sockets with the event loop, to read heartbeats on arrival."""
        self._unwatched_server = None
        for server, heartbeat_socket in self._heartbeat_sockets.items():
            self.loop.register(heartbeat_socket, partial(self._on_heartbeats, server))

    def _on_program_messages(self, now: ClockReading) -> None:
        self._received_request = True
        if self._unwatched_server is not None:  # it was idle, so catch up on heartbeats before choosing a server
            self._watch_heartbeats()
            for server in self._heartbeat_sockets:
                self._on_heartbeats(server, now)
        refused_before = self._program_queues.refused_count
        for message in self._listener.messages(READ_MESSAGES_MAX):
            # A request is an empty delimiter frame followed by one payload.
            if len(message.parts) != 2 or len(message.parts[0]):
                self.metrics.ignored["bad_frames"] += 1
                continue
            session = message.session
            payload = message.frame_at(1)
            principal = None if session.peer is None else session.peer.principal
            authorized_program_id = None if principal is None else program_id_of(principal)
            allows_arrays = session.socket_type != "REQ"  # a REQ socket would receive only the first replies
            if effects := self._program_queues.on_payload(
                session, principal or session, authorized_program_id, payload, now, allows_arrays
            ):
                self._execute_effects(effects)
        if self._program_queues.refused_count != refused_before:
            self._listener.pause_reading(now.boot_us + REST_US)
            self._next_maintenance_us = min(self._next_maintenance_us, now.boot_us + REST_US)

    def _on_heartbeats(self, server: str, now: ClockReading) -> None:
        for frames in drain(self._heartbeat_sockets[server]):
            heartbeat = decode_node_heartbeat(frames[0]) if len(frames) == 1 else None
            if heartbeat is None:
                self.metrics.ignored["bad_beat"] += 1
            elif heartbeat.node != server:  # a server may only report about itself (A18)
                self.metrics.ignored["not_its_own"] += 1
            elif effects := self.core.on_heartbeat(heartbeat, now):
                self._execute_effects(effects)

    def _execute_effects(self, effects: list[Effect]) -> None:
        for effect in effects:
            match effect:
                # The frequent effects come first, and are not destructured by the pattern, which is slow.
                case RecordLatency():
                    self._record_timing(effect)
                case SubmitToServer():
                    self._uplink.submit(*effect)
                case AnswerProgram():
                    assert isinstance(effect.route, ReplyRoute)
                    self._answer_program(effect.route, wire.encode(effect.res, effect.route.encoding))
                case AcknowledgeEmptyArray(ReplyRoute() as route):
                    self._send(route.session, pack_single_payload([], route.encoding))
                case RecordOutage(phase, duration_us):
                    self.metrics.observe_outage(phase, duration_us)
                case AbandonTransaction(transaction_id):
                    self._uplink.abandon(transaction_id)
                case DiscardUnsent():
                    self._uplink.discard_unsent()
                case ServerChanged(previous, current, epoch):
                    logger().info("server changed", previous=previous, current=current, epoch=epoch)
                    if previous is not None:
                        self.metrics.on_primary_changed(epoch, self.loop.clock().boot_us)
                case RejectImpersonation(ReplyRoute() as route, reason):
                    self._listener.refuse(route.session, IDENTITY, reason)
                case SavePrograms(programs):
                    program_registry.save_changes(self._faculty_config.data, programs)

    def _record_timing(self, latency: RecordLatency) -> None:
        leg, duration_us, transaction_id, program_id, ended_us, status, code, _ = latency
        self.metrics.observe(leg, duration_us)
        if leg == "program":
            self.metrics.observe_answer(latency)
            self._recent_latencies.observe(duration_us, ended_us)
        self._latency_samples.append(
            (
                leg,
                self._messaging_pattern,
                status,
                self._faculty_config.id,
                program_id,
                transaction_id,
                ended_us,
                duration_us,
                code,
            )
        )

    def _flush_timings(self) -> None:
        """Write the samples of this loop iteration as one block."""
        self._latency_file.add(self._latency_samples)
        self._latency_samples = []

    def _answer_program(self, route: ReplyRoute[Any], payload: bytes) -> None:
        self._program_queues.on_answered(route)
        if route.is_array:
            self._array_replies.setdefault(route, []).append(payload)
        else:
            self._send(route.session, payload)

    def _send_replies(self) -> None:
        """Send the collected replies in arrays.

        These are kept small, because the socket limits only the number of payloads that wait for a slow reader.
        """
        array_replies, self._array_replies = self._array_replies, {}
        for route, replies in array_replies.items():
            for payload in pack_payloads(replies, route.encoding, lone_as_array=True, bytes_max=SMALL_BYTES):
                self._send(route.session, payload)

    def _send(self, session: PeerSession, payload: bytes) -> None:
        if self._listener.send(session, b"", payload) in (PEER_GONE, PEER_FULL):
            self.metrics.ignored["program_gone"] += 1


def build_faculty_settings(config: ClusterConfig, faculty: FacultyConfig) -> FacultySettings:
    """Extract one faculty's `FacultySettings` from the cluster configuration."""
    timing = config.timing
    # With request-reply, each retry costs a handshake. It must still come before the proposal or the request expires.
    burst_retry_ms = min(BACKOFF_MAX * timing.retry_ms, min(timing.ack_timeout_ms, timing.answer_ms) - timing.retry_ms)
    return FacultySettings(
        faculty_id=faculty.id,
        name=faculty.name,
        term=config.term,
        servers={server.name: server.requests for server in config.servers},
        retry_us=timing.retry_ms * 1_000,
        burst_retry_us=burst_retry_ms * 1_000 if faculty.pattern == "lbb" else 0,
        answer_us=timing.answer_ms * 1_000,
        silence_us=timing.hb_interval_ms * timing.hb_liveness * 1_000,
        one_round_trip=faculty.uses_one_round_trip,
    )


def _load_programs(config: ClusterConfig, faculty: FacultyConfig) -> ProgramRegistry:
    programs = program_registry.load(faculty.data)
    host = urlsplit(faculty.endpoint).hostname
    if any(urlsplit(server.requests).hostname != host for server in config.servers):
        programs.continue_in_random_range()  # another machine may run this faculty too, from a copy of the file
    programs.add_configured(faculty.programs)
    programs.take_unsaved_text()  # the whole registry is saved next
    program_registry.save(faculty.data, programs.to_json())  # ids stay assigned even if no longer configured
    for configured_id, name in faculty.programs.items():
        if isinstance(configured_id, int) and (program_id := programs.id_of(name)) != configured_id:
            logger().warning(  # a key for the configured id would act as another program
                "configured program id ignored: ids that are already assigned cannot change",
                program=name,
                configured=configured_id,
                program_id=program_id,
            )
    return programs


def _generate_id() -> str:
    return str(uuid4())
