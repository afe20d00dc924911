"""A server whose log is stored by an external engine, such as a NATS JetStream stream.

No witness is needed, because appends are conditional: the engine accepts exactly one successor to each batch and
rejects all others. The server whose batch starts an epoch is the primary of that epoch.

The replica treats the engine as a peer named ENGINE that uses the same messages as a server. The engine handles these
effects in order:

    PublishFrame          Append the batch. The reply is Ack if the batch is now in the log, or Outdated if another
                          batch has its position or its predecessor is missing. After Outdated, all frames are
                          dropped until the next Fetch.
    SendMessage(Fetch)    Read after an event. The reply is Batches, starting from the engine's last batch boundary
                          at or before that event.
    SendMessage(other)    Broadcast the message to all other servers.
    EmitBeacon            Broadcast the beacon to all other servers.

A batch commits when both this server's disk and the engine have stored it. A batch that the engine never accepted is
truncated when another batch takes its position, or when this server claims the next epoch. No client has received a
result from such a batch.

These rules ensure that no confirmed result is lost:

- Any server may append the first batch of the next epoch after `grace` without a beacon from a primary. A
  primary whose batch the engine rejects steps down.
- If the engine's acknowledgement is lost, the server asks until it knows which batch has that position.
- A reply that needs no event of its own waits until a later event commits, which proves that the server was still the
  primary when the request arrived.
- While there is no primary, the servers exchange their commit points, and none takes over with a shorter log. This
  protects against an engine that has lost data.
"""

from collections.abc import Callable, Sequence
from functools import partial
from typing import Final

from es.errors import RemoteProtocolError
from es.external_log.backup import ExternalLogBackup
from es.external_log.primary import ExternalLogPrimary
from es.log.base import EventLog
from es.machine import Machine
from es.replication.clock_reading import ClockReading
from es.replication.fold import Fold
from es.replication.messages import (
    ENGINE,
    Ack,
    Batches,
    Beacon,
    Leaving,
    Message,
    Outdated,
    Register,
    WallClock,
    sorted_members,
)
from es.replication.replica import Replica
from es.replication.timing import Timing

UNCONFIRMED: Final = "requests are waiting for the engine, which is not acknowledging writes: {trouble}"
UNAVAILABLE: Final = "new requests must wait for the engine, which is not acknowledging writes: {trouble}"
UNANSWERED: Final = "no server can become primary until the engine responds: {trouble}"
EMPTY: Final = "the engine's log is empty: run `aulario engine fill` to initialize it or restore it from the servers"
FORGOTTEN: Final = (
    "the engine's log ends at event {here}, but another server has committed events up to {there}: "
    "that server will restore them once it is running and can reach the engine"
)


