"""R11 and R12: a node leaves in good order, and nobody waits for its silence."""

from __future__ import annotations

from es.replication.effects import WITNESS
from es.replication.messages import Ack, CompareAndSwap, Granted, Heartbeat, Leaving, Prevote
from es.replication.role_transitions import Role
from es.testing.example_ledger import Credit, ReadTotal
from tests.unit.replication.driver import CLUSTER, TIMING, A, B, Driver, refused


def primary_in_sync() -> Driver:
    driver = Driver()
    driver.become_primary()
    driver.join()
    return driver


def test_r11_a_primary_finishes_what_is_under_way_and_takes_nothing_new() -> None:
    driver = primary_in_sync()
    driver.ask("x", Credit("x", 5))
    driver.take(driver.replica.leave(driver.now))
    assert refused(driver.ask("y", Credit("y", 1))) == refused(driver.ask("z", ReadTotal())) == "NOT_ACTIVE"
    assert not driver.told(Leaving)
    driver.fsync()
    driver.ack()
    assert [answer.waiter for answer in driver.answers()] == ["x"]


def test_r11_the_heir_has_answered_a_beacon_with_everything() -> None:
    driver = primary_in_sync()
    driver.tick(10)
    before_us = driver.now_us - 5_000
    driver.take(driver.replica.leave(driver.now))
    driver.ack_beacon(sent_us=before_us)
    driver.ack_beacon(seq=driver.head_seq - 1)
    assert not driver.told(Leaving)
    driver.ack_beacon()
    assert driver.told(Leaving) == [Leaving(CLUSTER, driver.epoch, A)] == driver.told(Leaving, WITNESS)


def test_r11_the_heir_is_told_once_its_primary_leads_no_more() -> None:
    driver = primary_in_sync()
    driver.take(driver.replica.leave(driver.now))
    driver.ack_beacon()
    driver.clear()
    driver.tick(TIMING.beacon_us / 1_000)
    assert not driver.told(Heartbeat), "the witness would take it for a sign of life"
    driver.hear_the_same()
    assert driver.replica.role is Role.FOLLOWING
    assert driver.told(Leaving, "b") == [Leaving(CLUSTER, driver.epoch, A)]


def test_r11_a_primary_stays_without_an_heir_or_a_witness() -> None:
    for has_heir in (False, True):
        driver = primary_in_sync()
        driver.take(driver.replica.leave(driver.now))
        if has_heir:
            driver.ack_beacon()
        driver.tick(TIMING.lease_us / 1_000)
        assert driver.replica.active
        assert driver.replica.has_left(driver.now), "nothing more comes of it"
        assert driver.ask("x", Credit("x", 5)) is None


def test_r11_a_lead_that_nobody_takes_is_claimed_again_unless_the_node_ends() -> None:
    for ends in (False, True):
        driver = primary_in_sync()
        driver.take(driver.replica.leave(driver.now, ends=ends))
        driver.ack_beacon()
        driver.hear_the_same()
        driver.clear()
        driver.live(TIMING.grace_us / 1_000 - 1)
        assert not driver.told(CompareAndSwap)
        driver.live(2 * TIMING.beacon_us / 1_000)
        assert bool(driver.told(CompareAndSwap)) is not ends


def test_r11_an_heir_takes_over_at_once() -> None:
    driver = Driver(B)
    driver.follow()
    driver.give(Leaving(CLUSTER, driver.epoch - 1, A), "a")
    assert not driver.told(Prevote), "that epoch is over"
    driver.give(Leaving(CLUSTER, driver.epoch, A), "a")
    assert driver.told(Prevote, WITNESS)
    driver.give(Granted(CLUSTER, driver.epoch, B))
    driver.fsync()
    driver.grant_swap()
    driver.fsync()
    assert driver.replica.active
    assert driver.replica.promotion.cause == "switchover"


def test_r12_a_backup_that_ends_is_taken_out_at_once() -> None:
    driver = primary_in_sync()
    driver.tick(2 * TIMING.beacon_us / 1_000)
    driver.clear()
    driver.give(Leaving(CLUSTER, driver.epoch, B), "b")
    swap = driver.asked_witness()
    assert swap is not None
    assert swap.in_sync == (A,)


def test_r12_a_backup_that_ends_acknowledges_nothing_more() -> None:
    driver = Driver(B)
    driver.follow()
    driver.take(driver.replica.leave(driver.now, ends=True))
    assert driver.told(Leaving, "a") == [Leaving(CLUSTER, driver.epoch, B)]
    driver.live(2 * TIMING.beacon_us / 1_000)
    assert not driver.told(Ack)
    assert not driver.replica.has_left(driver.now)
    driver.live(TIMING.grace_us / 1_000)
    assert driver.replica.has_left(driver.now)
