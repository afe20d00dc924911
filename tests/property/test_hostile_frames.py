"""Every decoder rejects malformed frames, with work and memory proportional to their size."""

import tracemalloc
from collections import deque
from contextlib import contextmanager, suppress
from typing import Any

import msgpack
import pytest
from hypothesis import Phase, find, given, settings
from hypothesis.errors import NoSuchExample

from nodes.rooms.wire.messages import DroppedMessage, InvalidMessage
from nodes.transport.encoding import SINGLE_BYTES_MAX
from tests.property.decoders import DECODERS, Decoder, check
from tests.property.hostile_frames import check_cost, client_frames, crafted, frames, heartbeat_frames, node_frames
from tests.property.limits import limit_broken


@pytest.fixture(scope="module")
def crafted_frames() -> list[bytes]:
    return list(crafted())


@contextmanager
def tracing_memory() -> Any:
    tracemalloc.start()
    try:
        yield
    finally:
        tracemalloc.stop()


@pytest.mark.slow
@settings(max_examples=300)
@given(frames)
def test_fuzzed_frame_is_rejected_or_decodes_to_a_valid_message(frame: bytes) -> None:
    for decoder in DECODERS:
        check(decoder, frame)


@pytest.mark.slow
@pytest.mark.parametrize("decoder", DECODERS, ids=lambda decoder: decoder.name)
def test_crafted_frame_is_handled_with_bounded_work_and_memory(decoder: Decoder, crafted_frames: list[bytes]) -> None:
    for frame in crafted_frames:
        check(decoder, frame)
    with tracing_memory():
        for frame in crafted_frames:
            check_cost(decoder, frame)


@pytest.mark.slow
def test_generators_produce_a_valid_frame_for_every_decoder() -> None:
    """Otherwise the fuzzing would only exercise the check of the first byte."""
    waiting_decoders = set(DECODERS)

    def is_last_missing_frame(frame: bytes) -> bool:
        waiting_decoders.difference_update([decoder for decoder in waiting_decoders if _accepts(decoder, frame)])
        return not waiting_decoders

    search = settings(max_examples=600, derandomize=True, database=None, phases=[Phase.generate])
    with suppress(NoSuchExample):
        find(client_frames | node_frames | heartbeat_frames, is_last_missing_frame, settings=search)
    assert [decoder.name for decoder in waiting_decoders] == []


def _accepts(decoder: Decoder, frame: bytes) -> bool:
    try:
        value = decoder.decode(frame)
    except decoder.refuses:
        return False
    message = value[0] if type(value) is tuple else getattr(value, "messages", [value])[0]
    return message is not None and not isinstance(message, DroppedMessage | InvalidMessage)


def _preallocating_decoder(frame: bytes) -> object:
    return [None] * min(int.from_bytes(frame[1:5], "big"), 1 << 20) if frame[:1] == b"\xdd" else None


def _quadratic_decoder(frame: bytes) -> object:
    equal_pairs = 0
    for byte in frame[:300]:
        for other_byte in frame[:300]:
            equal_pairs += byte == other_byte
    return equal_pairs


@pytest.mark.parametrize("expensive_decode", [_preallocating_decoder, _quadratic_decoder])
def test_cost_check_detects_an_expensive_decoder(expensive_decode: Any, crafted_frames: list[bytes]) -> None:
    decoder = Decoder("control", expensive_decode, lambda frame, value: None)
    with tracing_memory(), pytest.raises(AssertionError, match="control "):
        deque(check_cost(decoder, frame) for frame in crafted_frames)


@pytest.mark.parametrize(
    ("frame", "violation"),
    [
        (b'{"transaction_id":"t","transaction_id":"t"}', "a key that occurs twice"),
        (b'{"x":[[[[]]]]}', "nesting deeper than 4"),
        (b'{"x":"' + b"y" * 201 + b'"}', "text of 201 characters"),
        (b'{"salones":1.0}', "salones is out of range"),
        (b'{"salones":true}', "salones is out of range"),
        (b'{"salones":1001}', "salones is out of range"),
        (msgpack.packb({1: 2}), "a key that is no text"),
        (msgpack.packb({"x": float("inf")}), "inf is no number"),
        (b"{" + b" " * SINGLE_BYTES_MAX + b"}", "a frame of 65538 bytes"),
        (b'{"salones":1000,"x":[[[]]]}', None),
    ],
)
def test_independent_limit_check_detects_each_violation(frame: bytes, violation: str | None) -> None:
    assert limit_broken(frame, {0: ("salones",)}) == violation
