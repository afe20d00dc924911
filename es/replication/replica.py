"""A server's replication protocol as a pure state machine.

The inputs are requests, messages, timer ticks and completed writes. The outputs are effects, which the shell (the
surrounding I/O code) carries out. The docstring of `es.replication` shows the loop.

This module dispatches messages and implements leader election: adopting the witness's membership records (`Register`),
promising an epoch and claiming it (R5, R6). The roles are defined in role_transitions.py, the primary in primary.py and
the backup in backup.py. Heartbeats and pre-votes are paced in witness_pacing.py.
"""

from collections.abc import Callable, Sequence
from typing import Any, Final, NamedTuple

from es.errors import RemoteProtocolError
from es.log.base import EventLog
from es.machine import Machine, UnknownEvent
from es.replication.backup import BackupRole
from es.replication.clock_reading import LONG_AGO_US, ClockReading
from es.replication.data_node import DataNode
from es.replication.effects import Effect, Halt, Refusal, RoleChanged
from es.replication.fold import Fold
from es.replication.in_sync_set import members_to_claim
from es.replication.log_clock import CLOCK_JUMP_US
from es.replication.messages import (
    Ack,
    Batches,
    Beacon,
    BeaconAck,
    Challenge,
    Fetch,
    Frame,
    Granted,
    Heartbeat,
    Leaving,
    Message,
    Mismatch,
    Outdated,
    Prevote,
    RebuildAnswer,
    RebuildChallenge,
    Register,
    Registered,
    RolledBack,
    Unregistered,
    WallClock,
    WitnessClock,
    sorted_members,
)
from es.replication.primary import PrimaryRole
from es.replication.reserve import HandoverPacer, ReserveState
from es.replication.role_transitions import TRANSITIONS, Role
from es.replication.timing import Timing
from es.replication.witness_pacing import HeartbeatPacer, prevote_interval_us

SECOND_REGISTER: Final = (
    "the witness has another register of epoch {epoch} than this node: the witness was restored from an "
    "older copy and granted that epoch twice; keep every data directory as it is, and compare the logs"
)

WITNESS_SILENT: Final = "the witness is unreachable, so no server can become primary; restart the witness"
COPY_MISSING: Final = (
    "requests cannot commit: neither server {nodes} nor the witness responds; "
    "check the witness and its disk, and start any process that is down"
)
TOO_FEW_COPIES: Final = "min_copies is {min_copies}, but fewer servers are in sync and responding; check the others"


class PromotionAttempt(NamedTuple):
    """A node's latest attempt to become primary (R5).

    `cause` is as in EpochStarted. `began_us` is when the attempt began, in µs since boot, and `silence_us` is how long
    the previous primary had been gone or silent by then.
    """

    cause: str
    silence_us: int
    began_us: int


