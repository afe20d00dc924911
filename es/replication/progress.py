"""What the primary knows about its backups (R1 to R3, R7, R12). Nothing here sends a message or writes."""

from collections import deque
from dataclasses import dataclass

from es.codec import Batch
from es.limits import MEMBERS_MAX
from es.replication.clock_reading import LONG_AGO_US
from es.replication.commit_point import count_copies
from es.replication.data_node import DataNode
from es.replication.effects import ClientAnswer
from es.replication.messages import NUMBER_END, BeaconAck, Member

DISKS_HEARD_MAX = 4
"""The number of disk ids tracked per node and epoch, besides those that commits wait for. The oldest is dropped."""

MEMBERS_HEARD_MAX = 2 * DISKS_HEARD_MAX * MEMBERS_MAX
"""The total number of members tracked per epoch. Messages from further members are ignored."""


@dataclass(slots=True)
class InFlightBatch:
    """A batch that has been sent to the disk and the backups but is not committed yet, with its pending replies."""

    batch: Batch
    sealed_us: int
    answers: list[ClientAnswer]


@dataclass(slots=True)
class PeerProgress:
    """A backup's replication progress in this epoch, as known to the primary.

    `beacon_us` is the stamp, and so the send time, of the last beacon that the backup acknowledged. `heard_us` is
    when its last acknowledgement of any kind arrived.
    """

    durable_seq: int = 0
    applied_seq: int = 0
    beacon_us: int = 0
    heard_us: int = LONG_AGO_US


