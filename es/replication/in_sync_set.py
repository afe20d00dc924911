"""The in-sync set that a server requests when it claims an epoch or changes members (R3 to R5, R12, R20, R22)."""

from collections.abc import Collection

from es.limits import JOIN_WINDOW_BATCHES
from es.replication.clock_reading import LONG_AGO_US
from es.replication.data_node import DataNode
from es.replication.messages import Member, Register, sorted_members
from es.replication.progress import ProgressTracker


def members_to_claim(register: Register, claimant: Member, min_copies: int) -> set[Member]:
    """Return the in-sync set of a new primary: the previous set without the previous primary."""
    # One of a pair starts alone, so that a restarted primary does not wait for a backup that may be down too.
    removed = {register.primary} if len(register.in_sync) > 2 else set(register.in_sync)
    return remove_members(register.in_sync, removed - {claimant}, min_copies)


def remove_members(in_sync: Collection[Member], removed: Collection[Member], min_copies: int) -> set[Member]:
    """Return `in_sync` without `removed`. If too few would remain, keep them all, since any may return first."""
    remaining = set(in_sync).difference(removed)
    return remaining if len(remaining) >= min_copies else set(in_sync)


def add_member(in_sync: Collection[Member], added: Member) -> set[Member]:
    """Return `in_sync` with `added`, which replaces its server's previous disk so that no server counts twice."""
    return {member for member in in_sync if member.node != added.node} | {added}


