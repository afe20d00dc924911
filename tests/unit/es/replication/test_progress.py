"""The primary's progress tracker, tested with acknowledgements and without a replica."""

from __future__ import annotations

from collections import deque

import pytest

from es.codec import BatchBuilder
from es.log.base import NodeIdentity
from es.log.memory import MemoryLog
from es.replication import events
from es.replication.clock_reading import ClockReading
from es.replication.data_node import DataNode
from es.replication.messages import BeaconAck, Member
from es.replication.progress import InFlightBatch, ProgressTracker
from es.testing.example_ledger import Ledger
from tests.unit.es.replication.driver import CLUSTER, TIMING, A, B, register

C, NEW_B = Member("c", "c1"), Member("b", "b2")
START_US = 1_000_000
LATE_US = START_US + TIMING.shrink_us + 1


class Primary:
    """The node and the tracker of primary a. Its log has ten batches of one event, sealed at `START_US`."""

    def __init__(self, in_sync=(A, B, C), commit_seq=10, min_copies=1):
        log = MemoryLog(NodeIdentity(CLUSTER, *A))
        self.node = node = DataNode(log, [Ledger()], TIMING, ClockReading(START_US, 0), None, min_copies)
        node.adopt(register(1, A, *in_sync), START_US)
        flights = deque()
        for seq in range(1, 11):
            builder = BatchBuilder(1, seq, node.chain.head.hash, seq)
            builder.add(events.APPLICATION, events.encode_event(events.ReadConfirmed()))
            batch = builder.seal()
            node.chain.append(batch)
            if seq > commit_seq:
                flights.append(InFlightBatch(batch, START_US, []))
        node.commit_seq = commit_seq
        self.required = set(in_sync)
        self.tracker = ProgressTracker(node, flights, START_US)

    def ack(self, member, seq=10, stamp=START_US, applied_seq=None):
        if (peer := self.tracker.progress_of(member, self.required)) is not None:
            applied_seq = seq if applied_seq is None else applied_seq
            ack = BeaconAck(CLUSTER, 1, member, stamp, seq, self.node.chain.hash_at(seq), applied_seq)
            self.tracker.record_beacon_ack(ack, peer)

    def start_epoch(self, in_sync, now_us):
        self.node.adopt(register(2, A, *in_sync), now_us)
        self.required = set(in_sync)
        self.tracker.start_epoch(now_us)


@pytest.mark.parametrize(
    ("acks", "now_us", "late_members"),
    [
        pytest.param([], LATE_US - 1, set(), id="within the timeout"),
        pytest.param([], LATE_US, {B, C}, id="silent"),
        pytest.param([(B, 10, START_US + 1)], LATE_US, {C}, id="recent beacon"),
        pytest.param([(B, 9, LATE_US), (C, 10, LATE_US)], LATE_US, {B}, id="recent beacon but an old batch"),
        pytest.param([(B, 10, LATE_US), (B, 9, START_US)], LATE_US, {C}, id="reordered"),
        pytest.param([(B, 10), (NEW_B, 0)], START_US, {B}, id="replaced disk"),
    ],
)
def test_r3_late_members(acks, now_us, late_members):
    primary = Primary(commit_seq=9)
    for ack in acks:
        primary.ack(*ack)
    assert primary.tracker.find_late_members(primary.required, now_us) == late_members


@pytest.mark.parametrize(
    ("acks", "seq", "copies"),
    [
        pytest.param([], 9, 1, id="no acknowledgement"),
        pytest.param([(B, 10), (C, 9)], 10, 2, id="one backup behind"),
        pytest.param([(B, 0), (C, 0)], 9, 3, id="in-sync members have the committed events"),
        pytest.param([(Member("d", "d1"), 10)], 10, 1, id="out of sync"),
        pytest.param([(B, 10), (NEW_B, 10)], 10, 1, id="replaced disk"),
    ],
)
def test_r1_copies(acks, seq, copies):
    primary = Primary(commit_seq=9)
    for ack in acks:
        primary.ack(*ack)
    assert primary.tracker.copies_of(seq, primary.required) == copies


def test_r2_an_acknowledgement_of_another_log_does_not_count():
    tracker = Primary().tracker
    assert not tracker.record_ack(B, tracker.progress_of(B, {A, B}), 10, bytes(32))
    assert tracker.acked_seqs() == {B: 0}


@pytest.mark.parametrize(("stamp", "late_members"), [(START_US, {B}), (START_US + 1, set())])
def test_r12_only_a_later_beacon_shows_that_a_departed_backup_runs(stamp, late_members):
    primary = Primary()
    primary.tracker.departed[B] = START_US
    primary.ack(B, stamp=stamp)
    assert primary.tracker.find_late_members(primary.required, START_US) == late_members


def test_a_new_epoch_keeps_only_the_highest_acknowledgements_and_departed_members_in_sync():
    primary = Primary()
    tracker = primary.tracker
    for member in (B, NEW_B, B):
        primary.ack(member)
    tracker.departed.update({C: START_US, NEW_B: START_US})
    assert tracker.has_excluded_backup
    primary.start_epoch((A, B, C), LATE_US)
    assert (tracker.acked_seqs(), tracker.acknowledged_stamps({A, B})) == ({}, [0])
    assert not tracker.has_excluded_backup
    assert tracker.find_late_members({A, B, C, NEW_B}, LATE_US) == {C}
    assert tracker.highest_acked_seq == {B: 10, NEW_B: 10}
