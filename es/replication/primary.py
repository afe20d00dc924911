"""The primary role: batching, commits, replies, heartbeats, the in-sync set and handover.

It implements rules R1, R6b, R7, R11, R13 and R21's probe. progress.py tracks the backups, in_sync_set.py decides on
changes of the in-sync set, beacons.py paces the beacons, and reads wait in read_queue.py.

A `PrimaryRole` instance covers one uninterrupted period as primary. The instance and its waiting requests survive the
epochs that this node starts in order to shrink or grow the in-sync set (R6b). If another node becomes primary, the
instance is discarded along with all speculative state.
"""

from collections import deque
from typing import Any

from es.codec import BatchBuilder
from es.limits import (
    BATCH_BYTES_MAX,
    BATCH_ENTRIES_MAX,
    DECISION_EVENTS_MAX,
    DUE_EVENTS_PER_BATCH,
    ENTRY_BYTES_MAX,
    PIPELINED_BATCHES,
    TAIL_BATCHES_MAX,
    WAITERS_MAX,
)
from es.machine import Refused
from es.replication import events
from es.replication.application_runner import ApplicationRunner
from es.replication.beacons import BeaconSender
from es.replication.clock_reading import LONG_AGO_US, ClockReading
from es.replication.commit_point import commit_point
from es.replication.data_node import DataNode
from es.replication.effects import BUSY, ClientAnswer, PublishFrame, Refusal, SendAnswers
from es.replication.events import ClockAnomaly, EpochStarted, InSyncChanged, KernelEvent, ReadConfirmed
from es.replication.in_sync_set import InSyncChanges
from es.replication.log_clock import LogClock
from es.replication.messages import (
    NUMBER_END,
    Ack,
    Batches,
    BeaconAck,
    Fetch,
    Frame,
    Member,
    Mismatch,
    Register,
    RolledBack,
    sorted_members,
)
from es.replication.progress import InFlightBatch, PeerProgress, ProgressTracker
from es.replication.read_queue import PendingRead, ReadQueue

BATCH_ROOM_BYTES = 2 * ENTRY_BYTES_MAX
"""The free space that a batch needs to accept another request, so that a usual request's events fit."""

_FULL_BYTES = BATCH_BYTES_MAX - BATCH_ROOM_BYTES
_FULL_ENTRIES = BATCH_ENTRIES_MAX - DECISION_EVENTS_MAX


