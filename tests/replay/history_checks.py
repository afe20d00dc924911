"""Run a random history, and compare the copies of its state with each other and with the naive models."""

from contextlib import closing
from functools import partial
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory

from es.replication.fold import Fold
from projections.rooms.audit.checker import RoomsChecker
from tests.replay.cluster import ReplicatedCampus
from tests.replay.copies import Copy, QuickReplays, assert_agree
from tests.replay.coverage import Coverage
from tests.replay.expected_records import ExpectedRecords
from tests.replay.probes import probes_for
from tests.replay.readers import assert_same_answers
from tests.unit.ops.command import aulario

OPERATIONS_BETWEEN_SAMPLES = 10
OPERATIONS_BETWEEN_QUERIES = 30


def check_long_history(new_history, seed, length, between_samples=OPERATIONS_BETWEEN_SAMPLES):
    """Run operations without a cluster, which is fast enough to reach rare states, and return their coverage."""
    operations, random = new_history(seed), Random(seed)
    campus, expected, coverage = operations.campus, ExpectedRecords(), Coverage()
    replay = Copy(campus.replay.state, campus.history)
    older = replay.restored()
    with operations.reporting_failures():
        for number in range(1, length + 1):
            operations.step()
            expected.assert_matches(replay, campus.batches_after(expected.seq))
            if number % between_samples == 0:
                restored = replay.restored()
                copies = {
                    "a replay": replay,
                    "a new snapshot": restored,
                    "older snapshots": older.catch_up_with(campus),
                }
                assert_agree(copies, probes_for(replay.history, campus.exchanges, random) + operations.probes())
                assert_agree({"a replay": replay, "the primary": primary_of(campus)}, probes=())
                coverage.add_restored(restored)
                older = older.restored()
        assert_same_answers({"a replay": replay, "older snapshots": older})
        assert collisions_in(campus.batches_after(0)) == []
    coverage.add_history(operations)
    return coverage


def collisions_in(batches):
    """Return the audit's warnings of rooms that two terms use at once. They are no violation, so a replay passes."""
    checker = RoomsChecker()
    for batch in batches:
        assert not checker.check_batch(batch)
    return checker.collisions()


def primary_of(campus):
    """Return the state that has decided the commands of a `Campus`, with the read model of its replay."""
    state = Fold([campus.machine])
    state.machines[campus.machine.name], state.seq = campus.machine, campus.history.seq
    return Copy(state, campus.history)


def check_every_operation(new_history, seed, length):
    """Run random operations on a cluster whose network loses and reorders messages, and return their coverage."""
    with TemporaryDirectory() as directory:
        return check_cluster(new_history, seed, length, Path(directory))


def check_cluster(new_history, seed, length, directory):
    operations = new_history(seed, partial(ReplicatedCampus, directory, seed))
    campus, cluster, random = operations.campus, operations.campus.cluster, Random(seed)
    replay = Copy(campus.replay.state, campus.history)  # follows the backup's log, from the first event on
    quick_replays, expected, coverage = QuickReplays(), ExpectedRecords(), Coverage()
    with closing(cluster), operations.reporting_failures():
        for number in range(1, length + 1):
            run_one_operation(operations)
            primary = cluster.copy_in(cluster.primary)
            restored, caught_up = primary.restored(), cluster.copy_on_disk(cluster.backup)
            copies = {
                "the primary": primary,
                "the backup": cluster.copy_in(cluster.backup),
                "a new snapshot": restored,
                "an old snapshot plus the later events": caught_up,
                "a replay": replay,
            }
            # Probes are commands that every copy must decide alike, and as the read model predicts.
            assert_agree(copies, probes_for(replay.history, campus.exchanges, random) + operations.probes())
            expected.assert_matches(replay, campus.batches_after(expected.seq))
            quick_replays.assert_agree_with(replay.history, cluster.backup.log)
            if number % OPERATIONS_BETWEEN_QUERIES == 0:
                assert_same_answers({"a replay": replay, "a new snapshot": restored, "an old snapshot": caught_up})
            if number % OPERATIONS_BETWEEN_SAMPLES == 0:
                coverage.add_restored(restored)
        coverage.add_history(operations)
        coverage.occurrences += cluster.counts
        data_dir = cluster.backup.disk.path

    # The command itself chooses the terms to skip: those that are closed, or else those that `--term` does not name.
    for options in [(), ("--term", random.choice(list(replay.history.terms)), "--all")]:
        full, quick = (aulario("replay", data_dir, "-o", "json", *options, *flag) for flag in ((), ("--quick",)))
        assert (full.returncode, quick.returncode) == (0, 0), full.stderr + quick.stderr
        assert quick.stdout == full.stdout
    return coverage


def run_one_operation(operations):
    cluster = operations.campus.cluster
    if cluster.random.random() < 0.3:
        cluster.save_snapshots(cluster.random.choice([cluster.primary, cluster.backup]))
    if cluster.random.random() < 0.2:
        cluster.inject_fault()  # a crash, a partition, a lost disk or a switchover
    operations.step()  # also checks the result against a naive model, and each event with the independent audit
    operations.campus.wait(0)  # until the backup has caught up