class ProgressTracker:
    """Record the backups' acknowledgements, and report which backups are late and how many copies exist.

    An argument named `required` holds the members that commits wait for (`PrimaryRole.required_members`).

    Attributes:
        flights: The primary's queue of uncommitted batches, which the tracker only reads.
        highest_acked_seq: Each member's highest acknowledgement in any epoch of this period as primary.
        departed: The backups that have stopped (R12), each with the stamp of the last beacon before that became known.
        timeouts_start_us: No backup is late for the time before this: an earlier epoch, or a pause of the primary.
        promising_servers: The backups that seem to have promised the next epoch (R20).
    """

    def __init__(self, node: DataNode, flights: deque[InFlightBatch], now_us: int) -> None:
        self._node = node
        self.flights = flights
        self.highest_acked_seq: dict[Member, int] = {}
        self.departed: dict[Member, int] = {}
        self.start_epoch(now_us)

    def start_epoch(self, now_us: int) -> None:
        """Forget the acknowledgements, which count only in the epoch in which they were given (R1, R7)."""
        assert self._node.register is not None
        self.peers: dict[Member, PeerProgress] = {}
        self._replaced: set[Member] = set()
        self._has_replaced_disk_returned = False
        self.promising_servers: set[str] = set()
        self.timeouts_start_us = now_us
        self._refill_position = 0
        # A backup may have stopped while the swap for this epoch was under way, and must still be removed (R12).
        for member in self.departed.keys() - set(self._node.register.in_sync):
            del self.departed[member]

    # -- recording

    def progress_of(self, member: Member, required: set[Member]) -> PeerProgress | None:
        """Return the progress record for `member`, creating it if needed, or None if its message must be ignored.

        A member is a node with one particular disk. If an in-sync node shows up with a different disk id, its disk has
        been replaced. Delayed messages from the old disk are ignored from then on, because the data that they
        acknowledge no longer exists (R1).
        """
        node = self._node
        assert node.register is not None
        peer = self.peers.get(member)
        if peer is None:
            if len(self.peers) >= MEMBERS_HEARD_MAX:
                node.count_ignored("too many members")
                return None
            self._trim_records(member.node, required)
            peer = self.peers[member] = PeerProgress()
            self._replaced |= {
                old_member
                for old_member in node.register.in_sync
                if old_member.node == member.node and old_member not in (member, node.me)
            }
        if member in self._replaced:
            node.count_ignored("disk replaced")
            # Unless the message was delayed, an operator has put the old disk back.
            self._has_replaced_disk_returned = True
            return None
        return peer

    def _trim_records(self, node: str, required: set[Member]) -> None:
        """Limit the progress records kept for `node` by dropping its oldest one, if it has too many.

        A node gets a new record whenever it reports a new disk id. Records that commits depend on are never dropped.
        The limit applies to each node separately, so a faulty node cannot displace the records of the others.
        """
        unneeded_members = [member for member in self.peers if member.node == node and member not in required]
        if len(unneeded_members) >= DISKS_HEARD_MAX:
            del self.peers[unneeded_members[0]]

    def record_ack(self, member: Member, peer: PeerProgress, durable_seq: int, hash_: bytes) -> bool:
        """Count an acknowledgement if it is new and its hash matches the primary's log (R2). Return whether it was."""
        if durable_seq <= peer.durable_seq:  # a repeated or reordered acknowledgement
            return False
        if self._node.chain.hash_at(durable_seq) != hash_:
            self._node.count_ignored("acknowledged another chain")
            return False
        peer.durable_seq = durable_seq
        self.highest_acked_seq[member] = max(durable_seq, self.highest_acked_seq.get(member, 0))
        return True

    def record_beacon_ack(self, ack: BeaconAck, peer: PeerProgress) -> None:
        self.record_ack(ack.member, peer, ack.durable_seq, ack.hash)
        peer.beacon_us = max(peer.beacon_us, ack.sent_us)
        peer.applied_seq = max(peer.applied_seq, ack.applied_seq)
        # A backup's reply to a delayed message of an earlier epoch looks like a promise, but it goes on acknowledging.
        self.promising_servers.discard(ack.member.node)
        # Only a later beacon shows that a departed backup is running. Earlier acknowledgements may have been queued.
        if ack.sent_us > self.departed.get(ack.member, NUMBER_END):
            del self.departed[ack.member]

    def take_refill_progress(self) -> bool:
        """Return whether a backup that is out of sync has stored or applied more events since the last call."""
        assert self._node.register is not None
        previous_position, self._refill_position = self._refill_position, 0
        for member, peer in self.peers.items():
            if member not in self._node.register.in_sync:
                self._refill_position += peer.durable_seq + peer.applied_seq
        return self._refill_position > previous_position

    # -- queries

    @property
    def has_excluded_backup(self) -> bool:
        """Whether a running backup cannot take part until the next epoch, because of a promise or a replaced disk."""
        return bool(self.promising_servers) or self._has_replaced_disk_returned

    def acked_seqs(self) -> dict[Member, int]:
        """Return each member's acknowledged sequence number, omitting members whose disk was replaced."""
        return {member: peer.durable_seq for member, peer in self.peers.items() if member not in self._replaced}

    def acknowledging_members(self) -> set[Member]:
        """Return the backups that have acknowledged a part of the primary's log in this epoch."""
        return {member for member, seq in self.acked_seqs().items() if seq > 0}

    def acknowledged_stamps(self, members: set[Member]) -> list[int]:
        """Return the stamp of the last beacon that each backup in `members` has acknowledged, or 0 for none."""
        peers = self.peers  # read once, because the status thread calls this too
        return [peers[member].beacon_us if member in peers else 0 for member in members - {self._node.me}]

    def copies_of(self, seq: int, required: set[Member]) -> int:
        """Return the number of nodes known to store event `seq` durably."""
        node = self._node
        acked = self.acked_seqs()
        assert node.register is not None
        # An in-sync member has every committed event (I4), even before it has compared its log in this epoch.
        for member in acked.keys() & node.register.in_sync:
            acked[member] = max(acked[member], node.commit_seq)
        return count_copies(node.me, seq, self._with_all_disks(required), acked)

    def _with_all_disks(self, required: set[Member]) -> set[Member]:
        """Return the members that commits wait for, plus the same nodes under any other disk id seen in this epoch.

        A member is a node with one particular disk, so a node whose disk was replaced can appear twice. The primary
        cannot tell which disk is the current one. It therefore counts the node as holding a copy of an event only after
        all of its disks have acknowledged the event.
        """
        nodes = {member.node for member in required}
        return required | {member for member in self.peers if member.node in nodes}

    def find_late_members(self, required: set[Member], now_us: int) -> set[Member]:
        """Return the required backups that have stopped, lost their disk or exceeded the `shrink` timeout."""
        gone_members = self._replaced | self.departed.keys()
        backups = required - {self._node.me}
        return {member for member in backups if member in gone_members or self.is_ack_overdue(member, now_us)}

    def is_ack_overdue(self, member: Member, now_us: int) -> bool:
        """Return whether a heartbeat or a batch has gone unacknowledged for longer than the `shrink` timeout (R3)."""
        peer = self.peers.get(member) or PeerProgress()
        waiting_since_us = peer.beacon_us
        for in_flight in self.flights:
            if in_flight.batch.last_seq > peer.durable_seq:
                waiting_since_us = min(waiting_since_us, in_flight.sealed_us)
                break
        return now_us - max(waiting_since_us, self.timeouts_start_us) > self._node.timing.shrink_us
