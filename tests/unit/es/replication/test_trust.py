"""A node trusts a peer only as far as the peer's role allows (R1, R2, R7, R15, R16).

The senders here have a valid server key, but send messages that a correct server never would.
"""

import pytest

from es.codec import GENESIS_HASH, Batch, BatchBuilder
from es.replication.effects import WITNESS, Halt
from es.replication.messages import (
    NUMBER_END,
    Ack,
    Batches,
    Beacon,
    BeaconAck,
    CompareAndSwap,
    Fetch,
    Frame,
    Granted,
    Heartbeat,
    Member,
    Message,
    Mismatch,
    Outdated,
    Prevote,
    Registered,
    RolledBack,
)
from es.replication.progress import DISKS_HEARD_MAX, MEMBERS_HEARD_MAX
from es.replication.role_transitions import Role
from es.testing.example_ledger import Credit, Credited, ReadTotal
from tests.unit.es.replication.driver import CLUSTER, TIMING, A, B, Driver, answers_by_waiter, register

MAX_NUMBER = NUMBER_END - 1
"""The highest valid epoch or sequence number."""

GRACE_MS = TIMING.grace_us / 1_000
BEACON_MS = TIMING.beacon_us / 1_000
B_WIPED = Member("b", "b2")
C = Member("c", "c1")
HASH = bytes(32)


@pytest.fixture
def primary() -> Driver:
    """Return node `a` as primary, with `b` in sync."""
    driver = Driver()
    driver.become_primary()
    driver.join()
    return driver


@pytest.fixture
def backup() -> Driver:
    """Node `b`, following `a` in epoch 3."""
    driver = Driver(B)
    driver.follow()
    return driver


def beacon(driver: Driver, epoch: int, primary: Member, *in_sync: Member) -> Beacon:
    head = driver.replica.node.chain.head
    return Beacon(register(epoch, primary, *in_sync), head.seq, head.hash, 0, head.ts_us, driver.now_us)


def batch(driver: Driver, epoch: int = 3, ts_us: int = 0, first_seq: int | None = None) -> Batch:
    """Return a batch that continues the backup's chain, unless the arguments make it invalid."""
    head = driver.replica.node.chain.head
    builder = BatchBuilder(epoch, head.seq + 1 if first_seq is None else first_seq, head.hash, ts_us or head.ts_us + 1)
    builder.add("ledger", ("Credited", 1, "client", f"credit {head.seq + 1}", (1,)))
    return builder.seal()


def ignored_counts(driver: Driver) -> dict[str, int]:
    return dict(driver.replica.node.ignored)


# -- R15: which messages change a node's register


@pytest.mark.parametrize("claim", ["hint", "beacon"])
def test_r15_peer_claim_of_a_newer_epoch_only_triggers_a_witness_query(primary: Driver, claim: str) -> None:
    original_register = primary.replica.node.register
    primary.deliver(Outdated(CLUSTER, MAX_NUMBER) if claim == "hint" else beacon(primary, MAX_NUMBER, B, B), "b")
    assert len(primary.sent(Heartbeat, WITNESS)) == 1
    assert (primary.replica.node.register, primary.replica.node.promised, primary.replica.active) == (
        original_register,
        3,
        True,
    )
    primary.fsync()
    primary.submit("w", Credit("x", 5))
    primary.fsync()
    primary.ack()
    assert answers_by_waiter(primary) == {"w": Credited("x", 5)}
    assert int.from_bytes(primary.log.record("promised") or b"", "big") == 3, "the claim is not stored"


def test_r15_newer_epoch_is_adopted_once_the_witness_confirms_it(primary: Driver) -> None:
    primary.deliver(Outdated(CLUSTER, 4), "b")
    primary.deliver(Registered(register(4, B, B), 0))
    assert (primary.replica.role, primary.epoch) == (Role.FOLLOWING, 4)


def test_r15_epoch_hints_trigger_at_most_one_witness_query_per_heartbeat(primary: Driver) -> None:
    for epoch in range(4, 1_004):
        primary.deliver(Outdated(CLUSTER, epoch), "b")
        primary.deliver(beacon(primary, epoch, B, B), "b")
    assert len(primary.sent(Heartbeat, WITNESS)) == 1
    primary.clear()
    primary.tick(2 * BEACON_MS)
    primary.deliver(Outdated(CLUSTER, MAX_NUMBER), "b")
    assert len(primary.sent(Heartbeat, WITNESS)) == 2


