"""The backup role when an external engine, such as NATS JetStream, stores the log.

A backup reads new batches from the engine, detects that there is no primary, and restores committed batches that the
engine has lost.
"""

from es.codec import Batch, decode_batch
from es.limits import TAIL_BATCHES_MAX
from es.log.base import LogHead
from es.replication.backup import BackupRole
from es.replication.data_node import DataNode
from es.replication.effects import PublishFrame
from es.replication.messages import ENGINE, Ack, Batches, Beacon, Fetch, Frame


class ExternalLogBackup(BackupRole):
    """A backup that fetches batches from the external log service (the engine) instead of from the primary.

    Every event in the engine is committed, so each fetch starts at the local commit point. Every fetch is eventually
    answered, so none is retried.
    """

    def __init__(self, node: DataNode, now_us: int) -> None:
        super().__init__(node, now_us)
        self._next_broadcast_us = now_us

    def tick(self, now_us: int) -> None:
        """Fetch from the external log if this server is behind or the primary's heartbeats (`Beacon`) have stopped.

        While there are no heartbeats, also broadcast the local commit point. The external log may have lost committed
        events, and no server may become primary without them.
        """
        node = self.node
        is_behind = self.matched is None or self.primary_head_seq > node.commit_seq
        is_silent = self.primary_silence_us(now_us) >= 2 * node.timing.beacon_us
        if (is_behind or is_silent) and self._fetch_sent_us is None and self._has_buffer_space:
            self._fetch(node.chain.head, now_us)
        if is_silent and now_us >= self._next_broadcast_us:
            self._next_broadcast_us = now_us + node.timing.beacon_us
            commit_head = node.chain.boundary_at_or_before(node.commit_seq)
            node.send_to_peer(ENGINE.node, Ack(node.cluster_id, node.epoch, node.me, commit_head.seq, commit_head.hash))
        if node.has_unapplied_commits:
            self._advance_commit_point(now_us)
        node.save_commit_if_idle(now_us)

    def lacks_primary(self, now_us: int, patience_us: int) -> bool:
        """Return whether the primary has stepped down or has been silent for `patience_us`.

        Call this after a reply from the external log. While a fetch is outstanding the answer is unknown, and False is
        returned.
        """
        return self._fetch_sent_us is None and (self.is_left or self.primary_silence_us(now_us) >= patience_us)

    def fetch_wait_us(self, now_us: int) -> int:
        """Return how long the outstanding fetch from the external log has waited for a reply, or 0 if there is none."""
        return 0 if self._fetch_sent_us is None else now_us - self._fetch_sent_us

    def on_beacon(self, beacon: Beacon, now_us: int) -> None:
        """Record that the primary is alive, along with its commit point and log time."""
        node = self.node
        self.heard_us = now_us
        self.primary_head_seq = beacon.commit_seq
        node.last_ts_us = max(node.last_ts_us, beacon.ts_us)
        node.known_log_time.record_beacon(beacon.ts_us, now_us)
        self._advance_log_time(beacon)
        self._record_if_caught_up(now_us)

    def on_batches(self, answer: Batches, now_us: int) -> None:
        """Store the batches that the external log returned for a fetch.

        `answer.after_seq` is the last batch boundary in the external log at or before the requested event.
        """
        node = self.node
        if self._fetch_sent_us is None:
            node.count_ignored("fetched batches do not fit")
            return
        # Heartbeats pass through the engine, so silence during its outage says nothing about the primary.
        if self.fetch_wait_us(now_us) >= node.timing.grace_us:
            self.heard_us = now_us
        self._fetch_sent_us = None
        if node.chain.hash_at(answer.after_seq) != answer.hash:
            self._halt_on_divergence(answer.after_seq)
            return
        epoch = node.chain.head.epoch
        super().on_batches(answer, now_us)
        if node.chain.head.epoch != epoch:
            node.last_ts_us = node.chain.head.ts_us  # discard log time taken from the deposed primary's beacons
        self._record_if_caught_up(now_us)
        if answer.commit_seq == answer.head_seq < node.commit_seq:  # the engine's log ends before the commit point
            self._restore_lost_batches(answer.commit_seq)

    def _record_if_caught_up(self, now_us: int) -> None:
        if self.primary_head_seq <= self.node.commit_seq:
            self.level_us = now_us

    def _restore_lost_batches(self, end_seq: int) -> None:
        """Append to the external log again the committed batches after `end_seq`, which it has lost.

        Other servers may do the same concurrently.
        """
        node = self.node
        for count, batch in enumerate(node.chain.batches_after(end_seq)):
            if count == TAIL_BATCHES_MAX or batch.last_seq > node.commit_seq:
                return
            node.out.append(PublishFrame(Frame(node.cluster_id, node.epoch, node.commit_seq, batch.data)))

    def _fetch(self, after_head: LogHead, now_us: int) -> None:
        node = self.node
        self._fetch_position = node.chain.boundary_at_or_before(node.commit_seq)
        self._fetch_sent_us = now_us
        node.send_to_peer(
            ENGINE.node,
            Fetch(node.cluster_id, node.epoch, node.me, self._fetch_position.seq, self._fetch_position.hash),
        )

    def _acknowledge(self) -> None:
        """Disable acknowledgements to the primary, because commits do not wait for a backup's copy."""

    def _decode(self, data: bytes) -> Batch:
        """Decode a batch of any epoch, since this server may first learn of an epoch from its batches."""
        return decode_batch(data)