class Replica:
    """The protocol state machine of one data node. It never reads a clock; callers pass the time as `now`."""

    _primary_factory: Callable[[DataNode, ClockReading, str, int, int], PrimaryRole] = PrimaryRole
    _backup_factory: Callable[[DataNode, int], BackupRole] = BackupRole

    def __init__(
        self,
        log: EventLog,
        machines: Sequence[Machine],
        timing: Timing,
        now: ClockReading,
        begin: Callable[[], Fold] | None = None,
        min_copies: int = 1,
        reserve: str | None = None,
    ) -> None:
        """Start in the backup role. `begin` returns the initial application state, such as a restored snapshot."""
        self.node = DataNode(log, machines, timing, now, begin, min_copies, reserve)
        self.role = Role.FOLLOWING
        self.leading: PrimaryRole | None = None
        """The state of the primary role, or None in another role."""
        self.following: BackupRole | None = self._backup_factory(self.node, now.boot_us)
        """The state of the backup role, or None in another role."""
        self.started_us, self.started_wall_us = now
        self.failure: Exception | None = None
        """The exception that `submit` raised, if any. The state is then unknown, so the process must stop."""
        self._next_tick_us = now.boot_us
        self._heartbeats = HeartbeatPacer(timing, now.boot_us)
        self._was_challenged = False
        self._prevote_sent_us = LONG_AGO_US
        self._claim_sent_us = LONG_AGO_US
        self._promise_write_serial = 0
        self._promotion_cause = "start"
        self._primary_silence_us = 0
        self._promotion_started_us = now.boot_us
        self._failed_primary: str | None = None
        self._is_exiting = False
        self._is_operator_switchover = False
        self._reserve_handovers = HandoverPacer(timing)
        self._leave_deadline_us: int | None = None
        self._handover_deadline_us = 0
        self._leave_announced_epoch: int | None = None
        self._beacon_skew_us: int | None = None

    # -- status

    @property
    def active(self) -> bool:
        """Whether this node is serving requests: it is primary and its first batch has committed."""
        return self.role is Role.LEADING

    @property
    def lacks_copies(self) -> bool:
        """Whether this is a primary that refuses requests because of `min_copies` (R20)."""
        primary_role = self.leading  # read once, because the status thread calls this too
        return primary_role is not None and primary_role.refuses_requests

    @property
    def last_promotion_attempt(self) -> PromotionAttempt:
        """The latest attempt to become primary, or the process start if there has been none."""
        return PromotionAttempt(self._promotion_cause, self._primary_silence_us, self._promotion_started_us)

    @property
    def is_primary_gone(self) -> bool:
        """Whether this is a backup that may take over at once, because of `on_peer_gone`."""
        backup_role = self.following
        return backup_role is not None and backup_role.primary_gone_us is not None

    @property
    def lag_events(self) -> int:
        """The number of events by which this node trails the primary's last reported log end; 0 on the primary."""
        backup_role = self.following
        return 0 if backup_role is None else max(0, backup_role.primary_head_seq - self.node.chain.head.seq)

    def lag_us(self, now: ClockReading) -> int:
        """Return how long this node has been behind the primary, or 0 if it is caught up or is the primary."""
        backup_role = self.following
        return 0 if backup_role is None or self.lag_events == 0 else max(0, now.boot_us - backup_role.level_us)

    def clock_skew_us(self, now: ClockReading) -> int | None:
        """Return how far log time is ahead of this node's wall clock, or None if there is no primary to compare with.

        A backup measures it at each heartbeat of the primary. This method may be called from any thread.
        """
        primary_role, backup_role = self.leading, self.following
        if primary_role is not None:
            return primary_role.clock.skew_us(now)
        is_heard = backup_role is not None and backup_role.primary_silence_us(now.boot_us) < self.node.timing.grace_us
        return self._beacon_skew_us if is_heard else None

    @property
    def is_engine_responding(self) -> bool | None:
        """Whether the external log service (`es.external_log`) is responding, or None if the cluster uses none."""
        return None

    def is_in_sync(self, now: ClockReading) -> bool:
        """Return whether this node is in the in-sync set, and so eligible to become primary."""
        register = self.node.register
        return register is not None and self.node.me in register.in_sync

    def reserve_state(self, now: ClockReading) -> ReserveState | None:
        """Return this node's state as the reserve, or None if it is not the reserve. Any thread may call this."""
        if not self.node.is_reserve:
            return None
        if self.is_in_sync(now):
            return ReserveState.IN_SYNC
        backup_role = self.following
        is_following = backup_role is not None and backup_role.is_following(now.boot_us)
        return ReserveState.RESTING if is_following else ReserveState.LAGGING

    def commit_wait_us(self, now: ClockReading) -> int:
        """Return how long the oldest uncommitted batch has waited, or 0 if there is none or this is a backup.

        While `lacks_copies`, return how long requests have been refused. This method may be called from any thread.
        """
        primary_role = self.leading
        if primary_role is not None and (since_us := primary_role.in_sync_changes.shortage_since_us) is not None:
            return max(0, now.boot_us - since_us)
        try:
            return 0 if primary_role is None else max(0, now.boot_us - primary_role.flights[0].sealed_us)
        except IndexError:  # testing for an empty queue first would race with the event loop's thread
            return 0

    def blocked_reason(self, now: ClockReading) -> str | None:
        """Return a sentence that explains why this node cannot make progress, or None if it can.

        A node is blocked if it is a backup without a live primary, or a primary that cannot commit.
        """
        node, backup_role = self.node, self.following
        if self.lacks_copies:
            return TOO_FEW_COPIES.format(min_copies=node.min_copies)
        if self.leading is not None:
            return self._blocked_commit_reason(now)
        if backup_role is None:  # halted, or elected and still applying its log
            return None
        if backup_role.primary and backup_role.primary_silence_us(now.boot_us) < node.timing.grace_us:
            return None
        if node.awaited_witness is not None:
            return "the new witness has not rebuilt its register yet, so no server can become primary"
        if self._heartbeats.is_witness_silent:
            return WITNESS_SILENT
        register = node.register
        if register is None and self._was_challenged:
            return "the witness has not created the cluster's first register yet"
        if register is None:
            return "the witness has not answered yet"
        if node.me in register.in_sync:
            return "the witness has not agreed to a new primary yet"
        names = [member.node for member in register.in_sync]
        if node.me.node in names:
            return "this server cannot become primary: its data directory was recreated and is not in sync yet"
        return f"only a server that is in sync can become primary; restart {' or '.join(names)}"

    def _blocked_commit_reason(self, now: ClockReading) -> str | None:
        """Return an explanation if commits are blocked because both a backup and the witness are unreachable (R3)."""
        node = self.node
        assert node.register is not None
        backups = [member.node for member in node.register.in_sync if member != node.me]
        is_blocked = self.may_send_heartbeats(now) and self.commit_wait_us(now) >= node.timing.grace_us
        if not (backups and is_blocked and self._heartbeats.is_witness_silent):
            return None
        return COPY_MISSING.format(nodes=" and ".join(backups))

    @property
    def _is_preparing_to_lead(self) -> bool:
        """Whether this node has won the epoch but is still applying its log before it can act as primary."""
        return self.role is Role.OPENING and self.leading is None

    def may_send_heartbeats(self, now: ClockReading) -> bool:
        """Return whether this node may send heartbeats. It may not while halted or while its disk is stalled (R9)."""
        return self.role is not Role.HALTED and not self.node.is_disk_stalled(now.boot_us)

    def deadline(self, now: ClockReading) -> int:
        """Return the latest time at which `tick` must be called, in µs since boot."""
        due_us = self._next_tick_us if self.leading is None else self.leading.next_tick_us(now.boot_us)
        # Each tick applies a limited number of events, so a node with a backlog asks for the next tick at once.
        return now.boot_us if self.node.has_unapplied_commits or self._is_preparing_to_lead else due_us

    # -- inputs

    def submit(self, waiter: Any, application: str, command: Any, now: ClockReading) -> Refusal | Any | None:
        """Submit a client's request.

        Return None if the request was accepted. Its reply follows in a `SendAnswers` effect, unless this node stops
        being primary first. Any other return value is a rejection, and the request had no effect.
        """
        if self.leading is None or self.leading.leaves or self.role is Role.HALTED:
            register = self.node.register
            primary_name = register.primary.node if register is not None and register.primary != self.node.me else None
            return Refusal("NOT_ACTIVE", primary_name)
        try:
            return self.leading.submit(waiter, application, command, now)
        except UnknownEvent as error:
            self._halt_on_error(error)
            self.node.out = self._take_effects()  # halt now; the next `flush` returns the effects
            return Refusal("NOT_ACTIVE")
        except Exception as error:
            self.failure = error  # recorded because the caller is application code, whose own errors are contained
            raise

    def read_position(self, waiter: Any, now: ClockReading) -> Refusal | None:
        """Ask for an event at or after every event that was confirmed so far. Return like `submit`.

        The reply's `seq` is that event, and its `answer` is None.
        """
        # Readers keep asking, so their questions would fill the queue of a primary that cannot answer.
        if self.leading is None or self.leading.leaves or self.role is Role.HALTED or self.is_cut_off(now):
            return Refusal("NOT_ACTIVE")
        return self.leading.read_position(waiter, now)

    def is_cut_off(self, now: ClockReading) -> bool:
        """Return whether this node is a primary that may have been replaced without learning of it."""
        primary_role = self.leading  # read once, because the status thread calls this too
        return primary_role is not None and primary_role.is_cut_off(now.boot_us)

    def flush(self, now: ClockReading) -> list[Effect]:
        """Start writing the submitted requests as one batch, and serve reads. Call this after each loop iteration."""
        if self.leading is not None:
            self.leading.flush(now)
        return self._take_effects() if self.node.out else []

    def on_persisted(self, serial: int, now: ClockReading) -> list[Effect]:
        """Handle the completion of all requested disk writes (`PersistWrite`) up to number `serial`."""
        self.node.mark_durable(serial)
        if self.role is Role.PROMISING and serial >= self._promise_write_serial:
            self._start_primary_claim("the promise is durable", now)
        try:
            if self.leading is not None:
                self.leading.on_persisted(now)
                self._start_serving_if_ready()
            elif self.following is not None:
                self.following.on_persisted(now.boot_us)
        except UnknownEvent as error:
            self._halt_on_error(error)
        return self._take_effects()

    def on_peer_gone(self, peer: str, now: ClockReading, closed_us: int | None = None) -> list[Effect]:
        """Continue without server `peer` at once: take over if it is the primary (R5), or remove it as a backup (R12).

        Call this when its beacon connection closed (at `closed_us`, by default now) and it has refused a new one. Pass
        the queued beacons to `step` first. A false signal can cause a needless new epoch, but no wrong answer.
        """
        if self.leading is not None:
            self.leading.on_peer_gone(peer)
            return self.tick(now)
        backup_role = self.following
        if backup_role is None or backup_role.primary != peer or backup_role.disconnected_us is not None:
            return []
        backup_role.disconnected_us = now.boot_us if closed_us is None else closed_us
        return self.tick(now)

    def on_peer_connected(self, peer: str) -> None:
        """Cancel `on_peer_gone`, because server `peer` has completed a handshake."""
        if self.following is not None and self.following.primary == peer:
            self.following.disconnected_us = None

    def leave(self, now: ClockReading, *, ends: bool = False) -> list[Effect]:
        """Start a graceful handover or shutdown.

        A primary hands over to a backup (R11). If `ends` is true, the process is about to exit, and a backup tells the
        primary to stop waiting for it (R12). Keep driving the replica until `has_left` returns True.
        """
        node, register, backup_role = self.node, self.node.register, self.following
        self._is_exiting, self._leave_announced_epoch = ends, None
        if register is None or node.me not in register.in_sync or not self._has_possible_successor:
            return []  # commits do not wait for this node, or no other node could take over
        if self.leading is not None:
            self._is_operator_switchover = not ends
            self._start_handover(self.leading, now)
        elif backup_role is not None and backup_role.primary is not None and ends:
            self._leave_deadline_us = now.boot_us + node.timing.grace_us
            self._send_leave_notice(backup_role.primary)
        return self._take_effects()

    def has_left(self, now: ClockReading) -> bool:
        """Return whether `leave` has finished: a later epoch has started, it timed out, or there was nothing to do."""
        until_us = self._leave_deadline_us
        left_epoch = self._leave_announced_epoch
        is_replaced = self.leading is None and left_epoch is not None and self.node.epoch > left_epoch
        return until_us is None or now.boot_us >= until_us or is_replaced

    def stop(self, now: ClockReading) -> list[Effect]:
        """Persist the commit point before a clean exit, so that readers of the log see all committed events."""
        if self.role is not Role.HALTED:
            self.node.save_commit(now.boot_us)
        return self._take_effects()

    def step(self, message: Message, sender: str, now: ClockReading) -> list[Effect]:
        """Handle a message from node `sender` or from WITNESS. Invalid or stale messages are counted and ignored."""
        if self.role is Role.HALTED:
            return []
        try:
            self._dispatch(message, sender, now)
        except RemoteProtocolError:
            self.node.count_ignored("malformed")
        except UnknownEvent as error:
            self._halt_on_error(error)
        return self._take_effects()

    def tick(self, now: ClockReading) -> list[Effect]:
        """Run timed work: heartbeats, the current role's timers, and takeover if the primary is silent."""
        if self.role is Role.HALTED:
            return []
        now_us = now.boot_us
        self._next_tick_us = now_us + prevote_interval_us(self.node.timing, self.following, now_us)
        self._send_heartbeat_if_due(now)
        try:
            if self._is_preparing_to_lead:
                self._become_primary(now)
            elif self.leading is not None:
                self.leading.tick(now)
                self._start_serving_if_ready()
                self._hand_over_if_spare(self.leading, now)
                self._continue_handover(now)
            elif self.following is not None:
                self.following.tick(now_us)
                self._try_promotion(now)
        except UnknownEvent as error:
            self._halt_on_error(error)
        return self._take_effects()

    # -- messages

    def _dispatch(self, message: Message, sender: str, now: ClockReading) -> None:
        cluster_id = message.register.cluster_id if isinstance(message, (Beacon, Registered)) else message.cluster_id
        if not self._is_own_cluster(cluster_id):
            return
        match message:
            case Ack(_, epoch) | BeaconAck(_, epoch) | Fetch(_, epoch):
                if primary_role := self._primary_role_for(epoch):
                    self._on_backup_message(primary_role, message, now)
            case Frame(_, epoch) | Batches(_, epoch) | Mismatch(_, epoch) | RolledBack(_, epoch):
                if backup_role := self._backup_role_for(epoch, sender):
                    self._on_primary_message(backup_role, message, now)
            case Beacon():
                self._on_beacon(message, sender, now)
            case Registered():
                self._on_registered(message, now)
            case Outdated():
                self.node.count_ignored("outdated")
                self._on_epoch_hint(message.epoch, now)
                if self.leading is not None and message.epoch == self.node.epoch:
                    self.leading.tracker.promising_servers.add(sender)
            case Leaving():
                self._on_leaving(message, sender, now)
            case WallClock(_, epoch):
                if self._backup_role_for(epoch, sender):
                    self.node.known_log_time.record_switchover(message.wall_us, now)
            case WitnessClock():
                self.node.known_log_time.record_witness_clock(message.wall_us, now)
            case Granted():
                self._on_prevote_granted(message, now)
            case Challenge():
                self._on_challenge(message)
            case RebuildChallenge():
                self._on_rebuild_challenge(message, now)
            case _:
                self.node.count_ignored("not for a data node")

    def _is_own_cluster(self, cluster_id: str) -> bool:
        if cluster_id != self.node.cluster_id:
            self.node.count_ignored("another cluster")
            return False
        return True

    def _backup_role_for(self, epoch: int, sender: str) -> BackupRole | None:
        """Return this node's `BackupRole` if it should handle a message from `sender` in `epoch`, otherwise None.

        Only messages from the current epoch's primary are handled. Once this node has begun a takeover, it ignores the
        old primary too, even its replies to earlier requests (R2).
        """
        if epoch < self.node.promised:
            self.node.count_ignored("stale epoch")
        elif epoch > self.node.epoch:
            self.node.count_ignored("epoch not known yet")
        elif self.following is None or self.following.primary is None:
            self.node.count_ignored("not following")
        elif sender != self.following.primary:
            self.node.count_ignored("not from the primary")
        else:
            return self.following
        return None

    def _primary_role_for(self, epoch: int) -> PrimaryRole | None:
        """Return this node's `PrimaryRole` if it is the primary of `epoch`, otherwise None.

        Acknowledgements from backups pass this check, so those from another epoch never count toward a commit (R1).
        """
        if self.leading is None:
            self.node.count_ignored("not leading")
        elif epoch != self.node.epoch:
            self.node.count_ignored("stale epoch" if epoch < self.node.epoch else "epoch not known yet")
        else:
            return self.leading
        return None

    def _on_backup_message(self, primary_role: PrimaryRole, message: Message, now: ClockReading) -> None:
        match message:
            case Ack():
                primary_role.on_ack(message, now)
            case BeaconAck():
                primary_role.on_beacon_ack(message, now)
            case Fetch():
                primary_role.on_fetch(message)
        self._start_serving_if_ready()
        self._continue_handover(now)

    def _on_primary_message(self, backup_role: BackupRole, message: Message, now: ClockReading) -> None:
        match message:
            case Frame():
                backup_role.on_frame(message, now.boot_us)
            case Batches():
                backup_role.on_batches(message, now.boot_us)
            case Mismatch():
                backup_role.on_mismatch(message, now.boot_us)
            case RolledBack():
                self._on_rolled_back(message)

    def _on_beacon(self, beacon: Beacon, sender: str, now: ClockReading) -> None:
        node, register = self.node, beacon.register
        if sender != register.primary.node:
            node.count_ignored("not from the primary")
            return
        if register.epoch < node.promised:
            node.count_ignored("stale epoch")
            # A promised epoch may never begin, so the reply names the current one, which its primary can end (R20).
            node.send_to_peer(sender, Outdated(node.cluster_id, node.epoch))
            return
        if register.epoch > node.epoch and register.witness_generation < node.witness_generation:
            node.count_ignored("replaced witness")  # the rebuilt register may have the same epoch (R19)
            return
        if register.epoch > node.epoch and not self._trusts_unconfirmed_epoch(sender, now):
            node.count_ignored("epoch not confirmed yet")
            self._on_epoch_hint(register.epoch, now)
            return
        self._on_register(register, now)
        if register != node.register:  # the same epoch with other contents: only the witness can say which is right
            node.count_ignored("another register")
            return
        backup_role = self._backup_role_for(register.epoch, sender)
        if backup_role is not None:
            self._beacon_skew_us = beacon.ts_us - now.wall_us
            backup_role.on_beacon(beacon, now.boot_us)
            backup_role.tick(now.boot_us)
            self._send_heartbeat_if_due(now)
            # The next beacon normally comes first. An idle primary sends only every second one.
            self._next_tick_us = now.boot_us + (3 if backup_role.is_idle else 2) * node.timing.beacon_us
            if backup_role.is_primary_stuck:  # its beacons postpone every tick
                self._try_promotion(now)

    def _trusts_unconfirmed_epoch(self, sender: str, now: ClockReading) -> bool:
        """Return whether to trust, without asking the witness, that `sender` is primary of a newer epoch (R15).

        Normally the witness must confirm a new epoch, so this is allowed only while the witness is not responding. A
        backup then trusts the primary that it already follows or, if that primary is silent too, any server. A former
        primary that has not yet learned of a successor always waits for the witness.
        """
        node, backup_role = self.node, self.following
        if backup_role is None or (node.register is not None and backup_role.primary is None):
            return False
        is_primary_silent = backup_role.primary_silence_us(now.boot_us) >= node.timing.grace_us
        return (sender == backup_role.primary or is_primary_silent) and self._heartbeats.is_witness_silent

    def _on_rolled_back(self, notice: RolledBack) -> None:
        """Halt if this node's disk has lost events that it acknowledged (R2).

        The witness may still list this node as in sync. If it kept running, it could become primary and those events
        would be lost.
        """
        if notice.member == self.node.me and notice.seq > self.node.chain.durable.seq:
            self._halt("ROLLED_BACK", f"the disk has lost events that it had acknowledged, up to seq {notice.seq}")
        else:
            self.node.count_ignored("rolled back no longer")

    # -- handover and shutdown

    @property
    def _has_possible_successor(self) -> bool:
        """Whether another member is in sync. The reserve counts only if this process is about to exit (R22)."""
        node = self.node
        assert node.register is not None
        other_members = set(node.register.in_sync) - {node.me}
        return any(self._is_exiting or member.node != node.reserve for member in other_members)

    def _start_handover(self, primary_role: PrimaryRole, now: ClockReading) -> None:
        timing = self.node.timing
        self._handover_deadline_us = now.boot_us + timing.handover_us
        self._leave_deadline_us = self._handover_deadline_us + timing.grace_us
        primary_role.start_handover(now)

    def _hand_over_if_spare(self, primary_role: PrimaryRole, now: ClockReading) -> None:
        """Start a handover if this primary is the reserve, and the other members suffice again (R22)."""
        if not self.node.is_reserve or not self.active or primary_role.leaves or self._is_exiting:
            return
        # Without the witness, an attempt would only interrupt service.
        if self._heartbeats.is_witness_silent or not self.node.may_request_swap:
            return
        if primary_role.in_sync_changes.can_spare_reserve(now.boot_us) and self._reserve_handovers.take_due(
            now.boot_us
        ):
            self._is_operator_switchover, self._leave_announced_epoch = False, None
            self._start_handover(primary_role, now)

    def _continue_handover(self, now: ClockReading) -> None:
        """Notify the witness once a successor has the whole log (R11).

        Cancel the handover if it has not completed within `handover`, or if no other member could take over.
        """
        primary_role, node = self.leading, self.node
        if primary_role is None or not primary_role.leaves:
            return
        if now.boot_us >= self._handover_deadline_us or not self._has_possible_successor:
            primary_role.cancel_handover()
            self._leave_deadline_us = self._leave_announced_epoch = None
        elif self._heartbeats.unanswered_count:
            return  # a witness that is not responding might read the notice after the handover was cancelled
        elif primary_role.heir is not None and self._leave_announced_epoch != node.epoch:
            self._leave_announced_epoch = node.epoch
            for _ in range(node.witness_requests.notices_needed):
                node.send_to_witness(Leaving(node.cluster_id, node.epoch, node.me))

    def _step_down(self, successor: str, now: ClockReading) -> None:
        """Stop acting as primary, then notify the successor, which takes over at once (R11)."""
        node = self.node
        self._send_wall_clock_if_behind(successor, now)
        self._change_role("handed over the primary role")
        self.leading = None
        node.discard_uncommitted_state()
        self.following = self._backup_factory(node, now.boot_us)
        self._send_leave_notice(successor)

    def _send_wall_clock_if_behind(self, successor: str, now: ClockReading) -> None:
        """Let the successor correct log time at once, if it is behind and an operator asked for this handover (R13)."""
        node = self.node
        assert self.leading is not None
        if self._is_operator_switchover and self.leading.clock.skew_us(now) < -CLOCK_JUMP_US:
            node.send_to_peer(successor, WallClock(node.cluster_id, node.epoch, node.me, now.wall_us))

    def _awaits_successor(self, now: ClockReading) -> bool:
        """Return whether this node has announced a handover in this epoch and is waiting for a successor (R11).

        While it waits, it sends no heartbeats to the witness, so that the witness allows the takeover. If no server
        takes over within the failover timeout (`grace`), this node stops waiting and may become primary again. A node
        that is shutting down keeps waiting: becoming primary could make it the only in-sync server just before it
        exits, and no other server could then take over.
        """
        node, backup_role = self.node, self.following
        if self._leave_announced_epoch != node.epoch or (backup_role is not None and backup_role.primary is not None):
            return False
        if backup_role is None or self._is_exiting:
            return True
        return backup_role.primary_silence_us(now.boot_us) < node.timing.grace_us

    def _send_leave_notice(self, recipient: str) -> None:
        node = self.node
        self._leave_announced_epoch = node.epoch
        node.send_to_peer(recipient, Leaving(node.cluster_id, node.epoch, node.me))
        node.has_left = self._is_exiting

    def _repeat_leave_notice(self, register: Register) -> None:
        """Tell a new epoch's primary that this member is stopping, so that it admits the reserve at once (R22)."""
        node = self.node
        if node.has_left and node.reserve is not None and node.me in register.in_sync and register.primary != node.me:
            node.has_left = False  # for this notice only
            self._send_leave_notice(register.primary.node)

    def _on_leaving(self, leaving_message: Leaving, sender: str, now: ClockReading) -> None:
        """Handle a peer's shutdown or handover notice. It must be about the sender and the current epoch."""
        node = self.node
        if leaving_message.member.node != sender:
            node.count_ignored("malformed")
        elif self.leading is not None:
            if self._primary_role_for(leaving_message.epoch):
                self.leading.on_leaving(leaving_message.member, now.boot_us)
                if node.reserve is not None:  # clients now wait for the reserve's join (R22)
                    self.leading.tick(now)
        elif (backup_role := self._backup_role_for(leaving_message.epoch, sender)) is not None:
            backup_role.is_left = True
            self._try_promotion(now)

    # -- the witness

    def _send_heartbeat_if_due(self, now: ClockReading) -> None:
        if not self._heartbeats.take_due(now.boot_us, self.following) or self._awaits_successor(now):
            return
        if self.leading is not None and not self._heartbeats.unanswered_count:
            self.leading.skip_beacon_if_idle(now)
        self._heartbeats.on_sent(now.boot_us)
        self._send_heartbeat(now)

    def _send_heartbeat(self, now: ClockReading) -> None:
        """Send a heartbeat to the witness, which replies with the current membership record (`Register`)."""
        if not self.may_send_heartbeats(now):
            return
        node, primary_role = self.node, self.leading
        node.send_to_witness(Heartbeat(node.cluster_id, node.epoch, node.me))
        is_refilling = primary_role and primary_role.lacks_copies and primary_role.tracker.take_refill_progress()
        if self._is_preparing_to_lead or is_refilling:
            node.send_to_witness(Prevote(node.cluster_id, node.epoch, node.me))  # busy, but not stuck (R21)

    def _on_epoch_hint(self, epoch: int, now: ClockReading) -> None:
        """Query the witness at once when a peer reports a newer epoch, at most once per heartbeat interval (R15)."""
        if epoch > self.node.epoch and self._heartbeats.take_extra():
            self._send_heartbeat(now)

    def _on_challenge(self, challenge: Challenge) -> None:
        """Answer an empty witness, unless this node has ever adopted a register (R18).

        A register that is not durable yet counts too, because this process may already have claimed an epoch with it.
        """
        node = self.node
        if node.register is not None:
            node.count_ignored("stale epoch")
            return
        self._heartbeats.on_reply()
        self._was_challenged = True
        head = node.chain.head
        node.send_to_witness(Unregistered(node.cluster_id, node.me, challenge.nonce, head.seq, head.epoch))

    def _on_rebuild_challenge(self, challenge: RebuildChallenge, now: ClockReading) -> None:
        """Store a replacement witness's challenge, and answer when the witness repeats it (R19)."""
        node = self.node
        if not node.may_answer(challenge):
            node.count_ignored("replaced witness")
        elif challenge != node.challenge:
            node.store_challenge(challenge, now.boot_us)
        elif node.challenge_is_durable:
            node.send_to_witness(RebuildAnswer(*challenge, node.me, node.register, node.proposed))

    def _on_registered(self, registered: Registered, now: ClockReading) -> None:
        node = self.node
        is_first = node.witness_said_us is None
        register, current_register = registered.register, node.register
        if register.witness_generation < node.witness_generation:
            node.count_ignored("replaced witness")
            return
        # The witness grants each epoch once, so two records of one epoch mean that it was rolled back (R17).
        if current_register is not None and register.epoch == current_register.epoch and register != current_register:
            self._halt("REGISTER_CONTRADICTED", SECOND_REGISTER.format(epoch=register.epoch))
            return
        self._heartbeats.on_reply()
        answers_notice = not node.witness_requests.match_reply()
        node.witness_said_us = registered.said_us
        self._on_register(register, now)
        # The witness answers a notice only if its disk works. Otherwise the successor could not take over (R11).
        is_handover_confirmed = answers_notice and self._leave_announced_epoch == node.epoch
        if is_handover_confirmed and self.leading is not None and self.leading.heir is not None:
            self._step_down(self.leading.heir, now)
        self._continue_handover(now)
        if is_first:  # a restarted primary has waited only for this reply, and need not wait for the next tick
            self._try_promotion(now)

    # -- adopting, promising and claiming an epoch (R5, R6)

    def _on_register(self, register: Register, now: ClockReading) -> None:
        """Adopt the membership record `register` if it is newer, and become primary or backup accordingly."""
        node = self.node
        if register.epoch <= node.epoch:
            return
        # A record that an earlier run of this process requested does not count: that run's batches may be lost (R6).
        is_own_claim = register.primary == node.me and register.author == node.life and register.epoch == node.epoch + 1
        if is_own_claim and self.leading is not None:
            self.leading.on_register(register, now)
        elif is_own_claim and self.role is Role.CLAIMING:
            assert self.following is not None
            self._failed_primary = None if self.following.is_left else self.following.primary
            node.adopt(register, now.boot_us)
            self.following = None
            self._change_role("elected primary")
            self._become_primary(now)
        else:
            if self.role is not Role.FOLLOWING:
                self._change_role("another epoch began")
            self.leading = None
            node.discard_uncommitted_state()
            node.adopt(register, now.boot_us)
            self.following = self._backup_factory(node, now.boot_us)
            self._repeat_leave_notice(register)
            if node.is_reserve:  # the epoch that admits the reserve may follow at once, and clients wait for it (R22)
                self._heartbeats.allow_extra()

    def _try_promotion(self, now: ClockReading) -> None:
        """Try to become primary if this node is in sync and no primary appears to be working (R5, R6, R21)."""
        node, now_us, backup_role = self.node, now.boot_us, self.following
        register = node.register
        if backup_role is None or register is None or node.me not in register.in_sync:
            return
        if not self.may_send_heartbeats(now):  # a node with a stalled disk could not commit anything (R9)
            return
        if not node.may_request_swap:  # a promise without a claim would only stop the primary's commits
            return
        # A claim must quote a timestamp of the witness (R16). After a handover, the successor goes first (R11).
        if node.witness_said_us is None or self._awaits_successor(now):
            return
        if self.role is Role.CLAIMING:
            self._send_primary_claim(now_us)
        elif self.role is Role.FOLLOWING and register.primary == node.me:
            self._promotion_cause, self._primary_silence_us, self._promotion_started_us = "start", 0, now_us
            self._start_primary_claim("restarted as the registered primary", now)
        elif self.role is Role.FOLLOWING and backup_role.suspects_primary(now_us):
            self._send_prevote(now_us)

    def _send_prevote(self, now_us: int) -> None:
        if now_us - self._prevote_sent_us >= prevote_interval_us(self.node.timing, self.following, now_us):
            self._prevote_sent_us = now_us
            self.node.send_to_witness(Prevote(self.node.cluster_id, self.node.epoch, self.node.me))

    def _on_prevote_granted(self, grant: Granted, now: ClockReading) -> None:
        node, backup_role = self.node, self.following
        is_for_this_claim = grant.member == node.me and grant.epoch == node.epoch and node.witness_said_us is not None
        if self.role is not Role.FOLLOWING or backup_role is None or not is_for_this_claim:
            node.count_ignored("grant not asked for")
            return
        if not backup_role.suspects_primary(now.boot_us):
            node.count_ignored("grant after the primary spoke")
            return
        self._promotion_cause = "switchover" if backup_role.is_left else "failover"
        self._primary_silence_us = now.boot_us - backup_role.primary_failed_us
        self._promotion_started_us = now.boot_us
        self._promise_next_epoch(now)

    def _promise_next_epoch(self, now: ClockReading) -> None:
        """Stop acknowledging the primary's batches and beacons. The claim follows once the promise is durable."""
        node = self.node
        if node.promised > node.epoch:  # promised before a restart, so the promise is already durable (R6)
            self._start_primary_claim("prevote granted for an epoch already promised", now)
            return
        self._promise_write_serial = node.promise_epoch(node.epoch + 1, now.boot_us)
        self._change_role("the witness granted the prevote")

    def _start_primary_claim(self, reason: str, now: ClockReading) -> None:
        self._change_role(reason)
        self._claim_sent_us = LONG_AGO_US
        self._send_primary_claim(now.boot_us)

    def _send_primary_claim(self, now_us: int) -> None:
        """Ask the witness to make this node primary, using compare-and-swap.

        The request or its reply may be lost, so it is repeated every two heartbeat intervals (`beacon_us`) until the
        epoch advances.
        """
        node = self.node
        assert node.register is not None
        if now_us - self._claim_sent_us >= 2 * node.timing.beacon_us:
            self._claim_sent_us = now_us
            in_sync = members_to_claim(node.register, node.me, node.min_copies)
            node.request_register_swap(node.me, sorted_members(*in_sync))

    def _become_primary(self, now: ClockReading) -> None:
        """Start acting as primary once the whole local log, including uncommitted batches, has been applied (R5)."""
        node = self.node
        if self.leading is None and node.apply_up_to(node.chain.head.seq):
            self.leading = self._primary_factory(
                node, now, self._promotion_cause, self._primary_silence_us, self._promotion_started_us
            )
            if self._failed_primary is not None:  # if the claim had to keep it, another server can replace it at once
                self.leading.on_peer_gone(self._failed_primary)

    def _start_serving_if_ready(self) -> None:
        if self.role is Role.OPENING and self.leading is not None and self.leading.opened:
            self._change_role("the epoch's first batch has committed")

    def _change_role(self, reason: str) -> None:
        old_role, self.role = self.role, TRANSITIONS[self.role, reason]
        self.node.out.append(RoleChanged(old_role, self.role, self.node.epoch, reason))

    def _halt(self, code: str, message: str) -> None:
        self.node.out.append(Halt(code, message))

    def _halt_on_error(self, error: UnknownEvent) -> None:
        self._halt(error.code, str(error))

    def _take_effects(self) -> list[Effect]:
        effects, self.node.out = self.node.out, []
        # The roles report a fatal error only as an effect, so this is the one place that sees every halt.
        for effect in effects:
            if type(effect) is Halt and self.role is not Role.HALTED:
                self.role = TRANSITIONS[self.role, "fatal error"]
                self.leading = self.following = None
        self._assert_invariants()
        return effects

    def _assert_invariants(self) -> None:
        """Check the role, the promise and the commit point before any effect of an input leaves this node."""
        node, role = self.node, self.role
        if role is Role.HALTED:
            return
        if role is Role.LEADING or role is Role.OPENING:
            assert self.following is None, "a primary must not follow another server"
            assert node.register is not None and node.register.author == node.life, "this run must own its epoch (R6)"
            assert role is Role.OPENING or self.leading is not None, "a serving primary must have a primary's state"
        else:
            assert self.leading is None and self.following is not None, "a backup must have only a backup's state"
            is_taking_over = role is not Role.FOLLOWING and self.following.primary is not None
            assert not is_taking_over or node.promised > node.epoch, "a takeover must begin with a promise (R5)"
        assert node.promised >= node.epoch, "the promise must not be below the epoch (I3)"
        assert node.commit_seq <= node.chain.head.seq, "the log must contain every committed event (I4)"
