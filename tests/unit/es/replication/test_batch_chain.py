"""A node's chain of batches: on disk, in memory and truncated."""

import pytest

from es.codec import GENESIS_HASH, Batch, BatchBuilder
from es.limits import FETCH_BATCHES_MAX
from es.log.base import EMPTY, LogWrite, NodeIdentity
from es.log.chain_rules import head_of
from es.log.memory import MemoryLog
from es.replication.batch_chain import BatchChain
from tests.unit.es.replication.batches import BATCHES, grow, make_batch


def durable(batches: list[Batch]) -> BatchChain:
    """Return a chain whose batches are all on disk."""
    log = MemoryLog(NodeIdentity("c", "a", "a1"))
    log.write(LogWrite(batches))
    return BatchChain(log)


@pytest.fixture(params=[0, 1, 2, 4], ids=lambda count: f"{count} on disk")
def chain(request: pytest.FixtureRequest) -> BatchChain:
    """A chain of BATCHES, with the first `request.param` on disk and the rest in memory."""
    chain = durable(BATCHES[: request.param])
    for batch in BATCHES[request.param :]:
        chain.append(batch)
    return chain


def test_hash_at_returns_a_hash_only_at_batch_ends(chain: BatchChain) -> None:
    expected = {0: GENESIS_HASH} | {batch.last_seq: batch.hash for batch in BATCHES}
    assert {seq: hash_ for seq in range(15) if (hash_ := chain.hash_at(seq))} == expected


def test_end_at_or_below_is_the_nearest_batch_end(chain: BatchChain) -> None:
    ends = [EMPTY, *map(head_of, BATCHES)]
    assert [chain.boundary_at_or_before(seq) for seq in range(15)] == [ends[min(seq // 3, 4)] for seq in range(15)]


def test_batch_at_returns_the_batch_that_contains_the_seq(chain: BatchChain) -> None:
    assert [chain.batch_at(seq) for seq in range(1, 13)] == [BATCHES[(seq - 1) // 3] for seq in range(1, 13)]
    assert chain.batch_at(13) is None


def test_batches_after_a_seq_are_read_from_disk_and_memory_without_a_gap(chain: BatchChain) -> None:
    for number in range(5):
        assert list(chain.batches_after(3 * number)) == BATCHES[number:]


@pytest.mark.parametrize("cut", [0, 3, 6, 9, 12])
def test_truncated_batches_are_hidden_before_the_disk_is_truncated(chain: BatchChain, cut: int) -> None:
    chain.truncate_after(cut)
    remaining_batches = BATCHES[: cut // 3]
    assert chain.head == (head_of(remaining_batches[-1]) if remaining_batches else EMPTY)
    assert chain.durable.seq <= cut
    assert [chain.hash_at(batch.last_seq) for batch in BATCHES[cut // 3 :]] == [None] * (4 - cut // 3)
    assert list(chain.batches_after(0)) == remaining_batches
    assert chain.batch_at(cut + 1) is None


@pytest.mark.parametrize("cut", [0, 3, 6])
def test_batches_appended_after_truncation_replace_those_still_on_disk(chain: BatchChain, cut: int) -> None:
    """The disk still has the old batches, which end at other seqs than the new ones."""
    chain.truncate_after(cut)
    remaining_batches = BATCHES[: cut // 3]
    new_batches = grow(2, remaining_batches[-1] if remaining_batches else None, events=4, epoch=2)
    for batch in new_batches:
        chain.append(batch)
    ends = {0: GENESIS_HASH} | {batch.last_seq: batch.hash for batch in (*remaining_batches, *new_batches)}
    assert {seq: hash_ for seq in range(15) if (hash_ := chain.hash_at(seq))} == ends
    assert list(chain.batches_after(0)) == [*remaining_batches, *new_batches]
    assert chain.batch_at(cut + 4) == new_batches[0]


def test_truncation_inside_a_batch_is_rejected(chain: BatchChain) -> None:
    with pytest.raises(AssertionError, match="between batches"):
        chain.truncate_after(4)


@pytest.mark.parametrize(
    "batch",
    [
        make_batch(14, BATCHES[-1].hash),
        make_batch(13, BATCHES[0].hash),
        make_batch(13, BATCHES[-1].hash, epoch=0),
        BatchBuilder(1, 13, BATCHES[-1].hash, 0),
    ],
    ids=["a gap", "another predecessor", "a lower epoch", "an earlier time"],
)
def test_batch_that_does_not_continue_the_chain_is_not_written(batch: Batch | BatchBuilder) -> None:
    if isinstance(batch, BatchBuilder):
        batch.add("ledger", ("Credited", 1, "client", "", None))
        batch = batch.seal()
    chain = durable(BATCHES)
    chain.append(batch)
    with pytest.raises(AssertionError):
        chain.log.write(LogWrite([batch]))
    assert chain.log.head().seq == BATCHES[-1].last_seq


def test_only_durable_and_committed_batches_are_released_from_memory() -> None:
    chain = durable([])
    for batch in BATCHES:
        chain.append(batch)
    chain.evict_committed(committed_seq=12)
    assert list(chain.recent) == BATCHES
    chain.log.write(LogWrite(BATCHES[:3]))
    chain.durable = head_of(BATCHES[2])
    chain.evict_committed(committed_seq=7)
    assert list(chain.recent) == BATCHES[2:]
    chain.evict_committed(committed_seq=12)
    assert list(chain.recent) == BATCHES[3:]
    assert list(chain.batches_after(0)) == BATCHES


def test_fetch_slice_is_limited_in_batches() -> None:
    batches = grow(FETCH_BATCHES_MAX + 10, events=1)
    assert durable(batches).encoded_batches_after(5) == tuple(
        batch.data for batch in batches[5 : 5 + FETCH_BATCHES_MAX]
    )


def test_fetch_slice_is_limited_in_bytes_but_never_empty(monkeypatch: pytest.MonkeyPatch) -> None:
    batches = grow(5, events=1, size=1_000)
    size = len(batches[0].data)
    chain = durable(batches)
    for limit, count in ((1, 1), (size, 1), (2 * size + 10, 2), (10 * size, 5)):
        monkeypatch.setattr("es.replication.batch_chain.FETCH_BYTES_MAX", limit)
        assert chain.encoded_batches_after(0) == tuple(batch.data for batch in batches[:count])
    assert chain.encoded_batches_after(5) == ()
