"""A node without a primary reports what it is waiting for."""

import pytest

from es.log.base import NodeIdentity
from es.log.memory import MemoryLog
from es.replication.clock_reading import ClockReading
from es.replication.effects import WITNESS
from es.replication.messages import Beacon, Member, Register, Registered, sorted_members
from es.replication.replica import Replica
from es.replication.timing import Timing
from es.testing.example_ledger import Ledger

A, B = Member("a", "a1"), Member("b", "b1")
LATER = ClockReading(10_000_000, 10_000_000)


def replica(register: Register | None) -> Replica:
    node = Replica(MemoryLog(NodeIdentity("c", "b", "b1")), [Ledger()], Timing(), ClockReading(0, 0))
    if register is not None:
        node.step(Registered(register, 0), WITNESS, ClockReading(0, 0))
    return node


@pytest.mark.parametrize(
    ("in_sync", "expected_text"),
    [
        (sorted_members(A), "can become primary; restart a"),
        (sorted_members(A, Member("b", "b0")), "data directory was recreated"),
        (sorted_members(A, B), "the witness has not agreed"),
    ],
)
def test_node_reports_why_there_is_no_primary(in_sync: tuple[Member, ...], expected_text: str) -> None:
    reason = replica(Register("c", 5, A, in_sync, 1)).blocked_reason(LATER)
    assert reason is not None
    assert expected_text in reason


def test_node_without_a_register_waits_for_the_witness() -> None:
    assert replica(None).blocked_reason(LATER) == "the witness has not answered yet"


@pytest.mark.parametrize("register", [None, Register("c", 5, A, sorted_members(A, B), 1)], ids=["unknown", "known"])
def test_silent_witness_is_reported_as_the_reason_for_no_primary(register: Register | None) -> None:
    node = replica(register)
    silent_us = 0
    while silent_us <= Timing().grace_us:
        silent_us += Timing().beacon_us
        node.tick(ClockReading(silent_us, silent_us))
    assert (
        node.blocked_reason(LATER) == "the witness is unreachable, so no server can become primary; restart the witness"
    )


def test_backup_is_not_reported_as_waiting_while_it_receives_beacons() -> None:
    register = Register("c", 5, A, sorted_members(A, B), 1)
    backup = replica(register)
    backup.step(Beacon(register, 0, bytes(32), 0, 1, 1), "a", LATER)
    assert backup.blocked_reason(LATER) is None
    assert backup.blocked_reason(ClockReading(LATER.boot_us + Timing().grace_us, 0)) is not None
