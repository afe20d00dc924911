"""A primary removes a backup without waiting for `shrink` when its process is gone (R12)."""

import pytest

from es.replication.messages import Member
from es.testing.example_ledger import Credit, ReadTotal
from tests.unit.es.replication.driver import A, B, Driver

C = Member("c", "c1")


@pytest.fixture
def primary():
    driver = Driver()
    driver.become_primary()
    driver.join()
    return driver


def signal_gone(driver, peer):
    driver.collect(driver.replica.on_peer_gone(peer, driver.now))


def test_r12_removal_is_requested_at_once_but_requests_wait_for_the_witness(primary):
    signal_gone(primary, "b")
    assert primary.last_swap().in_sync == (A,)
    primary.submit("read", ReadTotal())
    primary.submit("write", Credit("x", 5))
    primary.run_for(200)
    assert primary.answers() == []
    primary.grant_swap()
    primary.fsync()
    assert {answer.waiter for answer in primary.answers()} == {"read", "write"}


@pytest.mark.parametrize("is_later_beacon", [False, True])
def test_r12_only_the_acknowledgement_of_a_later_beacon_cancels_the_removal(primary, is_later_beacon):
    stamp = primary.last_stamp
    signal_gone(primary, "b")
    primary.run_for(50)
    primary.ack_beacon(sent_us=None if is_later_beacon else stamp)
    primary.clear()
    primary.run_for(150)
    assert (primary.last_swap() is None) == is_later_beacon


def test_r12_backup_that_exits_during_a_swap_is_removed_in_the_next_epoch(primary):
    primary.ack_beacon(C)
    primary.fsync()
    primary.run_for(100)
    growth = primary.last_swap()
    assert growth.in_sync == (A, B, C)
    signal_gone(primary, "b")
    primary.effects.pop()  # this request loses the race with the earlier one
    primary.grant_swap()
    primary.fsync()
    primary.tick(1)
    assert (primary.last_swap().epoch, primary.last_swap().in_sync) == (growth.epoch + 1, (A, C))


def test_r12_exit_of_a_server_that_is_not_required_changes_nothing(primary):
    signal_gone(primary, "c")
    assert primary.last_swap() is None
