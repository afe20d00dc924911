"""Deliberate bugs (mutants) in the guards that let a backup take over without waiting (R5, R7)."""

from typing import Any

from es.replication.backup import BackupRole
from es.replication.clock_reading import ClockReading
from es.replication.effects import ClientAnswer, Refusal
from es.replication.messages import NUMBER_END, Beacon, Member
from es.replication.primary import PrimaryRole
from es.replication.read_queue import ReadQueue
from es.replication.replica import Replica
from es.replication.witness import Witness
from es.testing.mutants import Mutant

_take_ready = ReadQueue.take_ready
_read_position = PrimaryRole.read_position
_on_beacon = BackupRole.on_beacon
_record_contact = Witness._record_contact


def _accept_equal_stamp(self: ReadQueue, commit_seq: int, confirmed_stamp: int) -> list[ClientAnswer]:
    return _take_ready(self, commit_seq, confirmed_stamp + 1)


def _report_commit_point_at_once(self: PrimaryRole, waiter: Any, now: ClockReading) -> Refusal | None:
    was_opened, self.opened = self.opened, True
    refusal = _read_position(self, waiter, now)
    self.opened = was_opened
    return refusal


def _read_without_departed(self: PrimaryRole) -> int:
    running_members = self.required_members - self.tracker.departed.keys()
    return min(self.tracker.acknowledged_stamps(running_members), default=NUMBER_END)


def _keep_signal_after_beacon(self: BackupRole, beacon: Beacon, now_us: int) -> None:
    disconnected_us = self.disconnected_us
    _on_beacon(self, beacon, now_us)
    self.disconnected_us = disconnected_us


def _keep_signal_after_message(self: Witness, member: Member, now_us: int) -> None:
    disconnected_nodes = set(self._disconnected_nodes)
    _record_contact(self, member, now_us)
    self._disconnected_nodes = disconnected_nodes


TAKEOVER_MUTANTS: dict[str, Mutant] = {
    "read confirmed by an earlier beacon": Mutant(
        "R7", "the last beacon before a read confirms it", ((ReadQueue, "take_ready", _accept_equal_stamp),)
    ),
    "position before the first batch": Mutant(
        "R7",
        "a new primary reports the commit point that it knew as a backup",
        ((PrimaryRole, "read_position", _report_commit_point_at_once),),
    ),
    "read without a departed backup": Mutant(
        "R7",
        "reads stop waiting for a backup that seems to have exited before the witness has removed it",
        ((PrimaryRole, "_confirmed_stamp", _read_without_departed),),
    ),
    "takeover invited without a write": Mutant(
        "R5", "the witness invites a takeover without testing its disk", ((Witness, "_test_disk", lambda *_: []),)
    ),
    "early takeover without a beacon": Mutant(
        "R5",
        "a restarted backup takes over at once although it has received no beacon",
        ((BackupRole, "_has_received_beacon", lambda _self: True),),
    ),
    "early takeover without the commits": Mutant(
        "R5",
        "a restarted backup takes over at once although its log lacks committed events",
        ((BackupRole, "_has_matched_commits", lambda _self: True),),
    ),
    "gone despite a beacon": Mutant(
        "R5", "a primary counts as gone after a newer beacon", ((BackupRole, "on_beacon", _keep_signal_after_beacon),)
    ),
    "gone despite a handshake": Mutant(
        "R5", "a primary counts as gone after a new handshake", ((Replica, "on_peer_connected", lambda *_: None),)
    ),
    "gone despite a heartbeat": Mutant(
        "R5",
        "the witness counts a primary as gone after its next message",
        ((Witness, "_record_contact", _keep_signal_after_message),),
    ),
}