class PrimaryRole:
    """The state of a primary: it decides requests, replicates batches and releases replies once they commit.

    Attributes:
        opened: Whether the first batch of this period as primary has committed, and `min_copies` has been met.
        leaves: Whether a handover is in progress. No new requests are accepted meanwhile (R11).
        heir: The successor in a handover: a node that is known to have the whole log.
        first_epoch: The epoch in which this period as primary began.
    """

    def __init__(self, node: DataNode, now: ClockReading, cause: str, silence_us: int, promote_began_us: int) -> None:
        assert node.fold.seq == node.chain.head.seq, "a primary must have applied its whole log"
        self.node = node
        self.clock = LogClock.start(node.last_ts_us, now, node.known_log_time.estimate_us(now.boot_us))
        self._application_runner = ApplicationRunner(node)
        self.open_batch: BatchBuilder | None = None
        self.flights: deque[InFlightBatch] = deque()
        """The sealed batches that have not committed yet, oldest first."""
        self.reads = ReadQueue()
        """The answers to requests that wrote nothing."""
        self.position_reads = ReadQueue()
        """The answers of `read_position`. They have their own queue, so that no batch in flight delays them."""
        self.tracker = ProgressTracker(node, self.flights, now.boot_us)
        self.in_sync_changes = InSyncChanges(node, self.tracker, now.boot_us)
        self.leaves = False
        self.heir: str | None = None
        self._handover_stamp: int | None = None
        self.opened = False
        self.first_epoch = node.epoch
        self._open_batch_answers: list[ClientAnswer] = []
        self._last_batch_request_count = 0
        self._unanswered_count = 0
        self._beacons = BeaconSender(node, now.boot_us)
        self._last_extension_at_us = now.boot_us
        self._last_tick_us = now.boot_us
        self._pending_extension_us = 0
        ts_us = self._log_time_us(now)
        # A client may need one retry interval to find this primary, however short the outage. A new log had none.
        outage_us = max(ts_us - node.last_ts_us, node.timing.retry_us) if node.last_ts_us else 0
        promote_us = now.boot_us - promote_began_us
        self._start_epoch(now, cause, outage_us, silence_us // 1000, promote_us // 1000)
        self._update_shortage(now)

    @property
    def unanswered_count(self) -> int:
        """The number of accepted requests, including reads, that have not been answered yet."""
        return self._unanswered_count

    @property
    def lacks_copies(self) -> bool:
        """Whether fewer than `min_copies` in-sync members respond (R20)."""
        return self.in_sync_changes.shortage_since_us is not None

    @property
    def refuses_requests(self) -> bool:
        """Whether requests are refused because of `min_copies` (R20), instead of waiting for the reserve (R22)."""
        return self.lacks_copies and not self.in_sync_changes.is_awaiting_reserve(self._last_tick_us)

    @property
    def peers(self) -> dict[Member, PeerProgress]:
        """The backups' progress in this epoch."""
        return self.tracker.peers

    @property
    def pending(self) -> Member | None:
        """The member that is joining the in-sync set, if any."""
        return self.in_sync_changes.pending

    # -- requests

    def submit(self, waiter: Any, application: str, command: Any, now: ClockReading) -> Refusal | Any | None:
        """Decide a request and add its events to the open batch.

        Return None if the reply will follow in a `SendAnswers` effect. Any other result is a rejection that had no
        effect and can be sent immediately.
        """
        if self.refuses_requests:
            return Refusal("NOT_ACTIVE")
        if self._unanswered_count >= WAITERS_MAX:
            return BUSY
        batch = self.open_batch
        if batch is None or batch.bytes >= _FULL_BYTES or len(batch.entries) >= _FULL_ENTRIES:
            batch = self._rotate_batch(now)
            if batch is None:
                return BUSY
        decision = self._application_runner.decide(batch, waiter, application, command, now.boot_us)
        if type(decision) is ClientAnswer:  # events were recorded, so the reply waits for this batch
            self._open_batch_answers.append(decision)
        elif isinstance(decision, Refused):
            return decision.answer
        else:
            # The decision may have read uncommitted events, so its reply waits until they commit (R1).
            answer = ClientAnswer(waiter, decision.answer, decision.seq)
            self.reads.append(PendingRead(batch.last_seq, answer, self._beacons.stamp))
        self._unanswered_count += 1
        return None

    def read_position(self, waiter: Any, now: ClockReading) -> Refusal | None:
        """Queue a read whose answer refers to the commit point (R7). Return like `submit`."""
        if self.refuses_requests:
            return Refusal("NOT_ACTIVE")
        if self._unanswered_count >= WAITERS_MAX:
            return BUSY
        # A new primary's commit point may lack events that its predecessor confirmed. Its first batch follows them.
        seq = self.node.commit_seq if self.opened else self._first_batch_end_seq
        self.position_reads.append(PendingRead(seq, ClientAnswer(waiter, None, seq), self._beacons.stamp))
        self._unanswered_count += 1
        return None

    def is_cut_off(self, now_us: int) -> bool:
        """Return whether a backup that commits wait for has been silent for long enough to have taken over."""
        stamps = self.tracker.acknowledged_stamps(self.required_members)
        return any(now_us - max(stamp, self.tracker.timeouts_start_us) > self.node.timing.grace_us for stamp in stamps)

    def _rotate_batch(self, now: ClockReading) -> BatchBuilder | None:
        """Seal the full batch, if any, and open another. Return None if too many batches are in flight."""
        if self.open_batch is not None:
            if len(self.flights) >= TAIL_BATCHES_MAX:
                return None
            self._seal_batch(now)
        return self._start_batch(now)

    def _start_batch(self, now: ClockReading) -> BatchBuilder:
        """Start a new batch, beginning with any timer events that are due, such as expired holds.

        Every request added to the batch is decided as of the batch's timestamp (R13).
        """
        batch = self._open_empty_batch(now)
        jump_us = self.clock.detect_jump_us(now)
        if jump_us:
            self._record_kernel_event(batch, ClockAnomaly(jump_us))
        self._schedule_deadline_extension(self._stall_duration_us(now.boot_us), now)
        self._extend_deadlines(batch)
        self._record_timer_events(batch, now.boot_us)
        return batch

    def _open_empty_batch(self, now: ClockReading) -> BatchBuilder:
        node = self.node
        head = node.chain.head
        batch = self.open_batch = BatchBuilder(node.epoch, head.seq + 1, head.hash, self._log_time_us(now))
        node.last_ts_us = batch.ts_us
        node.advance_log_time(batch.ts_us)
        return batch

    def _extend_deadlines(self, batch: BatchBuilder) -> None:
        """Log an event that postpones all deadlines by the accumulated outage time, if any.

        Call this before adding timer events to the batch, so that nothing expires because of the outage (R13).
        """
        if self._pending_extension_us:
            self._application_runner.extend_deadlines(batch, self._pending_extension_us)
            self._pending_extension_us = 0

    def _record_timer_events(self, batch: BatchBuilder, now_us: int) -> None:
        self._application_runner.record_timer_events(
            batch, DUE_EVENTS_PER_BATCH + self._last_batch_request_count, now_us
        )

    def _record_kernel_event(self, batch: BatchBuilder, event: KernelEvent) -> None:
        self.node.fold.evolve(batch.add(events.APPLICATION, events.encode_event(event)), batch.ts_us)

    # -- batches

    def flush(self, now: ClockReading) -> None:
        """Serve the waiting reads, and send the batch that is collecting requests to the disk and the backups.

        The batch stays open while a disk write is in progress or too many batches are uncommitted. Requests that arrive
        in the meantime join it and share one write (group commit).
        """
        self._serve_reads(now)
        batch = self.open_batch
        if batch is None:
            return
        if not batch.entries:  # opened only for reads or refusals, so there is nothing to write
            self.open_batch = None
        elif not self.node.is_writing and len(self.flights) < PIPELINED_BATCHES:
            self._seal_batch(now)

    def _seal_batch(self, now: ClockReading) -> None:
        assert self.open_batch is not None
        batch = self.open_batch.seal()
        node = self.node
        node.chain.append(batch)
        self.flights.append(InFlightBatch(batch, now.boot_us, self._open_batch_answers))
        self._last_batch_request_count = len(self._open_batch_answers)
        self.open_batch, self._open_batch_answers = None, []
        node.persist(now.boot_us, (batch,))
        node.out.append(PublishFrame(Frame(node.cluster_id, node.epoch, node.commit_seq, batch.data)))

    def on_persisted(self, now: ClockReading) -> None:
        """Handle a completed disk write: commit the batches that are now replicated, and start writing the next one."""
        self._advance_commit_point(now)
        self._hasten_reserve_join(now.boot_us)

    # -- committing (R1)

    @property
    def required_members(self) -> set[Member]:
        """The members that must store a batch before it commits: those in sync, and the one joining them, if any."""
        assert self.node.register is not None
        required_members = set(self.node.register.in_sync)
        if self.pending is not None:
            required_members.add(self.pending)
        return required_members

    def copies_of(self, seq: int) -> int:
        """Return the number of nodes known to store event `seq` durably."""
        return self.tracker.copies_of(seq, self.required_members)

    def _advance_commit_point(self, now: ClockReading) -> None:
        """Advance the commit point and release the replies that were waiting for it (R1).

        Nothing commits until this node has stored the current membership record (`Register`). A witness that loses its
        disk is rebuilt from the servers' copies of that record, and an outdated copy could let a server become primary
        without the committed events (R10). Replies are released only here and in `_serve_reads`.
        """
        node = self.node
        acked = self.tracker.acked_seqs()
        commit_seq = commit_point(node.me, node.chain.durable.seq, self.required_members, acked)
        if commit_seq > node.commit_seq and node.register_is_durable and not self._should_defer_commit(now.boot_us):
            # Measure a slow commit now, while its batch is still in flight (R13).
            self._schedule_deadline_extension(self._stall_duration_us(now.boot_us), now)
            node.commit_to(commit_seq)
            node.feed_read_models()
            while self.flights and self.flights[0].batch.last_seq <= commit_seq:
                in_flight = self.flights.popleft()
                if in_flight.answers:
                    self._unanswered_count -= len(in_flight.answers)
                    copy_count = self.copies_of(in_flight.batch.last_seq)
                    node.out.append(SendAnswers(in_flight.batch, copy_count, in_flight.answers, in_flight.sealed_us))
            node.chain.evict_committed(commit_seq)
        # Clients resend their requests when a new primary opens, so it must be able to accept them by then.
        if not self.opened and node.commit_seq >= self._first_batch_end_seq and not self.lacks_copies:
            self.opened = True
        self.flush(now)
        self._seek_successor(now)

    def _should_defer_commit(self, now_us: int) -> bool:
        """Return whether this primary is cut off, and no client's write is waiting for the commit (R21).

        A backup that misses only beacons blocks reads, but acknowledges a probe. If the probe committed, no backup
        would take over, and every tick would log another probe.
        """
        waiting_write_count = self._unanswered_count - len(self.reads) - len(self.position_reads)
        return waiting_write_count == 0 and self.is_cut_off(now_us)

    # -- reads (R7)

    def _serve_reads(self, now: ClockReading) -> None:
        """Answer the reads that are committed and confirmed, and ask the backups to confirm the others."""
        if not (self.reads or self.position_reads) or not self.opened:
            return
        commit_seq = self.node.commit_seq
        confirmed_stamp = self._confirmed_stamp()
        answers = self.reads.take_ready(commit_seq, confirmed_stamp)
        answers += self.position_reads.take_ready(commit_seq, confirmed_stamp)
        if answers:
            self._unanswered_count -= len(answers)
            self.node.out.append(SendAnswers(None, self.copies_of(commit_seq), answers))
        if self._needs_read_beacon(confirmed_stamp):
            self._emit_beacon(now)
            self._beacons.read_stamp = self._beacons.stamp

    def _needs_read_beacon(self, confirmed_stamp: int) -> bool:
        beacons = self._beacons
        if confirmed_stamp > beacons.stamp:  # no backup has to confirm reads
            return False
        if confirmed_stamp < beacons.read_stamp:  # later reads share the next beacon; periodic ones repair a loss
            return False
        return self.reads.has_read_since(beacons.stamp) or self.position_reads.has_read_since(beacons.stamp)

    def _confirmed_stamp(self) -> int:
        """Return the highest stamp that all required backups have acknowledged, or NUMBER_END if there are none.

        Only these backups could take over, so no other server had become primary when that beacon was sent.
        """
        return min(self.tracker.acknowledged_stamps(self.required_members), default=NUMBER_END)

    # -- messages from backups (R2, R8)

    def on_ack(self, ack: Ack, now: ClockReading) -> None:
        """Count an acknowledgement if its hash matches the primary's log at that position (R2)."""
        peer = self.tracker.progress_of(ack.member, self.required_members)
        if peer is not None and self.tracker.record_ack(ack.member, peer, ack.durable_seq, ack.hash):
            self._on_progress(ack.member, now)

    def on_beacon_ack(self, ack: BeaconAck, now: ClockReading) -> None:
        """Record a backup's progress and the stamp that it acknowledged, which confirms earlier reads (R7)."""
        # This process has not sent that beacon, whose stamp would confirm reads that have yet to arrive.
        if ack.sent_us > self._beacons.stamp:
            self.node.count_ignored("acknowledged a beacon of the future")
            return
        peer = self.tracker.progress_of(ack.member, self.required_members)
        if peer is None:
            return
        self.tracker.record_beacon_ack(ack, peer)
        self._consider_successor(ack)
        self._on_progress(ack.member, now)

    def _on_progress(self, member: Member, now: ClockReading) -> None:
        self.peers[member].heard_us = now.boot_us
        if self.lacks_copies:
            self._update_shortage(now)
        changes = self.in_sync_changes
        was_reserve_joining = changes.is_reserve_joining
        changes.start_join_if_ready(member, self.opened, now.boot_us)
        if changes.is_reserve_joining and not was_reserve_joining:
            self._emit_beacon(now)  # only the reply to a beacon reports which events the reserve has applied
        self._advance_commit_point(now)
        self._hasten_reserve_join(now.boot_us)

    def on_fetch(self, fetch: Fetch) -> None:
        """Reply with the requested batches, or with an earlier position at which the logs may match (R8).

        If the backup requests batches that it has already acknowledged, reply with RolledBack (R2). Either the request
        was delayed or the backup's disk has lost data; the backup can tell which.
        """
        node = self.node
        if self.tracker.progress_of(fetch.member, self.required_members) is None:
            return
        acked_seq = self.tracker.highest_acked_seq.get(fetch.member, 0)
        if fetch.after_seq < acked_seq:
            node.count_ignored("rolled back")
            node.send_to_peer(fetch.member.node, RolledBack(node.cluster_id, node.epoch, fetch.member, acked_seq))
        elif node.chain.hash_at(fetch.after_seq) == fetch.hash:
            batches = node.chain.encoded_batches_after(fetch.after_seq)
            head_seq = node.chain.head.seq
            reply = Batches(
                cluster_id=node.cluster_id,
                epoch=node.epoch,
                commit_seq=node.commit_seq,
                after_seq=fetch.after_seq,
                hash=fetch.hash,
                head_seq=head_seq,
                batches=batches,
            )
            node.send_to_peer(fetch.member.node, reply)
        else:
            end = node.chain.boundary_at_or_before(fetch.after_seq)
            node.send_to_peer(fetch.member.node, Mismatch(node.cluster_id, node.epoch, fetch.hash, end.seq, end.hash))

    # -- handover (R11)

    def start_handover(self, now: ClockReading) -> None:
        """Start a handover: stop accepting requests, finish those in flight, then find a fully caught-up backup."""
        self.leaves = True
        self._seek_successor(now)

    def cancel_handover(self) -> None:
        """Cancel the handover and continue as primary."""
        self.leaves = False
        self.heir = self._handover_stamp = None

    @property
    def _is_drained(self) -> bool:
        return not (self.flights or self.reads or self.position_reads) and self.open_batch is None

    def _seek_successor(self, now: ClockReading) -> None:
        """Once a handover has drained all requests, send a heartbeat to find a backup that has the whole log.

        Only replies to this or a later heartbeat can select the successor. An older reply is not enough, because the
        backup's disk may have lost data since it was sent.
        """
        if self.leaves and self.opened and self._handover_stamp is None and self._is_drained:
            self._handover_stamp = self._beacons.next_stamp(now.boot_us)
            self._emit_beacon(now)

    def _consider_successor(self, ack: BeaconAck) -> None:
        head, register = self.node.chain.head, self.node.register
        assert register is not None
        is_caught_up = (ack.durable_seq, ack.hash, ack.applied_seq) == (head.seq, head.hash, head.seq)
        is_recent = self._handover_stamp is not None and ack.sent_us >= self._handover_stamp
        if ack.member.node == self.node.reserve and len(register.in_sync) > 2:
            return  # the reserve would have to hand over again, and another backup is in sync (R22)
        if is_caught_up and is_recent and self._is_drained and ack.member in register.in_sync:
            self.heir = ack.member.node

    def on_leaving(self, member: Member, now_us: int) -> None:
        """Ask the witness to remove a backup that is shutting down from the in-sync set (R12).

        Commits keep waiting for that backup until the witness confirms its removal.
        """
        self._on_departed(member)
        self._request_in_sync_change(now_us)

    def on_peer_gone(self, peer: str) -> None:
        """Treat the exit of server `peer` like its notice of a shutdown (R12). The next `tick` asks the witness."""
        for member in self.required_members:
            if member.node == peer:
                self._on_departed(member)

    def _on_departed(self, member: Member) -> None:
        self.in_sync_changes.on_departed(member, self._beacons.stamp)
        if self.node.reserve is not None:
            self._beacons.due_us = LONG_AGO_US  # the reserve's reply to the next beacon starts its join (R22)

    # -- the in-sync set (R3, R4, R20, R22)

    def _request_in_sync_change(self, now_us: int) -> None:
        """Ask the witness to remove late backups from the in-sync set (R3), or add one that has caught up (R4)."""
        members = self.in_sync_changes.take_due_swap(self.required_members, now_us)
        if members is not None:
            self.node.request_register_swap(self.node.me, sorted_members(*members, self.node.me))

    def _hasten_reserve_join(self, now_us: int) -> None:
        """Add the reserve without waiting for the next tick, because clients are waiting for its copy (R22)."""
        if self.in_sync_changes.is_reserve_joining:
            self._request_in_sync_change(now_us)

    def _update_shortage(self, now: ClockReading) -> None:
        """Start or stop refusing requests, depending on whether `min_copies` in-sync members respond (R20)."""
        if self.node.min_copies == 1:
            return
        changes = self.in_sync_changes
        lacks_copies = changes.lacks_copies(self.required_members, now.boot_us)
        if lacks_copies and changes.shortage_since_us is None:
            changes.shortage_since_us = now.boot_us
            # This small extension cannot commit, so a backup that takes over counts the outage from here (R13).
            self._pending_extension_us += self.node.timing.beacon_us
            self._log_pending_extension(now)
        elif not lacks_copies and changes.shortage_since_us is not None:
            self._schedule_deadline_extension(self._stall_duration_us(now.boot_us), now)
            changes.shortage_since_us = None
            self._log_pending_extension(now)

    def _log_pending_extension(self, now: ClockReading) -> None:
        """Log the extension without waiting for a request, because a successor would not know of it."""
        if self._pending_extension_us and (self.open_batch is None or not self.open_batch.entries):
            self._start_batch(now)

    def on_register(self, register: Register, now: ClockReading) -> None:
        """Start the next epoch after the witness accepted this primary's membership change (R6b).

        Waiting requests are kept.
        """
        node = self.node
        assert node.register is not None and register.author == node.life and register.epoch == node.epoch + 1
        cause = "grow" if set(register.in_sync) - set(node.register.in_sync) else "shrink"
        if self.open_batch is not None and not self.open_batch.entries:
            self.open_batch = None
        has_open_batch = self.open_batch is not None
        node.adopt(register, now.boot_us)
        # The open batch belongs to the old epoch, so it must be sealed before the new epoch's first batch.
        if has_open_batch:
            self._seal_batch(now)
        self._start_epoch(now, cause, 0, 0, 0)

    def _start_epoch(self, now: ClockReading, cause: str, outage_us: int, silence_ms: int, promote_ms: int) -> None:
        node = self.node
        assert node.register is not None and self.open_batch is None
        self.tracker.start_epoch(now.boot_us)
        self.in_sync_changes.start_epoch()
        self.heir = self._handover_stamp = None
        self._schedule_deadline_extension(max(outage_us, self._stall_duration_us(now.boot_us)), now)
        in_sync = tuple(member.node for member in node.register.in_sync)
        batch = self._open_empty_batch(now)
        self._record_kernel_event(batch, EpochStarted(node.me.node, in_sync, cause, silence_ms, promote_ms))
        self._extend_deadlines(batch)
        if cause in ("shrink", "grow"):
            self._record_kernel_event(batch, InSyncChanged(in_sync))
        self._first_batch_end_seq = batch.last_seq
        self._beacons.schedule_next(now)
        self._emit_beacon(now)
        self._seal_batch(now)

    # -- time

    def _log_time_us(self, now: ClockReading) -> int:
        self.clock.slow_down(now, self._has_deadlines)
        return max(self.node.last_ts_us + 1, self.clock.ts_us(now))

    def _has_deadlines(self, now_us: int) -> bool:
        return self._application_runner.has_short_deadlines(now_us)

    def _step_clock_if_behind(self, now: ClockReading) -> None:
        """Step log time forward if it is behind the wall clock. The step is logged like an outage (R13)."""
        step_us = self.clock.due_step_us(now)
        # The clock is corrected only while no short deadline is pending, so that holds keep their length.
        if step_us and self._may_open_timer_batch(now.boot_us) and not self._has_deadlines(now.boot_us):
            self.clock.step_forward(step_us, now)
            self._pending_extension_us += step_us
            self._start_batch(now)

    def _stall_duration_us(self, now_us: int) -> int:
        """Return how long service has been interrupted by a slow commit, a pause or a shortage of copies, in µs.

        Deadlines are postponed by this amount, so time for which they were already postponed is left out. An
        interruption within the `stall` timeout counts as 0.
        """
        stalled_since_us = min(self._last_tick_us, self.flights[0].sealed_us if self.flights else now_us)
        if (shortage_since_us := self.in_sync_changes.shortage_since_us) is not None:
            stalled_since_us = min(stalled_since_us, shortage_since_us)
        stalled_us = now_us - max(stalled_since_us, self._last_extension_at_us)
        return stalled_us if stalled_us > self.node.timing.stall_us else 0

    def _schedule_deadline_extension(self, extension_us: int, now: ClockReading) -> None:
        """Schedule an extension of all deadlines by `extension_us`, to be recorded before the next expiry (R13)."""
        if extension_us:
            self._pending_extension_us += extension_us
            self._last_extension_at_us = now.boot_us

    def _emit_beacon(self, now: ClockReading) -> None:
        """Send the backups a heartbeat (`Beacon`), unless the disk is stalled (R9).

        While no heartbeats are sent, the backups have nothing to acknowledge, so their timeouts are restarted.
        Otherwise a primary with a stalled disk would remove a healthy backup from the in-sync set, and that backup
        could no longer take over (R3).
        """
        if self.node.is_disk_stalled(now.boot_us):
            self.tracker.timeouts_start_us = now.boot_us
        else:
            self._beacons.send(now.boot_us, self._log_time_us(now))

    @property
    def is_idle(self) -> bool:
        """Whether the last beacon showed the backups an idle cluster, and nothing has happened since."""
        return self._is_drained and not self.leaves and self._beacons.showed_idle_cluster

    def skip_beacon_if_idle(self, now: ClockReading) -> None:
        """Omit the beacon that is due, if the cluster is idle. Call this only when sending the witness a heartbeat.

        A takeover needs silence at both the backup and the witness, so either message postpones it equally (R9).
        """
        acknowledged_stamps = self.tracker.acknowledged_stamps(self.required_members | self.peers.keys())
        if self.is_idle and self._beacons.may_skip(now.boot_us, acknowledged_stamps):
            self._beacons.schedule_next(now)
            self.tracker.timeouts_start_us = now.boot_us  # the backups have nothing to acknowledge (R3)

    def _is_expiry_due(self, now: ClockReading) -> bool:
        deadline = self._application_runner.next_deadline(now.boot_us)
        return deadline is not None and deadline <= self._log_time_us(now) and self._may_open_timer_batch(now.boot_us)

    def _may_open_timer_batch(self, now_us: int) -> bool:
        """Return whether a batch may be opened only to log timer events, such as expired holds.

        The primary must be serving, and neither stalled nor handing over. It must also be idle. A busy primary logs
        timer events at the start of its next batch anyway, and a separate batch would only delay requests.
        """
        is_idle = self.opened and self.open_batch is None and not self.flights
        return is_idle and not self.leaves and not self.lacks_copies and not self._stall_duration_us(now_us)

    def tick(self, now: ClockReading) -> None:
        """Run timed work: expiries, the probe, beacons and changes of the in-sync set."""
        self._detect_pause(now)
        self._update_shortage(now)
        self._step_clock_if_behind(now)
        if self._is_expiry_due(now):
            self._start_batch(now)
        self.flush(now)
        self._probe_if_cut_off(now)  # after the flush, which discards a batch that was opened only for reads
        if now.boot_us >= self._beacons.due_us:
            self._beacons.schedule_next(now)
            self._emit_beacon(now)
        self._request_in_sync_change(now.boot_us)
        # An idle primary opens no batch, which would otherwise advance log time and store the commit point.
        if not self.flights and self.open_batch is None:
            self.node.advance_log_time(self._log_time_us(now))
            self.node.save_commit_if_idle(now.boot_us)

    def _probe_if_cut_off(self, now: ClockReading) -> None:
        """Log a batch without a request (a probe), so that the backups can detect a stuck primary (R21).

        They need a waiting batch as evidence, and clients that read before they write would never cause one.
        """
        has_waiting_batch = self.open_batch is not None or bool(self.flights)
        if has_waiting_batch or self.leaves or not self.is_cut_off(now.boot_us):
            return
        # A small extension is harmless.
        self._pending_extension_us += self.node.timing.beacon_us
        batch = self._start_batch(now)
        if not batch.entries:  # an application's `extend` has failed
            self._record_kernel_event(batch, ReadConfirmed())
        self.flush(now)

    def _detect_pause(self, now: ClockReading) -> None:
        """Detect that this process was paused, for example by SIGSTOP, and adjust its timers.

        It could not read messages during the pause. The backups' timeouts are therefore restarted (R3), and application
        deadlines are postponed by the length of the pause (R13).
        """
        if now.boot_us - self._last_tick_us > self.node.timing.stall_us:
            self._schedule_deadline_extension(self._stall_duration_us(now.boot_us), now)
            self.tracker.timeouts_start_us = now.boot_us
        self._last_tick_us = now.boot_us

    def next_tick_us(self, now_us: int) -> int:
        """Return when `tick` must next be called, in µs since boot."""
        deadline = self._application_runner.next_deadline(now_us)
        if deadline is None or not self._may_open_timer_batch(now_us):
            return self._beacons.due_us
        return min(self._beacons.due_us, max(now_us, self.clock.to_boot_us(deadline)))
