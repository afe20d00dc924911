"""The replication rules, one by one, on a single replica."""

import pytest

from es.codec import Batch, BatchBuilder, encode_batch
from es.log.base import NodeIdentity
from es.log.memory import MemoryLog
from es.replication.backup import FOLLOWED_BATCHES_MAX
from es.replication.effects import WITNESS, Halt
from es.replication.events import EpochStarted, OutageExtended, decode_event, encode_event
from es.replication.messages import (
    Ack,
    Batches,
    Beacon,
    BeaconAck,
    Fetch,
    Frame,
    Granted,
    Heartbeat,
    Member,
    Mismatch,
    Outdated,
    Prevote,
    Registered,
    RolledBack,
    unpack_register,
)
from es.replication.metadata_keys import PROPOSED, REGISTER
from es.replication.role_transitions import Role
from es.testing.example_ledger import Credit, Credited, Ledger, ReadTotal
from tests.unit.es.replication.driver import (
    CLUSTER,
    TIMING,
    WALL_US,
    A,
    B,
    Driver,
    answers_by_waiter,
    refusal_code,
    register,
)

GRACE_MS = TIMING.grace_us / 1_000
SHRINK_MS = TIMING.shrink_us / 1_000
HANDOVER_MS = TIMING.handover_us / 1_000
STALL_MS = TIMING.stall_us / 1_000
BEACON_MS = TIMING.beacon_us / 1_000


@pytest.fixture
def solo_primary() -> Driver:
    """A primary that is the only in-sync node."""
    driver = Driver()
    driver.become_primary()
    return driver


@pytest.fixture
def primary(solo_primary: Driver) -> Driver:
    """A primary with an in-sync backup."""
    solo_primary.join()
    assert solo_primary.replica.node.register is not None
    assert solo_primary.replica.node.register.in_sync == (A, B)
    return solo_primary


@pytest.fixture
def backup() -> Driver:
    """Node `b` with an empty log, following `a` in epoch 3."""
    driver = Driver(B)
    driver.follow()
    return driver


def extensions(driver: Driver) -> list[OutageExtended]:
    """Return the log's OutageExtended events."""
    events = [
        decode_event(entry) for batch in driver.log.batches() for entry in batch.entries if entry.application == "es"
    ]
    return [event for event in events if isinstance(event, OutageExtended)]


def batch_after(driver: Driver, amount: int, epoch: int = 3) -> Batch:
    """Return a batch that continues the backup's chain."""
    head = driver.replica.node.chain.head
    builder = BatchBuilder(epoch, head.seq + 1, head.hash, head.ts_us + 1)
    builder.add("ledger", ("Credited", 1, "client", f"credit {head.seq + 1}", (amount,)))
    return builder.seal()


def frame(batch: Batch, epoch: int = 3, commit_seq: int = 0) -> Frame:
    return Frame(CLUSTER, epoch, commit_seq, batch.data)


def beacon(driver: Driver, epoch: int = 3, head: Batch | None = None, commit_seq: int = 0) -> Beacon:
    """Return a heartbeat from node `a` whose log ends at `head`, or by default where the backup's log ends."""
    backup_head = driver.replica.node.chain.head
    seq, hash_ = (head.last_seq, head.hash) if head is not None else (backup_head.seq, backup_head.hash)
    return Beacon(register(epoch, A, A, B), seq, hash_, commit_seq, backup_head.ts_us, driver.now_us)


# -- R1


def test_r1_write_is_answered_after_both_nodes_fsync_it(primary: Driver) -> None:
    assert primary.submit("w", Credit("x", 5)) is None
    assert [batch.last_seq for batch in primary.published()] == [primary.head_seq]
    primary.ack()
    assert primary.answers() == []
    primary.fsync()
    assert answers_by_waiter(primary) == {"w": Credited("x", 5)}
    assert primary.copies() == [2]


def test_r1_fsync_on_the_primary_alone_does_not_commit(primary: Driver) -> None:
    primary.submit("w", Credit("x", 5))
    primary.fsync()
    assert primary.answers() == []
    primary.ack()
    assert answers_by_waiter(primary) == {"w": Credited("x", 5)}


