"""After every operation, the primary, the backup, restored snapshots and a replay from the first event agree."""

from __future__ import annotations

from collections import Counter
from contextlib import closing
from functools import partial
from random import Random

from tests.property.bookings.histories import MixedHistory
from tests.replay.cluster import ReplicatedCampus
from tests.replay.copies import Copy, assert_agree, assert_same_answers
from tests.replay.coverage import REQUIRED, occurrences
from tests.replay.probes import probes_for

HISTORIES_MIN, HISTORIES_MAX = 5, 10
OPERATIONS = 90


def test_a17_all_copies_agree_after_every_operation(tmp_path):
    seen = Counter()
    for seed in range(HISTORIES_MAX):
        # Each operation is also checked against a naive model, and each event by the independent audit.
        operations = MixedHistory(seed, partial(ReplicatedCampus, tmp_path / str(seed), seed))
        with closing(operations.campus.cluster), operations.reporting_failures():
            seen += run_and_compare(operations, Random(seed))
        missing = REQUIRED - seen.keys()  # every kind of operation, event, amendment and failure
        if not missing and seed + 1 >= HISTORIES_MIN:
            break
    assert not missing, "these never happened, so they are not tested"


def run_and_compare(operations, random):
    campus, cluster = operations.campus, operations.campus.cluster  # its network loses and reorders messages
    replay = Copy(campus.replay.state, campus.history)  # reads the backup's log, from the first event on
    for _ in range(OPERATIONS):
        if random.random() < 0.2:
            cluster.inject_fault()  # a crash, a partition, a lost disk or a switchover
        operations.step()
        campus.wait(0)  # for the backup to catch up

        primary = cluster.copy_in(cluster.primary)
        copies = {
            "the primary": primary,
            "the backup": cluster.copy_in(cluster.backup),
            "a new snapshot": primary.restored(),
            "an old snapshot plus the later events": cluster.copy_on_disk(cluster.backup),
            "a replay": replay,
        }
        assert_agree(copies, probes_for(replay.history, campus.exchanges, random))

        if random.random() < 0.3:
            cluster.save_snapshots(random.choice([cluster.primary, cluster.backup]))
    assert_same_answers(replay.restored().history, replay.history)
    return operations.succeeded + occurrences(campus)
