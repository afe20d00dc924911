"""What a node gives to its read models: what commits while it runs, each batch once, however long its log is."""

from __future__ import annotations

from es.replication.effects import Committed
from es.replication.messages import Batches
from es.testing.example_ledger import Credit
from tests.unit.replication.driver import CLUSTER, B, Driver


def fed(driver: Driver) -> list[int]:
    """Every sequence number that read models were given, in order."""
    batches = [batch for effect in driver.effects if isinstance(effect, Committed) for batch in effect.batches]
    return [seq for batch in batches for seq in range(batch.first_seq, batch.last_seq + 1)]


def with_a_history() -> Driver:
    """A primary that has served; its log says that all of it is committed."""
    driver = Driver()
    driver.become_primary()
    for number in range(5):
        driver.ask(number, Credit(f"r{number}", 1))
        driver.fsync()
    driver.take(driver.replica.stop(driver.now))
    driver.fsync()
    assert driver.log.commit_seq() == driver.head_seq
    return driver


def test_a_restarted_primary_feeds_none_of_its_history() -> None:
    before = with_a_history()
    again = Driver(log=before.log, now_us=before.now_us)
    again.hear_the_same()
    again.fsync()
    again.grant_swap()
    again.fsync()
    assert again.replica.active
    assert fed(again) == list(range(before.head_seq + 1, again.head_seq + 1))
    assert not again.replica.node.lagging, "nothing of the past is left for the requests to come"


def test_a_backup_feeds_all_that_it_is_filled_with_and_after_a_restart_what_came_since() -> None:
    primary = with_a_history()
    batches = list(primary.log.batches())
    half = len(batches) // 2
    backup = Driver(B)
    for part in (batches[:half], batches[half:]):
        backup = Driver(B, backup.log, backup.now_us)
        backup.follow()
        after = backup.replica.node.chain.head
        backup.give(
            Batches(
                CLUSTER, 3, part[-1].last_seq, after.seq, after.hash, part[-1].last_seq, tuple(one.data for one in part)
            )
        )
        assert fed(backup) == list(range(after.seq + 1, part[-1].last_seq + 1))
        backup.take(backup.replica.stop(backup.now))
        backup.fsync()
