"""The backup role: store the primary's batches, acknowledge them once durable, and repair the local log.

It also measures how long the primary has been silent or stuck, which triggers failover (R2, R5, R8, R21).
"""

from es.codec import Batch, decode_batch
from es.errors import RemoteProtocolError
from es.limits import STASH_FRAMES_MAX, TAIL_BATCHES_MAX
from es.log.base import EMPTY, LogHead
from es.log.chain_rules import find_link_error, head_of
from es.replication.clock_reading import LONG_AGO_US
from es.replication.data_node import DataNode
from es.replication.effects import Halt
from es.replication.messages import NUMBER_END, Ack, Batches, Beacon, BeaconAck, Fetch, Frame, Mismatch
from es.replication.reserve import RESTING_LAG_MAX_US

FOLLOWED_BATCHES_MAX = 2 * TAIL_BATCHES_MAX
"""The limit on batches that a backup holds in memory until they are both durable and committed.

It is twice the number that the primary may have in flight.
"""

DEFERRED_FRAMES_MAX = STASH_FRAMES_MAX // 2
"""The most frames that a resting reserve collects for one write. They pass through the buffer for early batches."""


class BackupRole:
    """The state of a backup during one epoch.

    Attributes:
        matched: The end of the longest log prefix known to equal the primary's, or None before the first
            comparison. Nothing beyond it is acknowledged or committed.
        heard_us: When the primary's last heartbeat arrived, in µs since boot.
        level_us: When this node was last caught up with the primary, in µs since boot.
        is_left: Whether the primary has stepped down in a handover (R11).
        is_idle: Whether the primary's last heartbeat showed an idle cluster, so that it may omit the next (R9).
        disconnected_us: When the primary's connection closed, if it has refused a new one and sent nothing since.
    """

    def __init__(self, node: DataNode, now_us: int) -> None:
        self.node = node
        self.heard_us = now_us
        self.is_left = False
        self.is_idle = False
        self.disconnected_us: int | None = None
        self.matched: LogHead | None = None
        self.primary_head_seq = 0
        self.level_us = now_us
        self._primary_commit_seq = 0
        self._beacon_sent_us = 0
        self._applied_commits_us = LONG_AGO_US
        """When a beacon last found this node with a working disk, and with every committed event applied."""
        self._blocked_commit_seq: int | None = None
        """The commit point in the last beacon, if a batch was waiting then."""
        self._blocked_since_us = now_us
        self._out_of_order_batches: dict[int, Batch] = {}
        self._deferred_frames: list[Frame] = []
        self._fetch_sent_us: int | None = None
        self._fetch_position = EMPTY
        self._gap_since_us: int | None = None
        self._awaits_buffer_space = False
        """Whether a fetch is postponed until the batches already received are durable."""

        if self.primary is not None:  # compare the logs at once, since nothing is acknowledged until they match
            self._fetch(node.chain.head, now_us)

    @property
    def primary(self) -> str | None:
        """The name of this epoch's primary, or None if it is unknown or is this node."""
        register = self.node.register
        return register.primary.node if register is not None and register.primary != self.node.me else None

    # -- frames and beacons

    def on_frame(self, frame: Frame, now_us: int) -> None:
        """Handle a batch streamed by the primary. A resting reserve collects batches until the next beacon (R22)."""
        self._deferred_frames.append(frame)
        if not self._may_defer_frames or len(self._deferred_frames) >= DEFERRED_FRAMES_MAX:
            self._store_deferred_frames(now_us)

    @property
    def _may_defer_frames(self) -> bool:
        """Whether this is a reserve that the register does not need, and that has every batch in the last beacon."""
        node = self.node
        assert node.register is not None
        in_sync = node.register.in_sync
        if not node.is_reserve or node.me in in_sync or len(in_sync) < node.wanted_copies:
            return False
        return self._has_received_beacon() and node.chain.head.seq >= self.primary_head_seq

    def _store_deferred_frames(self, now_us: int) -> None:
        # The newest go first: they are buffered as early batches, so that the oldest appends them all in one write.
        while self._deferred_frames:
            self._store_frame(self._deferred_frames.pop(), now_us)

    def _store_frame(self, frame: Frame, now_us: int) -> None:
        """Append a frame's batch if it is next, buffer it if it is early, or ignore it (R2)."""
        node = self.node
        batch = self._decode(frame.batch)
        head = node.chain.head
        if batch.first_seq > head.seq + 1:
            self._buffer_early_batch(batch, now_us)
        elif batch.first_seq == head.seq + 1 and batch.prev_hash == head.hash:
            if not self._has_buffer_space:
                node.count_ignored("tail full")
                return
            _check_chain(head, [batch])
            self._append_batches([batch], now_us)
        elif node.chain.hash_at(batch.last_seq) == batch.hash:
            node.count_ignored("frame known")
        else:
            node.count_ignored("frame diverges")
            self._record_gap(now_us)
        self._primary_commit_seq = max(self._primary_commit_seq, frame.commit_seq)
        self._advance_commit_point(now_us)

    def _decode(self, data: bytes) -> Batch:
        """Decode a batch from the primary, rejecting one with a future epoch or an out-of-range timestamp.

        Each batch must have an epoch and a timestamp at least as high as the previous batch. If an excessive value were
        stored, a later primary might be unable to append to the log.
        """
        batch = decode_batch(data)
        if batch.epoch > self.node.epoch or batch.ts_us >= NUMBER_END:
            raise RemoteProtocolError("the batch has a future epoch or an out-of-range timestamp")
        return batch

    def _buffer_early_batch(self, batch: Batch, now_us: int) -> None:
        """Buffer an out-of-order batch until the gap before it is repaired. Drop it if the buffer is full."""
        if len(self._out_of_order_batches) < STASH_FRAMES_MAX:
            self._out_of_order_batches[batch.first_seq] = batch
        else:
            self.node.count_ignored("stash full")
        self._record_gap(now_us)

    def _record_gap(self, now_us: int) -> None:
        """Record since when batches are missing. `tick` waits before it fetches them, as they may be in transit."""
        if self._gap_since_us is None:
            self._gap_since_us = now_us

    def _append_batches(self, batches: list[Batch], now_us: int, truncate_after: int | None = None) -> None:
        """Append `batches` and any buffered batches that follow them, and request the write.

        The caller has checked that `batches` continue the local log. A batch's hash depends on all earlier batches, so
        the whole local log is then known to equal the primary's.
        """
        node = self.node
        for batch in batches:
            node.chain.append(batch)
        while (buffered_batch := self._out_of_order_batches.pop(node.chain.head.seq + 1, None)) is not None:
            if find_link_error(node.chain.head, buffered_batch) is not None:
                break
            node.chain.append(buffered_batch)
            batches.append(buffered_batch)
        if self._out_of_order_batches:
            self._out_of_order_batches = {
                seq: batch for seq, batch in self._out_of_order_batches.items() if seq > node.chain.head.seq
            }
        self.matched = node.chain.head
        self._gap_since_us = None
        node.last_ts_us = max(node.last_ts_us, node.chain.head.ts_us)
        node.persist(now_us, batches, truncate_after)

    def on_beacon(self, beacon: Beacon, now_us: int) -> None:
        """Handle the primary's heartbeat (`Beacon`): record that it is alive, detect missing batches and reply.

        A backup whose disk is stalled does not acknowledge, so that the primary removes it from the in-sync set (R3).
        """
        node = self.node
        # A duplicated or delayed heartbeat is no evidence that the primary is still alive.
        if beacon.sent_us <= self._beacon_sent_us:
            node.count_ignored("beacon overtaken")
            return
        self._store_deferred_frames(now_us)
        self._beacon_sent_us = beacon.sent_us
        self._track_blocked_commit(beacon, now_us)
        self.heard_us = now_us
        self.disconnected_us = None
        self.is_idle = node.is_idle_at(beacon)
        node.beacon_ts_us = beacon.ts_us
        node.known_log_time.record_beacon(beacon.ts_us, now_us)
        self.primary_head_seq = beacon.head_seq
        head = node.chain.head
        if beacon.head_seq <= head.seq:
            self.level_us = now_us
        if (beacon.head_seq, beacon.head_hash) == (head.seq, head.hash):
            self.matched = head
            # A takeover measures the outage from this time (R13). Holds would be shortened if the primary could not
            # commit then, or if this node lacked the epoch's first batch, at which log time may jump.
            if beacon.commit_seq == head.seq and head.epoch == node.epoch:
                node.last_ts_us = max(node.last_ts_us, beacon.ts_us)
        elif beacon.head_seq > head.seq:
            self._record_gap(now_us)
        self._primary_commit_seq = max(self._primary_commit_seq, beacon.commit_seq)
        self._advance_commit_point(now_us)
        self._advance_log_time(beacon)
        if node.is_disk_stalled(now_us):
            node.count_ignored("beacon while stalled")
            return
        if node.fold.seq >= beacon.commit_seq:
            self._applied_commits_us = now_us
        seq, hash_ = self._acknowledgeable_position()
        register = beacon.register
        ack = BeaconAck(node.cluster_id, register.epoch, node.me, beacon.sent_us, seq, hash_, node.fold.seq)
        node.send_to_peer(register.primary.node, ack)

    def _track_blocked_commit(self, beacon: Beacon, now_us: int) -> None:
        """Record since when the beacons have shown a waiting batch and the same commit point (R21)."""
        # After a slow command or a pause, the primary may not have read the acknowledgements yet.
        was_silent = now_us - self.heard_us >= self.node.timing.grace_us
        if was_silent or beacon.commit_seq != self._blocked_commit_seq:
            self._blocked_since_us = now_us
        self._blocked_commit_seq = beacon.commit_seq if beacon.head_seq > beacon.commit_seq else None

    def _advance_log_time(self, beacon: Beacon) -> None:
        """Advance the log's clock to the timestamp in the primary's heartbeat.

        Servers hash their state at fixed intervals of that clock, to compare it. When no batches are written, only
        heartbeats tell a backup that an interval has ended. The timestamp is ignored until the backup has applied all
        of the primary's batches, because it would otherwise hash an outdated state.
        """
        if self.node.fold.seq == beacon.head_seq:
            self.node.advance_log_time(beacon.ts_us)

    @property
    def _has_buffer_space(self) -> bool:
        """Whether more batches may be accepted. This bounds memory use when the disk is slow or stalled."""
        return len(self.node.chain.recent) < FOLLOWED_BATCHES_MAX

    # -- acknowledging and committing

    def _acknowledgeable_position(self) -> tuple[int, bytes]:
        """Return the sequence number and hash up to which the log is both durable and equal to the primary's."""
        if self.matched is None:
            return 0, self.node.chain.hash_at(0) or b""
        end = min(self.matched, self.node.chain.durable, key=lambda head: head.seq)
        return end.seq, end.hash

    def on_persisted(self, now_us: int) -> None:
        """Acknowledge a completed write, and resume fetching if it was postponed."""
        self._acknowledge()
        self._advance_commit_point(now_us)
        if self._awaits_buffer_space and self._has_buffer_space:
            self._awaits_buffer_space = False
            self._fetch(self.node.chain.head, now_us)

    def _acknowledge(self) -> None:
        """Acknowledge the fsynced, matching part of the log, unless a later epoch has been promised (R2)."""
        node = self.node
        if self.primary is not None and self.matched is not None and node.promised == node.epoch:
            node.send_to_peer(
                self.primary, Ack(node.cluster_id, node.epoch, node.me, *self._acknowledgeable_position())
            )

    def _advance_commit_point(self, now_us: int) -> None:
        """Advance to the primary's commit point and apply the committed batches.

        The commit point never passes `matched`, the last event known to equal the primary's.
        """
        node = self.node
        if self.matched is not None:
            commit_seq = min(self._primary_commit_seq, self.matched.seq)
            if commit_seq > node.commit_seq:
                node.commit_to(commit_seq)
        node.apply_up_to(node.commit_seq)
        node.feed_read_models()
        node.chain.evict_committed(node.commit_seq)

    # -- repair

    def _fetch(self, after_head: LogHead, now_us: int) -> None:
        """Request the batches that follow `after_head` from the primary. Only the latest request is tracked."""
        if self.primary is None:
            return
        node = self.node
        self._fetch_sent_us, self._fetch_position = now_us, after_head
        node.send_to_peer(self.primary, Fetch(node.cluster_id, node.epoch, node.me, after_head.seq, after_head.hash))

    def on_batches(self, answer: Batches, now_us: int) -> None:
        """Store the batches fetched from the primary, replacing any local batches that conflict with them (R8).

        Batches that are already stored are skipped. The removal and the append are a single atomic write.
        """
        node = self.node
        if answer.hash == self._fetch_position.hash:  # a reply to an earlier fetch leaves the latest one outstanding
            self._fetch_sent_us = None
        if node.chain.hash_at(answer.after_seq) != answer.hash:  # the local log was truncated since the request
            node.count_ignored("fetched batches do not fit")
            return
        batches = [self._decode(data) for data in answer.batches]
        position = (answer.after_seq, answer.hash)
        for batch in batches:
            if (batch.first_seq - 1, batch.prev_hash) != position:
                raise RemoteProtocolError("the fetched batches do not form a chain")
            position = (batch.last_seq, batch.hash)
        new_batches = [batch for batch in batches if node.chain.hash_at(batch.last_seq) != batch.hash]
        if new_batches:
            self._append_or_replace(new_batches, now_us)
        else:
            # Nothing is new, but the reply proves that the logs are equal up to its end.
            end = node.chain.boundary_at_or_before(batches[-1].last_seq if batches else answer.after_seq)
            if self.matched is None or end.seq > self.matched.seq:
                self.matched = end
        self._primary_commit_seq = max(self._primary_commit_seq, answer.commit_seq)
        self._advance_commit_point(now_us)
        # The size of a reply is limited, so the primary may have more. If this one brought nothing, `tick` retries.
        if self.matched is not None and self.matched.seq < answer.head_seq:
            self._gap_since_us = now_us
            if new_batches and self._has_buffer_space:
                self._fetch(node.chain.head, now_us)
            else:
                self._awaits_buffer_space = bool(new_batches)

    def _append_or_replace(self, new_batches: list[Batch], now_us: int) -> None:
        node = self.node
        fork_seq = new_batches[0].first_seq - 1
        assert node.chain.hash_at(fork_seq) == new_batches[0].prev_hash, (
            "the first new batch must link to the local chain"
        )
        _check_chain(node.chain.boundary_at_or_before(fork_seq), new_batches)
        if fork_seq == node.chain.head.seq:
            self._append_batches(new_batches, now_us)
            return
        if fork_seq < node.commit_seq:  # clients have seen committed events, so they are never replaced (R8)
            self._halt_on_divergence(fork_seq)
            return
        node.truncate_after(fork_seq)
        self._append_batches(new_batches, now_us, truncate_after=fork_seq)

    def on_mismatch(self, answer: Mismatch, now_us: int) -> None:
        """Handle the primary's reply that the two logs differ, by fetching again from an earlier batch (R8).

        This repeats until the last batch that both logs share is found. Halt if the logs differ in committed events.
        """
        node = self.node
        fetch_position = self._fetch_position
        # The reply is for an earlier fetch, or the local log has been repaired since the request.
        if answer.asked_hash != fetch_position.hash or node.chain.hash_at(fetch_position.seq) != fetch_position.hash:
            node.count_ignored("mismatch of a chain that is no longer ours")
            return
        end = node.chain.boundary_at_or_before(answer.seq)
        # Both logs have a batch that ends here, but not the same one, so go back one more.
        if end.seq == answer.seq and end.hash != answer.hash and end.seq > 0:
            batch = node.chain.batch_at(end.seq)
            assert batch is not None, "the chain must have no gaps"
            end = node.chain.boundary_at_or_before(batch.first_seq - 1)
        if end.seq < node.commit_seq:
            self._halt_on_divergence(end.seq)
            return
        self._fetch(end, now_us)

    def _halt_on_divergence(self, seq: int) -> None:
        node = self.node
        message = (
            f"the primary's history differs from this node's below its commit point "
            f"(equal up to {seq} at most, committed up to {node.commit_seq}): "
            "keep every data directory as it is, and compare the logs"
        )
        node.out.append(Halt("HISTORY_DIVERGED", message))

    # -- time

    def tick(self, now_us: int) -> None:
        """Apply committed batches, and fetch missing ones if a gap has persisted or the last fetch has timed out."""
        node = self.node
        beacon_us = node.timing.beacon_us
        # A node that has promised the next epoch no longer follows this primary (R5).
        if self.primary is not None and node.promised == node.epoch:
            has_fetch_timed_out = self._fetch_sent_us is not None and now_us - self._fetch_sent_us > 4 * beacon_us
            has_lasting_gap = (
                self._fetch_sent_us is None
                and self._gap_since_us is not None
                and now_us - self._gap_since_us > beacon_us
            )
            if self.matched is None:  # fetch even if full: nothing commits or frees memory until the logs are compared
                is_due = has_fetch_timed_out or self._fetch_sent_us is None
            else:
                is_due = (has_fetch_timed_out or has_lasting_gap) and self._has_buffer_space
            if is_due:
                self._fetch(node.chain.head, now_us)
        if node.has_unapplied_commits:
            self._advance_commit_point(now_us)
        node.save_commit_if_idle(now_us)

    def is_following(self, now_us: int) -> bool:
        """Return whether this backup receives the primary's beacons, and has recently applied all its commits."""
        return now_us - self._applied_commits_us <= RESTING_LAG_MAX_US and not self.suspects_primary(now_us)

    def suspects_primary(self, now_us: int) -> bool:
        """Return whether the primary is gone, silent for `grace` or stuck, so that this backup may take over (R5)."""
        is_silent = self.primary_silence_us(now_us) >= self.node.timing.grace_us
        return is_silent or self.primary_gone_us is not None or self.is_primary_stuck

    @property
    def is_primary_stuck(self) -> bool:
        """Whether the primary sends beacons but does not commit, and this backup may replace it (R21)."""
        commit_seq = self._blocked_commit_seq
        # A shorter log has lost acknowledged writes (R2). `matched` would not do: comparing the logs needs the primary.
        if commit_seq is None or self.node.chain.head.seq < commit_seq:
            return False
        return self.heard_us - self._blocked_since_us >= 2 * self.node.timing.grace_us

    @property
    def primary_gone_us(self) -> int | None:
        """When the primary's process apparently ended, or None if this backup must wait for `grace` (R5)."""
        if self.disconnected_us is None:
            return None
        # A restarted backup may have lost acknowledged writes. Waiting gives a live primary time to detect that (R2).
        if not self._has_received_beacon() or not self._has_matched_commits():
            return None
        return self.disconnected_us

    @property
    def primary_failed_us(self) -> int:
        """The best estimate of when a suspected primary stopped working, for measuring the failover."""
        if self.is_primary_stuck:
            return self._blocked_since_us
        closed_us = self.disconnected_us
        # If beacons were already missing when the connection closed, the process hung before it ended.
        if closed_us is None or closed_us - self.heard_us > 3 * self.node.timing.beacon_us:
            return self.heard_us
        return closed_us

    def _has_received_beacon(self) -> bool:
        return self._beacon_sent_us > 0

    def _has_matched_commits(self) -> bool:
        return self.matched is not None and self.matched.seq >= self._primary_commit_seq

    def primary_silence_us(self, now_us: int) -> int:
        """Return the time since the primary's last heartbeat (`Beacon`) in this epoch.

        If the primary has announced that it stepped down, the result is at least the failover timeout (`grace`), so
        that this backup can take over without waiting.
        """
        silent_us = now_us - self.heard_us
        return max(silent_us, self.node.timing.grace_us) if self.is_left else silent_us


def _check_chain(head: LogHead, batches: list[Batch]) -> None:
    """Raise RemoteProtocolError unless `batches` form a valid chain after `head`."""
    for batch in batches:
        if (link_error := find_link_error(head, batch)) is not None:
            raise RemoteProtocolError(link_error)
        head = head_of(batch)
