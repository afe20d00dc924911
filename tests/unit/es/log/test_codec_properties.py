"""The batch encoding is deterministic, and malformed bytes raise only RemoteProtocolError."""

from contextlib import suppress
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from es.codec import GENESIS_HASH, Batch, LogEntry, decode_batch, encode_batch, is_canonical
from es.errors import RemoteProtocolError

SCALARS = st.none() | st.booleans() | st.integers(-(2**63), 2**64 - 1) | st.text(max_size=20) | st.binary(max_size=40)
BODIES = st.recursive(SCALARS, lambda inner: st.lists(inner, max_size=5).map(tuple), max_leaves=12)


@st.composite
def batches(draw: st.DrawFn) -> Batch:
    count = draw(st.integers(1, 6))
    entries = [
        LogEntry(
            offset,
            draw(st.text(max_size=8)),
            draw(st.text(max_size=12)),
            draw(st.integers(0, 300)),
            draw(st.text(max_size=12)),
            draw(st.binary(min_size=16, max_size=16) | st.text(max_size=36)),
            draw(BODIES),
        )
        for offset in range(count)
    ]
    prev_hash = draw(st.just(GENESIS_HASH) | st.binary(min_size=32, max_size=32))
    return encode_batch(
        draw(st.integers(0, 2**40)), draw(st.integers(1, 2**60)), prev_hash, draw(st.integers(0, 2**62)), entries
    )


def with_lists(body: Any) -> Any:
    return [with_lists(item) for item in body] if isinstance(body, tuple) else body


@pytest.mark.slow
@given(batches())
def test_batch_round_trips(batch: Batch) -> None:
    assert decode_batch(batch.data) == batch
    assert batch.last_seq - batch.first_seq + 1 == len(batch.entries)


@pytest.mark.slow
@given(batches())
def test_encoding_is_canonical_and_the_same_for_lists_and_tuples(batch: Batch) -> None:
    assert is_canonical(batch)
    list_entries = [entry._replace(body=with_lists(entry.body)) for entry in batch.entries]
    assert encode_batch(batch.epoch, batch.first_seq, batch.prev_hash, batch.ts_us, list_entries).data == batch.data


@pytest.mark.slow
@given(batches(), st.data())
def test_changing_a_byte_changes_the_hash_or_fails_to_decode(batch: Batch, data: st.DataObject) -> None:
    position = data.draw(st.integers(0, len(batch.data) - 1))
    mutated_bytes = bytearray(batch.data)
    mutated_bytes[position] ^= data.draw(st.integers(1, 255))
    try:
        decoded = decode_batch(bytes(mutated_bytes))
    except RemoteProtocolError:
        return
    assert decoded.hash != batch.hash
    assert decoded[:5] != batch[:5] or not is_canonical(decoded)


@pytest.mark.slow
@given(batches(), st.data())
def test_truncated_batch_is_rejected(batch: Batch, data: st.DataObject) -> None:
    length = data.draw(st.integers(0, len(batch.data) - 1))
    with pytest.raises(RemoteProtocolError):
        decode_batch(batch.data[:length])


@given(st.binary(max_size=200))
def test_random_bytes_decode_or_raise_a_protocol_error(data: bytes) -> None:
    try:
        batch = decode_batch(data)
    except RemoteProtocolError:
        return
    assert batch.data == data


@pytest.mark.slow
@given(batches(), st.data())
def test_a_mutated_structure_raises_nothing_but_a_protocol_error(batch: Batch, data: st.DataObject) -> None:
    """Mutations near the start exercise the header checks, which random bytes rarely reach."""
    mutated = bytearray(batch.data)
    for _ in range(data.draw(st.integers(1, 4))):
        mutated[data.draw(st.integers(0, min(60, len(mutated) - 1)))] = data.draw(st.integers(0, 255))
    with suppress(RemoteProtocolError):
        decode_batch(bytes(mutated))
