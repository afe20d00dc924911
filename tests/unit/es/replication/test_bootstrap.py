"""When a witness without a register creates the first one, and when a server answers its challenge."""

import pytest

from es.log.base import LogWrite, NodeIdentity
from es.log.memory import MemoryLog
from es.replication.bootstrap import Bootstrap
from es.replication.clock_reading import ClockReading
from es.replication.effects import WITNESS, SendMessage
from es.replication.messages import (
    Challenge,
    CompareAndSwap,
    Heartbeat,
    Member,
    Prevote,
    Register,
    Registered,
    Unregistered,
)
from es.replication.metadata_keys import REGISTER
from es.replication.replica import Replica
from es.replication.timing import Timing
from es.replication.witness import SaveRegister, SendReply, Witness
from es.testing.example_ledger import Ledger

A, B, C = Member("a", "a1"), Member("b", "b1"), Member("c", "c1")
NAMES = ("a", "b", "c")
CHALLENGE = Challenge("c", "fresh")
FIRST = Register("c", 1, B, (A, B, C), 1)
NOW = ClockReading(0, 0)


def empty_witness():
    return Witness(None, Timing(), 0, NAMES, Bootstrap("c", NAMES, "b", "fresh"))


def answer(member, nonce="fresh", head_seq=0, head_epoch=0, cluster_id="c"):
    return Unregistered(cluster_id, member, nonce, head_seq, head_epoch)


def server(stored_register=None):
    log = MemoryLog(NodeIdentity("c", *A))
    if stored_register is not None:
        log.write(LogWrite(records=[(REGISTER, stored_register.pack())]))
    return Replica(log, [Ledger()], Timing(), NOW)


def test_r18_register_is_stored_and_then_announced_once_every_server_has_answered():
    witness = empty_witness()
    assert witness.step(Heartbeat("c", 0, A), 0) == [SendReply("a", CHALLENGE)]
    for member in (A, A, B):
        assert witness.step(answer(member), 0) == []
    assert witness.step(answer(C), 5) == [SaveRegister(FIRST), SendReply("c", Registered(FIRST, 5))]


@pytest.mark.parametrize(
    "last_answer",
    [answer(C, nonce="earlier"), answer(C, cluster_id="another"), answer(Member("d", "d1")), Heartbeat("c", 0, C)],
    ids=["earlier challenge", "another cluster", "unknown server", "heartbeat"],
)
def test_r18_only_a_fresh_answer_of_a_configured_server_counts(last_answer):
    witness = empty_witness()
    for message in (answer(A), answer(B), last_answer):
        witness.step(message, 0)
    assert witness.register is None
    assert witness.bootstrap.missing_servers == ["c"]


def test_r18_server_that_adopts_a_register_after_answering_prevents_the_bootstrap():
    witness = empty_witness()
    witness.step(answer(A), 0)
    assert witness.step(Heartbeat("c", 2, A), 0) == []  # no challenge, which a released server could not decode
    for member in (Member("a", "a2"), B, C):
        witness.step(answer(member), 0)
    assert witness.register is None


def test_r18_empty_witness_grants_nothing():
    witness = empty_witness()
    assert witness.step(Prevote("c", 0, A), 10**9) == []
    assert witness.step(CompareAndSwap("c", 0, A, A, (A,), "life", 10**9), 10**9) == []


def test_r18_only_the_holder_of_a_restored_log_starts_in_sync():
    witness = empty_witness()
    for message in (answer(A), answer(B), answer(C, head_seq=40, head_epoch=6)):
        witness.step(message, 0)
    assert witness.register == Register("c", 7, C, (C,), 1)


def test_r18_answers_never_replace_a_register():
    witness = empty_witness()
    for member in (A, B, C, Member("a", "a2"), Member("b", "b2"), Member("c", "c2")):
        witness.step(answer(member), 0)
    assert witness.register == FIRST


def test_r18_new_server_answers_and_reports_what_it_waits_for():
    replica = server()
    assert replica.step(CHALLENGE, WITNESS, NOW) == [SendMessage(WITNESS, answer(A))]
    assert "first register" in replica.blocked_reason(NOW)


def test_r18_server_with_a_stored_register_does_not_answer():
    effects = server(FIRST).step(CHALLENGE, WITNESS, NOW)
    assert not any(isinstance(effect.message, Unregistered) for effect in effects)


def test_r18_server_does_not_answer_while_its_register_is_being_written():
    replica = server()
    replica.step(Registered(FIRST, 0), WITNESS, NOW)
    assert not replica.node.register_is_durable
    assert replica.step(CHALLENGE, WITNESS, NOW) == []