class ExternalLogReplica(Replica):
    """A replica that relies on an external log service (the engine) instead of a witness and backups.

    If several servers detect that there is no primary, the one with the lowest `rank` tries to take over first.
    `copies` is the number of disks on which the engine stores an acknowledged batch. The server process sets `trouble`
    to the reason why the engine is not responding, or to None.
    """

    _backup_factory = ExternalLogBackup
    following: ExternalLogBackup | None
    """The state of the backup role, or None in another role."""

    def __init__(
        self,
        log: EventLog,
        machines: Sequence[Machine],
        timing: Timing,
        now: ClockReading,
        begin: Callable[[], Fold] | None = None,
        *,
        rank: int,
        copies: int,
    ) -> None:
        super().__init__(log, machines, timing, now, begin)
        self.engine_copies = copies
        self.node.register = None  # it may come from a witness, or from a claim that failed
        self.trouble: str | None = None
        self._peer_commit_seq = 1
        """The highest commit point reported by another server.

        It is at least 1, so that no server becomes primary with an empty log, whose events may have been lost.
        """
        self._takeover_delay_us = timing.grace_us + 2 * rank * timing.beacon_us

    @property
    def engine_copies(self) -> int:
        """The number of disks on which the engine stores an acknowledged batch. It may change at any time."""
        return self._engine_copies

    @engine_copies.setter
    def engine_copies(self, copies: int) -> None:
        self._engine_copies = copies
        self._primary_factory = partial(ExternalLogPrimary, copies)
        if isinstance(self.leading, ExternalLogPrimary):
            self.leading.engine_copies = copies

    @property
    def is_engine_responding(self) -> bool:
        """Whether the external log service (the engine) is responding."""
        return self.trouble is None

    def is_in_sync(self, now: ClockReading) -> bool:
        """Return whether this server is current enough to take over.

        It may lag by less than the failover timeout (`grace`), because it reads missing events from the external log
        before it becomes primary.
        """
        node = self.node
        return node.register is not None and not node.has_unapplied_commits and self.lag_us(now) < node.timing.grace_us

    def blocked_reason(self, now: ClockReading) -> str | None:
        """Return a sentence that explains why this server cannot make progress, or None if it can."""
        grace_us, backup_role = self.node.timing.grace_us, self.following
        cause = self.trouble or "cause unknown"
        if backup_role is None:
            is_blocked = self.may_send_heartbeats(now) and self.commit_wait_us(now) >= grace_us
            if is_blocked:
                return UNCONFIRMED.format(trouble=cause)
            return None if self.is_engine_responding else UNAVAILABLE.format(trouble=cause)
        if backup_role.primary_silence_us(now.boot_us) < grace_us:
            return None
        if backup_role.fetch_wait_us(now.boot_us) >= grace_us:
            return UNANSWERED.format(trouble=cause)
        if self.node.commit_seq == 0:
            return EMPTY
        if self.node.commit_seq < self._peer_commit_seq:
            return FORGOTTEN.format(here=self.node.commit_seq, there=self._peer_commit_seq)
        return "no server has become primary yet"

    # -- messages

    def _dispatch(self, message: Message, sender: str, now: ClockReading) -> None:
        backup_role, node = self.following, self.node
        match message:
            case Ack(member=member) if member == ENGINE:
                super()._dispatch(message, sender, now)
            case Ack():  # another server's commit point, which it broadcasts while there is no primary
                self._peer_commit_seq = max(self._peer_commit_seq, message.durable_seq)
            case Outdated(_, epoch) if self.leading is not None and epoch == node.epoch:
                self._become_backup(now)  # the engine rejected a batch, so another server may have taken over
            case Batches() if backup_role is not None:
                self._on_batches(backup_role, message, now)
            case Beacon(register) if self._is_own_cluster(register.cluster_id):
                self._on_beacon(message, sender, now)
            case Leaving(_, epoch) if backup_role is not None and (epoch, sender) == (node.epoch, backup_role.primary):
                backup_role.is_left = True
            case WallClock():
                super()._dispatch(message, sender, now)
            case _:
                node.count_ignored("not for a data node")

    def _on_beacon(self, beacon: Beacon, sender: str, now: ClockReading) -> None:
        """Become a backup of the server that sent this heartbeat (`Beacon`), unless its epoch is stale.

        Only an established primary sends heartbeats. If this server has claimed the same epoch, its claim has failed.
        """
        node, register = self.node, beacon.register
        if register.epoch < max(node.epoch, node.chain.head.epoch):
            node.count_ignored("stale epoch")
            return
        self._peer_commit_seq = max(self._peer_commit_seq, beacon.commit_seq)
        if self.leading is not None:
            self._become_backup(now)
        if register != node.register:
            self._adopt(register, now)
            self.following = ExternalLogBackup(node, now.boot_us)
        if self.following is not None:
            self._beacon_skew_us = beacon.ts_us - now.wall_us
            self.following.on_beacon(beacon, now.boot_us)

    def _on_batches(self, backup_role: ExternalLogBackup, reply: Batches, now: ClockReading) -> None:
        node = self.node
        try:
            backup_role.on_batches(reply, now.boot_us)
        except RemoteProtocolError as error:
            self._halt("HISTORY_DIVERGED", f"the engine's log is invalid after event {node.commit_seq}: {error}")
            return
        is_vacant = backup_role.lacks_primary(now.boot_us, self._takeover_delay_us) and not self._awaits_successor(now)
        # If a peer has committed more, the engine has lost events, and taking over now would make the loss permanent.
        if (
            is_vacant
            and node.commit_seq >= self._peer_commit_seq
            and not node.has_unapplied_commits
            and self.may_send_heartbeats(now)
        ):
            self._claim_next_epoch(backup_role, now)

    # -- failover and handover

    def _claim_next_epoch(self, backup_role: ExternalLogBackup, now: ClockReading) -> None:
        """Try to become primary by appending the first batch of the next epoch."""
        node = self.node
        if backup_role.primary is None:
            self._promotion_cause = "start"
        else:
            self._promotion_cause = "switchover" if backup_role.is_left else "failover"
        self._primary_silence_us, self._promotion_started_us = now.boot_us - backup_role.heard_us, now.boot_us
        if node.chain.head.seq > node.commit_seq:  # batches that the engine never accepted, so no client has seen
            node.truncate_after(node.commit_seq)
            node.persist(now.boot_us, truncate_after=node.commit_seq)
        in_sync = sorted_members(node.me, ENGINE)
        self._adopt(Register(node.cluster_id, node.chain.head.epoch + 1, node.me, in_sync, 0, node.life), now)
        self.following = None
        self._change_role("the engine's log has no primary")
        self._become_primary(now)

    def _adopt(self, register: Register, now: ClockReading) -> None:
        """Adopt a membership record (`register`).

        One of the current epoch is adopted too, because this server's own record may come from a failed takeover.
        """
        self.node.register = None  # `adopt` accepts only a higher epoch
        self.node.adopt(register, now.boot_us)

    def _become_backup(self, now: ClockReading) -> None:
        """Become a backup, because another server is or may be primary."""
        self._change_role("another epoch began")
        self.leading = None
        self.node.discard_uncommitted_state()
        self.following = ExternalLogBackup(self.node, now.boot_us)

    def _continue_handover(self, now: ClockReading) -> None:
        """Step down once no request is in flight, or cancel the handover if that takes too long."""
        primary_role = self.leading
        if primary_role is not None and primary_role.heir is not None:
            self._step_down(primary_role.heir, now)
        elif primary_role is not None and primary_role.leaves and now.boot_us >= self._handover_deadline_us:
            primary_role.cancel_handover()

    # -- witness steps, which do not apply

    def _send_heartbeat(self, now: ClockReading) -> None:
        """Disable the base class's heartbeats to the witness, since there is none."""

    def _try_promotion(self, now: ClockReading) -> None:
        """Disable the base class's attempt to become primary.

        Only the external log can show that there is no primary, so takeover starts in `_on_batches`.
        """