class InSyncChanges:
    """Decide when a primary adds or removes a member, and whether it lacks copies.

    Attributes:
        pending: The member that is joining the in-sync set, if any. Commits already wait for it (R4).
        shortage_since_us: Since when fewer than `min_copies` in-sync members have been responding, or None (R20).
    """

    def __init__(self, node: DataNode, tracker: ProgressTracker, now_us: int) -> None:
        self._node = node
        self._tracker = tracker
        self._swap_sent_us = LONG_AGO_US
        # A claim may have kept dead members. A new log is exempt, so that its application can queue a first event.
        self.shortage_since_us = now_us if node.min_copies > 1 and node.chain.head.seq else None
        self.start_epoch()

    def start_epoch(self) -> None:
        """End the join, which the new register has completed or cancelled. Start the tracker's epoch first."""
        self.pending: Member | None = None
        self._join_target_seq = 0
        self._proposal_write_serial = 0
        if self._tracker.departed:
            self._swap_sent_us = LONG_AGO_US

    def on_departed(self, member: Member, beacon_stamp: int) -> None:
        """Remove a backup that has stopped with the next swap, unless it acknowledges a later beacon first (R12)."""
        self._tracker.departed[member] = beacon_stamp
        self._swap_sent_us = LONG_AGO_US  # the next request is no repetition, so it need not wait

    def start_join_if_ready(self, member: Member, has_opened: bool, now_us: int) -> None:
        """Start adding the backup `member` to the in-sync set, if it is responsive and nearly caught up (R4).

        From now on, commits also wait for this backup, so it cannot fall behind again. The witness is asked to add it
        once it has every event written so far and the proposed set is stored on the local disk (R10).
        """
        node, tracker = self._node, self._tracker
        assert node.register is not None
        if self.pending is not None or member in node.register.in_sync:
            return
        if not has_opened and self.shortage_since_us is None:  # in a shortage, the first commit needs a new member
            return
        if member.node == node.reserve and not self._needs_reserve(now_us):
            return
        durable_seq = tracker.peers[member].durable_seq
        batches_behind = sum(1 for in_flight in tracker.flights if in_flight.batch.last_seq > durable_seq)
        # Commits wait for a joining backup, so one that is far behind would block every client.
        is_far_behind = durable_seq < node.commit_seq or batches_behind > JOIN_WINDOW_BATCHES
        if is_far_behind or tracker.is_ack_overdue(member, now_us):
            return
        self.pending = member
        self._join_target_seq = node.chain.head.seq
        proposed_members = add_member(node.register.in_sync, member)
        self._proposal_write_serial = node.persist_proposal(sorted_members(*proposed_members), now_us)

    def take_due_swap(self, required: set[Member], now_us: int) -> set[Member] | None:
        """Return the in-sync set to request from the witness now, or None.

        The request or its reply may be lost, so it is repeated until this node learns of a newer epoch.
        """
        if now_us - self._swap_sent_us < 2 * self._node.timing.beacon_us:
            return None
        members = self._choose_members(self._tracker.find_late_members(required, now_us))
        if members is not None:
            self._swap_sent_us = now_us
        return members

    def _choose_members(self, late_members: set[Member]) -> set[Member] | None:
        """Remove late backups (R3) or a spare reserve (R22), or add a backup that has caught up (R4).

        Return None if no new epoch is needed.
        """
        node = self._node
        assert node.register is not None
        in_sync = set(node.register.in_sync)
        remaining_members = remove_members(in_sync, late_members, node.min_copies)
        if remaining_members != in_sync or self.pending in late_members:
            # If only the joining backup is late, the set stays the same, and the new epoch cancels the join (R4).
            return remaining_members
        if self.pending and self._is_caught_up(self.pending) and node.is_durable(self._proposal_write_serial):
            # The new member may replace late ones that `min_copies` has kept so far.
            grown_members = remove_members(add_member(in_sync, self.pending), late_members, node.min_copies)
            return self._without_spare_reserve(grown_members, late_members)
        needed_members = self._without_spare_reserve(in_sync, late_members)
        if needed_members != in_sync:
            return needed_members
        return in_sync if late_members and self._tracker.has_excluded_backup else None

    def _is_caught_up(self, member: Member) -> bool:
        peer = self._tracker.peers[member]
        # The events must be applied too, or a takeover would have to wait for a long replay. A backup applies only
        # committed events, and in a shortage the others cannot commit before it has joined.
        applied_target_seq = self._join_target_seq if self.shortage_since_us is None else self._node.commit_seq
        return peer.durable_seq >= self._join_target_seq and peer.applied_seq >= applied_target_seq

    # -- the reserve (R22)

    @property
    def is_reserve_joining(self) -> bool:
        return self.pending is not None and self.pending.node == self._node.reserve

    def _needs_reserve(self, now_us: int) -> bool:
        """Return whether too few in-sync members remain without the late ones.

        A shortage is not enough: a new primary has one until its backup first acknowledges, however healthy it is.
        """
        assert self._node.register is not None
        in_sync = set(self._node.register.in_sync)
        return len(in_sync - self._tracker.find_late_members(in_sync, now_us)) < self._node.wanted_copies

    def can_spare_reserve(self, now_us: int) -> bool:
        """Return whether the in-sync members other than the reserve supply enough copies."""
        assert self._node.register is not None
        in_sync = set(self._node.register.in_sync)
        return self._suffice_without_reserve(in_sync - self._tracker.find_late_members(in_sync, now_us))

    def _suffice_without_reserve(self, members: set[Member]) -> bool:
        # A new epoch restarts the timeouts, so a member that is not late yet may be dead.
        working_members = members & {self._node.me, *self._tracker.acknowledging_members()}
        return sum(member.node != self._node.reserve for member in working_members) >= self._node.wanted_copies

    def _without_spare_reserve(self, members: set[Member], late_members: set[Member]) -> set[Member]:
        """Return `members` without the reserve if the others suffice. A reserve that is primary hands over instead."""
        node = self._node
        if node.reserve is None or node.is_reserve or not self._suffice_without_reserve(members - late_members):
            return members
        return {member for member in members if member.node != node.reserve}

    def is_awaiting_reserve(self, now_us: int) -> bool:
        """Return whether a shortage is so recent that the reserve may still end it, so that requests should wait."""
        node = self._node
        since_us = self.shortage_since_us  # read once, because the status thread calls this too
        assert node.register is not None
        # With a smaller in-sync set, a waiting request would commit with too few copies.
        if node.reserve is None or since_us is None or len(node.register.in_sync) < node.min_copies:
            return False
        return now_us - since_us < node.timing.grace_us

    # -- minimum copies (R20)

    def lacks_copies(self, required: set[Member], now_us: int) -> bool:
        """Return whether fewer than `min_copies` in-sync members respond, including the primary (R20)."""
        node, peers = self._node, self._tracker.peers
        assert node.register is not None
        backups = set(node.register.in_sync) - self._tracker.find_late_members(required, now_us) - {node.me}
        # A new epoch or a pause restarts the timeouts of dead backups too, so only an acknowledgement ends a shortage.
        if self.shortage_since_us is not None:
            backups &= {member for member, peer in peers.items() if now_us - peer.heard_us <= node.timing.shrink_us}
        return 1 + len(backups) < node.min_copies
