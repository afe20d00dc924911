"""Log the progress of replication in plain words, so that one server's log explains what happened to it."""

from es.replication.backup import BackupRole
from es.replication.clock_reading import ClockReading
from es.replication.messages import Batches, Register
from es.replication.replica import Replica
from nodes.process.logs import logger


class ReplicationLogger:
    """Compare a replica's state with what was last logged, and log each change once."""

    def __init__(self, replica: Replica) -> None:
        self._replica = replica
        self._has_external_log = replica.is_engine_responding is not None
        self._is_primary = False
        self._logged_register: Register | None = None
        self._backups: set[str] = set()
        self._last_known_primary: str | None = None
        self._followed_primary: str | None = None
        self._is_in_sync = False
        self._is_fetching = False

    def on_turn(self, now: ClockReading) -> None:
        replica = self._replica
        if replica.active:
            if not self._is_primary:
                self._log_promotion()
            if replica.node.register is not self._logged_register:
                self._log_backup_changes()
        elif replica.following is not None:
            if self._is_primary:
                self._is_primary = False
                self._info("no longer the primary")
            self._log_contact_with_primary(replica.following, now)
            self._log_sync_state(replica.following, now)

    def on_batches(self, reply: Batches, now: ClockReading) -> None:
        """Log the start of a catch-up. Call this after the replica has handled the reply to a fetch."""
        backup_role = self._replica.following
        if backup_role is None or reply.epoch != self._replica.node.epoch:
            return
        self._log_contact_with_primary(backup_role, now)
        missed = reply.head_seq - reply.after_seq
        # A backup that is in sync also fetches, whenever a batch is lost in transit.
        if missed > 0 and not self._is_in_sync and not self._is_fetching:
            self._is_fetching = True
            # An external log counts the batches that remain after this reply, not their events.
            is_lower_bound = self._has_external_log and reply.head_seq > reply.commit_seq
            count = f"at least {missed}" if is_lower_bound else str(missed)
            self._info(f"fetching {count} missed {'event' if missed == 1 else 'events'}")

    # -- as primary

    def _log_promotion(self) -> None:
        attempt, previous = self._replica.last_promotion_attempt, self._last_known_primary
        if attempt.cause == "failover":
            self._info(f"took over as primary from server {previous}")
        elif attempt.cause == "switchover":
            self._info(f"took over as primary at the request of server {previous}")
        else:
            self._info("serving as primary")
        self._is_primary = True
        self._followed_primary = self._logged_register = None
        self._is_in_sync = self._is_fetching = False
        self._backups = set()

    def _log_backup_changes(self) -> None:
        node = self._replica.node
        self._logged_register = node.register
        if self._has_external_log:
            return  # the external log keeps the copies, so the primary does not track its backups
        assert node.register is not None
        previous_backups = self._backups
        self._backups = {member.node for member in node.register.in_sync if member != node.me}
        for name in sorted(previous_backups - self._backups):
            if name == node.reserve and self._backups:
                self._info(f"the reserve, server {name}, is no longer needed")
            else:
                self._warning(f"lost the backup on server {name}")
        for name in sorted(self._backups - previous_backups):
            self._info(f"server {name} is in sync as a backup")
        if not self._backups:
            self._info("no backup is in sync; only this server stores new events")

    # -- as backup

    def _log_contact_with_primary(self, backup_role: BackupRole, now: ClockReading) -> None:
        primary = backup_role.primary
        if primary is None:
            return
        self._last_known_primary = primary
        is_silent = backup_role.primary_silence_us(now.boot_us) >= self._replica.node.timing.grace_us
        if is_silent or self._replica.is_primary_gone:
            if self._followed_primary is not None and not backup_role.is_left:
                self._warning(f"lost contact with the primary, server {primary}")
                self._is_fetching = False
            self._followed_primary = None
            self._is_in_sync = False
        # Until the logs have been compared, the primary's name may be an outdated one from the disk.
        elif backup_role.matched is not None and primary != self._followed_primary:
            self._followed_primary = primary
            self._is_in_sync = False
            self._info(f"following the primary, server {primary}")

    def _log_sync_state(self, backup_role: BackupRole, now: ClockReading) -> None:
        replica = self._replica
        if self._followed_primary is None or self._followed_primary != backup_role.primary:
            return
        if self._is_in_sync and not replica.is_in_sync(now):
            self._is_in_sync = False
            if replica.node.is_reserve:
                self._info("no longer in sync; this server follows the log as the reserve")
            else:
                self._warning("no longer in sync; this server cannot take over until it has caught up")
        elif not self._is_in_sync and replica.is_in_sync(now) and not replica.node.has_unapplied_commits:
            self._is_in_sync, self._is_fetching = True, False
            self._info("in sync with the primary and ready to take over")

    def _info(self, message: str) -> None:
        logger().info(message, epoch=self._replica.node.epoch)

    def _warning(self, message: str) -> None:
        logger().warning(message, epoch=self._replica.node.epoch)