def test_r1_retry_and_read_wait_for_the_original_write_to_commit(primary: Driver) -> None:
    primary.submit("first", Credit("x", 5))
    primary.submit("again", Credit("x", 5))
    primary.submit("read", ReadTotal())
    primary.fsync()
    for _ in range(2):
        primary.ack_beacon(seq=primary.replica.node.commit_seq)
    assert primary.answers() == []
    primary.ack()
    assert answers_by_waiter(primary) == {"first": Credited("x", 5), "again": Credited("x", 5), "read": 5}


def test_r1_acknowledgement_from_an_older_epoch_is_ignored(primary: Driver) -> None:
    primary.submit("w", Credit("x", 5))
    primary.fsync()
    primary.ack(epoch=primary.epoch - 1)
    assert primary.answers() == []
    assert primary.replica.node.ignored["stale epoch"] == 1


def test_r1_refusal_is_returned_without_replication(primary: Driver) -> None:
    assert primary.submit("w", Credit("x", -1)) == "amount out of range"
    assert primary.published() == []


# -- R2


def test_r2_acknowledgement_with_a_wrong_hash_is_ignored(primary: Driver) -> None:
    primary.submit("w", Credit("x", 5))
    primary.fsync()
    primary.ack(hash_=bytes(32))
    assert primary.answers() == []
    assert primary.replica.node.ignored["acknowledged another chain"] == 1


def test_r2_backup_acknowledges_only_fsynced_batches(backup: Driver) -> None:
    batch = batch_after(backup, 5)
    backup.deliver(frame(batch))
    assert backup.sent(Ack) == []
    backup.deliver(beacon(backup, head=batch))
    assert [ack.durable_seq for ack in backup.sent(BeaconAck)] == [0]
    backup.fsync()
    assert [(ack.durable_seq, ack.hash, ack.epoch) for ack in backup.sent(Ack, "a")] == [(1, batch.hash, 3)]


@pytest.mark.parametrize("promised_by", ["register", "promise"])
def test_r2_backup_ignores_messages_from_an_older_epoch(backup: Driver, promised_by: str) -> None:
    if promised_by == "register":
        backup.deliver(Registered(register(5, A, A, B), 0))
        backup.fsync()
    else:
        backup.tick(GRACE_MS)
        backup.deliver(Granted(CLUSTER, 3, B))
    backup.clear()
    batch = batch_after(backup, 5)
    backup.deliver(frame(batch))
    backup.deliver(beacon(backup, head=batch))
    backup.deliver(Batches(CLUSTER, 3, 0, 0, bytes(32), 1, (batch.data,)))
    assert backup.head_seq == 0
    assert backup.sent(BeaconAck) == []
    assert backup.replica.node.ignored["stale epoch"] == 3


def test_r2_backup_tells_a_stale_primary_the_current_epoch(backup: Driver) -> None:
    backup.deliver(Registered(register(5, B, B), 0))
    backup.clear()
    backup.deliver(beacon(backup, epoch=3))
    assert backup.sent(Outdated, "a") == [Outdated(CLUSTER, 5)]


def test_r2_backup_that_lost_acknowledged_batches_is_halted(primary: Driver) -> None:
    stale_seq = primary.head_seq
    primary.submit("w", Credit("x", 5))
    primary.fsync()
    primary.ack()
    primary.deliver(Fetch(CLUSTER, primary.epoch, B, stale_seq, primary.replica.node.chain.hash_at(stale_seq) or b""))
    assert primary.sent(Batches, "b") == [], "not repaired: it could be promoted meanwhile"
    [notice] = primary.sent(RolledBack, "b")
    assert notice.seq == primary.head_seq
    backup = Driver(B)
    backup.follow(notice.epoch)
    backup.deliver(notice)
    assert backup.replica.role is Role.HALTED
    assert [effect.code for effect in backup.effects if isinstance(effect, Halt)] == ["ROLLED_BACK"]


def test_r2_rollback_is_detected_against_acknowledgements_of_earlier_epochs(primary: Driver) -> None:
    acknowledged_seq = primary.head_seq
    primary.run_for(SHRINK_MS + 1)
    primary.grant_swap()
    primary.fsync()
    primary.deliver(
        Fetch(
            CLUSTER,
            primary.epoch,
            B,
            acknowledged_seq - 1,
            primary.replica.node.chain.hash_at(acknowledged_seq - 1) or b"",
        )
    )
    assert [notice.seq for notice in primary.sent(RolledBack, "b")] == [acknowledged_seq]


def test_r2_rollback_notice_for_another_incarnation_is_ignored(backup: Driver) -> None:
    backup.deliver(RolledBack(CLUSTER, 3, Member("b", "another"), 9))
    assert backup.replica.role is Role.FOLLOWING


