"""When a server sends heartbeats and pre-votes to the witness (R5, R9, R15)."""

from typing import Final

from es.replication.backup import BackupRole
from es.replication.clock_reading import LONG_AGO_US
from es.replication.timing import Timing

QUICK_PREVOTES_PER_BEACON: Final = 10


class HeartbeatPacer:
    """Decide when a heartbeat is due, and count those that the witness has not answered."""

    def __init__(self, timing: Timing, now_us: int) -> None:
        self._timing = timing
        self._due_us = now_us
        self._sent_us = LONG_AGO_US
        self._has_sent_extra = False
        self.unanswered_count = 0

    @property
    def is_witness_silent(self) -> bool:
        """Whether the witness has left heartbeats unanswered for the failover timeout (`grace`).

        The duration is computed from the number of unanswered heartbeats, not from the clock. Otherwise a pause of this
        process would be mistaken for a failure of the witness.
        """
        return self.unanswered_count * self._timing.heartbeat_us > self._timing.grace_us

    def take_due(self, now_us: int, backup_role: BackupRole | None) -> bool:
        """Return whether to send a periodic heartbeat now, and schedule the next one."""
        if now_us < self._due_us:
            return False
        # It is due slightly early, so that the process wakes up once for a beacon and a heartbeat.
        self._due_us = now_us + self._timing.heartbeat_us - self._timing.beacon_us // 2
        self._has_sent_extra = False
        return not self._may_skip(now_us, backup_role)

    def take_extra(self) -> bool:
        """Return whether an additional heartbeat may be sent. One is allowed in each interval."""
        is_allowed = not self._has_sent_extra
        self._has_sent_extra = True
        return is_allowed

    def allow_extra(self) -> None:
        """Allow another additional heartbeat in this interval."""
        self._has_sent_extra = False

    def on_sent(self, now_us: int) -> None:
        self._sent_us = now_us
        self.unanswered_count += 1

    def on_reply(self) -> None:
        self.unanswered_count = 0

    def _may_skip(self, now_us: int, backup_role: BackupRole | None) -> bool:
        """Return whether this is a backup in an idle cluster that has just heard from the primary and the witness.

        It still sends a heartbeat within every `grace`, because a claim must quote a recent reply of the witness (R16).
        """
        if backup_role is None or not backup_role.is_idle or self.unanswered_count:
            return False
        is_beacon_fresh = now_us - backup_role.heard_us < self._timing.beacon_us
        return is_beacon_fresh and now_us - self._sent_us < self._timing.grace_us * 3 // 4


def prevote_interval_us(timing: Timing, backup_role: BackupRole | None, now_us: int) -> int:
    """Return the time between a backup's ticks, and so between its pre-votes.

    The witness may notice a failure later than the backup: its connection closes later, or it heard from an idle
    primary one beacon interval later (R9). The first pre-votes are then repeated quickly.
    """
    if backup_role is None:
        return timing.beacon_us
    suspected_us = backup_role.primary_gone_us
    if suspected_us is None and backup_role.is_idle:
        suspected_us = backup_role.heard_us + timing.grace_us
    if suspected_us is not None and 0 <= now_us - suspected_us < 2 * timing.beacon_us:
        return timing.beacon_us // QUICK_PREVOTES_PER_BEACON
    return timing.beacon_us
