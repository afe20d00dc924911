"""Group locks: one writer per group, granted in order as leases, and never by two lock services at once."""

from nodes.chat.lock_table import CONFIRMED_US, EPOCH_NUMBERS, LEASE_US, SUCCESSION_US, WAIT_US, LockAnswer, LockTable
from nodes.keys.principals import Principal

ANA, LUIS, EVA = (Principal("user", name) for name in ("ana", "luis", "eva"))


def lock_service(epoch: int = 1, now_us: int = 0) -> LockTable[str]:
    """Return a lock table whose epoch has begun and is confirmed."""
    locks: LockTable[str] = LockTable()
    locks.begin_epoch(epoch, now_us)
    locks.confirm_epoch(now_us)
    return locks


def request_lock(
    locks: LockTable[str], principal: Principal, group: str = "one", operation_id: str = "1", now_us: int = 0
) -> list[LockAnswer]:
    answer = locks.lock(group, principal, operation_id, principal.name, now_us)
    return [*locks.tick(now_us)] if answer is None else [answer]


def test_waiting_writers_are_granted_the_lock_in_order() -> None:
    locks = lock_service()
    [first_grant] = request_lock(locks, ANA)
    assert first_grant == ("ana", "OK", EPOCH_NUMBERS + 1)
    assert request_lock(locks, LUIS) == request_lock(locks, EVA) == []
    locks.unlock("one", ANA, first_grant.number)
    assert [*locks.tick(1)] == [("luis", "OK", EPOCH_NUMBERS + 2)]
    assert [*locks.tick(WAIT_US)] == [("eva", "BUSY", 0)]
    assert (locks.given, locks.refused) == (2, 1)


def test_repeated_lock_request_gets_the_same_answer() -> None:
    locks = lock_service()
    assert request_lock(locks, ANA) == request_lock(locks, ANA)
    assert request_lock(locks, LUIS) == request_lock(locks, LUIS) == []


def test_writer_holds_only_one_lock_at_a_time() -> None:
    locks = lock_service()
    [first_grant] = request_lock(locks, ANA)
    assert request_lock(locks, ANA, "two", "2") == []
    locks.unlock("one", ANA, first_grant.number)
    assert [answer.code for answer in locks.tick(1)] == ["OK"]


def test_lock_can_be_renewed_only_by_its_holder_before_it_expires() -> None:
    locks = lock_service()
    [first_grant] = request_lock(locks, ANA)
    assert locks.renew_lease("one", ANA, first_grant.number, LEASE_US - 1) == "OK"
    assert locks.renew_lease("one", LUIS, first_grant.number, LEASE_US - 1) == "LOST"
    assert locks.renew_lease("one", ANA, first_grant.number, 2 * LEASE_US) == "LOST"


def test_old_and_new_lock_services_never_grant_at_the_same_time() -> None:
    """Worst case: the old service's role was confirmed just before the takeover, and it grants as late as allowed."""
    old_service, new_service = lock_service(), lock_service(2, now_us=1)
    last_us = CONFIRMED_US - 1
    [grant] = request_lock(old_service, ANA, now_us=last_us)
    assert grant.code == "OK"
    assert request_lock(old_service, LUIS, "two", now_us=CONFIRMED_US) == []
    new_service.confirm_epoch(last_us + LEASE_US)
    assert request_lock(new_service, LUIS, now_us=last_us + LEASE_US) == [], "the old lock may still be held"
    new_service.confirm_epoch(SUCCESSION_US + 1)
    assert [answer.number for answer in new_service.tick(SUCCESSION_US + 1)] == [2 * EPOCH_NUMBERS + 1]