def test_r2_rollback_notice_is_ignored_if_the_backup_has_the_batch_by_now(backup: Driver) -> None:
    batch = batch_after(backup, 3)
    backup.deliver(frame(batch))
    backup.fsync()
    backup.deliver(RolledBack(CLUSTER, 3, B, batch.last_seq))
    assert backup.replica.role is Role.FOLLOWING
    assert backup.replica.node.ignored["rolled back no longer"] == 1


# -- R3


def test_r3_silent_backup_is_dropped_only_through_the_witness(primary: Driver) -> None:
    primary.submit("w", Credit("x", 5))
    primary.fsync()
    primary.run_for(SHRINK_MS)
    assert primary.last_swap() is None
    primary.tick(1)
    swap = primary.last_swap()
    assert swap is not None
    assert (swap.primary, swap.in_sync) == (A, (A,))
    assert primary.answers() == []
    primary.grant_swap()
    primary.fsync()
    assert answers_by_waiter(primary) == {"w": Credited("x", 5)}
    assert primary.copies() == [1]


def test_r3_backup_that_answers_beacons_but_does_not_fsync_is_dropped(primary: Driver) -> None:
    acknowledged_seq = primary.head_seq
    primary.submit("w", Credit("x", 5))
    primary.fsync()
    for _ in range(9):
        primary.tick(BEACON_MS)
        primary.ack_beacon(seq=acknowledged_seq)
    swap = primary.last_swap()
    assert swap is not None
    assert swap.in_sync == (A,)


def test_r3_a_backup_whose_fsync_stalls_stops_acknowledging_beacons(backup: Driver) -> None:
    backup.deliver(frame(batch_after(backup, 5)))
    backup.now_us += TIMING.stall_us + 1
    backup.deliver(beacon(backup))
    assert backup.sent(BeaconAck) == []
    assert backup.replica.node.ignored["beacon while stalled"] == 1


# -- R4


def test_r4_pending_member_is_required_for_commits_before_it_is_in_sync(solo_primary: Driver) -> None:
    solo_primary.ack_beacon()
    solo_primary.submit("w", Credit("x", 5))
    solo_primary.fsync()
    assert solo_primary.answers() == []
    solo_primary.tick(1)
    swap = solo_primary.last_swap()
    assert swap is not None
    assert swap.in_sync == (A, B)
    solo_primary.ack()
    assert answers_by_waiter(solo_primary) == {"w": Credited("x", 5)}


def test_r4_member_behind_the_commit_point_is_not_added_to_in_sync(solo_primary: Driver) -> None:
    stale_seq = solo_primary.head_seq
    solo_primary.submit("w", Credit("x", 5))
    solo_primary.fsync()
    solo_primary.ack_beacon(seq=stale_seq)
    solo_primary.fsync()
    solo_primary.tick(1)
    assert solo_primary.last_swap() is None
    solo_primary.clear()
    solo_primary.submit("not kept waiting", Credit("y", 1))
    solo_primary.fsync()
    assert answers_by_waiter(solo_primary) == {"not kept waiting": Credited("y", 6)}
    solo_primary.ack_beacon()
    solo_primary.fsync()
    solo_primary.tick(1)
    assert solo_primary.last_swap() is not None


def test_r4_member_that_answers_no_beacon_is_not_added_to_in_sync(solo_primary: Driver) -> None:
    solo_primary.tick(SHRINK_MS + 1)
    solo_primary.ack()
    solo_primary.fsync()
    solo_primary.tick(1)
    assert solo_primary.last_swap() is None


def test_r4_member_that_has_not_applied_its_log_is_not_added_to_in_sync(solo_primary: Driver) -> None:
    chain = solo_primary.replica.node.chain
    solo_primary.deliver(BeaconAck(CLUSTER, 2, B, solo_primary.now_us, chain.head.seq, chain.head.hash, applied_seq=0))
    solo_primary.fsync()
    solo_primary.tick(1)
    assert solo_primary.last_swap() is None


def test_r4_silent_pending_member_is_required_until_a_new_epoch(solo_primary: Driver) -> None:
    solo_primary.ack_beacon()
    solo_primary.submit("w", Credit("x", 5))
    solo_primary.fsync()
    solo_primary.run_for(SHRINK_MS + 3 * BEACON_MS)
    swap = solo_primary.last_swap()
    assert swap is not None
    assert swap.in_sync == (A,)
    assert solo_primary.answers() == []
    solo_primary.grant_swap()
    solo_primary.fsync()
    assert answers_by_waiter(solo_primary) == {"w": Credited("x", 5)}


