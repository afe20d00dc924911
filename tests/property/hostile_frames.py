"""`python -m tests.property.hostile_frames`: frames that break the protocol, for every decoder.

Most are whole messages with something wrong in a few places: what is wrong everywhere is refused at its first byte.
"""

from __future__ import annotations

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
from es.replication.messages import Member, Message, Register, members, pack
from nodes.replication.heartbeat_format import ServerHeartbeat, encode_node_beat
from nodes.rooms import wire
from nodes.transport.encoding import Encoding
from ops.lab.check_results import CheckFailure, RunSeriesSummary
from tests.property.decoders import DECODERS, Decoder, check
from tests.property.test_wire_fuzz import accepted, asked, proposals, refusals, requests
from tests.property.writing import HOSTILE, Pairs, tree, write
from tests.prove.command import command, replay, start

NAME: Final = "property.hostile_frames"
WRONGS_MAX: Final = 4
LINES_BASE, LINES_A_BYTE = 2_000, 64
ALLOCATED_BASE, ALLOCATED_A_BYTE = 256 << 10, 128
"""What a decoder may run and allocate for a frame. An empty map is one byte, and Python's has 64."""

hashes = st.binary(min_size=HASH_BYTES, max_size=HASH_BYTES)
numbers = st.integers(0, 1 << 40)
both = st.sampled_from([Member("a", "1"), Member("b", "2")])
entries = st.builds(
    LogEntry, st.just(0), st.just("rooms"), st.just("Reserved"), st.just(1), st.text(max_size=9),
    st.binary(max_size=16), st.tuples(numbers, st.text(max_size=9), st.none()),
)  # fmt: skip
batches = st.builds(
    encode_batch, numbers, st.integers(1, 1 << 40), hashes, numbers, st.lists(entries, min_size=1, max_size=1)
)
registers = st.builds(
    Register, st.just("hostile"), numbers, both, st.sets(both, min_size=1).map(lambda in_sync: members(*in_sync)),
    numbers, st.just("a/1/2"),
)  # fmt: skip


def _of(kind: Any) -> st.SearchStrategy[Any]:
    """Values of the type that a field of a message between nodes has."""
    if get_origin(kind) is tuple:
        inner = st.lists(_of(get_args(kind)[0]), max_size=3)
        return inner.map(lambda found: members(*found) if get_args(kind)[0] is Member else tuple(found))
    packed = batches.map(lambda batch: batch.data)
    return {Register: registers, Member: both, bytes: hashes | packed, str: st.just("hostile"), int: numbers}[kind]


between_nodes = st.one_of([
    st.builds(message, *map(_of, get_type_hints(message).values())).map(pack) for message in get_args(Message)
])  # fmt: skip
checkpoints = st.builds(
    lambda at, signature: encode(SignedCheckpoint(at, signature)),
    st.builds(Checkpoint, st.just("hostile"), st.just("a"), st.just("1"), numbers, numbers, hashes, numbers),
    st.binary(min_size=SIGNATURE_BYTES, max_size=SIGNATURE_BYTES),
)
of_clients = st.builds(wire.encode, requests | proposals | refusals | accepted | asked, st.just(Encoding.MSGPACK))
of_nodes = st.one_of(
    between_nodes, checkpoints, batches.map(lambda batch: batch.data), registers.map(lambda register: register.pack())
)
beats = st.builds(
    ServerHeartbeat, st.just("a"), st.sampled_from(["primary", "backup"]), numbers, numbers, st.booleans(),
    st.just("tcp://127.0.0.1:1"), st.sampled_from([(), ("a",), ("a", "b")]),
).map(encode_node_beat)  # fmt: skip


@st.composite
def spoiled(draw: st.DrawFn) -> bytes:
    """A message of any kind in which some values are replaced, added, doubled or gone."""
    is_clients = draw(st.booleans())
    message = tree(msgpack.unpackb(draw(of_clients if is_clients else of_nodes)))
    for _ in range(draw(st.integers(0, WRONGS_MAX))):
        container = message
        while (inner := [one for one in _values(container) if isinstance(one, list)]) and draw(st.booleans()):
            container = draw(st.sampled_from(inner))
        at, wrong = draw(st.integers(0, len(container))), draw(st.sampled_from(HOSTILE))
        new = (draw(st.sampled_from(["x", "tipo", wrong])), wrong) if isinstance(container, Pairs) else wrong
        container[at : at + draw(st.integers(0, 1))] = draw(st.sampled_from([[new], [], container[at : at + 1] * 2]))
    return write(message, draw(st.sampled_from(Encoding)) if is_clients else Encoding.MSGPACK)


@st.composite
def mutated(draw: st.DrawFn) -> bytes:
    """A frame in which some bytes are others, or gone."""
    frame = draw(spoiled() | beats)
    for _ in range(draw(st.integers(0, WRONGS_MAX))):
        at = draw(st.integers(0, len(frame)))
        frame = frame[:at] + draw(st.binary(max_size=4)) + frame[at + draw(st.integers(0, 4)) :]
    return frame


frames = st.one_of(spoiled(), mutated(), st.binary(max_size=300))


def _values(container: list[Any]) -> list[Any]:
    return [value for _, value in container] if isinstance(container, Pairs) else container


def crafted() -> Iterator[bytes]:
    """Every hostile value alone, in an array, and as value and key of a message."""
    for value, encoding in product(HOSTILE, Encoding):
        yield write(value, encoding)
        yield write([value, 1, 2, 3, 4, 5], encoding)
        for field in (("x", value), (value, "x")):
            yield write(Pairs([("tipo", "ACK"), ("confirm", "ACCEPT"), ("transaction_id", "t"), field]), encoding)


def check_cost(decoder: Decoder, frame: bytes) -> None:
    """What a decoder runs and allocates for a frame is in proportion to its size. Counts and not times: the same on a
    busy machine."""
    lines = 0

    def trace(_frame: FrameType, _event: str, _argument: Any) -> Any:
        nonlocal lines
        lines += 1
        return trace

    def weigh() -> int:
        before = tracemalloc.get_traced_memory()[0]
        tracemalloc.reset_peak()
        with suppress(Exception):  # `check` says what it may raise
            decoder.decode(frame)
        return tracemalloc.get_traced_memory()[1] - before

    allocated = min(weigh(), weigh())  # the first call may fill caches
    before_trace = sys.gettrace()
    sys.settrace(trace)
    try:
        with suppress(Exception):
            decoder.decode(frame)
    finally:
        sys.settrace(before_trace)
    assert allocated <= ALLOCATED_BASE + ALLOCATED_A_BYTE * len(frame), f"{decoder.name} allocates {allocated} bytes"
    assert lines <= LINES_BASE + LINES_A_BYTE * len(frame), f"{decoder.name} runs {lines} lines"


def hostile_frames(count: int, seed: int) -> RunSeriesSummary:
    """`count` frames for every decoder; the first mistake ends it, with the smallest frame that shows it."""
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
