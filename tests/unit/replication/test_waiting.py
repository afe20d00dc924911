"""A node that neither leads nor follows anybody says what it waits for."""

from __future__ import annotations

import pytest

from es.log.base import NodeIdentity
from es.log.memory import MemoryLog
from es.replication.clock_reading import ClockReading
from es.replication.effects import WITNESS
from es.replication.messages import Beacon, Member, Register, Registered, members
from es.replication.replica import Replica
from es.replication.timing import Timing
from es.testing.example_ledger import Ledger

A, B = Member("a", "a1"), Member("b", "b1")
LATER = ClockReading(10_000_000, 10_000_000)


def replica(register: Register | None) -> Replica:
    made = Replica(MemoryLog(NodeIdentity("c", "b", "b1")), [Ledger()], Timing(), ClockReading(0, 0))
    if register is not None:
        made.step(Registered(register, 0), WITNESS, ClockReading(0, 0))
    return made


@pytest.mark.parametrize(
    ("in_sync", "said"),
    [
        (members(A), "that is a: bring it back"),
        (members(A, Member("b", "b0")), "made anew"),
        (members(A, B), "the witness has not agreed"),
    ],
)
def test_it_says_why_nobody_leads(in_sync: tuple[Member, ...], said: str) -> None:
    waiting = replica(Register("c", 5, A, in_sync, 1)).waits_for(LATER)
    assert waiting is not None
    assert said in waiting


def test_without_a_register_it_waits_for_the_witness() -> None:
    assert replica(None).waits_for(LATER) == "the witness has not answered yet"


@pytest.mark.parametrize("register", [None, Register("c", 5, A, members(A, B), 1)], ids=["unknown", "known"])
def test_while_the_witness_is_silent_that_is_why_nobody_leads(register: Register | None) -> None:
    waiting = replica(register)
    silent_us = 0
    while silent_us <= Timing().grace_us:
        silent_us += Timing().beacon_us
        waiting.tick(ClockReading(silent_us, silent_us))
    assert waiting.waits_for(LATER) == "the witness does not answer, and no server may lead until it is back"


def test_who_hears_a_primary_waits_for_nothing() -> None:
    register = Register("c", 5, A, members(A, B), 1)
    backup = replica(register)
    backup.step(Beacon(register, 0, bytes(32), 0, 1, 1), "a", LATER)
    assert backup.waits_for(LATER) is None
    assert backup.waits_for(ClockReading(LATER.boot_us + Timing().grace_us, 0)) is not None
