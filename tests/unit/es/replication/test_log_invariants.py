"""The history checker: each invalid history breaks one rule, which the checker must name."""

import pytest

from es.codec import GENESIS_HASH, Batch, LogEntry, encode_batch
from es.replication.events import ACTOR, APPLICATION, EpochStarted
from es.replication.log_invariants import check_history


def epoch_started(primary: str = "a", in_sync: tuple[str, ...] = ("a", "b")) -> LogEntry:
    return LogEntry(0, APPLICATION, "EpochStarted", 1, ACTOR, "", tuple(EpochStarted(primary, in_sync, "start", 0, 0)))


CREDIT = LogEntry(0, "ledger", "Credited", 1, "client", "x", (5,))


def chain(*batches: tuple[int, tuple[LogEntry, ...]]) -> list[Batch]:
    """Build a hash-linked chain of batches from (epoch, entries) pairs."""
    chained_batches: list[Batch] = []
    for epoch, entries in batches:
        first_seq, previous = (
            (chained_batches[-1].last_seq + 1, chained_batches[-1].hash) if chained_batches else (1, GENESIS_HASH)
        )
        numbered_entries = [entry._replace(offset=offset) for offset, entry in enumerate(entries)]
        chained_batches.append(encode_batch(epoch, first_seq, previous, len(chained_batches) + 1, numbered_entries))
    return chained_batches


def test_valid_history_has_no_violations() -> None:
    assert (
        list(check_history(chain((1, (epoch_started(), CREDIT)), (1, (CREDIT,)), (3, (epoch_started("b", ("b",)),)))))
        == []
    )


@pytest.mark.parametrize(
    ("batches", "rule", "seq", "sentence"),
    [
        (((1, (epoch_started(),)), (2, (CREDIT,))), "epoch", 2, "epoch 2 does not begin with an EpochStarted event"),
        (
            ((1, (epoch_started(),)), (1, (CREDIT, epoch_started("b")))),
            "epoch",
            3,
            "epoch 1 has a second EpochStarted event",
        ),
        (((1, (epoch_started(),)), (1, (epoch_started("b"),))), "epoch", 2, "epoch 1 has a second EpochStarted event"),
        (((1, (epoch_started("a", ("b",)),)),), "epoch", 1, "the primary of epoch 1, a, is not in sync"),
        (((2, (epoch_started(),)), (1, (epoch_started(),))), "chain", 2, "the epoch decreases from 2 to 1 at seq 2"),
    ],
)
def test_violation_is_reported_with_its_rule_and_seq(
    batches: tuple[tuple[int, tuple[LogEntry, ...]], ...], rule: str, seq: int, sentence: str
) -> None:
    assert [*check_history(chain(*batches))] == [(seq, rule, sentence)]


def test_a_batch_that_is_missing_breaks_the_chain() -> None:
    first, _, third = chain((1, (epoch_started(),)), (1, (CREDIT,)), (1, (CREDIT,)))
    assert [violation.rule for violation in check_history([first, third])] == ["chain"]
