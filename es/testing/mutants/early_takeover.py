"""Internal: deliberate bugs (mutants) in the guards that let a backup take over without waiting (R5, R7)."""

from __future__ import annotations

from es.replication.backup import BackupRole
from es.replication.effects import ClientAnswer
from es.replication.messages import Beacon, Member
from es.replication.read_queue import ReadQueue
from es.replication.replica import Replica
from es.replication.witness import Witness
from es.testing.mutants import Mutant

_take_ready = ReadQueue.take_ready
_on_beacon = BackupRole.on_beacon
_record_contact = Witness._record_contact


def _accept_equal_stamp(self: ReadQueue, commit_seq: int, confirmed_stamp: int) -> list[ClientAnswer]:
    return _take_ready(self, commit_seq, confirmed_stamp + 1)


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
    "early takeover during a lease": Mutant(
        "R5",
        "a backup does not wait for the lease of a primary of an older release",
        ((BackupRole, "_may_primary_hold_lease", lambda _self: False),),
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
