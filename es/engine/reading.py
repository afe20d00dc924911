"""The part of a server that does not lead, if an engine holds the log. It reads what is new, notices that no server
leads, and puts back what the engine has forgotten."""

from __future__ import annotations

from es.codec import Batch, decode_batch
from es.limits import TAIL_BATCHES_MAX
from es.log.base import Head
from es.replication.data_node import DataNode
from es.replication.effects import Publish
from es.replication.following import Following
from es.replication.messages import ENGINE, Ack, Batches, Beacon, Fetch, Frame


class Reading(Following):
    """All events that the engine has are committed, so this asks for those after the commit point. The engine answers
    every question, though perhaps late."""

    def __init__(self, node: DataNode, now_us: int) -> None:
        super().__init__(node, now_us)
        self._tell_us = now_us

    def tick(self, now_us: int) -> None:
        """Ask for events if some are missing, or if no beacon comes. If none comes, also tell other servers how much
        is committed here: the engine may have forgotten it, and no server may lead without it."""
        node = self.node
        is_behind = self.matched is None or self.primary_head_seq > node.commit_seq
        is_silent = self.silent_us(now_us) >= 2 * node.timing.beacon_us
        if (is_behind or is_silent) and self._fetch_us is None and self._has_room:
            self._fetch(node.chain.head, now_us)
        if is_silent and now_us >= self._tell_us:
            self._tell_us = now_us + node.timing.beacon_us
            end = node.chain.end_at_or_below(node.commit_seq)
            node.tell(ENGINE.node, Ack(node.cluster_id, node.epoch, node.me, end.seq, end.hash))
        if node.lagging:
            self._commit(now_us)
        node.save_commit_if_idle(now_us)

    def lacks_primary(self, now_us: int, patience_us: int) -> bool:
        """Whether the primary has left, or has been silent for `patience_us`. Call this after an answer of the engine:
        without one it cannot be known."""
        return self._fetch_us is None and (self.is_left or self.silent_us(now_us) >= patience_us)

    def unanswered_us(self, now_us: int) -> int:
        """For how long the engine has owed an answer."""
        return 0 if self._fetch_us is None else now_us - self._fetch_us

    def on_beacon(self, beacon: Beacon, now_us: int) -> None:
        """Note that the primary lives, and how much it has committed."""
        node = self.node
        self.heard_us = now_us
        self.primary_head_seq = beacon.commit_seq
        node.last_ts_us = max(node.last_ts_us, beacon.ts_us)
        self._pass_log_time(beacon)
        self._note_level(now_us)

    def on_batches(self, answer: Batches, now_us: int) -> None:
        """Take the batches that follow. `after_seq` is where the engine's log has the last end of a batch up to the
        event that was asked for."""
        node = self.node
        if self._fetch_us is None:
            node.ignore("fetched batches do not fit")
            return
        if self.unanswered_us(now_us) >= node.timing.grace_us:
            self.heard_us = now_us
        self._fetch_us = None
        if node.chain.hash_at(answer.after_seq) != answer.hash:
            self._diverged_below_commit(answer.after_seq)
            return
        epoch = node.chain.head.epoch
        super().on_batches(answer, now_us)
        if node.chain.head.epoch != epoch:
            node.last_ts_us = node.chain.head.ts_us  # the clock of a deposed primary ran on alone
        self._note_level(now_us)
        if answer.commit_seq == answer.head_seq < node.commit_seq:
            self._put_back(answer.commit_seq)

    def _note_level(self, now_us: int) -> None:
        if self.primary_head_seq <= self.node.commit_seq:
            self.level_us = now_us

    def _put_back(self, end_seq: int) -> None:
        """Append what is committed here and missing at the end of the engine's log. Other servers may do the same."""
        node = self.node
        for count, batch in enumerate(node.chain.after(end_seq)):
            if count == TAIL_BATCHES_MAX or batch.last_seq > node.commit_seq:
                return
            node.out.append(Publish(Frame(node.cluster_id, node.epoch, node.commit_seq, batch.data)))

    def _fetch(self, after: Head, now_us: int) -> None:
        node = self.node
        self._fetch_us, self._asked = now_us, node.chain.end_at_or_below(node.commit_seq)
        node.tell(ENGINE.node, Fetch(node.cluster_id, node.epoch, node.me, self._asked.seq, self._asked.hash))

    def _acknowledge(self) -> None:
        """No commit waits for this server's copy."""

    def _decoded(self, data: bytes) -> Batch:
        """A batch of any epoch: this server may learn of an epoch only by its first batch."""
        return decode_batch(data)
