"""Validation and decoding of chat messages."""

import json

import msgpack
import pytest

from nodes.chat.wire import VERBS, Publish, Register, encode_request, parse_request, text_error
from nodes.transport.encoding import Encoding


@pytest.mark.parametrize("text", ["hola", "👩‍🏫 ❤️", "dos\nlíneas\t1", "سلام می‌کنم", "x" * 2_000])
def test_ordinary_message_text_is_accepted(text: str) -> None:
    assert text_error(text) is None


@pytest.mark.parametrize("text", ["", " \n", "x" * 2_001, "a\0b", "a\x1b[2J", "a\u202eb", "a\ud83d"])
def test_blank_overlong_or_unprintable_text_is_rejected(text: str) -> None:
    assert text_error(text)


@pytest.mark.parametrize("encode", [msgpack.packb, lambda message: json.dumps(message).encode()])
def test_json_and_msgpack_decode_to_the_same_request(encode: object) -> None:
    message = {"tipo": "PUBLISH", "transaction_id": "1", "group": "Biología", "number": 5, "text": "hola", "more": None}
    decoded = parse_request(encode(message))  # type: ignore[operator]
    assert (decoded.transaction_id, decoded.request) == ("1", Publish("Biología", 5, "hola"))


def test_request_round_trips_through_its_encoding() -> None:
    assert parse_request(encode_request(Register("tcp://h:1", 3), "7")) == (
        "7",
        Encoding.MSGPACK,
        Register("tcp://h:1", 3),
        "",
    )


@pytest.mark.parametrize(
    ("message", "fault"),
    [
        ({"tipo": "PUBLISH", "group": "g", "number": 1}, "text is missing"),
        ({"tipo": "PUBLISH", "group": "g", "number": -1, "text": "t"}, "number must be a whole number"),
        ({"tipo": "PUBLISH", "group": "g", "number": True, "text": "t"}, "number must be a whole number"),
        ({"tipo": "PUBLISH", "group": 7, "number": 1, "text": "t"}, "group must be 1 to 200 printable characters"),
        ({"tipo": ["PUBLISH"]}, "tipo must be a chat request type"),
        ({"tipo": "SOL"}, "tipo must be a chat request type"),
    ],
)
def test_invalid_request_is_decoded_with_its_error_message(message: dict[str, object], fault: str) -> None:
    decoded = parse_request(json.dumps({"transaction_id": "1", **message}).encode())
    assert (decoded.transaction_id, decoded.request, decoded.fault) == ("1", None, fault)


@pytest.mark.parametrize("payload", [b"", b"\xc1", b"[]", b"{", b'{"tipo":"LOGIN"}', b'{"a":1,"a":1}'])
def test_malformed_payload_decodes_to_no_request(payload: bytes) -> None:
    assert parse_request(payload).request is None


def test_verb_names_are_derived_from_request_type_names() -> None:
    assert {"CREATE_GROUP", "LOGIN", "SHOW_USER"} <= VERBS.keys()
