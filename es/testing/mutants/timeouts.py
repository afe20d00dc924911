"""Deliberate bugs (mutants) in the timing rules: failure detection, reads, freezes and disk stalls.

See `es.testing.mutants` for how mutants are applied.
"""

from typing import Any

from es.replication.backup import BackupRole
from es.replication.clock_reading import ClockReading
from es.replication.data_node import DataNode
from es.replication.known_log_time import KnownLogTime
from es.replication.messages import NUMBER_END, Beacon, BeaconAck, Granted, Member, Register
from es.replication.primary import PrimaryRole
from es.replication.replica import Replica
from es.replication.role_transitions import Role
from es.replication.witness import Witness
from es.testing.faulty_cluster import FrozenLoopIteration
from es.testing.mutants import Mutant

LONG_AGO_US = -(1 << 60)

_replica_init = Replica.__init__
_on_granted = Replica._on_prevote_granted
_on_beacon = BackupRole.on_beacon
_on_beacon_ack = PrimaryRole.on_beacon_ack
_adopt = DataNode.adopt
_truncate_after = DataNode.truncate_after


def _start_without_grace(self: Replica, *arguments: Any) -> None:
    _replica_init(self, *arguments)
    assert self.following is not None
    self.following.heard_us = LONG_AGO_US


def _accept_late_prevote_grant(self: Replica, grant: Granted, now: ClockReading) -> None:
    if self.following is not None and grant.epoch == self.node.epoch and self.role is Role.FOLLOWING:
        self.following.heard_us = min(self.following.heard_us, now.boot_us - self.node.timing.grace_us)
    _on_granted(self, grant, now)


def _use_sender_clock(self: BackupRole, beacon: Beacon, now_us: int) -> None:
    before_us = self._beacon_sent_us
    _on_beacon(self, beacon, now_us)
    if self._beacon_sent_us > before_us:
        self.heard_us = beacon.sent_us


def _alive_only_if_heard(self: Witness, primary: Member, now_us: int) -> bool:
    return now_us - self.heard_us.get(primary, LONG_AGO_US) < self.timing.grace_us


def _never_alive(self: Witness, primary: Member, now_us: int) -> bool:  # noqa: ARG001 - patched signature
    return False


def _count_ack_for_last_beacon(self: PrimaryRole, ack: BeaconAck, now: ClockReading) -> None:
    _on_beacon_ack(self, ack._replace(sent_us=self._beacons.stamp), now)


def _read_without_pending(self: PrimaryRole) -> int:
    assert self.node.register is not None
    return min(self.tracker.acknowledged_stamps(set(self.node.register.in_sync)), default=NUMBER_END)


def _emit_beacon_while_stalled(self: PrimaryRole, now: ClockReading) -> None:
    self._beacons.send(now.boot_us, self._log_time_us(now))


def _send_unless_halted(self: Replica, now: ClockReading) -> bool:  # noqa: ARG001 - patched signature
    return self.role is not Role.HALTED


def _never_stalled(self: DataNode, now_us: int) -> bool:  # noqa: ARG001 - patched signature
    return False


def _always_use_stale_clock(self: FrozenLoopIteration, source: str, now_us: int) -> bool:  # noqa: ARG001 - patched signature
    return True


def _skip_extension(self: PrimaryRole, extension_us: int, now: ClockReading) -> None:
    """Inject a bug: never extend deadlines after an outage."""


def _adopt_and_keep_time(self: DataNode, register: Register, now_us: int) -> None:
    known_us = self.last_ts_us
    _adopt(self, register, now_us)
    self.last_ts_us = known_us


def _truncate_and_keep_time(self: DataNode, seq: int) -> None:
    known_us = self.last_ts_us
    _truncate_after(self, seq)
    self.last_ts_us = known_us


def _ignore_known_log_time(self: KnownLogTime, now_us: int) -> None:
    """Inject a bug: start log time at the wall clock in every takeover."""


SILENCE_MUTANTS: dict[str, Mutant] = {
    "no grace after the own start": Mutant(
        "R5", "a backup skips the grace period after it starts", ((Replica, "__init__", _start_without_grace),)
    ),
    "grant after the primary spoke": Mutant(
        "R5",
        "a grant is used although the primary has been heard since the prevote",
        ((Replica, "_on_prevote_granted", _accept_late_prevote_grant),),
    ),
    "silence by the primary's clock": Mutant(
        "R5",
        "a backup measures silence from the sender's timestamp in the beacon",
        ((BackupRole, "on_beacon", _use_sender_clock),),
    ),
    "witness grants without silence": Mutant(
        "R5", "the witness grants a prevote though it hears the primary", ((Witness, "_is_alive", _never_alive),)
    ),
    "no start barrier of the witness": Mutant(
        "R5", "the witness skips the grace period after it starts", ((Witness, "_is_alive", _alive_only_if_heard),)
    ),
    "late acknowledgement confirms a read": Mutant(
        "R7",
        "a late acknowledgement counts for the newest beacon",
        ((PrimaryRole, "on_beacon_ack", _count_ack_for_last_beacon),),
    ),
    "read without a pending backup": Mutant(
        "R7", "reads do not wait for a pending backup", ((PrimaryRole, "_confirmed_stamp", _read_without_pending),)
    ),
    "clock read once a turn": Mutant(
        "R5",
        "input drained after a freeze is processed with the clock reading from before it",
        ((FrozenLoopIteration, "uses_stale_clock", _always_use_stale_clock),),
    ),
    "speaks while stalled": Mutant(
        "R9",
        "a primary whose disk hangs keeps sending beacons and heartbeats",
        (
            (PrimaryRole, "_emit_beacon", _emit_beacon_while_stalled),
            (Replica, "may_send_heartbeats", _send_unless_halted),
        ),
    ),
    "stall never noticed": Mutant(
        "R9", "slow writes are never detected", ((DataNode, "is_disk_stalled", _never_stalled),)
    ),
    "outage never extended": Mutant(
        "R13",
        "outages are never logged, so holds expire during them",
        ((PrimaryRole, "_schedule_deadline_extension", _skip_extension),),
    ),
    "time of a deposed primary": Mutant(
        "R13",
        "an outage is measured from a deposed primary's log time instead of its successor's",
        ((DataNode, "adopt", _adopt_and_keep_time), (DataNode, "truncate_after", _truncate_and_keep_time)),
    ),
    "takeover by wall clock": Mutant(
        "R13",
        "a new primary starts log time at its own wall clock",
        ((KnownLogTime, "estimate_us", _ignore_known_log_time),),
    ),
}
"""The timing mutants, by name."""
