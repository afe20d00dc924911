"""A primary's node and progress tracker, without a replica."""

from collections import deque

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

    def __init__(self, in_sync=(A, B, C), commit_seq=10, min_copies=1, reserve=None):
        log = MemoryLog(NodeIdentity(CLUSTER, *A))
        self.node = node = DataNode(log, [Ledger()], TIMING, ClockReading(START_US, 0), None, min_copies, reserve)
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
