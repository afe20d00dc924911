"""Which batches may be appended to a log, and how a write updates the log's cached state."""

import pytest

from es.codec import GENESIS_HASH, Batch, LogEntry, encode_batch
from es.log.base import EMPTY, LogHead, LogWrite
from es.log.chain_rules import CachedLogState, find_link_error, head_after_append, head_of

ENTRY = LogEntry(0, "rooms", "Reserved", 1, "faculty:3", "", None)
HEAD = LogHead(seq=4, epoch=2, hash=b"h" * 32, ts_us=1_000)


def batch(*, first_seq: int = 5, prev_hash: bytes = HEAD.hash, epoch: int = 2, ts_us: int = 1_000) -> Batch:
    return encode_batch(epoch, first_seq, prev_hash, ts_us, [ENTRY])


def test_next_batch_may_have_the_same_epoch_and_timestamp() -> None:
    assert find_link_error(HEAD, batch()) is None
    assert head_after_append(HEAD, [batch()]) == head_of(batch()) == LogHead(5, 2, batch().hash, 1_000)


@pytest.mark.parametrize(
    ("invalid_batch", "reason"),
    [
        (batch(first_seq=6), "seq 6 follows seq 4"),
        (batch(first_seq=4), "seq 4 follows seq 4"),
        (batch(prev_hash=GENESIS_HASH), "has the wrong previous hash"),
        (batch(epoch=1), "the epoch decreases from 2 to 1"),
        (batch(ts_us=999), "the timestamp decreases from 1000 to 999 µs"),
    ],
)
def test_batch_that_breaks_the_chain_is_rejected_with_the_reason(invalid_batch: Batch, reason: str) -> None:
    problem = find_link_error(HEAD, invalid_batch)
    assert problem is not None and reason in problem
    with pytest.raises(AssertionError, match=reason):
        head_after_append(HEAD, [invalid_batch])


def test_first_batch_must_link_to_the_genesis_hash() -> None:
    assert find_link_error(EMPTY, batch(first_seq=1, prev_hash=GENESIS_HASH)) is None
    assert find_link_error(EMPTY, batch(first_seq=1)) is not None


def test_write_updates_only_the_fields_it_sets() -> None:
    before = CachedLogState(HEAD, 3, {"promised": b"2"})
    after = before.after_write(LogWrite([batch()], commit_seq=5, records=[("register", b"r")]), HEAD)
    assert after == CachedLogState(head_of(batch()), 5, {"promised": b"2", "register": b"r"})
    assert before.records == {"promised": b"2"}
    assert after.after_write(LogWrite(), after.head) == after
