"""A server's door for faculties on real sockets, before a simulated replica: whom it hears and whom it answers."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import cast

import pytest
import zmq
from structlog.testing import capture_logs

from nodes.config.cluster import RateLimits
from nodes.keys.public_keys import new_keys, remove_allowed, save_allowed
from nodes.keys.secret_keys import save_secret
from nodes.process.loop import Loop
from nodes.rooms import principals
from nodes.rooms.latency_file import LatencyFileWriter
from nodes.rooms.permissions import ROLES
from nodes.rooms.server.broker import Broker
from nodes.rooms.server.frontend import Frontend
from nodes.rooms.server.metrics import OVERLOAD
from nodes.rooms.server.overload import LOOK_US, REFUSALS
from nodes.transport import authorization, rejection_log, sockets
from nodes.transport.authenticator import Authenticator
from nodes.transport.curve import CurveSecurity
from nodes.transport.listener import PEER_GONE, Listener
from nodes.transport.sockets import Socket
from projections.rooms.commands import BUSY
from tests.unit.nodes.rooms.server.simulated_frontend import CIE, ENDPOINTS, LIB, SOL, SimulatedFrontend, msgpack

SERVER, FACULTY, OTHER = principals.server("a"), principals.faculty(3), principals.faculty(4)
OPERATOR = principals.principal("operator:ana")


class Workers:
    """Nobody needs them: nobody here speaks as a REQ peer."""

    def is_full(self, size_bytes: int) -> bool:
        raise AssertionError(f"nobody has {size_bytes} bytes for a worker")

    def tick(self, now: object) -> None:
        """No job waits."""

    def close(self) -> None:
        """There is none."""


class House:
    """A frontend whose replica takes no turn of its own; it is its loop's participant. Nobody enters until `admit`."""

    def __init__(self, keys: Path) -> None:
        self.keys = keys
        for one in (SERVER, FACULTY, OTHER, OPERATOR):
            self.make(one)
        self.context, self.loop, self.peers = sockets.context(), Loop(), sockets.context()
        self.security = CurveSecurity(keys, SERVER, "ab")
        self.authenticator = Authenticator(self.security, self.loop, self.context, ROLES)
        self.simulated = SimulatedFrontend()
        self.servers = self.simulated.servers
        self.frontend = Frontend(
            self.servers.replica("a"),
            cast(Broker, Workers()),
            self.simulated.metrics,
            LatencyFileWriter(keys),
            requests_of=ENDPOINTS.get,
            workers_for_all=False,
            limits=RateLimits(),
        )
        router = sockets.request_router(self.context, "tcp://127.0.0.1:*", self.security)
        self.endpoint = sockets.bound_endpoint(router)
        self.frontend.door = Listener(
            authorization.REQUESTS, router, self.authenticator, self.loop, self.context, self.frontend.on_ready
        )
        self.made: list[Socket] = []

    def make(self, one: principals.Principal) -> None:
        keys = new_keys(one, f"2026-01-31T12:00:{len(list(self.keys.rglob('*'))):02d}Z")
        save_secret(self.keys, keys)
        save_allowed(self.keys, keys.public)

    def deadline(self) -> int:
        return self.authenticator.deadline()

    def on_turn(self, now: object) -> None:
        """Nothing is admitted."""

    def call(self, own: principals.Principal) -> Socket:
        made = sockets.request_dealer(self.peers, self.endpoint, SERVER, CurveSecurity(self.keys, own, "ab"))
        self.made.append(made)
        return made

    def say(self, own: principals.Principal, payload: bytes) -> Socket:
        """It waits at the door."""
        peer, before = self.call(own), self.waiting
        while not peer.poll(1, zmq.POLLOUT):
            self.loop.turn(self)
        peer.send_multipart((b"", payload))
        while self.waiting == before:
            self.loop.turn(self)
        return peer

    @property
    def waiting(self) -> int:
        return self.frontend.queues.bytes

    def admit(self) -> None:
        """And carry out what follows, but for what is said in the end."""
        self.servers.run(lambda: self.frontend.admit(self.servers.now))
        for answers in self.servers.answers:
            self.frontend.on_answers(answers, self.servers.now)

    def revoke(self, one: principals.Principal) -> None:
        """As the authenticator does when it is time."""
        remove_allowed(self.keys, one)
        self.security.allow_list.refresh()
        self.frontend.door.end_revoked()

    def refused(self) -> int:
        return self.authenticator.refusals.counts[authorization.REQUESTS, rejection_log.REVOKED]

    def close(self) -> None:
        for socket in self.made:
            socket.close()
        self.frontend.close()
        self.frontend.door.close()
        self.authenticator.close()
        self.loop.close()
        self.context.term()
        self.peers.term()


