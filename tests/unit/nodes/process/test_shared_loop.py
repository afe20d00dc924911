"""Several components ("participants") that share one event loop."""

import os
from collections.abc import Iterator

import pytest
import zmq

from es.replication.clock_reading import ClockReading
from nodes.process.logs import add_log_node
from nodes.process.loop import Loop, drain, read_clock
from nodes.process.shared_loop import SharedLoopParticipant, SharedLoopView
from tests.waiting import WITHIN_S


class Member:
    """An event loop participant that reads a pipe and records each loop iteration."""

    def __init__(self, loop: Loop, name: str) -> None:
        self.part = SharedLoopView(loop, name)
        self.due_us: int | None = None
        self.turns: list[ClockReading] = []
        self.names: list[str] = []
        self.read, self.write = os.pipe()
        self.part.register(self.read, lambda now: os.read(self.read, 10))

    def deadline(self) -> int | None:
        return self.due_us

    def on_turn(self, now: ClockReading) -> None:
        self.turns.append(now)
        self.names.append(add_log_node(None, "info", {})["node"])


@pytest.fixture
def members() -> Iterator[tuple[Loop, list[Member], SharedLoopParticipant]]:
    loop = Loop()
    members = [Member(loop, name) for name in ("first", "second")]
    shared_participant = SharedLoopParticipant([(member.part, member) for member in members])
    loop.turn(shared_participant)  # every member gets an initial turn
    yield loop, members, shared_participant
    for member in members:
        member.part.unregister(member.read)
        os.close(member.read)
        os.close(member.write)
    loop.close()


def test_shared_loop_runs_only_the_member_with_input_and_logs_under_its_name(
    members: tuple[Loop, list[Member], SharedLoopParticipant],
) -> None:
    loop, (first, second), shared_participant = members
    os.write(second.write, b"x")
    loop.turn(shared_participant)
    assert (first.names, second.names) == (["first"], ["second", "second"])


def test_deadline_of_one_member_is_met_while_another_is_busy(
    members: tuple[Loop, list[Member], SharedLoopParticipant],
) -> None:
    loop, (first, second), shared_participant = members
    first.due_us = due_us = read_clock().boot_us + 20_000
    os.write(first.write, b"x")  # the deadline is read at the end of a turn
    loop.turn(shared_participant)
    while len(first.turns) == 2:
        os.write(second.write, b"x")
        loop.turn(shared_participant)
    assert first.turns[-1].boot_us >= due_us


@pytest.mark.slow
def test_message_is_read_even_if_another_call_reset_the_sockets_readiness(members):
    loop, (first, _), shared_participant = members
    received = []
    with zmq.Context() as context, context.socket(zmq.DEALER) as member_socket, context.socket(zmq.DEALER) as peer:
        member_socket.bind("inproc://shared")
        peer.connect("inproc://shared")
        first.part.register(member_socket, lambda now: received.extend(drain(member_socket)))
        first.due_us = 0
        first.part.was_called = True
        loop.turn(shared_participant)
        loop.turn(shared_participant)

        def on_turn(now):
            peer.send(b"request")
            assert member_socket.poll(WITHIN_S * 1_000)  # like sending, this resets the socket's descriptor
            first.due_us = None

        first.on_turn = on_turn
        loop.turn(shared_participant)
        del first.on_turn
        loop.turn(shared_participant)
        first.part.unregister(member_socket)
    assert received == [[b"request"]]