# -- R5


def test_r5_promise_is_durable_before_the_claim(backup: Driver) -> None:
    backup.tick(GRACE_MS)
    assert [prevote.epoch for prevote in backup.sent(Prevote, WITNESS)] == [3]
    backup.deliver(Granted(CLUSTER, 3, B))
    assert backup.last_swap() is None
    backup.deliver(beacon(backup))
    assert backup.sent(BeaconAck) == []
    backup.fsync()
    assert backup.log.record("promised") == (4).to_bytes(8, "big")
    swap = backup.last_swap()
    assert swap is not None
    assert (swap.epoch, swap.primary, swap.in_sync) == (3, B, (B,))


def test_r5_write_queued_before_the_promise_triggers_no_claim_or_ack(backup: Driver) -> None:
    backup.deliver(frame(batch_after(backup, 5)))
    backup.tick(GRACE_MS)
    backup.deliver(Granted(CLUSTER, 3, B))
    backup.fsync(writes_max=1)
    assert backup.log.head().seq == 1
    assert backup.last_swap() is None
    backup.fsync()
    assert backup.last_swap() is not None
    assert backup.sent(Ack) == []


def test_r5_promise_survives_a_restart(backup: Driver) -> None:
    backup.tick(GRACE_MS)
    backup.deliver(Granted(CLUSTER, 3, B))
    backup.fsync()
    restarted = Driver(B, backup.log, now_us=backup.now_us + 1_000)
    restarted.deliver(frame(batch_after(restarted, 5)))
    assert restarted.head_seq == 0
    assert restarted.replica.node.ignored["stale epoch"] == 1


def test_r5_no_prevote_is_sent_while_beacons_arrive(backup: Driver) -> None:
    for _ in range(20):
        backup.tick(BEACON_MS)
        backup.deliver(beacon(backup))
    backup.tick(GRACE_MS - 1)
    assert backup.sent(Prevote) == []


def test_r5_prevote_grant_is_ignored_after_a_new_beacon(backup: Driver) -> None:
    backup.tick(GRACE_MS)
    backup.deliver(beacon(backup))
    backup.deliver(Granted(CLUSTER, 3, B))
    assert backup.replica.role is Role.FOLLOWING
    assert backup.replica.node.ignored["grant after the primary spoke"] == 1


def test_r5_out_of_sync_backup_sends_no_prevote() -> None:
    out_of_sync_backup = Driver(B)
    out_of_sync_backup.deliver(Registered(register(3, A, A), 0))
    out_of_sync_backup.fsync()
    out_of_sync_backup.tick(3 * GRACE_MS)
    assert out_of_sync_backup.sent(Prevote) == []


def test_r5_grace_period_starts_again_when_the_backup_restarts() -> None:
    first_run = Driver(B)
    first_run.follow()
    restarted = Driver(B, first_run.log, now_us=first_run.now_us + 10 * TIMING.grace_us)
    restarted.repeat_register()
    restarted.tick(GRACE_MS - 1)
    assert restarted.sent(Prevote) == []
    restarted.tick(1)
    assert len(restarted.sent(Prevote)) == 1


def test_r5_new_primary_serves_only_after_its_first_batch_commits(backup: Driver) -> None:
    committed_batch, tail_batch = batch_after(backup, 5), None
    backup.deliver(frame(committed_batch))
    backup.fsync()
    tail_batch = batch_after(backup, 7)
    backup.deliver(frame(tail_batch, commit_seq=1))
    backup.fsync()
    backup.tick(GRACE_MS)
    backup.deliver(Granted(CLUSTER, 3, B))
    backup.fsync()
    backup.clear()
    backup.tick(2 * BEACON_MS)
    backup.grant_swap()
    backup.submit("read", ReadTotal())
    assert backup.replica.role is Role.OPENING
    assert backup.answers() == []
    backup.fsync()
    assert backup.replica.active
    assert answers_by_waiter(backup) == {"read": 12}
    [opening_batch] = [batch for batch in backup.published() if batch.epoch == 4]
    epoch_started = decode_event(opening_batch.entries[0])
    assert isinstance(epoch_started, EpochStarted)
    assert (epoch_started.primary, epoch_started.in_sync, epoch_started.cause) == ("b", ("b",), "failover")
    assert epoch_started.silence_ms == GRACE_MS
    assert isinstance(decode_event(opening_batch.entries[1]), OutageExtended)
    assert opening_batch.prev_hash == tail_batch.hash