@pytest.fixture
def house(tmp_path: Path) -> Iterator[House]:
    house = House(tmp_path)
    yield house
    house.close()


def test_what_a_key_said_that_was_revoked_while_it_waited_is_not_carried_out(house: House) -> None:
    house.say(FACULTY, msgpack(SOL))
    house.say(OTHER, msgpack(SOL._replace(transaction_id="t2", faculty_id=4)))
    house.revoke(FACULTY)
    house.admit()
    answered = [answer.transaction_id for one in house.servers.answers for _, answer, _ in one.answers]
    assert answered == ["t2"]
    assert house.refused() == 1


def test_an_operator_is_heard_and_has_one_backlog_for_all_its_connections(house: House) -> None:
    house.say(FACULTY, msgpack(SOL))
    house.admit()
    house.servers.answers.clear()
    for message in (CIE, LIB):
        house.say(OPERATOR, msgpack(message))
    assert len(house.frontend.queues._senders) == 2
    house.admit()
    answered = [answer.status for one in house.servers.answers for _, answer, _ in one.answers]
    assert answered == ["ACCEPTED", "INVALID"]
    assert house.authenticator.refusals.counts[authorization.REQUESTS, rejection_log.IDENTITY] == 0


def test_what_is_ready_for_a_key_that_was_revoked_is_not_said(house: House) -> None:
    peer = house.say(FACULTY, msgpack(SOL))
    house.admit()
    house.revoke(FACULTY)
    house.frontend.on_turn(house.servers.now)
    assert house.refused() == 1
    assert not peer.poll(100)


def test_what_is_ready_for_a_connection_that_has_ended_is_counted(house: House) -> None:
    peer = house.say(FACULTY, msgpack(SOL))
    house.admit()
    peer.close()
    while house.frontend.door._sessions:
        house.loop.turn(house)
    house.frontend.on_turn(house.servers.now)
    assert house.frontend.ignored_messages[PEER_GONE] == 1


def test_connections_of_one_principal_are_one_whatever_keys_it_has(house: House) -> None:
    house.say(FACULTY, msgpack(SOL))
    house.say(FACULTY, msgpack(SOL._replace(transaction_id="t2")))
    house.make(FACULTY)
    house.security.allow_list.refresh()
    house.say(FACULTY, msgpack(SOL._replace(transaction_id="t3")))
    keys = {session.user_id for session in house.frontend.door._sessions.values()}
    assert len(keys) == 2
    assert len(house.frontend.queues._senders) == 1


def test_an_overload_raises_one_alert_and_names_who_sent_the_most(house: House) -> None:
    house.say(OTHER, msgpack(SOL))
    much = msgpack(SOL, SOL._replace(transaction_id="t2"))
    house.say(FACULTY, much)
    with capture_logs() as said:
        for refused in (REFUSALS, REFUSALS, 1):
            house.simulated.metrics.refusals[BUSY] += refused
            house.servers.run(house.frontend.on_turn, house.servers.now)
            house.servers.cluster.run_for(LOOK_US)
    (line,) = said
    assert line | {"event": "overloaded", "refused_in_a_second": REFUSALS} == line
    assert (line["sent_most"], line["sent_bytes"]) == ("faculty:3", len(much))
    events = [entry for one in house.servers.committed for batch in one.batches for entry in batch.entries]
    assert [entry.body for entry in events if entry.type == "AlertRaised"] == [(OVERLOAD, None)]
