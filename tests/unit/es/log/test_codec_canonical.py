"""A canonical batch holds only plain data. `decode_batch` skips this check for speed; verification applies it."""

from typing import Any

import msgpack
import pytest

from es.codec import GENESIS_HASH, LogEntry, decode_batch, encode_batch, is_canonical
from es.errors import RemoteProtocolError

PLAIN = encode_batch(1, 1, GENESIS_HASH, 5, [LogEntry(0, "ledger", "Credited", 1, "client", "x", None)])


def with_body(packed: bytes) -> bytes:
    assert PLAIN.data.endswith(b"\xc0")
    return PLAIN.data[:-1] + packed


@pytest.mark.parametrize("body", [None, True, 0, -1, 2**64 - 1, "ñ", b"\xff", [], [[1, "a"], [None, b""]]])
def test_plain_data_is_canonical(body: Any) -> None:
    assert is_canonical(decode_batch(with_body(msgpack.packb(body))))


@pytest.mark.parametrize(
    "body",
    [
        1.5,
        float("nan"),
        float("inf"),
        {},
        msgpack.ExtType(4, b"x"),
        msgpack.Timestamp(1, 1),
        [1, [2, [3.0]]],
        [[{}]],
        [0, [msgpack.ExtType(1, b"")]],
    ],
    ids=repr,
)
def test_body_with_a_float_map_or_extension_is_not_canonical(body: Any) -> None:
    batch = decode_batch(with_body(msgpack.packb(body)))
    assert not is_canonical(batch)


@pytest.mark.parametrize(
    "packed",
    [
        b"\xcc\x05",
        b"\xcd\x00\x05",
        b"\xd9\x01a",
        b"\xdc\x00\x01\x01",
        b"\xc5\x00\x01x",
        b"\xca\x00\x00\x00\x00",
        b"\xd0\x05",
    ],
    ids=bytes.hex,
)
def test_non_minimal_encoding_is_not_canonical(packed: bytes) -> None:
    assert not is_canonical(decode_batch(with_body(packed)))


@pytest.mark.parametrize(
    ("field", "value"),
    [("version", 1.0), ("version", True), ("version", "1"), ("actor", b"x"), ("actor", None), ("request_id", 1)],
)
def test_entry_field_of_the_wrong_type_is_not_canonical(field: str, value: Any) -> None:
    entry = LogEntry(0, "ledger", "Credited", 1, "client", "x", None)._replace(**{field: value})
    assert not is_canonical(decode_batch(encode_batch(1, 1, GENESIS_HASH, 5, [entry]).data))


def test_non_empty_map_fails_to_decode() -> None:
    with pytest.raises(RemoteProtocolError):
        decode_batch(with_body(msgpack.packb({"a": 1})))


def test_canonical_check_handles_deeply_nested_bodies() -> None:
    nested_batch = decode_batch(with_body(b"\x91" * 400 + b"\xc0"))
    assert is_canonical(nested_batch)
    nested_batch = decode_batch(with_body(b"\x91" * 400 + msgpack.packb(0.5)))
    assert not is_canonical(nested_batch)
