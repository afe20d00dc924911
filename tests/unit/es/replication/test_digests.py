"""At which log positions a replica hashes its state, and how these digests are compared."""

from typing import Any

import pytest

from es.codec import GENESIS_HASH, Batch, LogEntry, encode_batch
from es.replication.digests import (
    DIGESTS_KEPT,
    INTERVAL_US,
    SMALL_LOG_EVENTS,
    SMALL_LOG_INTERVAL_US,
    SNAPSHOT_EVENTS,
    DigestComparer,
)
from es.replication.messages import Beacon, Frame, StateDigest
from es.testing.example_ledger import Credit, Ledger
from tests.unit.es.replication.driver import CLUSTER, WALL_US, A, B, Driver, register

SECOND_US = 1_000_000


def points_of(driver: Driver) -> list[tuple[int, int]]:
    """Return a list that receives the sequence number and the ledger's total at each digest point."""
    node, points = driver.replica.node, []

    def record(batch_hash: bytes, _log_time_us: int) -> None:
        assert batch_hash == node.chain.hash_at(node.fold.seq)
        ledger: Any = node.fold.machines[Ledger.name]
        points.append((node.fold.seq, ledger.total))

    node.on_digest_point = record
    return points


def credit_batches(*seconds: int, size: int = 1) -> list[Batch]:
    """Return a chain of batches with these timestamps, each with `size` credits of 1."""
    batches: list[Batch] = []
    for second in seconds:
        seq, hash_ = (batches[-1].last_seq, batches[-1].hash) if batches else (0, GENESIS_HASH)
        entries = [LogEntry(n, Ledger.name, "Credited", 1, "client", f"{seq + n}", (1,)) for n in range(size)]
        batches.append(encode_batch(3, seq + 1, hash_, WALL_US + second * SECOND_US, entries))
    return batches


def backup() -> Driver:
    driver = Driver(B)
    driver.follow()
    return driver


def replicate(driver: Driver, batches: list[Batch]) -> None:
    for batch in batches:
        driver.deliver(Frame(CLUSTER, 3, batch.last_seq, batch.data))
        driver.fsync()


def beacon(driver: Driver, head: Batch, second: int) -> None:
    ts_us = WALL_US + second * SECOND_US
    driver.deliver(Beacon(register(3, A, A, B), head.last_seq, head.hash, head.last_seq, ts_us, second))


def test_idle_primary_computes_one_digest_per_interval() -> None:
    driver = Driver()
    driver.become_primary()
    driver.submit("ana", Credit("r1", 5))
    points = points_of(driver)
    driver.run_for(2 * SMALL_LOG_INTERVAL_US / 1_000)
    assert points == [(driver.head_seq, 5)] * 2


def test_a_busy_primary_hashes_the_state_before_the_first_batch_of_an_interval() -> None:
    driver = Driver()
    driver.become_primary()
    driver.submit("ana", Credit("r1", 5))
    points, seq = points_of(driver), driver.head_seq
    driver.now_us += SMALL_LOG_INTERVAL_US
    driver.submit("ana", Credit("r2", 7))
    assert points == [(seq, 5)]


def test_backup_derives_digest_points_from_batches_and_beacons() -> None:
    driver, batches = backup(), credit_batches(1, 9, 10, 19, 35)
    points = points_of(driver)
    replicate(driver, batches)
    assert points == [(2, 2), (4, 4)]
    beacon(driver, batches[-1], 39)
    assert len(points) == 2
    beacon(driver, batches[-1], 40)
    assert points[2:] == [(5, 5)]


def test_backup_that_is_catching_up_skips_old_digest_points() -> None:
    driver, batches = backup(), credit_batches(1, 11, 21, 31, 41)
    points = points_of(driver)
    beacon(driver, batches[-1], 42)
    replicate(driver, batches)
    assert points == [(4, 4)]


def test_long_log_has_a_digest_point_every_minute_and_after_every_snapshot_interval() -> None:
    driver = backup()
    first_second = -(WALL_US // SECOND_US) % (INTERVAL_US // SECOND_US)
    batches = credit_batches(
        *range(first_second, first_second + 4),
        *range(first_second + 10, first_second + 71, 10),
        size=SMALL_LOG_EVENTS // 4,
    )
    points = points_of(driver)
    replicate(driver, batches)
    after_a_minute = batches[-3].last_seq
    assert [seq for seq, _ in points] == [SNAPSHOT_EVENTS, 2 * SNAPSHOT_EVENTS, after_a_minute]


def digest(node: str, seq: int, state: str = "good", batch: str = "x", layout: str = "ledger 1") -> StateDigest:
    return StateDigest(CLUSTER, node, seq, batch.encode(), layout, state.encode())


def comparer_with(servers: str, *digests: StateDigest) -> DigestComparer:
    comparer = DigestComparer("a", servers)
    for state_digest in digests:
        comparer.add(state_digest)
    return comparer


@pytest.mark.parametrize(
    "other", [digest("b", 2, "bad"), digest("b", 1, "bad", batch="y"), digest("b", 1, "bad", layout="ledger 2")]
)
def test_digests_of_different_points_or_layouts_are_not_compared(other: StateDigest) -> None:
    comparer = comparer_with("ab", digest("a", 1), other)
    assert (comparer.comparisons, comparer.differing_peers()) == (0, [])


@pytest.mark.parametrize("order", [1, -1])
def test_digest_mismatch_counts_once_and_is_cleared_by_the_next_match(order: int) -> None:
    pair = [digest("a", 1), digest("b", 1, "bad")][::order]
    comparer = comparer_with("ab", *pair, *pair, digest("a", 2))
    assert (comparer.comparisons, comparer.mismatches, comparer.differing_peers(), comparer.outliers()) == (
        1,
        1,
        ["b"],
        [],
    )
    comparer.add(digest("b", 2))
    assert (comparer.comparisons, comparer.mismatches, comparer.differing_peers()) == (2, 1, [])


def test_corrected_digest_from_a_peer_clears_the_mismatch() -> None:
    comparer = comparer_with("ab", digest("a", 1), digest("b", 1, "bad"), digest("b", 1))
    assert (comparer.comparisons, comparer.differing_peers()) == (2, [])


@pytest.mark.parametrize(
    ("servers", "states", "outliers"),
    [
        ("abc", "xxx", []),
        ("abc", "xxy", ["c"]),
        ("abc", "yxx", ["a"]),
        ("abc", "xyz", []),
        ("abc", "xy", []),
        ("abcd", "xxyy", []),
        ("abcde", "xyxzx", ["b", "d"]),
    ],
)
def test_diverged_server_is_identified_only_if_a_majority_agrees(
    servers: str, states: str, outliers: list[str]
) -> None:
    digests = [digest(node, 1, state) for node, state in zip(servers, states, strict=False)]
    assert comparer_with(servers, *digests).outliers() == outliers


def test_diverged_server_stays_reported_while_the_next_digests_are_incomplete() -> None:
    first_digests = digest("a", 1), digest("b", 1), digest("c", 1, "bad")
    assert comparer_with("abc", *first_digests, digest("a", 2), digest("c", 2, "bad")).outliers() == ["c"]


@pytest.mark.parametrize(("ahead", "comparisons"), [(DIGESTS_KEPT, 1), (DIGESTS_KEPT + 1, 0)])
def test_only_recent_digests_are_kept(ahead: int, comparisons: int) -> None:
    comparer = comparer_with("ab", *(digest("b", seq) for seq in range(ahead)), digest("a", 0))
    assert comparer.comparisons == comparisons