# -- R10


def test_r10_primary_stores_a_new_register_before_committing_under_it(primary: Driver) -> None:
    """A disk write that started before the new register (the set of in-sync nodes) arrived does not include it.

    If the primary then died and the witness were lost, the dropped backup would count as in sync again.
    """
    primary.submit("w1", Credit("x", 5))
    primary.fsync()
    primary.run_for(SHRINK_MS + BEACON_MS)
    primary.submit("w2", Credit("x", 1))
    primary.grant_swap()
    primary.fsync(1)
    assert (primary.head_seq > primary.replica.node.chain.durable.seq, primary.answers()) == (True, [])
    primary.fsync()
    assert {answer.waiter for answer in primary.answers()} == {"w1", "w2"}
    stored_register = primary.log.record(REGISTER)
    assert stored_register is not None and unpack_register(stored_register) == primary.replica.node.register


def test_r10_primary_stores_a_proposed_register_before_asking_the_witness(solo_primary: Driver) -> None:
    """The primary must store its proposal before sending it to the witness.

    Otherwise a crash and the loss of the witness would leave no record that the backup may have taken over.
    """
    solo_primary.ack_beacon()
    solo_primary.tick(1)
    assert solo_primary.replica.leading is not None and solo_primary.replica.leading.pending == B
    assert solo_primary.last_swap() is None
    solo_primary.fsync()
    solo_primary.tick(1)
    swap = solo_primary.last_swap()
    assert swap is not None and swap.in_sync == (A, B)
    stored_register = solo_primary.log.record(PROPOSED)
    assert stored_register is not None
    assert unpack_register(stored_register) == register(swap.epoch + 1, A, A, B, author=swap.author)


# -- R6


def test_r6_a_restarted_primary_claims_a_new_epoch(primary: Driver) -> None:
    restarted = Driver(A, primary.log, now_us=primary.now_us + 1_000)
    assert restarted.epoch == 3
    assert refusal_code(restarted.submit("w", Credit("x", 5))) == "NOT_ACTIVE"
    restarted.tick()
    assert restarted.last_swap() is None, "no witness reply since the restart (R16)"
    restarted.repeat_register()
    swap = restarted.last_swap()
    assert swap is not None
    assert (swap.epoch, swap.in_sync) == (3, (A,))
    restarted.grant_swap()
    restarted.fsync()
    assert (restarted.epoch, restarted.replica.active) == (4, True)


def test_r6_swap_from_before_a_restart_does_not_make_the_node_primary(primary: Driver) -> None:
    earlier_run = primary.replica.node.life
    restarted = Driver(A, primary.log, now_us=primary.now_us + 1_000)
    restarted.repeat_register()
    assert restarted.last_swap() is not None
    restarted.deliver(Registered(register(4, A, A, author=earlier_run), 0))
    assert restarted.replica.role is Role.FOLLOWING
    restarted.fsync()
    restarted.clear()
    restarted.tick(BEACON_MS)
    swap = restarted.last_swap()
    assert swap is not None
    assert swap.epoch == 4


def test_r6_node_with_a_wiped_disk_does_not_claim_its_old_role() -> None:
    wiped_node = Driver(Member("a", "a2"), MemoryLog(NodeIdentity(CLUSTER, "a", "a2")))
    wiped_node.deliver(Registered(register(3, A, A, B), 0))
    wiped_node.fsync()
    wiped_node.tick(3 * GRACE_MS)
    assert wiped_node.last_swap() is None
    assert wiped_node.sent(Prevote) == []


def test_r6b_waiting_requests_survive_an_epoch_change_under_the_same_primary(primary: Driver) -> None:
    primary.submit("w", Credit("x", 5))
    primary.fsync()
    primary.run_for(SHRINK_MS + 1)
    primary.submit("late", Credit("y", 1))
    primary.grant_swap()
    primary.fsync()
    assert answers_by_waiter(primary) == {"w": Credited("x", 5), "late": Credited("y", 6)}


