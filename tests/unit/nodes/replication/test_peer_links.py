"""The links between two servers, on real sockets."""

from collections.abc import Iterator
from itertools import count
from pathlib import Path

import pytest
import zmq

from es.codec import GENESIS_HASH
from es.replication.clock_reading import ClockReading
from es.replication.effects import WITNESS, EmitBeacon, SendMessage
from es.replication.messages import Ack, Beacon, Leaving, Member, Message, Mismatch, Register, pack, unpack
from nodes.config.cluster import single_host_config
from nodes.keys import principals
from nodes.process.loop import Loop, Socket
from nodes.process.loop import drain as sockets_drain
from nodes.replication.peer_links import PeerLinks
from nodes.transport import sockets
from nodes.transport.authenticator import Authenticator
from nodes.transport.authorization import NODES_ALONE, may_reply
from nodes.transport.curve import OPEN
from nodes.transport.listener_names import REPAIR
from ops.lab.scratch_directory import find_free_base_port

REGISTER = Register("c", 1, Member("a", "a1"), (Member("a", "a1"),), 1)


class Inbox:
    """Collects received messages with their clock readings."""

    def __init__(self) -> None:
        self.received: list[tuple[Message, int]] = []

    def __call__(self, message: Message, sender: str, now: ClockReading) -> None:
        self.received.append((message, now.boot_us))


class Idle:
    """A participant that does nothing."""

    def deadline(self) -> int | None:
        return None

    def on_turn(self, now: ClockReading) -> None:
        """Do nothing."""


@pytest.fixture
def readings() -> Iterator[int]:
    return count()


def test_beacon_is_timestamped_with_a_clock_reading_taken_after_receiving_it(
    tmp_path: Path, readings: Iterator[int], monkeypatch: pytest.MonkeyPatch
) -> None:
    config = single_host_config(tmp_path, cluster_id="c", faculties=0, base_port=find_free_base_port())
    context, inbox = sockets.context(), Inbox()
    loop = Loop(clock=lambda: ClockReading(next(readings), 0))
    authenticator = Authenticator(OPEN, loop, context, NODES_ALONE)
    links = {name: PeerLinks(config, config.server(name), loop, context, authenticator, inbox) for name in "ab"}
    drained_at: list[int] = []

    def drain(socket: Socket) -> list[list[bytes]]:
        drained_at.append(next(readings))
        return sockets_drain(socket)

    monkeypatch.setattr("nodes.replication.peer_links.drain", drain)
    sent_us = 0
    while not inbox.received:
        sent_us += 1
        links["a"].send_beacon(EmitBeacon(Beacon(REGISTER, 0, GENESIS_HASH, 0, 0, sent_us)))
        loop.turn(Idle())
    assert isinstance(inbox.received[0][0], Beacon)
    assert inbox.received[0][1] > drained_at[-1]
    for peer_links in links.values():
        peer_links.close()
    loop.close()
    context.term()


def test_backup_of_another_cluster_is_sent_no_messages(tmp_path: Path) -> None:
    config = single_host_config(tmp_path, cluster_id="c", faculties=0, base_port=find_free_base_port())
    context, loop, inbox = sockets.context(), Loop(), Inbox()
    links = PeerLinks(config, config.server("a"), loop, context, Authenticator(OPEN, loop, context, NODES_ALONE), inbox)
    backup_socket = sockets.connect_repair_dealer(context, config.server("a").repair, principals.server("b"), OPEN)

    def is_reachable_after_ack(cluster_id: str) -> bool:
        backup_socket.poll(60_000, zmq.POLLOUT)
        backup_socket.send(pack(Ack(cluster_id, 1, Member("b", "b1"), 1, GENESIS_HASH)))
        count_before = len(inbox.received)
        while len(inbox.received) == count_before:
            loop.turn(Idle())
        undelivered_before = links.ignored["peer gone"]
        links.send_to_peer(SendMessage("b", Mismatch("c", 1, GENESIS_HASH, 1, GENESIS_HASH)))
        return links.ignored["peer gone"] == undelivered_before

    assert not is_reachable_after_ack("another")
    assert is_reachable_after_ack("c")
    backup_socket.close()
    links.close()
    loop.close()
    context.term()


def test_handover_notice_reaches_a_backup_to_which_the_primary_has_not_reconnected(tmp_path: Path) -> None:
    config = single_host_config(tmp_path, cluster_id="c", faculties=0, base_port=find_free_base_port())
    context, loop, inbox = sockets.context(), Loop(), Inbox()
    links = PeerLinks(config, config.server("a"), loop, context, Authenticator(OPEN, loop, context, NODES_ALONE), inbox)
    # The backup is connected to the primary, but nothing listens on the backup's own repair port.
    backup_socket = sockets.connect_repair_dealer(context, config.server("a").repair, principals.server("b"), OPEN)
    backup_socket.poll(60_000, zmq.POLLOUT)
    backup_socket.send(pack(Ack("c", 1, Member("b", "b1"), 1, GENESIS_HASH)))
    while not inbox.received:
        loop.turn(Idle())

    notice = Leaving("c", 1, Member("a", "a1"))
    links.send_to_peer(SendMessage("b", notice))

    assert links.ignored["link full"] == 0
    assert backup_socket.poll(60_000)
    assert unpack(backup_socket.recv()) == notice
    assert may_reply(REPAIR, principals.server("a"), notice)
    backup_socket.close()
    links.close()
    loop.close()
    context.term()


def test_connection_to_the_witness_stays_open_while_the_ports_are_reopened(tmp_path: Path) -> None:
    config = single_host_config(tmp_path, cluster_id="c", faculties=0, base_port=find_free_base_port())
    context, loop, inbox = sockets.context(), Loop(), Inbox()
    links = PeerLinks(config, config.server("a"), loop, context, Authenticator(OPEN, loop, context, NODES_ALONE), inbox)
    witness_socket = links._peer_sockets[WITNESS]
    links.close(will_reopen=True)
    assert not witness_socket.closed
    links.open()
    links.close()
    assert witness_socket.closed
    loop.close()
    context.term()
