"""A server's request listener on real sockets, in front of a simulated replica."""

from collections.abc import Iterator
from pathlib import Path
from typing import cast

import pytest
import zmq
from structlog.testing import capture_logs

from nodes.config.cluster import RateLimits
from nodes.keys.public_keys import add_to_allow_list, new_keys, remove_from_allow_list
from nodes.keys.secret_keys import save_secret
from nodes.process.loop import Loop, Socket
from nodes.rooms import principals
from nodes.rooms.latency_file import LatencyFileWriter
from nodes.rooms.permissions import ROLES
from nodes.rooms.server.broker import Broker
from nodes.rooms.server.frontend import Frontend
from nodes.rooms.server.metrics import OVERLOAD
from nodes.rooms.server.overload import LOOK_US, QUIET_US, REFUSALS
from nodes.rooms.server.replica_state import rooms_machine_of
from nodes.transport import rejection_log, sockets
from nodes.transport.authenticator import Authenticator
from nodes.transport.curve import CurveSecurity
from nodes.transport.listener import PEER_GONE, Listener
from nodes.transport.listener_names import REQUESTS
from projections.rooms.commands import BUSY
from projections.rooms.directory.format_levels import LOWEST_WRITTEN_LEVEL
from tests.unit.nodes.rooms.server.simulated_frontend import CIE, ENDPOINTS, LIB, SOL, SimulatedFrontend, msgpack

SERVER, FACULTY, OTHER = principals.server("a"), principals.faculty(3), principals.faculty(4)
OPERATOR = principals.principal("operator:ana")


class UnusedBroker:
    """A broker stub. Only REQ peers need workers, and these tests have none."""

    def is_full(self, size_bytes: int) -> bool:
        raise AssertionError(f"unexpected job of {size_bytes} bytes")

    def tick(self, now: object) -> None:
        """Do nothing."""

    def close(self) -> None:
        """Do nothing."""


class FrontendHarness:
    """A frontend whose requests stay queued until the test calls `admit`."""

    def __init__(self, keys: Path) -> None:
        self.keys = keys
        for principal in (SERVER, FACULTY, OTHER, OPERATOR):
            self.create_keys(principal)
        self.context, self.loop, self.peers = sockets.context(), Loop(), sockets.context()
        self.security = CurveSecurity(keys, SERVER, "ab")
        self.authenticator = Authenticator(self.security, self.loop, self.context, ROLES)
        self.simulated = SimulatedFrontend()
        self.servers = self.simulated.servers
        self.frontend = Frontend(
            self.servers.replica("a"),
            cast(Broker, UnusedBroker()),
            self.simulated.metrics,
            LatencyFileWriter(keys),
            requests_of=ENDPOINTS.get,
            workers_for_all=False,
            limits=RateLimits(),
            directory=lambda: rooms_machine_of(self.servers.replica("a")).inventory.directory,
        )
        router = sockets.bind_request_router(self.context, "tcp://127.0.0.1:*", self.security)
        self.endpoint = sockets.bound_endpoint(router)
        self.frontend.door = Listener(
            REQUESTS, router, self.authenticator, self.loop, self.context, self.frontend.on_ready
        )
        self.clients: list[Socket] = []

    def create_keys(self, principal: principals.Principal) -> None:
        keys = new_keys(principal, f"2026-01-31T12:00:{len(list(self.keys.rglob('*'))):02d}Z")
        save_secret(self.keys, keys)
        add_to_allow_list(self.keys, keys.public)

    def deadline(self) -> int:
        return self.authenticator.deadline()

    def on_turn(self, now: object) -> None:
        """Leave received requests queued until `admit` is called."""

    def connect(self, principal: principals.Principal) -> Socket:
        client = sockets.connect_request_dealer(
            self.peers, self.endpoint, SERVER, CurveSecurity(self.keys, principal, "ab")
        )
        self.clients.append(client)
        return client

    def send(self, principal: principals.Principal, payload: bytes) -> Socket:
        """Connect as the principal, send a payload and wait until it is queued."""
        peer, bytes_before = self.connect(principal), self.queued_bytes
        while not peer.poll(1, zmq.POLLOUT):
            self.loop.turn(self)
        peer.send_multipart((b"", payload))
        while self.queued_bytes == bytes_before:
            self.loop.turn(self)
        return peer

    @property
    def queued_bytes(self) -> int:
        return self.frontend.queues.bytes

    def admit(self) -> None:
        """Admit and execute the queued requests, without sending the replies."""
        self.servers.run(lambda: self.frontend.admit(self.servers.now))
        for answers in self.servers.answers:
            self.frontend.on_answers(answers, self.servers.now)

    def revoke(self, principal: principals.Principal) -> None:
        """Revoke a key, as the authenticator's periodic refresh would."""
        remove_from_allow_list(self.keys, principal)
        self.security.allow_list.refresh()
        self.frontend.door.disconnect_revoked()

    def revoked_count(self) -> int:
        return self.authenticator.refusals.counts[REQUESTS, rejection_log.REVOKED]

    def close(self) -> None:
        for socket in self.clients:
            socket.close()
        self.frontend.close()
        self.frontend.door.close()
        self.authenticator.close()
        self.loop.close()
        self.context.term()
        self.peers.term()


