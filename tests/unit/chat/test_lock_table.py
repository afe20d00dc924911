"""One writer a group, in order, for as long as he says so; and never two lock services at a time."""

from __future__ import annotations

from nodes.chat.lock_table import CONFIRMED_US, EPOCH_NUMBERS, LEASE_US, SUCCESSION_US, WAIT_US, LockAnswer, LockTable
from nodes.keys.principals import Principal

ANA, LUIS, EVA = (Principal("user", name) for name in ("ana", "luis", "eva"))


def service(epoch: int = 1, now_us: int = 0) -> LockTable[str]:
    """One that has its epoch and was confirmed."""
    locks: LockTable[str] = LockTable()
    locks.begin(epoch, now_us)
    locks.confirm(now_us)
    return locks


def wish(
    locks: LockTable[str], who: Principal, group: str = "one", doing: str = "1", now_us: int = 0
) -> list[LockAnswer]:
    told = locks.lock(group, who, doing, who.name, now_us)
    return [*locks.tick(now_us)] if told is None else [told]


def test_who_waits_is_served_in_order() -> None:
    locks = service()
    [first] = wish(locks, ANA)
    assert first == ("ana", "OK", EPOCH_NUMBERS + 1)
    assert wish(locks, LUIS) == wish(locks, EVA) == []
    locks.unlock("one", ANA, first.number)
    assert [*locks.tick(1)] == [("luis", "OK", EPOCH_NUMBERS + 2)]
    assert [*locks.tick(WAIT_US)] == [("eva", "BUSY", 0)]
    assert (locks.given, locks.refused) == (2, 1)


def test_asked_again_for_the_same_it_gives_the_same_number() -> None:
    locks = service()
    assert wish(locks, ANA) == wish(locks, ANA)
    assert wish(locks, LUIS) == wish(locks, LUIS) == []


def test_a_writer_has_one_lock_at_a_time() -> None:
    locks = service()
    [first] = wish(locks, ANA)
    assert wish(locks, ANA, "two", "2") == []
    locks.unlock("one", ANA, first.number)
    assert [told.code for told in locks.tick(1)] == ["OK"]


def test_a_lock_is_a_lease() -> None:
    locks = service()
    [first] = wish(locks, ANA)
    assert locks.hold("one", ANA, first.number, LEASE_US - 1) == "OK"
    assert locks.hold("one", LUIS, first.number, LEASE_US - 1) == "LOST"
    assert locks.hold("one", ANA, first.number, 2 * LEASE_US) == "LOST"


def test_two_services_never_give_at_the_same_time() -> None:
    """The old one was confirmed last just before the new one's epoch was logged, and gives as long as it may."""
    old, new = service(), service(2, now_us=1)
    last_us = CONFIRMED_US - 1
    [given] = wish(old, ANA, now_us=last_us)
    assert given.code == "OK"
    assert wish(old, LUIS, "two", now_us=CONFIRMED_US) == []
    new.confirm(last_us + LEASE_US)
    assert wish(new, LUIS, now_us=last_us + LEASE_US) == [], "the old lock may still be held"
    new.confirm(SUCCESSION_US + 1)
    assert [told.number for told in new.tick(SUCCESSION_US + 1)] == [2 * EPOCH_NUMBERS + 1]
