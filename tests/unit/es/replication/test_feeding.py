"""Read models receive each newly committed batch exactly once, and no batch from before the node started."""

from es.replication.effects import Committed
from es.replication.messages import Batches
from es.testing.example_ledger import Credit
from tests.unit.es.replication.driver import CLUSTER, B, Driver


def committed_seqs(driver: Driver) -> list[int]:
    """Return the seqs passed to read models, in order."""
    batches = [batch for effect in driver.effects if isinstance(effect, Committed) for batch in effect.batches]
    return [seq for batch in batches for seq in range(batch.first_seq, batch.last_seq + 1)]


def stopped_primary() -> Driver:
    """Return a cleanly stopped primary whose whole log is committed."""
    driver = Driver()
    driver.become_primary()
    for number in range(5):
        driver.submit(number, Credit(f"r{number}", 1))
        driver.fsync()
    driver.collect(driver.replica.stop(driver.now))
    driver.fsync()
    assert driver.log.commit_seq() == driver.head_seq
    return driver


def test_restarted_primary_does_not_pass_old_batches_to_read_models() -> None:
    old_primary = stopped_primary()
    restarted = Driver(log=old_primary.log, now_us=old_primary.now_us)
    restarted.repeat_register()
    restarted.fsync()
    restarted.grant_swap()
    restarted.fsync()
    assert restarted.replica.active
    assert committed_seqs(restarted) == list(range(old_primary.head_seq + 1, restarted.head_seq + 1))
    assert not restarted.replica.node.has_unapplied_commits, "no old batches remain to be processed"


def test_backup_passes_only_newly_replicated_batches_to_read_models() -> None:
    primary = stopped_primary()
    batches = list(primary.log.batches())
    half = len(batches) // 2
    backup = Driver(B)
    for part in (batches[:half], batches[half:]):
        backup = Driver(B, backup.log, backup.now_us)
        backup.follow()
        head = backup.replica.node.chain.head
        backup.deliver(
            Batches(
                CLUSTER,
                3,
                part[-1].last_seq,
                head.seq,
                head.hash,
                part[-1].last_seq,
                tuple(batch.data for batch in part),
            )
        )
        assert committed_seqs(backup) == list(range(head.seq + 1, part[-1].last_seq + 1))
        backup.collect(backup.replica.stop(backup.now))
        backup.fsync()