def test_r6b_waiting_requests_are_dropped_after_another_node_was_primary(primary: Driver) -> None:
    primary.submit("w", Credit("x", 5))
    primary.fsync()
    primary.deliver(Registered(register(4, B, A, B), 0))
    primary.fsync()
    assert primary.replica.role is Role.FOLLOWING
    primary.deliver(Registered(register(5, A, A), 0))
    primary.fsync()
    primary.tick()
    primary.grant_swap()
    primary.fsync()
    assert primary.replica.active
    assert primary.answers() == []
    assert refusal_code(Driver(B).submit("w", ReadTotal())) == "NOT_ACTIVE"


# -- R7


def test_r7_read_needs_the_acknowledgement_of_a_later_beacon(primary: Driver) -> None:
    earlier_stamp = primary.last_stamp
    primary.submit("read", ReadTotal())
    assert [sent.sent_us for sent in primary.beacons()] == [earlier_stamp + 1], "the clock has not advanced"
    primary.ack_beacon(sent_us=earlier_stamp)
    primary.ack_beacon(sent_us=earlier_stamp + 2)
    primary.ack()
    assert primary.answers() == []
    primary.ack_beacon()
    assert answers_by_waiter(primary) == {"read": 0}


@pytest.mark.parametrize("kind", ["command", "position"])
def test_r7_an_old_clock_reading_does_not_let_an_earlier_beacon_confirm_a_read(primary, kind):
    earlier_stamp = primary.last_stamp
    primary.now_us = earlier_stamp - 1  # stamps run ahead of the clock if several beacons share one reading
    if kind == "command":
        primary.submit("read", ReadTotal())
    else:
        primary.replica.read_position("read", primary.now)
    primary.ack_beacon(sent_us=earlier_stamp)
    assert primary.answers() == []
    primary.ack_beacon()
    assert list(answers_by_waiter(primary)) == ["read"]


def test_r7_reads_that_arrive_during_a_round_trip_share_the_next_beacon(primary: Driver) -> None:
    for waiter in range(5):
        primary.submit(waiter, ReadTotal())
    primary.ack_beacon()
    assert list(answers_by_waiter(primary)) == [0]
    primary.ack_beacon()
    assert (len(primary.answers()), len(primary.beacons())) == (5, 2)


def test_r7_a_periodic_beacon_replaces_a_lost_one(primary: Driver) -> None:
    primary.submit("first", ReadTotal())
    primary.submit("second", ReadTotal())
    primary.tick(BEACON_MS)
    primary.ack_beacon()
    assert list(answers_by_waiter(primary)) == ["first", "second"]


def test_r7_beacons_for_reads_do_not_postpone_the_timers(primary: Driver) -> None:
    primary.now_us = primary.replica.deadline(primary.now)
    primary.submit("read", ReadTotal())
    assert primary.replica.deadline(primary.now) == primary.now_us


def test_r7_primary_without_in_sync_backups_serves_reads_at_once(solo_primary: Driver) -> None:
    solo_primary.run_for(10 * HANDOVER_MS)
    solo_primary.submit("read", ReadTotal())
    assert answers_by_waiter(solo_primary) == {"read": 0}


# -- R8


def test_r8_a_divergent_suffix_is_cut_and_replaced_in_one_write(backup: Driver) -> None:
    common_batch = batch_after(backup, 1)
    backup.deliver(frame(common_batch))
    lost_batch = batch_after(backup, 2)
    backup.deliver(frame(lost_batch))
    backup.fsync()
    builder = BatchBuilder(5, 2, common_batch.hash, lost_batch.ts_us + 1)
    builder.add("es", encode_event(EpochStarted("a", ("a", "b"), "start", 0, 0)))
    primary_batch = builder.seal()
    backup.deliver(Registered(register(5, A, A, B), 0))
    backup.fsync()
    [fetch] = backup.sent(Fetch, "a")[-1:]
    assert (fetch.after_seq, fetch.hash) == (2, lost_batch.hash)
    backup.clear()
    backup.deliver(Mismatch(CLUSTER, 5, lost_batch.hash, 2, primary_batch.hash))
    [fetch] = backup.sent(Fetch, "a")
    assert (fetch.after_seq, fetch.hash) == (1, common_batch.hash)
    backup.deliver(Batches(CLUSTER, 5, 2, 1, common_batch.hash, 2, (primary_batch.data,)))
    assert [(persist.write.truncate_after, len(persist.write.batches)) for persist in backup.writes] == [(1, 1)]
    backup.fsync()
    assert [batch.hash for batch in backup.log.batches()] == [common_batch.hash, primary_batch.hash]
    assert [(ack.durable_seq, ack.hash) for ack in backup.sent(Ack)] == [(2, primary_batch.hash)]


