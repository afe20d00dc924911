"""The model satisfies the invariants in every state within the bounds, and needs each of its rules to do so."""

import pytest

from tests.model.protocol import Rule
from tests.model.search import (
    BOUNDS,
    CRASH,
    HANDOVER_READ,
    JOIN,
    NEW_DISK,
    READS,
    REJOIN,
    THREE_COPIES_NEW_DISK,
    THREE_SERVERS_READ,
    TWO_COPIES,
    TWO_COPIES_RESTORED,
    Bounds,
    search,
)

COUNTEREXAMPLES = {
    Rule.OWN_FLUSH: (CRASH, "I4"),
    Rule.ALL_ACKNOWLEDGE: (CRASH, "I4"),
    Rule.SAME_EPOCH: (CRASH, "I4"),
    Rule.NEW_MEMBER: (NEW_DISK, "I4"),
    Rule.ANSWER_COMMITTED: (READS, "I6"),
    Rule.BACKUP_FLUSH: (CRASH, "I4"),
    Rule.MATCHING_ACK: (REJOIN, "I4"),
    Rule.EPOCH_FENCE: (REJOIN, "I2"),
    Rule.WITNESS_DECIDES: (REJOIN, "I4"),
    Rule.PENDING_REQUIRED: (JOIN, "I4"),
    Rule.CAUGHT_UP: (JOIN, "I4"),
    Rule.COMPARE: (Bounds(epochs=3, batches=1), "I4"),
    Rule.IN_SYNC: (JOIN, "I4"),
    Rule.OWN_RUN: (CRASH, "I2"),
    Rule.FIRST_BATCH: (READS, "I6"),
    Rule.CONFIRM_READ: (READS, "I6"),
    Rule.HIGHER_STAMP: (READS, "I6"),
    Rule.MATCHING_COMMIT: (REJOIN, "I7"),
    Rule.KEEP_MATCHING: (REJOIN, "I4"),
    Rule.KEEP_MEMBERS: (TWO_COPIES, "I10"),
    Rule.DISTINCT_SERVERS: (THREE_COPIES_NEW_DISK, "I10"),
    Rule.REFUSE_REQUESTS: (TWO_COPIES_RESTORED, "I10"),
}


@pytest.mark.slow
@pytest.mark.parametrize("bounds", BOUNDS, ids=str)
def test_no_state_violates_an_invariant(bounds):
    result = search(bounds)
    assert result.violation is None, str(result)
    assert result.states > 1_000


@pytest.mark.slow
@pytest.mark.parametrize("rule", Rule, ids=lambda rule: rule.name)
def test_breaking_a_rule_gives_a_counterexample(rule):
    bounds, invariant = COUNTEREXAMPLES[rule]
    assert str(search(bounds, rule).violation).startswith(invariant)


@pytest.mark.slow
@pytest.mark.parametrize("bounds", [HANDOVER_READ, THREE_SERVERS_READ], ids=str)
def test_the_bounds_are_large_enough_for_a_stale_read(bounds):
    assert search(bounds, Rule.CONFIRM_READ).violation.startswith("I6")


def test_without_the_witness_an_epoch_has_two_primaries():
    assert search(Bounds(epochs=1), Rule.WITNESS_DECIDES).violation == "I1: an epoch has two primaries"


def test_a_counterexample_has_only_the_necessary_steps():
    assert search(CRASH, Rule.BACKUP_FLUSH).steps == (
        "a: append(batch=('event of a, epoch 1, run 0',))",
        "a: flush()",
        "b: copy_log(epoch=1, seq=2)",
        "b: acknowledge(epoch=1, seq=2)",
        "a: commit(seq=2)",
    )
