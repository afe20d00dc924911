"""The cases of `min_copies` (R20) and of kept members (R5) that need exact control of the messages."""

from es.replication.messages import CompareAndSwap, Leaving, Member, Registered, sorted_members
from es.replication.witness import Witness
from es.testing.example_ledger import Credit
from tests.unit.es.replication.driver import CLUSTER, TIMING, A, B, Driver, refusal_code, register


def new_primary(in_sync=(A, B), min_copies=2):
    driver = Driver(min_copies=min_copies)
    driver.deliver(Registered(register(1, A, *in_sync), 0))
    driver.fsync()
    driver.grant_swap()
    driver.fsync()
    return driver


def serving_primary():
    driver = new_primary()
    driver.ack_beacon()
    assert driver.replica.active
    driver.clear()
    return driver


def test_r20_a_new_log_queues_its_first_request_until_the_backup_has_it():
    driver = new_primary()
    assert driver.submit("first", Credit("x", 1)) is None
    driver.fsync()
    assert driver.copies() == []
    driver.ack()
    assert driver.copies() == [2]


def test_r20_a_lone_primary_reports_how_long_it_has_refused_requests_although_no_batch_waits():
    driver = new_primary(in_sync=[A])
    assert refusal_code(driver.replica.read_position("reader", driver.now)) == "NOT_ACTIVE"
    driver.run_for(3_000)
    assert driver.replica.node.commit_seq == driver.head_seq
    assert driver.replica.commit_wait_us(driver.now) == 3_000_000


def test_r20_a_replaced_disk_that_is_put_back_counts_again_in_a_new_epoch():
    driver = serving_primary()
    driver.ack_beacon(Member("b", "b2"), seq=0)
    driver.run_for(1_000)
    assert driver.last_swap() is None

    driver.ack_beacon(B)
    driver.run_for(100)
    driver.grant_swap()
    driver.ack_beacon(B)
    assert driver.submit("client", Credit("x", 1)) is None
    driver.fsync()
    driver.ack()
    driver.fsync()
    driver.ack()
    assert driver.copies() == [2]


def test_r20_a_retry_counts_a_backup_that_has_not_compared_its_log_in_the_new_epoch():
    driver = serving_primary()
    driver.submit("client", Credit("x", 1))
    driver.fsync()
    driver.ack()
    driver.submit("retry", Credit("x", 1))
    driver.deliver(Registered(register(3, A, A, B, author=driver.replica.node.life), 0))
    driver.ack_beacon(seq=0)
    assert driver.copies() == [2, 2]


def test_r16_a_claim_may_keep_a_server_that_is_no_longer_configured_but_that_server_may_not_lead():
    deleted = Member("c", "c1")
    witness = Witness(register(1, A, A, B, deleted), TIMING, 0, ["a", "b"])
    now_us = TIMING.grace_us
    for claimant in (deleted, B):
        witness.step(CompareAndSwap(CLUSTER, 1, claimant, claimant, sorted_members(B, deleted), "", now_us), now_us)
    assert witness.register == register(2, B, B, deleted)


def test_r20_a_primary_that_has_committed_but_not_opened_does_not_hand_over():
    driver = new_primary(min_copies=3)
    driver.ack_beacon()
    driver.collect(driver.replica.leave(driver.now))
    driver.ack_beacon()
    driver.repeat_register()
    assert driver.sent(Leaving) == []
