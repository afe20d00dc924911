"""When a server answers a replacement witness, and when that witness rebuilds the register."""

import pytest

from es.log.base import LogWrite, NodeIdentity
from es.log.memory import MemoryLog
from es.replication.clock_reading import ClockReading
from es.replication.effects import WITNESS, Halt, PersistWrite, SendMessage
from es.replication.messages import Heartbeat, Member, RebuildAnswer, RebuildChallenge, Register, Registered
from es.replication.metadata_keys import REGISTER
from es.replication.rebuild import Rebuild
from es.replication.replica import Replica
from es.replication.timing import Timing
from es.replication.witness import SaveRegister, SendReply, Witness
from es.testing.example_ledger import Ledger

A, B = Member("a", "a1"), Member("b", "b1")
CHALLENGE = RebuildChallenge("c", 5, "new")
OLD = Register("c", 7, A, (A, B), 2, "a-life")
REBUILT = Register("c", 8, A, (A, B), 5)
NOW = ClockReading(0, 0)


def replacement_witness():
    return Witness(None, Timing(), 0, "ab", rebuild=Rebuild(CHALLENGE, "ab"))


def answer(member, register=OLD, proposed=None):
    return RebuildAnswer(*CHALLENGE, member, register, proposed)


def start(log):
    server = Replica(log, [Ledger()], Timing(), NOW)
    server.tick(NOW)  # its first heartbeat and fetch
    return server


@pytest.fixture
def answered_log():
    """The log of b, which has stored CHALLENGE."""
    log = MemoryLog(NodeIdentity("c", *B))
    log.write(LogWrite(records=[(REGISTER, OLD.pack())]))
    server = start(log)
    [effect] = server.step(CHALLENGE, WITNESS, NOW)
    assert isinstance(effect, PersistWrite)
    assert server.step(CHALLENGE, WITNESS, NOW) == [], "no answer before the write is durable"
    log.write(effect.write)
    return log


def test_r19_restarted_server_answers_only_the_same_witness_or_a_higher_generation(answered_log):
    server = start(answered_log)
    for other in (RebuildChallenge("c", 5, "copy"), RebuildChallenge("c", 4, "new"), RebuildChallenge("x", 9, "new")):
        assert server.step(other, WITNESS, NOW) == []
    assert server.step(CHALLENGE, WITNESS, NOW) == [SendMessage(WITNESS, answer(B))]
    server.step(RebuildChallenge("c", 6, "next"), WITNESS, NOW)
    assert (server.node.witness_generation, server.node.awaited_witness) == (6, "next")


def test_r19_server_sends_only_heartbeats_until_it_adopts_the_new_generation(answered_log):
    server = start(answered_log)
    server.node.witness_said_us = 0
    server.step(Registered(OLD._replace(epoch=8), 0), WITNESS, NOW)
    much_later = ClockReading(10_000_000, 10_000_000)
    assert [sent.message for sent in server.tick(much_later) if sent.node == WITNESS] == [Heartbeat("c", 7, B)]
    server.step(Registered(REBUILT, 0), WITNESS, much_later)
    assert (server.node.register, server.node.awaited_witness) == (REBUILT, None)
    assert server.step(CHALLENGE, WITNESS, much_later) == []


def test_r19_register_is_stored_and_then_announced_once_every_server_has_answered():
    witness = replacement_witness()
    assert witness.step(Heartbeat("c", 7, A), 0) == [SendReply("a", CHALLENGE)]
    for message in (answer(A), answer(B)._replace(witness_id="copy"), answer(B)._replace(cluster_id="x")):
        assert witness.step(message, 0) == []
    assert witness.rebuild.missing_servers == ["b"]
    assert witness.step(answer(B, None), 5) == [SaveRegister(REBUILT), SendReply("b", Registered(REBUILT, 5))]


@pytest.mark.parametrize(
    ("answer_of_a", "lost"),
    [
        (answer(A), ["b"]),
        (answer(A, OLD._replace(in_sync=(A,)), proposed=OLD._replace(epoch=8)), ["b"]),
        (answer(A, None), ["a", "b"]),
        (answer(A, OLD._replace(in_sync=(A,))), []),
    ],
)
def test_r19_witness_stays_empty_if_it_needs_a_replaced_disk(answer_of_a, lost):
    witness = replacement_witness()
    witness.step(answer_of_a, 0)
    witness.step(answer(Member("b", "b2"), None), 0)
    assert witness.rebuild.lost_servers == lost
    assert (witness.register is None) == bool(lost)


def test_r19_witness_halts_if_the_history_has_forked():
    witness = replacement_witness()
    witness.step(answer(A), 0)
    [effect] = witness.step(answer(B, OLD._replace(primary=B)), 0)
    assert isinstance(effect, Halt)
    assert witness.register is None
