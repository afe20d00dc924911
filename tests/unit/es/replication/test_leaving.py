"""Switchover and clean shutdown hand over without waiting for a timeout (rules R11 and R12)."""

import pytest

from es.replication.effects import WITNESS
from es.replication.messages import Ack, CompareAndSwap, Granted, Heartbeat, Leaving, Outdated, Prevote
from es.replication.role_transitions import Role
from es.replication.witness_replies import OUTSTANDING_MAX
from es.testing.example_ledger import Credit, ReadTotal
from tests.unit.es.replication.driver import CLUSTER, TIMING, A, B, Driver, refusal_code


def primary_in_sync() -> Driver:
    driver = Driver()
    driver.become_primary()
    driver.join()
    driver.repeat_register()  # answers the first heartbeat
    return driver


def test_r11_leaving_primary_finishes_pending_requests_and_refuses_new_ones() -> None:
    driver = primary_in_sync()
    driver.submit("x", Credit("x", 5))
    driver.collect(driver.replica.leave(driver.now))
    assert (
        refusal_code(driver.submit("y", Credit("y", 1)))
        == refusal_code(driver.submit("z", ReadTotal()))
        == "NOT_ACTIVE"
    )
    assert not driver.sent(Leaving)
    driver.fsync()
    driver.ack()
    assert [answer.waiter for answer in driver.answers()] == ["x"]


def test_r11_switchover_waits_for_a_fresh_acknowledgement_of_the_whole_log() -> None:
    driver = primary_in_sync()
    driver.tick(10)
    before_us = driver.now_us - 5_000
    driver.collect(driver.replica.leave(driver.now))
    driver.ack_beacon(sent_us=before_us)
    driver.ack_beacon(seq=driver.head_seq - 1)
    assert not driver.sent(Leaving)
    driver.ack_beacon()
    assert driver.sent(Leaving) == [Leaving(CLUSTER, driver.epoch, A)] == driver.sent(Leaving, WITNESS)


def test_r11_primary_notifies_its_successor_after_stepping_down() -> None:
    driver = primary_in_sync()
    driver.collect(driver.replica.leave(driver.now))
    driver.ack_beacon()
    driver.clear()
    driver.tick(TIMING.beacon_us / 1_000)
    assert not driver.sent(Heartbeat), "the witness would take it for a sign of life"
    driver.repeat_register()
    assert driver.replica.role is Role.FOLLOWING
    assert driver.sent(Leaving, "b") == [Leaving(CLUSTER, driver.epoch, A)]


def send_heartbeats(driver: Driver, count: int) -> None:
    for _ in range(count):
        driver.run_for(TIMING.heartbeat_us / 1_000)
        driver.ack_beacon()
    assert len(driver.sent(Heartbeat)) == count


@pytest.mark.parametrize("count", [1, 2, 5])
def test_r11_replies_to_earlier_heartbeats_do_not_complete_the_switchover(count: int) -> None:
    driver = primary_in_sync()
    send_heartbeats(driver, count)
    driver.collect(driver.replica.leave(driver.now))
    driver.ack_beacon()
    for _ in range(count):
        driver.repeat_register()
    assert driver.replica.active
    assert driver.sent(Leaving, WITNESS)
    driver.repeat_register()
    assert driver.replica.role is Role.FOLLOWING


def test_r11_reply_to_a_later_heartbeat_does_not_complete_the_switchover() -> None:
    driver = primary_in_sync()
    driver.collect(driver.replica.leave(driver.now))
    driver.ack_beacon()
    driver.deliver(Outdated(CLUSTER, driver.epoch + 1))
    assert driver.sent(Leaving, WITNESS) and driver.sent(Heartbeat)
    driver.repeat_register()
    assert driver.replica.active


@pytest.mark.parametrize("lost_count", [1, 2 * OUTSTANDING_MAX])
def test_r11_lost_heartbeats_do_not_delay_the_switchover(lost_count: int) -> None:
    driver = primary_in_sync()
    send_heartbeats(driver, lost_count + 1)
    driver.repeat_register()
    driver.collect(driver.replica.leave(driver.now))
    driver.ack_beacon()
    notices = driver.sent(Leaving, WITNESS)
    assert len(notices) <= OUTSTANDING_MAX + 1
    for _ in notices:
        driver.repeat_register()
    assert driver.replica.role is Role.FOLLOWING


def test_r11_switchover_is_abandoned_without_a_successor_or_the_witness() -> None:
    for has_successor in (False, True):
        driver = primary_in_sync()
        driver.collect(driver.replica.leave(driver.now))
        if has_successor:
            driver.ack_beacon()
        driver.tick(TIMING.handover_us / 1_000)
        assert driver.replica.active
        assert driver.replica.has_left(driver.now), "the switchover has ended"
        assert driver.submit("x", Credit("x", 5)) is None


def test_r11_primary_resumes_if_no_successor_takes_over_unless_it_is_shutting_down() -> None:
    for is_stopping in (False, True):
        driver = primary_in_sync()
        driver.collect(driver.replica.leave(driver.now, ends=is_stopping))
        driver.ack_beacon()
        driver.repeat_register()
        driver.clear()
        driver.run_for(TIMING.grace_us / 1_000 - 1)
        assert not driver.sent(CompareAndSwap)
        driver.run_for(2 * TIMING.beacon_us / 1_000)
        assert bool(driver.sent(CompareAndSwap)) is not is_stopping


def test_r11_successor_takes_over_without_waiting_for_a_timeout() -> None:
    driver = Driver(B)
    driver.follow()
    driver.deliver(Leaving(CLUSTER, driver.epoch - 1, A), "a")
    assert not driver.sent(Prevote), "that epoch is over"
    driver.deliver(Leaving(CLUSTER, driver.epoch, A), "a")
    assert driver.sent(Prevote, WITNESS)
    driver.deliver(Granted(CLUSTER, driver.epoch, B))
    driver.fsync()
    driver.grant_swap()
    driver.fsync()
    assert driver.replica.active
    assert driver.replica.last_promotion_attempt.cause == "switchover"


def test_r12_stopping_backup_is_removed_from_in_sync_at_once() -> None:
    driver = primary_in_sync()
    driver.tick(2 * TIMING.beacon_us / 1_000)
    driver.clear()
    driver.deliver(Leaving(CLUSTER, driver.epoch, B), "b")
    swap = driver.last_swap()
    assert swap is not None
    assert swap.in_sync == (A,)


def test_r12_stopping_backup_sends_no_more_acknowledgements() -> None:
    driver = Driver(B)
    driver.follow()
    driver.collect(driver.replica.leave(driver.now, ends=True))
    assert driver.sent(Leaving, "a") == [Leaving(CLUSTER, driver.epoch, B)]
    driver.run_for(2 * TIMING.beacon_us / 1_000)
    assert not driver.sent(Ack)
    assert not driver.replica.has_left(driver.now)
    driver.run_for(TIMING.grace_us / 1_000)
    assert driver.replica.has_left(driver.now)