def test_r15_hint_of_the_current_epoch_or_another_cluster_is_ignored(primary: Driver) -> None:
    primary.deliver(Outdated(CLUSTER, 3), "b")
    primary.deliver(Outdated("another", MAX_NUMBER), "b")
    assert primary.sent(Heartbeat) == []


def test_r15_backup_accepts_its_primarys_new_epoch_if_the_witness_is_silent(backup: Driver) -> None:
    backup.deliver(beacon(backup, 4, A, A, B))
    assert (backup.epoch, ignored_counts(backup)["epoch not confirmed yet"]) == (3, 1)
    backup.tick(9 * GRACE_MS)
    backup.deliver(beacon(backup, 4, A, A, B))
    assert backup.epoch == 3, "a pause does not count as waiting for the witness"
    backup.run_for(GRACE_MS + BEACON_MS)
    backup.deliver(Outdated(CLUSTER, MAX_NUMBER), "a")
    assert backup.epoch == 3, "a hint is not a beacon"
    backup.deliver(beacon(backup, 4, A, A, B))
    assert backup.epoch == 4
    assert [ack.epoch for ack in backup.sent(BeaconAck, "a")] == [4]


def test_r15_backup_ignores_other_claimants_while_its_primary_sends_beacons(backup: Driver) -> None:
    for _ in range(20):
        backup.tick(BEACON_MS)
        backup.deliver(beacon(backup, 3, A, A, B))
        backup.deliver(beacon(backup, MAX_NUMBER, C, C), "c")
    assert backup.epoch == 3
    backup.run_for(GRACE_MS)
    backup.deliver(beacon(backup, 4, C, C), "c")
    assert backup.epoch == 4


@pytest.mark.parametrize("restarts", [False, True])
def test_r15_only_the_witness_can_depose_a_primary(primary: Driver, restarts: bool) -> None:
    driver = Driver(A, primary.log, now_us=primary.now_us) if restarts else primary
    driver.run_for(3 * GRACE_MS)
    driver.deliver(beacon(driver, MAX_NUMBER, B, B))
    assert driver.epoch == 3
    driver.deliver(Registered(register(4, B, B), 0))
    assert (driver.epoch, driver.replica.role) == (4, Role.FOLLOWING)


def test_r15_node_without_a_register_follows_a_beacon_after_the_grace_period(primary: Driver) -> None:
    new_node = Driver(B)
    new_node.deliver(beacon(new_node, 4, A, A))
    assert new_node.epoch == 0
    new_node.run_for(GRACE_MS + BEACON_MS)
    new_node.deliver(beacon(new_node, 4, A, A))
    assert new_node.epoch == 4


def test_r15_deposed_primary_answers_nothing_while_the_witness_is_down(primary: Driver) -> None:
    """The primary's backup was promoted without its knowledge, and then the witness died."""
    primary.submit("w", Credit("x", 5))
    primary.tick(3 * GRACE_MS)
    primary.fsync()
    primary.deliver(Outdated(CLUSTER, 4), "b")
    primary.submit("read", ReadTotal())
    primary.tick(1)
    assert primary.answers() == []
    primary.deliver(beacon(primary, 4, B, B))
    primary.run_for(3 * GRACE_MS)
    assert primary.answers() == []
    assert {swap.epoch for swap in primary.sent(CompareAndSwap)} <= {3}, "stale, so the witness will refuse them"


@pytest.mark.parametrize("epoch", [3, 4])
def test_r15_beacon_from_a_node_other_than_its_primary_is_ignored(backup: Driver, epoch: int) -> None:
    backup.run_for(2 * GRACE_MS)
    backup.deliver(beacon(backup, epoch, A, A, B), "c")
    assert (backup.epoch, backup.sent(BeaconAck)) == (3, [])
    assert ignored_counts(backup)["not from the primary"] == 1


def test_r15_beacon_with_a_conflicting_register_is_ignored(backup: Driver) -> None:
    """A heartbeat with a conflicting register gets no acknowledgement and does not delay a failover."""
    backup.tick(GRACE_MS)
    for conflicting_beacon in (beacon(backup, 3, C, C, B), beacon(backup, 3, A, A)):
        backup.deliver(conflicting_beacon)
        assert backup.sent(BeaconAck) == []
    backup.tick(BEACON_MS)
    assert len(backup.sent(Prevote)) == 2
    assert ignored_counts(backup)["another register"] == 2


# -- R16: requests to the witness


def test_r16_swap_carries_the_time_of_the_last_witness_reply(primary: Driver) -> None:
    primary.repeat_register(123)
    primary.run_for(TIMING.shrink_us / 1_000 + 1)
    swap = primary.last_swap()
    assert swap is not None
    assert swap.said_us == 123