@pytest.fixture
def harness(tmp_path: Path) -> Iterator[FrontendHarness]:
    harness = FrontendHarness(tmp_path)
    yield harness
    harness.close()


def test_format_level_is_raised_once_before_the_first_request(harness: FrontendHarness) -> None:
    earlier_batch_count = len(harness.servers.batches)
    for transaction_id in ("t1", "t2"):
        harness.send(FACULTY, msgpack(SOL._replace(transaction_id=transaction_id)))
        harness.admit()
    first, *others = (entry for batch in harness.servers.batches[earlier_batch_count:] for entry in batch.entries)
    assert (first.type, first.body[0]) == ("FormatLevelRaised", LOWEST_WRITTEN_LEVEL)
    assert [entry.type for entry in others if entry.type in ("FormatLevelRaised", "Reserved")] == ["Reserved"] * 2


def test_queued_request_of_a_revoked_key_is_not_executed(harness: FrontendHarness) -> None:
    harness.admit()  # raises the format level
    harness.servers.answers.clear()
    harness.send(FACULTY, msgpack(SOL))
    harness.send(OTHER, msgpack(SOL._replace(transaction_id="t2", faculty_id=4)))
    harness.revoke(FACULTY)
    harness.admit()
    answered_ids = [answer.transaction_id for effect in harness.servers.answers for _, answer, _ in effect.answers]
    assert answered_ids == ["t2"]
    assert harness.revoked_count() == 1


def test_operator_requests_are_executed_and_its_connections_share_one_queue(harness: FrontendHarness) -> None:
    harness.send(FACULTY, msgpack(SOL))
    harness.admit()
    harness.servers.answers.clear()
    for message in (CIE, LIB):
        harness.send(OPERATOR, msgpack(message))
    assert len(harness.frontend.queues._senders) == 2
    harness.admit()
    statuses = [answer.status for effect in harness.servers.answers for _, answer, _ in effect.answers]
    assert statuses == ["ACCEPTED", "INVALID"]
    assert harness.authenticator.refusals.counts[REQUESTS, rejection_log.IDENTITY] == 0


def test_reply_to_a_revoked_key_is_not_sent(harness: FrontendHarness) -> None:
    peer = harness.send(FACULTY, msgpack(SOL))
    harness.admit()
    harness.revoke(FACULTY)
    harness.frontend.on_turn(harness.servers.now)
    assert harness.revoked_count() == 1
    assert not peer.poll(100)


def test_reply_to_a_closed_connection_is_counted(harness: FrontendHarness) -> None:
    peer = harness.send(FACULTY, msgpack(SOL))
    harness.admit()
    peer.close()
    while harness.frontend.door._sessions:
        harness.loop.turn(harness)
    harness.frontend.on_turn(harness.servers.now)
    assert harness.frontend.ignored_messages[PEER_GONE] == 1


def test_connections_of_one_principal_share_a_queue_even_with_different_keys(harness: FrontendHarness) -> None:
    harness.send(FACULTY, msgpack(SOL))
    harness.send(FACULTY, msgpack(SOL._replace(transaction_id="t2")))
    harness.create_keys(FACULTY)
    harness.security.allow_list.refresh()
    harness.send(FACULTY, msgpack(SOL._replace(transaction_id="t3")))
    keys = {session.user_id for session in harness.frontend.door._sessions.values()}
    assert len(keys) == 2
    assert len(harness.frontend.queues._senders) == 1


def test_overload_raises_one_alert_and_logs_the_heaviest_sender(harness: FrontendHarness) -> None:
    harness.send(OTHER, msgpack(SOL))
    large_payload = msgpack(SOL, SOL._replace(transaction_id="t2"))
    harness.send(FACULTY, large_payload)
    with capture_logs() as lines:
        for refusal_count in (REFUSALS, REFUSALS, 1):
            harness.simulated.metrics.refusals[BUSY] += refusal_count
            harness.servers.run(harness.frontend.on_turn, harness.servers.now)
            harness.servers.cluster.run_for(LOOK_US)
    (line,) = lines
    assert line | {"event": "overloaded", "refused_in_a_second": REFUSALS} == line
    assert (line["sent_most"], line["sent_bytes"]) == ("faculty:3", len(large_payload))
    events = [entry for effect in harness.servers.committed for batch in effect.batches for entry in batch.entries]
    assert [entry.body for entry in events if entry.type == "AlertRaised"] == [(OVERLOAD, None)]

    harness.servers.cluster.run_for(QUIET_US)
    with capture_logs() as lines:
        harness.servers.run(harness.frontend.on_turn, harness.servers.now)
    assert [line["event"] for line in lines] == ["no longer overloaded"]