def test_r8_backup_with_a_full_buffer_fetches_only_after_fsync(backup: Driver) -> None:
    for _ in range(FOLLOWED_BATCHES_MAX):
        backup.deliver(frame(batch_after(backup, 1)))
    next_batch = batch_after(backup, 1)
    backup.clear()
    backup.deliver(beacon(backup, head=next_batch, commit_seq=FOLLOWED_BATCHES_MAX))
    for _ in range(20):
        backup.tick(BEACON_MS)
    assert backup.sent(Fetch) == []
    backup.fsync()
    backup.tick(BEACON_MS)
    assert [fetch.after_seq for fetch in backup.sent(Fetch)] == [FOLLOWED_BATCHES_MAX]


def test_r8_catching_up_backup_fetches_more_right_after_fsync(backup: Driver) -> None:
    builder, batches = BatchBuilder(3, 1, bytes(32), WALL_US), []
    for number in range(FOLLOWED_BATCHES_MAX):
        builder.add("es", encode_event(EpochStarted("a", ("a", "b"), "start", 0, 0)))
        batches.append(builder.seal())
        builder = BatchBuilder(3, number + 2, batches[-1].hash, WALL_US)
    backup.clear()
    data = tuple(batch.data for batch in batches)
    backup.deliver(Batches(CLUSTER, 3, len(data), 0, bytes(32), len(data) + 1, data))
    assert backup.sent(Fetch) == []
    backup.fsync()
    assert [fetch.after_seq for fetch in backup.sent(Fetch)] == [FOLLOWED_BATCHES_MAX]


def test_r8_backup_with_a_full_buffer_still_compares_chains_in_a_new_epoch(backup: Driver) -> None:
    """Skipping the comparison would deadlock: commits wait for it, and only a commit frees the buffer."""
    for _ in range(FOLLOWED_BATCHES_MAX):
        backup.deliver(frame(batch_after(backup, 1)))
    backup.fsync()
    backup.follow(5)
    backup.run_for(6 * BEACON_MS)
    assert {fetch.after_seq for fetch in backup.sent(Fetch)} == {FOLLOWED_BATCHES_MAX}


def test_r8_mismatch_reply_to_an_outdated_fetch_is_ignored(backup: Driver) -> None:
    backup.deliver(frame(batch_after(backup, 1)))
    backup.fsync()
    backup.clear()
    backup.deliver(Mismatch(CLUSTER, 3, b"\1" * 32, 0, bytes(32)))
    assert backup.sent(Fetch) == []
    assert sum(backup.replica.node.ignored.values()) == 1


def test_r8_divergence_below_the_commit_point_halts_the_backup(backup: Driver) -> None:
    local_batch = batch_after(backup, 1)
    backup.deliver(frame(local_batch))
    backup.deliver(beacon(backup, head=local_batch, commit_seq=1))
    backup.fsync()
    assert backup.replica.node.commit_seq == 1
    builder = BatchBuilder(4, 1, bytes(32), local_batch.ts_us)
    builder.add("es", encode_event(EpochStarted("a", ("a",), "start", 0, 0)))
    backup.deliver(Registered(register(4, A, A, B), 0))
    backup.deliver(Batches(CLUSTER, 4, 1, 0, bytes(32), 1, (builder.seal().data,)))
    assert [effect.code for effect in backup.effects if isinstance(effect, Halt)] == ["HISTORY_DIVERGED"]
    assert backup.replica.role is Role.HALTED


# -- R9


def test_r9_primary_pauses_beacons_and_heartbeats_while_its_disk_hangs(primary: Driver) -> None:
    primary.submit("w", Credit("x", 5))
    primary.now_us += TIMING.stall_us + 1
    primary.clear()
    for _ in range(5):
        primary.tick(BEACON_MS)
    assert primary.beacons() == []
    assert primary.sent(Heartbeat) == []
    assert not primary.replica.may_send_heartbeats(primary.now)
    primary.fsync()
    primary.tick(2 * BEACON_MS)
    assert len(primary.beacons()) == 1
    assert len(primary.sent(Heartbeat, WITNESS)) == 1


