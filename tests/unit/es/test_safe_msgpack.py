"""Untrusted msgpack is decoded only if it is complete, without trusting its length headers."""

import tracemalloc

import msgpack
import pytest
from hypothesis import given
from hypothesis import strategies as st

from es.safe_msgpack import check_single_value, unpack_single_value

PLAIN = st.recursive(
    st.none() | st.booleans() | st.integers(-(1 << 63), (1 << 64) - 1) | st.text(max_size=5) | st.binary(max_size=5),
    lambda inner: st.lists(inner, max_size=5).map(tuple),
    max_leaves=20,
)
FRAME_BYTES = 64 << 10


@given(PLAIN)
def test_complete_value_is_decoded(value: object) -> None:
    packed = msgpack.packb(value)
    check_single_value(packed)
    assert unpack_single_value(packed) == value


@pytest.mark.slow
@given(PLAIN, st.data())
def test_truncated_value_or_trailing_bytes_are_rejected(value: object, data: st.DataObject) -> None:
    packed = msgpack.packb(value)
    prefix_length = data.draw(st.integers(0, len(packed) - 1))
    for invalid_data in (packed[:prefix_length], packed + packed):
        with pytest.raises(ValueError, match=r"truncated msgpack|trailing bytes"):
            unpack_single_value(invalid_data)


@pytest.mark.parametrize("header", [b"\xdd", b"\xdf", b"\xdb", b"\xc6", b"\xc9"], ids=bytes.hex)
@pytest.mark.parametrize("times", [1, 10, 1_000])
def test_oversized_length_headers_allocate_little_memory(header: bytes, times: int) -> None:
    """The frame starts with nested headers, each of which declares a length of a third of the frame."""
    headers = (header + (FRAME_BYTES // 3).to_bytes(4, "big")) * times
    frame = headers + b"\xc0" * (FRAME_BYTES - len(headers))
    tracemalloc.start()
    try:
        with pytest.raises(ValueError, match=r"truncated msgpack|trailing bytes"):
            unpack_single_value(frame)
        assert tracemalloc.get_traced_memory()[1] < 4 * FRAME_BYTES
    finally:
        tracemalloc.stop()


@given(st.binary(max_size=40))
def test_arbitrary_bytes_are_decoded_or_raise_value_error(data: bytes) -> None:
    try:
        unpack_single_value(data)
    except ValueError:
        return
    check_single_value(data)