def test_r16_restarted_node_sends_no_prevote_or_swap_before_a_witness_reply(backup: Driver) -> None:
    restarted = Driver(B, backup.log, now_us=backup.now_us + 1_000)
    restarted.tick(GRACE_MS)
    restarted.deliver(Granted(CLUSTER, 3, B))
    restarted.fsync()
    assert (restarted.sent(Prevote), restarted.sent(CompareAndSwap)) == ([], [])
    restarted.repeat_register(1)
    assert len(restarted.sent(Prevote)) == 1


# -- R17: a register restored from an old copy


def test_r17_conflicting_register_from_the_witness_halts_the_node(backup: Driver) -> None:
    """A second register for one epoch means that the witness granted the epoch twice."""
    original_register = backup.replica.node.register
    backup.deliver(Registered(register(3, A, A), 0))
    assert backup.replica.role is Role.HALTED
    [halt] = [effect for effect in backup.effects if isinstance(effect, Halt)]
    assert halt.code == "REGISTER_CONTRADICTED"
    assert "another register of epoch 3" in halt.sentence
    assert backup.replica.node.register == original_register


def test_r17_repeated_or_delayed_older_register_does_not_halt_the_node(backup: Driver) -> None:
    backup.repeat_register()
    backup.deliver(Registered(register(2, A, A), 0))
    assert backup.replica.role is Role.FOLLOWING


# -- R2: only the epoch's primary sends batches, and they must be valid


@pytest.mark.parametrize(
    "message",
    [
        Batches(CLUSTER, 3, MAX_NUMBER, 0, GENESIS_HASH, MAX_NUMBER, ()),
        Mismatch(CLUSTER, 3, GENESIS_HASH, 0, HASH),
        RolledBack(CLUSTER, 3, B, MAX_NUMBER),
    ],
    ids=lambda message: type(message).__name__,
)
def test_r2_only_the_primary_can_repair_or_halt_a_backup(backup: Driver, message: Message) -> None:
    backup.deliver(message, "c")
    assert backup.replica.role is Role.FOLLOWING
    assert ignored_counts(backup) == {"not from the primary": 1}


def test_r2_only_the_primary_sends_batches(backup: Driver) -> None:
    valid_frame = Frame(CLUSTER, 3, 0, batch(backup).data)
    backup.deliver(valid_frame, "c")
    assert (backup.head_seq, ignored_counts(backup)) == (0, {"not from the primary": 1})
    backup.deliver(valid_frame, "a")
    assert backup.head_seq == 1


@pytest.mark.parametrize("way", ["frame", "batches"])
@pytest.mark.parametrize(
    "wrong", [{"epoch": 4}, {"epoch": 1}, {"ts_us": NUMBER_END}, {"ts_us": 1}], ids=lambda wrong: str(wrong)
)
def test_r2_batch_that_breaks_the_chain_rules_is_ignored_without_halting(
    backup: Driver, way: str, wrong: dict[str, int]
) -> None:
    backup.deliver(Frame(CLUSTER, 3, 0, batch(backup, epoch=2, ts_us=1_000).data))
    backup.fsync()
    head = backup.replica.node.chain.head
    data = batch(backup, **wrong).data
    if way == "frame":
        backup.deliver(Frame(CLUSTER, 3, 0, data))
    else:
        backup.deliver(Batches(CLUSTER, 3, 0, head.seq, head.hash, head.seq + 1, (data,)))
    assert (backup.replica.node.chain.head, ignored_counts(backup)) == (head, {"malformed": 1})
    assert backup.replica.role is Role.FOLLOWING


def test_r2_invalid_batch_buffered_beyond_a_gap_is_discarded(backup: Driver) -> None:
    first_batch = batch(backup, ts_us=1_000)
    builder = BatchBuilder(3, 2, first_batch.hash, 1)
    builder.add("ledger", ("Credited", 1, "client", "x", (1,)))
    backup.deliver(Frame(CLUSTER, 3, 0, builder.seal().data))
    backup.deliver(Frame(CLUSTER, 3, 0, first_batch.data))
    assert backup.head_seq == 1


def test_r2_huge_seqs_do_not_move_the_commit_point_past_the_head(backup: Driver) -> None:
    huge_beacon = Beacon(register(3, A, A, B), MAX_NUMBER, HASH, MAX_NUMBER, 0, backup.now_us)
    backup.deliver(huge_beacon)
    backup.deliver(Frame(CLUSTER, 3, MAX_NUMBER, batch(backup).data))
    backup.deliver(Mismatch(CLUSTER, 3, GENESIS_HASH, MAX_NUMBER, HASH))
    backup.fsync()
    assert backup.replica.node.commit_seq == backup.head_seq == 1
    assert not any(isinstance(effect, Halt) for effect in backup.effects)


