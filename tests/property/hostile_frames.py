"""`python -m tests.property.hostile_frames`: fuzz every decoder with malformed frames.

Most frames are valid messages with a few errors, because random bytes are usually rejected at the first byte.
"""

import sys
import time
import tracemalloc
from collections.abc import Iterator
from contextlib import suppress
from itertools import product
from types import FrameType
from typing import Any, Final, get_args, get_origin, get_type_hints

import hypothesis
import msgpack
from hypothesis import strategies as st

from es.codec import HASH_BYTES, LogEntry, encode_batch
from es.log.signed_checkpoint import SIGNATURE_BYTES, Checkpoint, SignedCheckpoint, encode
from es.replication.messages import Member, Message, Register, pack, sorted_members
from nodes.replication.heartbeat_format import ServerHeartbeat, encode_node_heartbeat
from nodes.rooms import wire
from nodes.transport.encoding import Encoding
from ops.lab.check_results import CheckFailure, RunSeriesSummary
from tests.property.decoders import DECODERS, Decoder, check
from tests.property.wire_strategies import acceptances, program_requests, proposals, refusals, requests
from tests.property.writing import HOSTILE, Pairs, tree, write
from tests.prove.command import command, replay, start

NAME: Final = "property.hostile_frames"
MUTATIONS_MAX: Final = 4
LINES_BASE, LINES_PER_BYTE = 2_000, 64
ALLOCATED_BASE, ALLOCATED_PER_BYTE = 256 << 10, 128
"""A decoder's budget per frame. An empty map takes one byte on the wire and 64 in Python."""

hashes = st.binary(min_size=HASH_BYTES, max_size=HASH_BYTES)
numbers = st.integers(0, 1 << 40)
member_values = st.sampled_from([Member("a", "1"), Member("b", "2")])
entries = st.builds(
    LogEntry,
    st.just(0),
    st.just("rooms"),
    st.just("Reserved"),
    st.just(1),
    st.text(max_size=9),
    st.binary(max_size=16),
    st.tuples(numbers, st.text(max_size=9), st.none()),
)
batches = st.builds(
    encode_batch, numbers, st.integers(1, 1 << 40), hashes, numbers, st.lists(entries, min_size=1, max_size=1)
)
registers = st.builds(
    Register,
    st.just("hostile"),
    numbers,
    member_values,
    st.sets(member_values, min_size=1).map(lambda in_sync: sorted_members(*in_sync)),
    numbers,
    st.just("a/1/2"),
)


def _values_of_type(kind: Any) -> st.SearchStrategy[Any]:
    """Return a strategy for a replication message field of this type."""
    if kind == Register | None:
        return st.none() | registers
    if get_origin(kind) is tuple:
        inner = st.lists(_values_of_type(get_args(kind)[0]), max_size=3)
        return inner.map(lambda items: sorted_members(*items) if get_args(kind)[0] is Member else tuple(items))
    packed = batches.map(lambda batch: batch.data)
    return {Register: registers, Member: member_values, bytes: hashes | packed, str: st.just("hostile"), int: numbers}[
        kind
    ]


replication_messages = st.one_of(
    [
        st.builds(message, *map(_values_of_type, get_type_hints(message).values())).map(pack)
        for message in get_args(Message)
    ]
)
checkpoints = st.builds(
    lambda checkpoint, signature: encode(SignedCheckpoint(checkpoint, signature)),
    st.builds(Checkpoint, st.just("hostile"), st.just("a"), st.just("1"), numbers, numbers, hashes, numbers),
    st.binary(min_size=SIGNATURE_BYTES, max_size=SIGNATURE_BYTES),
)
client_frames = st.one_of(  # three equal shares, so that the many kinds of request do not crowd out the others
    st.builds(wire.encode, messages, st.just(Encoding.MSGPACK))
    for messages in (requests, proposals | refusals | acceptances, program_requests)
)
node_frames = st.one_of(
    replication_messages,
    checkpoints,
    batches.map(lambda batch: batch.data),
    registers.map(lambda register: register.pack()),
)
heartbeat_frames = st.builds(
    ServerHeartbeat,
    st.just("a"),
    st.sampled_from(["primary", "backup"]),
    numbers,
    numbers,
    st.booleans(),
    st.just("tcp://127.0.0.1:1"),
    st.sampled_from([(), ("a",), ("a", "b")]),
).map(encode_node_heartbeat)


