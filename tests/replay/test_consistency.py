"""After every operation, the primary, the backup, restored snapshots, and full and quick replays agree."""

from __future__ import annotations

from collections import Counter
from contextlib import closing
from functools import partial
from random import Random

import pytest

from tests.property.bookings.histories import MixedHistory
from tests.replay.cluster import ReplicatedCampus
from tests.replay.copies import Copy, QuickReplays, assert_agree, assert_same_answers
from tests.replay.coverage import REQUIRED, occurrences
from tests.replay.directory_operations import DirectoryOperations
from tests.replay.probes import probes_for
from tests.unit.ops.command import aulario

SEEDS = (0, 1, 2, 3, 9)
OPERATIONS = 80


@pytest.mark.parametrize("seed", SEEDS)
def test_a17_all_copies_agree_after_every_operation(seed, tmp_path):
    operations = random_operations(seed, tmp_path)
    campus, cluster, random = operations.campus, operations.campus.cluster, Random(seed)
    replay = Copy(campus.replay.state, campus.history)  # follows the backup's log, from the first event on
    quick_replays = QuickReplays()
    with closing(cluster), operations.reporting_failures():
        for _ in range(OPERATIONS):
            run_one_operation(operations)
            primary = cluster.copy_in(cluster.primary)
            copies = {
                "the primary": primary,
                "the backup": cluster.copy_in(cluster.backup),
                "a new snapshot": primary.restored(),
                "an old snapshot plus the later events": cluster.copy_on_disk(cluster.backup),
                "a replay": replay,
            }
            # Probes are commands that every copy must decide alike, and as the read model predicts.
            assert_agree(copies, probes_for(replay.history, campus.exchanges, random) + operations.directory.probes())
            quick_replays.assert_agree_with(replay.history, cluster.backup.log)
        assert_same_answers(replay.restored().history, replay.history)
        data_dir = cluster.backup.disk.path

    # The command itself chooses the terms to skip: those that are closed, or else those that `--term` does not name.
    for options in [(), ("--term", random.choice(list(replay.history.terms)), "--all")]:
        full, quick = (aulario("replay", data_dir, "-o", "json", *options, *flag) for flag in ((), ("--quick",)))
        assert (full.returncode, quick.returncode) == (0, 0), full.stderr + quick.stderr
        assert quick.stdout == full.stdout


def random_operations(seed, directory):
    """Return a generator of operations for a new cluster, whose network loses and reorders messages."""
    operations = MixedHistory(seed, partial(ReplicatedCampus, directory, seed))
    operations.directory = DirectoryOperations(operations.campus)
    return operations


def run_one_operation(operations):
    cluster = operations.campus.cluster
    if cluster.random.random() < 0.3:
        cluster.save_snapshots(cluster.random.choice([cluster.primary, cluster.backup]))
    if cluster.random.random() < 0.2:
        cluster.inject_fault()  # a crash, a partition, a lost disk or a switchover
    if cluster.random.random() < 0.5:
        operations.directory.step()
    operations.step()  # also checks the result against a naive model, and each event with the independent audit
    operations.campus.wait(0)  # until the backup has caught up


def test_those_operations_include_every_kind_of_event_amendment_and_failure(tmp_path):
    seen = Counter()
    for seed in SEEDS:
        operations = random_operations(seed, tmp_path / str(seed))
        with closing(operations.campus.cluster):
            for _ in range(OPERATIONS):
                run_one_operation(operations)
            seen += operations.succeeded + occurrences(operations.campus)
    assert REQUIRED - seen.keys() == set(), "these never happen; generate them, or choose other seeds"
