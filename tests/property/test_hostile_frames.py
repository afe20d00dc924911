"""What breaks the protocol is refused, by every decoder, for no more work and memory than its size justifies."""

from __future__ import annotations

import tracemalloc
from collections import deque
from typing import Any

import msgpack
import pytest
from hypothesis import given, settings

from nodes.rooms.wire.schema import DroppedMessage, InvalidMessage
from nodes.transport.encoding import SINGLE_BYTES_MAX
from tests.property.decoders import DECODERS, Decoder, check
from tests.property.hostile_frames import beats, check_cost, crafted, frames, of_clients, of_nodes
from tests.property.limits import limit_broken


@pytest.fixture
def weighing() -> Any:
    tracemalloc.start()
    yield
    tracemalloc.stop()


@settings(max_examples=300)
@given(frames)
def test_a_frame_is_refused_or_whole(frame: bytes) -> None:
    for decoder in DECODERS:
        check(decoder, frame)


@pytest.mark.parametrize("decoder", DECODERS, ids=lambda decoder: decoder.name)
def test_a_hostile_value_is_refused_and_costs_little(decoder: Decoder, weighing: None) -> None:
    for frame in crafted():
        check(decoder, frame)
        check_cost(decoder, frame)


def test_every_decoder_is_given_something_that_it_accepts() -> None:
    """What is refused at its first byte shows nothing."""
    accepted = set()

    @settings(max_examples=600, derandomize=True, database=None)
    @given(of_clients | of_nodes | beats)
    def gather(frame: bytes) -> None:
        accepted.update(decoder.name for decoder in DECODERS if _accepts(decoder, frame))

    gather()
    assert accepted == {decoder.name for decoder in DECODERS}


def _accepts(decoder: Decoder, frame: bytes) -> bool:
    try:
        value = decoder.decode(frame)
    except decoder.refuses:
        return False
    message = value[0] if type(value) is tuple else getattr(value, "messages", [value])[0]
    return message is not None and not isinstance(message, DroppedMessage | InvalidMessage)


def _makes_room_for_what_is_promised(frame: bytes) -> object:
    return [None] * min(int.from_bytes(frame[1:5], "big"), 1 << 20) if frame[:1] == b"\xdd" else None


def _compares_all_with_all(frame: bytes) -> object:
    equal = 0
    for one in frame[:300]:
        for other in frame[:300]:
            equal += one == other
    return equal


@pytest.mark.parametrize("careless", [_makes_room_for_what_is_promised, _compares_all_with_all])
def test_a_decoder_that_costs_too_much_is_found(careless: Any, weighing: None) -> None:
    decoder = Decoder("control", careless, lambda frame, value: None)
    with pytest.raises(AssertionError, match="control "):
        deque(check_cost(decoder, frame) for frame in crafted())


@pytest.mark.parametrize(
    ("frame", "said"),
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
def test_the_second_opinion_knows_the_limits(frame: bytes, said: str | None) -> None:
    assert limit_broken(frame, {0: ("salones",)}) == said
