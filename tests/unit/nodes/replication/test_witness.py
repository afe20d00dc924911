"""The I/O layer of the witness process."""

from contextlib import ExitStack, closing
from pathlib import Path

import pytest
import zmq

from es.replication.messages import Heartbeat, Member, Registered, WitnessClock, pack, unpack
from nodes.config.cluster import single_host_config
from nodes.process.loop import Loop, read_clock
from nodes.replication import witness_state_file
from nodes.replication.datadir import create_data_directories, register_path
from nodes.replication.witness import WitnessProcess
from nodes.transport import sockets
from nodes.transport.authenticator import Authenticator
from nodes.transport.authorization import NODES_ALONE
from nodes.transport.curve import OPEN
from nodes.transport.listener import PARTS_MAX
from ops.lab.scratch_directory import find_free_base_port


def test_restarted_witness_saves_its_register_again_before_serving(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """After a crash between the rename and the directory flush, a power cut could still undo the last save."""
    config = single_host_config(tmp_path, cluster_id="c", faculties=0, base_port=find_free_base_port())
    create_data_directories(config)
    path = register_path(config.witness.data)
    stored_record = witness_state_file.load(path)
    saves: list[tuple[Path, bytes]] = []
    monkeypatch.setattr(witness_state_file, "save", lambda path, record: saves.append((path, record)))
    loop, context = Loop(), sockets.context()
    shell = WitnessProcess(config, loop, context, Authenticator(OPEN, loop, context, NODES_ALONE))
    assert saves == [(path, stored_record)]
    shell.close()
    loop.close()
    context.term()


class WitnessUnderTest:
    """A witness whose loop the test turns. `inputs` lists what its protocol received, in order."""

    def __init__(self, directory, stack):
        self._config = single_host_config(directory, cluster_id="c", faculties=0, base_port=find_free_base_port())
        create_data_directories(self._config)
        self._stack = stack
        self._context = stack.enter_context(sockets.context())
        self._loop = stack.enter_context(closing(Loop()))
        authenticator = Authenticator(OPEN, self._loop, self._context, NODES_ALONE)
        self.process = WitnessProcess(self._config, self._loop, self._context, authenticator)
        stack.callback(self.process.close)
        self.inputs = []
        self.process.core.step = lambda message, now_us: self.inputs.append(message.member.node) or []
        self.process.core.on_connection_closed = lambda server: self.inputs.append(f"{server} closed")

    def connect(self, server):
        """Send one heartbeat of `server` on a new connection, and return the socket."""
        dealer = sockets.connect_witness_dealer(self._context, self._config.witness.endpoint, OPEN)
        self._stack.callback(dealer.close)
        assert dealer.poll(60_000, zmq.POLLOUT)
        dealer.send(pack(Heartbeat("c", 1, Member(server, "1"))))
        self.wait_for_input()
        return dealer

    def wait_for_input(self):
        count = len(self.inputs)
        while len(self.inputs) == count:
            self._loop.turn(self.process)


@pytest.fixture
def witness(tmp_path):
    with ExitStack() as stack:
        yield WitnessUnderTest(tmp_path, stack)


def test_only_the_connection_of_the_latest_message_counts_as_closed(witness):
    older, latest = witness.connect("a"), witness.connect("a")
    older.close()
    witness.connect("b")
    latest.close()
    witness.wait_for_input()
    assert witness.inputs == ["a", "a", "b", "a closed"]


def test_clock_precedes_the_register_only_for_a_primary_that_has_yet_to_learn_its_epoch(witness):
    dealer, core = witness.connect("a"), witness.process.core
    del core.step  # use the real protocol
    before_us = read_clock().wall_us
    for epoch in (core.register.epoch, core.register.epoch - 1):
        dealer.send(pack(Heartbeat("c", epoch, core.register.primary)))
    replies = []
    while sum(isinstance(reply, Registered) for reply in replies) < 2:
        witness._loop.turn(witness.process)
        while dealer.poll(0):
            replies.append(unpack(dealer.recv()))
    assert [type(reply) for reply in replies] == [Registered, WitnessClock, Registered]
    assert before_us <= replies[1].wall_us <= read_clock().wall_us


def test_close_is_read_before_a_new_connection_that_may_reuse_its_descriptor(witness):
    dealer = witness.connect("a")
    events = witness.process._listener._monitor.events
    witness._loop.unregister(events)
    witness._loop.register(events, lambda now: None)  # the loop may read the next message first
    dealer.close()
    assert events.poll(60_000)
    witness.connect("b")
    assert witness.inputs == ["a", "b", "a closed"]


def test_connection_that_the_witness_closes_does_not_count(witness):
    dealer = witness.connect("a")
    with closing(sockets.monitor(dealer.context, dealer, zmq.EVENT_DISCONNECTED)) as events:
        dealer.send_multipart([b"too many frames"] * (PARTS_MAX + 1))
        while not events.poll(10):
            witness.connect("b")
        dealer.disable_monitor()
    witness.connect("b").close()
    witness.wait_for_input()
    assert [entry for entry in witness.inputs if "closed" in entry] == ["b closed"]
