"""Encoding and decoding of server heartbeats."""

import json

import pytest

from nodes.replication.heartbeat_format import ServerHeartbeat, decode_node_heartbeat, encode_node_heartbeat

HEARTBEAT = ServerHeartbeat("a", "primary", 4, 120, True, "tcp://127.0.0.1:5555", ("a", "b"))


@pytest.mark.parametrize(
    "heartbeat", [HEARTBEAT, HEARTBEAT._replace(waits_for="the witness")], ids=["content", "waiting"]
)
def test_node_heartbeat_round_trips(heartbeat: ServerHeartbeat) -> None:
    frame = encode_node_heartbeat(heartbeat)
    assert frame.startswith(b"NODE {")
    assert decode_node_heartbeat(frame) == heartbeat


def test_heartbeat_omits_waits_for_when_it_is_unset() -> None:
    fields = json.loads(encode_node_heartbeat(HEARTBEAT).removeprefix(b"NODE "))
    assert list(fields) == ["node", "role", "epoch", "seq", "active", "requests", "in_sync"]


@pytest.mark.parametrize(
    "frame",
    [
        b"",
        b"NODE ",
        b"NODE []",
        b"NODE {}",
        b"OTHER {}",
        b"NODE " + b"[" * 3_000,
        b"NODE \xff",
        encode_node_heartbeat(HEARTBEAT) + b" " * 5_000,
        encode_node_heartbeat(HEARTBEAT).replace(b"true", b"1"),
        encode_node_heartbeat(HEARTBEAT).replace(b":4,", b":-4,"),
        encode_node_heartbeat(HEARTBEAT).replace(b":4,", b":4.0,"),
        encode_node_heartbeat(HEARTBEAT).replace(b'["a","b"]', b"7"),
        encode_node_heartbeat(HEARTBEAT).replace(b'["a","b"]', b'"ab"'),
        encode_node_heartbeat(HEARTBEAT).replace(b'["a","b"]', b'["a","\\ud800"]'),
        encode_node_heartbeat(HEARTBEAT).replace(b'["a","b"]', b'["a","\xed\xa0\x80"]'),
        encode_node_heartbeat(HEARTBEAT).replace(b'["a","b"]', b"[" + b'"a",' * 16 + b'"b"]'),
    ],
)
def test_malformed_heartbeat_decodes_to_none(frame: bytes) -> None:
    assert decode_node_heartbeat(frame) is None
