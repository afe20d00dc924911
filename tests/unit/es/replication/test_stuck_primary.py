"""When the witness finds a live primary stuck, when a backup suspects it, and when it logs a probe (R21)."""

import pytest

from es.codec import GENESIS_HASH
from es.replication.messages import Beacon, CompareAndSwap, Granted, Heartbeat, Member, Prevote, Registered
from es.replication.stuck_primary import TAKEOVERS_MAX
from es.replication.witness import SendReply, Witness
from es.testing.example_ledger import Credit, Ledger, ReadTotal
from tests.unit.es.replication.driver import CLUSTER, TIMING, A, B, Driver, register

C = Member("c", "c1")
STEP_MS = 250
WAIT_MS = 6_000


class Arbiter:
    """A witness whose primary, a, sends heartbeats throughout. By default, so does the third server."""

    def __init__(self, in_sync=(A, B, C)):
        self.witness = Witness(register(7, A, *in_sync), TIMING, 0, "abc")
        self.now_us = 0

    @property
    def epoch(self):
        return self.witness.register.epoch

    def heartbeats(self):
        return [Heartbeat(CLUSTER, self.epoch, member) for member in (A, B, C)]

    def run(self, ms, messages=None):
        for _ in range(ms // STEP_MS):
            self.now_us += STEP_MS * 1_000
            for message in messages or self.heartbeats():
                self.witness.step(message, self.now_us)

    def ask(self, within_ms, member=B, messages=None):
        """Send pre-votes. Return the time from the first until the grant in ms, or None."""
        for waited_ms in range(0, within_ms + 1, STEP_MS):
            self.run(STEP_MS, messages)
            effects = self.witness.step(Prevote(CLUSTER, self.epoch, member), self.now_us)
            if any(isinstance(effect, SendReply) and isinstance(effect.message, Granted) for effect in effects):
                return waited_ms
        return None

    def claim(self, member=B):
        self.witness.step(CompareAndSwap(CLUSTER, self.epoch, member, member, (A, B, C), "", self.now_us), self.now_us)
        return self.witness.register.primary == member


@pytest.mark.parametrize(
    ("messages", "waited_ms"),
    [
        pytest.param([Heartbeat(CLUSTER, 7, C)], WAIT_MS, id="a third server runs"),
        pytest.param([], None, id="no third server"),
        pytest.param([Heartbeat(CLUSTER, 7, Member("x", "x1"))], None, id="an unknown server"),
        pytest.param([Heartbeat(CLUSTER, 7, Member("b", "b2"))], None, id="another disk of the backup"),
        pytest.param([Heartbeat(CLUSTER, 6, A)], WAIT_MS, id="the primary has an old epoch"),
        pytest.param([CompareAndSwap(CLUSTER, 7, A, A, (A,), "", -(10**6))], WAIT_MS, id="its swaps are stale"),
        pytest.param([CompareAndSwap(CLUSTER, 7, B, B, (B,), "", -(10**6))], None, id="the backup's swaps are stale"),
        pytest.param([Heartbeat(CLUSTER, 7, C), Prevote(CLUSTER, 7, A)], None, id="the primary is busy"),
    ],
)
def test_r21_time_counts_only_while_a_takeover_may_help(messages, waited_ms):
    arbiter = Arbiter(in_sync=(A, B))
    assert arbiter.ask(2 * WAIT_MS, messages=[Heartbeat(CLUSTER, 7, A), *messages]) == waited_ms
    assert arbiter.claim() is (waited_ms is not None)


def test_r21_each_backup_must_wait_itself():
    arbiter = Arbiter()
    assert arbiter.ask(WAIT_MS) == WAIT_MS
    assert not arbiter.claim(C)


def test_r21_a_pause_of_the_requests_restarts_the_wait():
    arbiter = Arbiter()
    assert arbiter.ask(WAIT_MS - STEP_MS) is None
    arbiter.run(TIMING.grace_us // 1_000 - STEP_MS)
    assert arbiter.ask(WAIT_MS) == WAIT_MS


def test_r21_a_new_epoch_restarts_the_wait():
    arbiter = Arbiter()
    assert arbiter.ask(WAIT_MS - STEP_MS) is None
    arbiter.claim(A)
    assert arbiter.ask(WAIT_MS) == WAIT_MS


def test_r21_the_wait_doubles_up_to_a_limit_and_resets_when_nobody_asks():
    arbiter = Arbiter()
    for turn in range(TAKEOVERS_MAX):
        claimant = (B, C)[turn % 2]
        assert arbiter.ask(WAIT_MS << turn, claimant) == WAIT_MS << turn
        assert arbiter.claim(claimant)
    arbiter.run(WAIT_MS - 2 * STEP_MS)
    assert arbiter.ask(WAIT_MS << TAKEOVERS_MAX, A) is None
    arbiter.run(WAIT_MS)
    assert arbiter.ask(WAIT_MS, A) == WAIT_MS


def test_r21_a_takeover_that_was_not_stored_does_not_double_the_wait():
    arbiter = Arbiter()
    arbiter.ask(WAIT_MS)
    assert arbiter.claim()
    arbiter.witness.on_save_failed()
    assert arbiter.claim()


def prevotes_after(beacons):
    """Deliver beacons (delay in ms, head, commit point) to a backup with an empty log, and return its pre-votes."""
    backup, current_register = Driver(B), register(3, A, A, B)
    backup.deliver(Registered(current_register, 0))
    backup.fsync()
    for delay_ms, head_seq, commit_seq in beacons:
        backup.now_us += delay_ms * 1_000
        backup.deliver(Beacon(current_register, head_seq, GENESIS_HASH, commit_seq, 0, backup.now_us))
    return backup.sent(Prevote)


WAITING = (100, 1, 0)


@pytest.mark.parametrize(
    ("beacons", "count"),
    [
        pytest.param([WAITING] * 10, 0, id="less than twice grace"),
        pytest.param([WAITING] * 13, 3, id="asks with each further beacon"),
        pytest.param([(100, 0, 0)] * 20 + [WAITING] * 10, 0, id="idle time does not count"),
        pytest.param([WAITING] * 8 + [(500, 1, 0)] + [WAITING] * 8, 0, id="a slow command interrupts the wait"),
        pytest.param([(100, 2, 1)] * 20, 0, id="the backup lacks a committed event"),
    ],
)
def test_r21_a_backup_suspects_a_primary_that_does_not_commit(beacons, count):
    assert len(prevotes_after(beacons)) == count


def primary_of_a_pair():
    primary = Driver()
    primary.become_primary()
    primary.join()
    return primary


def logged_types(primary):
    return [entry.type for batch in primary.published() for entry in batch.entries]


def test_r21_a_probe_commits_once_the_backup_acknowledges_beacons_again():
    primary = primary_of_a_pair()
    primary.run_for(1_000)
    primary.ack()
    assert primary.replica.node.commit_seq == primary.head_seq - 1
    primary.ack_beacon()
    assert primary.replica.node.commit_seq == primary.head_seq


def test_r21_a_waiting_probe_does_not_block_a_write():
    primary = primary_of_a_pair()
    primary.run_for(1_000)
    assert logged_types(primary) == ["OutageExtended"]
    primary.submit("writer", Credit("x", 5))
    primary.fsync()
    primary.ack()
    assert [answer.waiter for answer in primary.answers()] == ["writer"]


def test_r21_a_waiting_write_makes_a_probe_unnecessary():
    primary = primary_of_a_pair()
    primary.submit("writer", Credit("x", 5))
    primary.run_for(1_000)
    assert logged_types(primary) == ["Credited"]


def test_r21_a_read_before_every_tick_does_not_prevent_the_probe():
    primary = primary_of_a_pair()
    for _ in range(12):
        primary.replica.submit("reader", Ledger.name, ReadTotal(), primary.now)
        primary.run_for(50)
    assert logged_types(primary) == ["OutageExtended"]


def test_r21_no_probe_is_logged_during_a_handover():
    primary = primary_of_a_pair()
    primary.run_for(400)
    primary.collect(primary.replica.leave(primary.now))
    primary.run_for(250)
    assert primary.replica.is_cut_off(primary.now)
    assert logged_types(primary) == []
    primary.run_for(150)  # the handover is cancelled
    assert logged_types(primary) == ["OutageExtended"]


def test_r21_a_probe_is_logged_even_if_the_application_cannot_extend_deadlines(monkeypatch):
    def fail(_self, _by_us):
        raise TypeError

    primary = primary_of_a_pair()
    monkeypatch.setattr(Ledger, "extend", fail)
    primary.run_for(1_000)
    assert logged_types(primary) == ["ReadConfirmed"]