# -- R1, R7: messages from followers


@pytest.mark.parametrize("epoch", [2, 4, MAX_NUMBER])
def test_r1_follower_messages_from_another_epoch_are_ignored(primary: Driver, epoch: int) -> None:
    head = primary.replica.node.chain.head
    for message in (
        Ack(CLUSTER, epoch, B, MAX_NUMBER, head.hash),
        BeaconAck(CLUSTER, epoch, B, primary.now_us, MAX_NUMBER, head.hash, MAX_NUMBER),
        Fetch(CLUSTER, epoch, B, MAX_NUMBER, head.hash),
    ):
        primary.deliver(message)
    assert (primary.epoch, primary.replica.active, primary.sent(Batches)) == (3, True, [])
    assert sum(ignored_counts(primary).values()) == 3


def test_r1_acknowledgement_beyond_the_head_is_ignored(primary: Driver) -> None:
    commit_seq = primary.replica.node.commit_seq
    primary.submit("w", Credit("x", 5))
    primary.fsync()
    primary.deliver(Ack(CLUSTER, 3, B, MAX_NUMBER, primary.replica.node.chain.head.hash))
    assert (primary.replica.node.commit_seq, primary.answers()) == (commit_seq, [])


def test_r7_acknowledgement_of_a_future_beacon_confirms_no_read(primary: Driver) -> None:
    primary.repeat_register()
    primary.ack_beacon(sent_us=MAX_NUMBER)
    primary.now_us += TIMING.handover_us
    primary.submit("read", ReadTotal())
    primary.tick(0)
    assert primary.answers() == []
    assert ignored_counts(primary)["acknowledged a beacon of the future"] == 1
    primary.run_for(2 * TIMING.shrink_us / 1_000)
    assert primary.last_swap() is not None, "the silent backup is still dropped"


def test_r1_acknowledgements_from_a_replaced_disk_do_not_count_as_copies(primary: Driver) -> None:
    """The acknowledgement may arrive before the primary's own fsync, or after the disk was replaced."""
    primary.submit("early", Credit("x", 5))
    primary.ack()
    primary.deliver(Fetch(CLUSTER, 3, B_WIPED, 0, GENESIS_HASH))
    primary.fsync()
    primary.submit("late", Credit("y", 1))
    primary.fsync()
    primary.ack()
    assert primary.answers() == []
    assert ignored_counts(primary) == {"disk replaced": 1}
    primary.tick(2 * BEACON_MS)
    swap = primary.last_swap()
    assert swap is not None
    assert swap.in_sync == (A,), "the replaced disk is dropped"
    primary.grant_swap()
    primary.fsync()
    assert answers_by_waiter(primary) == {"early": Credited("x", 5), "late": Credited("y", 6)}
    assert set(primary.copies()) == {1}


def test_r1_pending_node_with_two_incarnations_is_not_counted_as_a_copy() -> None:
    """When an out-of-sync node reports two disk identities (incarnations), the primary cannot tell which is current."""
    solo_primary = Driver()
    solo_primary.become_primary()
    solo_primary.ack_beacon()
    assert solo_primary.replica.leading is not None and solo_primary.replica.leading.pending == B
    solo_primary.ack_beacon(B_WIPED, seq=0)
    solo_primary.submit("w", Credit("x", 5))
    solo_primary.fsync()
    solo_primary.ack()
    assert answers_by_waiter(solo_primary) == {"w": Credited("x", 5)}
    assert solo_primary.copies() == [1]


def test_r1_primary_tracks_only_the_latest_incarnations_of_a_node(primary: Driver) -> None:
    primary.ack(C, seq=0)
    incarnations = [Member("b", f"b{number + 10}") for number in range(100)]
    for member in incarnations:
        primary.ack(member, seq=0)
    leading = primary.replica.leading
    assert leading is not None
    assert leading.peers.keys() == {B, C, *incarnations[-DISKS_HEARD_MAX:]}


def test_r1_primary_tracks_a_bounded_number_of_members(primary: Driver) -> None:
    """Without authentication, a sender can use any node name."""
    for number in range(2 * MEMBERS_HEARD_MAX):
        primary.ack(Member(f"n{number}", "1"), seq=0)
    assert primary.replica.leading is not None
    assert len(primary.replica.leading.peers) == MEMBERS_HEARD_MAX
    assert ignored_counts(primary)["too many members"] == MEMBERS_HEARD_MAX + 1