class AlwaysDue(Ledger):
    """A ledger with a deadline that has passed."""

    def fresh(self) -> AlwaysDue:
        return AlwaysDue()

    def next_deadline(self) -> int | None:
        return 1


@pytest.mark.parametrize("machine", [Ledger(), AlwaysDue()], ids=["nothing due", "something due"])
def test_r9_a_hanging_disk_does_not_make_the_loop_spin(machine: Ledger) -> None:
    driver = Driver(machines=[machine])
    driver.become_primary()
    driver.submit("w", Credit("x", 5))
    driver.now_us += TIMING.stall_us + 1
    driver.tick(BEACON_MS)
    assert driver.replica.deadline(driver.now) == driver.now.next_multiple_us(TIMING.beacon_us)


def test_r9_halted_node_sends_nothing(backup: Driver) -> None:
    backup.deliver(RolledBack(CLUSTER, 3, B, 9))
    backup.clear()
    backup.tick(10 * GRACE_MS)
    backup.deliver(beacon(backup))
    assert backup.effects == []
    assert not backup.replica.may_send_heartbeats(backup.now)
    assert refusal_code(backup.submit("w", ReadTotal())) == "NOT_ACTIVE"


def test_r9_a_primary_whose_disk_hangs_does_not_drop_its_backup(primary: Driver) -> None:
    primary.submit("w", Credit("x", 5))
    primary.ack()
    for _ in range(40):
        primary.tick(BEACON_MS)
    primary.fsync()
    assert answers_by_waiter(primary) == {"w": Credited("x", 5)}
    primary.run_for(SHRINK_MS)
    assert primary.last_swap() is None
    primary.run_for(1)
    assert primary.last_swap() is not None


def test_r3_a_primary_that_was_frozen_does_not_drop_its_backup(primary: Driver) -> None:
    primary.tick(SHRINK_MS + BEACON_MS)
    assert primary.last_swap() is None
    primary.run_for(SHRINK_MS)
    assert primary.last_swap() is None
    primary.run_for(1)
    assert primary.last_swap() is not None


def test_r13_process_pause_extends_deadlines_by_its_length(solo_primary: Driver) -> None:
    solo_primary.submit("w", Credit("x", 5))
    solo_primary.fsync()
    solo_primary.tick(TIMING.stall_us / 1_000 + 1)
    solo_primary.submit("v", Credit("y", 5))
    solo_primary.fsync()
    assert extensions(solo_primary)[-1].by_us == TIMING.stall_us + 1_000
    extension_count = len(extensions(solo_primary))
    solo_primary.tick(TIMING.stall_us / 1_000)
    solo_primary.submit("u", Credit("z", 5))
    solo_primary.fsync()
    assert len(extensions(solo_primary)) == extension_count, "a shorter pause is not an outage"


def test_r8_frames_buffered_beyond_a_gap_are_discarded_once_it_is_filled(backup: Driver) -> None:
    first_batch = batch_after(backup, 3)
    second_batch = encode_batch(
        3, first_batch.last_seq + 1, first_batch.hash, first_batch.ts_us + 1, first_batch.entries
    )
    backup.deliver(frame(second_batch))
    backup.deliver(Batches(CLUSTER, 3, 0, 0, bytes(32), second_batch.last_seq, (first_batch.data, second_batch.data)))
    assert backup.head_seq == second_batch.last_seq
    following = backup.replica.following
    assert following is not None and following._out_of_order_batches == {}


def test_clean_stop_stores_the_commit_point(primary: Driver) -> None:
    primary.submit("w", Credit("x", 5))
    primary.fsync()
    primary.ack()
    assert primary.log.commit_seq() < primary.head_seq == primary.replica.node.commit_seq
    primary.collect(primary.replica.stop(primary.now))
    primary.fsync()
    assert primary.log.commit_seq() == primary.head_seq
    assert primary.replica.stop(primary.now) == [], "already stored"


def test_halted_node_writes_nothing_when_stopped(backup: Driver) -> None:
    local_batch = batch_after(backup, 1)
    backup.deliver(frame(local_batch))
    backup.fsync()
    backup.deliver(beacon(backup, head=local_batch, commit_seq=1))
    assert backup.log.commit_seq() < backup.replica.node.commit_seq
    backup.deliver(RolledBack(CLUSTER, 3, B, 9))
    assert backup.replica.role is Role.HALTED
    assert backup.replica.stop(backup.now) == []