@st.composite
def with_mutated_values(draw: st.DrawFn) -> bytes:
    """Draw a message in which some values are replaced, added, duplicated or removed."""
    is_client_message = draw(st.booleans())
    message = tree(msgpack.unpackb(draw(client_frames if is_client_message else node_frames)))
    for _ in range(draw(st.integers(0, MUTATIONS_MAX))):
        container = message
        while (inner := [value for value in _values(container) if isinstance(value, list)]) and draw(st.booleans()):
            container = draw(st.sampled_from(inner))
        position, hostile_value = draw(st.integers(0, len(container))), draw(st.sampled_from(HOSTILE))
        new_item = (
            (draw(st.sampled_from(["x", "tipo", hostile_value])), hostile_value)
            if isinstance(container, Pairs)
            else hostile_value
        )
        container[position : position + draw(st.integers(0, 1))] = draw(
            st.sampled_from([[new_item], [], container[position : position + 1] * 2])
        )
    return write(message, draw(st.sampled_from(Encoding)) if is_client_message else Encoding.MSGPACK)


@st.composite
def with_mutated_bytes(draw: st.DrawFn) -> bytes:
    """Draw a frame in which some bytes are replaced or removed."""
    frame = draw(with_mutated_values() | heartbeat_frames)
    for _ in range(draw(st.integers(0, MUTATIONS_MAX))):
        position = draw(st.integers(0, len(frame)))
        frame = frame[:position] + draw(st.binary(max_size=4)) + frame[position + draw(st.integers(0, 4)) :]
    return frame


frames = st.one_of(with_mutated_values(), with_mutated_bytes(), st.binary(max_size=300))


def _values(container: list[Any]) -> list[Any]:
    return [value for _, value in container] if isinstance(container, Pairs) else container


def crafted() -> Iterator[bytes]:
    """Build frames with each hostile value: alone, in an array, and as a message's value or key."""
    for value, encoding in product(HOSTILE, Encoding):
        yield write(value, encoding)
        yield write([value, 1, 2, 3, 4, 5], encoding)
        for field in (("x", value), (value, "x")):
            yield write(Pairs([("tipo", "ACK"), ("confirm", "ACCEPT"), ("transaction_id", "t"), field]), encoding)


def check_cost(decoder: Decoder, frame: bytes) -> None:
    """Check that a decoder's executed lines and allocations are proportional to the frame's size.

    Counts, unlike times, are the same on a busy machine.
    """
    lines = 0

    def trace(_frame: FrameType, _event: str, _argument: Any) -> Any:
        nonlocal lines
        lines += 1
        return trace

    def measure_allocation() -> int:
        before = tracemalloc.get_traced_memory()[0]
        tracemalloc.reset_peak()
        with suppress(Exception):  # `check` tests which exceptions are allowed
            decoder.decode(frame)
        return tracemalloc.get_traced_memory()[1] - before

    allocated = min(measure_allocation(), measure_allocation())  # the first call may fill caches
    before_trace = sys.gettrace()
    sys.settrace(trace)
    try:
        with suppress(Exception):
            decoder.decode(frame)
    finally:
        sys.settrace(before_trace)
    assert allocated <= ALLOCATED_BASE + ALLOCATED_PER_BYTE * len(frame), f"{decoder.name} allocates {allocated} bytes"
    assert lines <= LINES_BASE + LINES_PER_BYTE * len(frame), f"{decoder.name} runs {lines} lines"


def hostile_frames(count: int, seed: int) -> RunSeriesSummary:
    """Give each decoder `count` frames. Stop at the first failure and report the smallest frame that causes it."""
    began_s = time.monotonic()

    @hypothesis.seed(seed)
    @hypothesis.settings(max_examples=count, database=None, deadline=None, print_blob=False)
    @hypothesis.given(frames)
    def every_decoder(frame: bytes) -> None:
        for decoder in DECODERS:
            check(decoder, frame)

    failures = []
    try:
        every_decoder()
    except Exception as error:  # noqa: BLE001 - whatever a decoder raises would have ended a process
        failures.append(
            CheckFailure("\n".join([repr(error), *getattr(error, "__notes__", ())]), replay(NAME, count, seed))
        )
    return RunSeriesSummary(NAME, count, tuple(failures), round(time.monotonic() - began_s, 1), {"seed": seed})


if __name__ == "__main__":
    start(command(NAME, hostile_frames, count=10_000, what="Give every decoder frames that break the protocol."))
