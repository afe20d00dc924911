"""The wire schema, message by message (docs/internals/server-protocol.md)."""

import json
from typing import Any

import msgpack
import pytest

from nodes.rooms import wire
from nodes.rooms.server.worker_protocol import from_tagged_tuple, pack, to_tagged_tuple, unpack
from nodes.rooms.wire.messages import (
    CloseRequest,
    DroppedMessage,
    InvalidMessage,
    ProgramRequest,
    Receipt,
    ReleaseRequest,
    Res,
    TermClosedReply,
)
from nodes.transport.encoding import ARRAY_MESSAGES_MAX, Encoding, pack_payloads
from projections.rooms.commands import Answer, Proposal, Reserve, Result, TermResult
from projections.rooms.decisions.field_validation import format_field_name
from projections.rooms.domain.requirements import Requirements

SOL: dict[str, Any] = {
    "tipo": "SOL",
    "transaction_id": "t1",
    "faculty_id": 3,
    "facultad": "Ingeniería",
    "program_id": 12,
    "programa": "Sistemas",
    "semester": "2025-2",
    "salones": 7,
    "laboratorios": 2,
}
ACK: dict[str, Any] = {"tipo": "ACK", "transaction_id": "t1", "confirm": "ACCEPT", "faculty_id": 3}
LIB: dict[str, Any] = {"tipo": "LIB", "transaction_id": "t1", "faculty_id": 3, "reason": "gotera"}
CIE: dict[str, Any] = {"tipo": "CIE", "transaction_id": "q1", "semester": "2025-2"}
CER: dict[str, Any] = {
    "tipo": "CER",
    "transaction_id": "q1",
    "semester": "2025-2",
    "salones": 2_000,
    "laboratorios": 60,
    "reservas": 1,
    "recibo": {"epoch": 2, "seq": 9, "hash": "ab" * 32, "copias": 2},
}
RESERVE = Reserve("t1", 3, "Ingeniería", 12, "Sistemas", "2025-2", 7, 2)
PROPOSAL = Proposal("t1", ("C1", "C2"), ("L1",), ("C3",), 1_760_000_000_000_000)
ACCEPTED = Res("t1", "ACCEPTED", None, None, ("C1", "C2"), ("L1",), ("C3",), Receipt(2, 9, "ab" * 32, 2))

both_encodings = pytest.mark.parametrize(
    "encode_fields", [msgpack.packb, lambda fields: json.dumps(fields).encode()], ids=["msgpack", "json"]
)


def with_fields(fields: dict[str, Any], **changes: Any) -> dict[str, Any]:
    return {name: value for name, value in (fields | changes).items() if value is not ...}


@both_encodings
def test_request_and_ack_messages_decode_to_reserve_and_answer_commands(encode_fields: Any) -> None:
    assert wire.decode_requests(encode_fields(SOL)).messages == [RESERVE]
    assert wire.decode_requests(encode_fields(with_fields(SOL, parcial=True))).messages == [
        RESERVE._replace(partial=True)
    ]
    assert wire.decode_requests(encode_fields(ACK)).messages == [Answer("t1", 3, True)]
    assert wire.decode_requests(encode_fields(with_fields(ACK, confirm="REJECT"))).messages == [Answer("t1", 3, False)]


@both_encodings
def test_release_and_term_close_messages_decode_to_their_request_types(encode_fields: Any) -> None:
    assert wire.decode_requests(encode_fields([LIB, CIE])).messages == [
        ReleaseRequest("t1", 3, "gotera"),
        CloseRequest("q1", "2025-2"),
    ]
    assert wire.decode_requests(encode_fields(with_fields(LIB, reason=""))).messages == [ReleaseRequest("t1", 3, "")]
    assert wire.decode_requests(encode_fields(with_fields(CIE, actor="operator:eva"))).messages == [
        CloseRequest("q1", "2025-2")
    ]


@both_encodings
def test_term_close_gets_a_term_closed_reply_or_a_refusal(encode_fields: Any) -> None:
    close_reply = TermClosedReply("q1", "2025-2", 2_000, 60, 1, Receipt(2, 9, "ab" * 32, 2))
    assert wire.decode_any_reply(encode_fields(CER)).messages == [close_reply]
    assert (
        wire.admin_reply("q1", TermResult("2025-2", "ACCEPTED", None, None, 2_000, 60, 1), close_reply[5])
        == close_reply
    )
    refusal = Res("q1", "INVALID", "UNKNOWN_TERM", "no such term")
    assert wire.admin_reply("q1", TermResult("2025-2", *refusal[1:4]), None) == refusal
    for encoding in Encoding:
        for answer in (close_reply, refusal):
            assert wire.decode_any_reply(wire.encode(answer, encoding)).messages == [answer]


@both_encodings
def test_term_closed_reply_is_invalid_for_a_room_request(encode_fields: Any) -> None:
    [invalid] = wire.decode_answers(encode_fields(CER)).messages
    assert isinstance(invalid, InvalidMessage)
    assert invalid.field == "tipo"


def test_encoding_and_array_form_are_detected_from_the_payload() -> None:
    for payload, encoding, is_array in [
        (msgpack.packb(SOL), Encoding.MSGPACK, False),
        (json.dumps(SOL).encode(), Encoding.JSON, False),
        (msgpack.packb([SOL, ACK]), Encoding.MSGPACK, True),
        (json.dumps([SOL, ACK]).encode(), Encoding.JSON, True),
    ]:
        decoded = wire.decode_requests(payload)
        assert (decoded.encoding, decoded.is_array) == (encoding, is_array)
        assert decoded.messages == [RESERVE, Answer("t1", 3, True)][: 1 + is_array]


@both_encodings
def test_ack_without_a_faculty_id_is_accepted(encode_fields: Any) -> None:
    assert wire.decode_requests(encode_fields(with_fields(ACK, faculty_id=...))).messages == [Answer("t1", None, True)]


@both_encodings
def test_unknown_fields_are_ignored(encode_fields: Any) -> None:
    with_unknown_fields = with_fields(SOL, nota="x", más={"a": [1, 2.5, None]})
    assert wire.decode_requests(encode_fields(with_unknown_fields)).messages == [RESERVE]


@both_encodings
@pytest.mark.parametrize(
    ("changes", "field"),
    [
        ({"salones": -1}, "salones"),
        ({"salones": 1001}, "salones"),
        ({"salones": True}, "salones"),
        ({"salones": 7.0}, "salones"),
        ({"salones": "7"}, "salones"),
        ({"salones": None}, "salones"),
        ({"salones": ...}, "salones"),
        ({"salones": 0, "laboratorios": 0}, "salones"),
        ({"laboratorios": False}, "laboratorios"),
        ({"faculty_id": -1}, "faculty_id"),
        ({"faculty_id": 1 << 31}, "faculty_id"),
        ({"program_id": True}, "program_id"),
        ({"programa": ""}, "programa"),
        ({"programa": "x" * 201}, "programa"),
        ({"programa": "x" * 20_000}, "programa"),
        ({"facultad": 7}, "facultad"),
        ({"semester": ["2025-2"]}, "semester"),
        ({"parcial": 1}, "parcial"),
        ({"tipo": "XXX"}, "tipo"),
        ({"tipo": ...}, "tipo"),
        ({"tipo": ["SOL"]}, "tipo"),
        ({"nota": "x" * 201}, "nota"),
        ({"nota": {"a": {"b": {"c": {}}}}}, "nota"),
        ({"nota": [[[["deep"]]]]}, "nota"),
        ({"x" * 201: 1}, "message"),
    ],
)
def test_error_names_the_invalid_field_of_a_room_request(
    encode_fields: Any, changes: dict[str, Any], field: str
) -> None:
    [invalid] = wire.decode_requests(encode_fields(with_fields(SOL, **changes))).messages
    assert isinstance(invalid, InvalidMessage)
    assert (invalid.transaction_id, invalid.field) == ("t1", field)
    res = invalid.as_res()
    assert (res.status, res.code) == ("INVALID", "BAD_FIELD")
    assert res.reason is not None
    assert res.reason.startswith(f"{format_field_name(field)}: ")


@both_encodings
def test_the_deepest_nesting_allowed_is_four(encode_fields: Any) -> None:
    assert wire.decode_requests(encode_fields(with_fields(SOL, nota={"a": {"b": {"c": 1}}}))).messages == [RESERVE]


@both_encodings
@pytest.mark.parametrize(
    ("changes", "field"),
    [({"confirm": "YES"}, "confirm"), ({"confirm": True}, "confirm"), ({"faculty_id": None}, "faculty_id")],
)
def test_error_names_the_invalid_field_of_an_ack(encode_fields: Any, changes: dict[str, Any], field: str) -> None:
    [invalid] = wire.decode_requests(encode_fields(with_fields(ACK, **changes))).messages
    assert isinstance(invalid, InvalidMessage)
    assert invalid.field == field


@both_encodings
@pytest.mark.parametrize(
    ("fields", "changes", "field"),
    [
        (LIB, {"faculty_id": ...}, "faculty_id"),
        (LIB, {"faculty_id": None}, "faculty_id"),
        (LIB, {"faculty_id": True}, "faculty_id"),
        (LIB, {"faculty_id": 1 << 31}, "faculty_id"),
        (LIB, {"reason": ...}, "reason"),
        (LIB, {"reason": 7}, "reason"),
        (LIB, {"reason": "x" * 201}, "reason"),
        (LIB, {"nota": [[[["deep"]]]]}, "nota"),
        (CIE, {"semester": ...}, "semester"),
        (CIE, {"semester": ""}, "semester"),
        (CIE, {"semester": "x" * 201}, "semester"),
        (CIE, {"nota": {"a": {"b": {"c": {}}}}}, "nota"),
    ],
)
def test_error_names_the_invalid_field_of_a_release_or_term_close_request(
    encode_fields: Any, fields: dict[str, Any], changes: dict[str, Any], field: str
) -> None:
    [invalid] = wire.decode_requests(encode_fields(with_fields(fields, **changes))).messages
    assert isinstance(invalid, InvalidMessage)
    assert (invalid.transaction_id, invalid.field) == (fields["transaction_id"], field)


@both_encodings
@pytest.mark.parametrize(
    ("changes", "field"),
    [
        ({"salones": -1}, "salones"),
        ({"reservas": True}, "reservas"),
        ({"recibo": ...}, "recibo"),
        ({"semester": 7}, "semester"),
    ],
)
def test_error_names_the_invalid_field_of_a_term_closed_reply(
    encode_fields: Any, changes: dict[str, Any], field: str
) -> None:
    [invalid] = wire.decode_any_reply(encode_fields(with_fields(CER, **changes))).messages
    assert isinstance(invalid, InvalidMessage)
    assert invalid.field == field


@both_encodings
@pytest.mark.parametrize("transaction_id", [..., None, "", 7, "x" * 201, ["t"]])
def test_message_without_a_readable_transaction_id_is_dropped(encode_fields: Any, transaction_id: Any) -> None:
    decoded = wire.decode_requests(encode_fields(with_fields(SOL, transaction_id=transaction_id)))
    assert decoded.messages == [DroppedMessage("no_transaction_id")]


@both_encodings
def test_array_item_that_is_not_a_map_is_dropped_without_affecting_others(encode_fields: Any) -> None:
    decoded = wire.decode_requests(encode_fields([SOL, 7, "x", None, ACK]))
    assert decoded.messages == [RESERVE, *[DroppedMessage("not_a_map")] * 3, Answer("t1", 3, True)]


def test_a_key_that_occurs_twice_is_refused_in_both_encodings() -> None:
    twice_json = json.dumps(SOL)[:-1] + ', "salones": 1}'
    twice_msgpack = bytes([0x80 | 10]) + msgpack.packb(SOL)[1:] + msgpack.packb("salones") + msgpack.packb(1)
    assert msgpack.unpackb(twice_msgpack)["salones"] == 1
    for fields, key in ((LIB, "faculty_id"), (CIE, "semester")):
        duplicate_json = (json.dumps(fields)[:-1] + f', "{key}": "2026-1"}}').encode()
        assert wire.decode_requests(duplicate_json).messages == [
            InvalidMessage(fields["transaction_id"], "message", "a key occurs twice")
        ]
    for payload in (twice_json.encode(), twice_msgpack):
        assert wire.decode_requests(payload).messages == [InvalidMessage("t1", "message", "a key occurs twice")]
    nested = json.dumps(SOL)[:-1] + ', "nota": {"a": 1, "a": 2}}'
    [invalid] = wire.decode_requests(nested.encode()).messages
    assert isinstance(invalid, InvalidMessage)
    assert invalid.field == "nota"


def test_nan_and_infinity_are_invalid() -> None:
    [decoded] = wire.decode_requests(json.dumps(with_fields(SOL, nota=float("nan"))).encode()).messages
    assert isinstance(decoded, InvalidMessage)
    assert "NaN" in decoded.reason
    [invalid] = wire.decode_requests(msgpack.packb(with_fields(SOL, nota=float("nan")))).messages
    assert isinstance(invalid, InvalidMessage)
    assert invalid.field == "nota"
    [invalid] = wire.decode_requests(msgpack.packb(with_fields(SOL, salones=float("inf")))).messages
    assert isinstance(invalid, InvalidMessage)
    assert invalid.field == "salones"


def test_lone_surrogate_in_a_text_field_is_invalid() -> None:
    payload = json.dumps(SOL).replace("Sistemas", "Sis\\ud800temas").encode()
    [invalid] = wire.decode_requests(payload).messages
    assert isinstance(invalid, InvalidMessage)
    assert invalid.field == "programa"
    escaped = json.dumps(with_fields(SOL, programa="🏫é")).encode()
    assert b"\\ud83c" in escaped
    assert wire.decode_requests(escaped).messages == [RESERVE._replace(program="🏫é")]


@pytest.mark.parametrize("value", ['"' + "x" * 201 + '"', '{"\\ud800":1}'], ids=["beside a key", "within a map"])
def test_reply_to_a_key_with_a_lone_surrogate_can_be_encoded(value: str) -> None:
    payload = (json.dumps(SOL)[:-1] + ',"\\ud800":' + value + "}").encode()
    [invalid] = wire.decode_requests(payload).messages
    assert isinstance(invalid, InvalidMessage)
    [decoded] = wire.decode_answers(wire.encode(invalid.as_res(), Encoding.JSON)).messages
    assert decoded == invalid.as_res()
    program, encoding = wire.decode_program_request(payload)
    assert isinstance(program, InvalidMessage)
    assert wire.decode_answers(wire.encode(program.as_res(), encoding)).messages == [program.as_res()]


@pytest.mark.parametrize(
    "template", ['"%s"', '["%s"]', '{"more":"%s"}', '{"%s":1}'], ids=["text", "list", "map", "key"]
)
def test_overlong_text_is_invalid_in_any_position(template: str) -> None:
    for text in ("x" * 201, "x" * 200 + "\\ud800", "\\ud800" * 201):
        payload = (json.dumps(SOL)[:-1] + ',"note":' + template % text + "}").encode()
        [invalid] = wire.decode_requests(payload).messages
        assert isinstance(invalid, InvalidMessage) and invalid.field == "note"


def test_lone_surrogate_in_a_room_name_is_invalid() -> None:
    proposal = wire.encode(PROPOSAL, Encoding.JSON).decode()
    room = PROPOSAL.classrooms[0]
    [invalid] = wire.decode_answers(proposal.replace(room, "\\ud800").encode()).messages
    assert isinstance(invalid, InvalidMessage)
    assert invalid.field == "aulas"


@pytest.mark.parametrize("payload", [b"[]", b"\x90", b"\xdc\x00\x00"])
def test_an_empty_array_is_dropped_and_has_a_reason(payload: bytes) -> None:
    assert wire.decode_requests(payload).messages == [DroppedMessage("not_a_map")]
    assert wire.decode_program_request(payload)[0] == DroppedMessage("not_a_map")


@both_encodings
def test_refusal_of_an_oversized_field_stays_within_the_wire_limits(encode_fields: Any) -> None:
    [invalid] = wire.decode_requests(encode_fields({**SOL, "x" * 200: "y" * 201})).messages
    assert isinstance(invalid, InvalidMessage)
    assert wire.decode_answers(wire.encode(invalid.as_res(), Encoding.MSGPACK)).messages == [invalid.as_res()]


@both_encodings
def test_error_names_the_first_of_two_invalid_fields(encode_fields: Any) -> None:
    [invalid] = wire.decode_requests(encode_fields({**SOL, **dict.fromkeys(("q", "f", "z", "a"), "y" * 201)})).messages
    assert isinstance(invalid, InvalidMessage)
    assert invalid.field == "q"


@both_encodings
@pytest.mark.parametrize(
    ("note", "reason_part"),
    [("x" * 70_000, "bytes exceed the limit"), ([[]] * 5_000, "values in one")],
    ids=["too long", "too many nodes"],
)
def test_message_over_a_structural_limit_is_answered_if_its_id_is_readable(
    encode_fields: Any, note: Any, reason_part: str
) -> None:
    [invalid] = wire.decode_requests(encode_fields({"nota": note, **SOL})).messages
    assert isinstance(invalid, InvalidMessage)
    assert (invalid.transaction_id, invalid.field) == ("t1", "message")
    assert reason_part in invalid.reason


@pytest.mark.parametrize(
    ("payload", "why"),
    [
        (b"", "not_encoded"),
        (b"\xc1", "not_encoded"),
        (b"{", "not_encoded"),
        (b"[" * 30_000, "not_encoded"),
        (b"\x91" * 60_000 + b"\xc0", "not_encoded"),
        (b"\x81\xa1", "not_encoded"),
        (b'{"tipo":"SOL"} x', "not_encoded"),
        (msgpack.packb(SOL | {"transaction_id": "t" * 201}) + b"\xc0", "not_encoded"),
        (msgpack.packb([SOL]) + b"\xc0", "not_encoded"),
        (b"\xc0" * 70_000, "too_long"),
        (msgpack.packb([SOL] * (ARRAY_MESSAGES_MAX + 1)), "too_many_messages"),
        (json.dumps([{}] * (ARRAY_MESSAGES_MAX + 1)).encode(), "too_many_messages"),
        (b"[" + b"[]," * 140_000 + b"[]]", "too_many_nodes"),
        (msgpack.packb([{"x": [{}] * 1_000}] * 200), "too_many_nodes"),
        (msgpack.packb([["x" * 600_000, "x" * 600_000]]), "too_long"),
        (b"\xdd\xff\xff\xff\xff", "too_many_messages"),
        (msgpack.packb(7), "not_a_map"),
    ],
)
def test_unreadable_payload_is_dropped_with_a_reason(payload: bytes, why: str) -> None:
    assert wire.decode_requests(payload).messages == [DroppedMessage(why)]
    assert why in wire.WHYS


@pytest.mark.parametrize("encoding", Encoding)
@pytest.mark.parametrize(
    "message",
    [
        PROPOSAL,
        ACCEPTED,
        Res("t1", "DENIED", "NOT_ENOUGH_ROOMS", "three labs are missing"),
        Res("t1", "UNAVAILABLE", "NOT_ACTIVE", "not the primary", active="tcp://127.0.0.1:5565"),
        Res("t1", "CANCELED", "ACK_TIMEOUT", "too late", receipt=Receipt(1, 2, "00" * 32, 1)),
    ],
)
def test_proposals_and_results_round_trip(message: Proposal | Res, encoding: Encoding) -> None:
    decoded = wire.decode_answers(wire.encode(message, encoding))
    assert decoded.messages == [message]
    assert decoded.encoding is encoding


def test_proposal_and_result_messages_have_the_documented_fields() -> None:
    prop = json.loads(wire.encode(PROPOSAL, Encoding.JSON))
    assert prop == {
        "tipo": "PROP",
        "transaction_id": "t1",
        "data": {"salones_propuestos": 2, "laboratorios_propuestos": 1, "aulas_moviles": 1},
        "aulas": ["C1", "C2"],
        "laboratorios": ["L1"],
        "moviles": ["C3"],
        "vence": 1_760_000_000_000_000,
    }
    res = json.loads(wire.encode(ACCEPTED, Encoding.JSON))
    assert res == {
        "tipo": "RES",
        "transaction_id": "t1",
        "status": "ACCEPTED",
        "salones_propuestos": 2,
        "laboratorios_propuestos": 1,
        "aulas_moviles": 1,
        "aulas": ["C1", "C2"],
        "laboratorios": ["L1"],
        "moviles": ["C3"],
        "recibo": {"epoch": 2, "seq": 9, "hash": "ab" * 32, "copias": 2},
    }


def test_an_answer_whose_counts_contradict_its_lists_is_refused() -> None:
    for message in (PROPOSAL, ACCEPTED):
        fields = json.loads(wire.encode(message, Encoding.JSON))
        fields["aulas"].append("C9")
        [invalid] = wire.decode_answers(json.dumps(fields).encode()).messages
        assert isinstance(invalid, InvalidMessage)
        assert invalid.field == "salones_propuestos"


@pytest.mark.parametrize(
    "changes",
    [
        {"status": "FINE"},
        {"recibo": None},
        {"recibo": {"epoch": 1}},
        {"aulas": "C1"},
        {"code": 7},
        {"salones_propuestos": True},
        {"tipo": "SOL"},
    ],
)
def test_malformed_result_message_is_refused(changes: dict[str, Any]) -> None:
    fields = json.loads(wire.encode(ACCEPTED, Encoding.JSON)) | changes
    [invalid] = wire.decode_answers(json.dumps(fields).encode()).messages
    assert isinstance(invalid, InvalidMessage)


def test_application_result_is_converted_to_a_result_message() -> None:
    result = Result("t1", "ACCEPTED", None, None, ("C1", "C2"), ("L1",), ("C3",))
    assert wire.result_message(result, Receipt(2, 9, "ab" * 32, 2)) == ACCEPTED
    assert wire.result_message(Result("t1", "DENIED", "NOT_ENOUGH_ROOMS", "no"), None).receipt is None


@both_encodings
def test_a_program_request_needs_neither_term_nor_id(encode_fields: Any) -> None:
    request_fields: dict[str, Any] = {"programa": "Sistemas", "salones": 7, "laboratorios": 2}
    assert wire.decode_program_request(encode_fields(request_fields))[0] == ProgramRequest("Sistemas", 7, 2)
    all_fields = request_fields | {"semestre": "2026-1", "transaction_id": "t9", "parcial": True}
    request = ProgramRequest("Sistemas", 7, 2, "2026-1", "t9", True)
    assert wire.decode_program_request(encode_fields(all_fields))[0] == request
    assert wire.decode_program_request(wire.encode(request, Encoding.JSON)) == (request, Encoding.JSON)


@both_encodings
@pytest.mark.parametrize(
    ("changes", "field"),
    [
        ({"programa": ...}, "programa"),
        ({"salones": 1.5}, "salones"),
        ({"salones": 0, "laboratorios": 0}, "salones"),
        ({"semestre": 20252}, "semestre"),
        ({"parcial": "yes"}, "parcial"),
        ({"transaction_id": 7}, "transaction_id"),
        *(
            ({name: text}, name)
            for name in ("programa", "semestre", "transaction_id")
            for text in ("", "  ", " x", "x ", "\xa0x", "x" * 201, "x\u202e-2", "x\nx", "x\x7f", "x\u2028x", "x\u200b")
        ),
    ],
)
def test_error_names_the_invalid_field_of_a_program_request(
    encode_fields: Any, changes: dict[str, Any], field: str
) -> None:
    request_fields = with_fields({"programa": "Sistemas", "salones": 7, "laboratorios": 2}, **changes)
    invalid, _ = wire.decode_program_request(encode_fields(request_fields))
    assert isinstance(invalid, InvalidMessage)
    assert invalid.field == field


@both_encodings
@pytest.mark.parametrize("name", ["programa", "semestre", "transaction_id"])
@pytest.mark.parametrize(
    ("text", "reason_part"),
    [
        ("Biologi\u0301a", "must be composed (Unicode NFC)"),
        ("\u2615\ufe0f", "(U+FE0F VARIATION SELECTOR-16 is not printable)"),
        ("\U0001f9d1\u200d\U0001f3eb", "(U+200D ZERO WIDTH JOINER is not printable)"),
        ("\u3164", "(U+3164 HANGUL FILLER is not printable)"),
        ("\u0301a", "(U+0301 COMBINING ACUTE ACCENT needs a letter before it)"),
    ],
)
def test_deceptive_unicode_name_is_refused_with_the_reason(
    encode_fields: Any, name: str, text: str, reason_part: str
) -> None:
    request_fields = {"programa": "Sistemas", "salones": 7, "laboratorios": 2} | {name: text}
    invalid, _ = wire.decode_program_request(encode_fields(request_fields))
    assert isinstance(invalid, InvalidMessage)
    assert invalid.field == name
    assert reason_part in (invalid.as_res().reason or "")


@both_encodings
def test_program_request_in_an_array_is_refused(encode_fields: Any) -> None:
    assert wire.decode_program_request(encode_fields([]))[0] == DroppedMessage("not_a_map")
    request_fields = {"programa": "Sistemas", "salones": 7, "laboratorios": 2, "transaction_id": "t9"}
    for item in (request_fields, with_fields(request_fields, salones="x")):
        assert wire.decode_program_request(encode_fields([item]))[0] == InvalidMessage(
            "t9", "message", "must be one map, not an array"
        )
    for items in ([request_fields, request_fields], [7], [with_fields(request_fields, transaction_id=...)]):
        assert wire.decode_program_request(encode_fields(items))[0] == DroppedMessage("not_a_map")


@both_encodings
def test_overlong_program_request_is_dropped_without_parsing(encode_fields: Any, monkeypatch: Any) -> None:
    long_payload = encode_fields([{"programa": "x" * 100}] * 1_000)
    monkeypatch.setattr(wire, "parse", None)
    dropped, _ = wire.decode_program_request(long_payload)
    assert dropped == DroppedMessage("too_long")


MANY_KEYS = {f"k{i}": i for i in range(200)}


@pytest.mark.parametrize(
    ("payload", "transaction_id"),
    [
        (b'{"transaction_id":"t\\u00e9\\/1","programa":', "té/1"),
        (b'{"nota":{"transaction_id":"other"},"transaction_id" :\t"t1","n":}', "t1"),
        (b'{"nota":["transaction_id"],"n":"\\"transaction_id\\":\\"other\\"","transaction_id":"t1"', "t1"),
        (b'{"n":"transaction_id","transaction_id":"t1"', "t1"),
        (json.dumps({"nota": "x" * 70_000, "transaction_id": "t1"}).encode(), "t1"),
        (json.dumps(MANY_KEYS | {"transaction_id": "t1"}).encode() + b" x", "t1"),
        (msgpack.packb(MANY_KEYS | {"transaction_id": "t1"}) + b"\xc0", "t1"),
        (b"\x82\xaetransaction_id\xdb\x00\x00\x00\x02t1\xa1n\xc1", "t1"),
    ],
    ids=["escapes", "nested", "in a string", "as a value", "too long", "many keys", "many keys msgpack", "str 32"],
)
def test_error_reply_to_a_malformed_message_carries_its_transaction_id(payload: bytes, transaction_id: str) -> None:
    for decoded in (wire.decode_requests(payload).messages[0], wire.decode_program_request(payload)[0]):
        assert isinstance(decoded, InvalidMessage)
        assert (decoded.transaction_id, decoded.field) == (transaction_id, "message")


@pytest.mark.parametrize(
    "payload",
    [
        b'{"nota":{"transaction_id":"other"},"n":}',
        b'{"nota":{"transaction_id":"other"',
        b'{"transaction_id":"\\ud800","n":}',
        b'{"transaction_id":"t1',
        b'{"transaction_id":"t1\\',
        b'{"transaction_id":"t\n1","n":}',
        b'{"transaction_id":7,"n":}',
        b'{"transaction_id":["t1"],"n":}',
        b'{"transaction_id":"","n":}',
        b'{"transaction_id":"' + b"\\u0041" * 201 + b'","n":}',
        b'{"n":"' + b'\\"' * 30_000,
        b"\x81\xaetransaction_id\xdb\x00\x01\x00\x00" + b"t" * 65_536 + b"\xc0",
    ],
)
def test_broken_message_without_a_valid_top_level_id_is_dropped(payload: bytes) -> None:
    [dropped] = wire.decode_requests(payload).messages
    assert dropped in (DroppedMessage("not_encoded"), DroppedMessage("too_long"))


def test_program_request_with_a_duplicate_key_is_invalid_with_or_without_an_id() -> None:
    template = b'{"programa":"a","programa":"b","salones":1,"laboratorios":0%s}'
    assert wire.decode_program_request(template % b"")[0] == InvalidMessage("", "message", "a key occurs twice")
    assert wire.decode_program_request(template % b',"transaction_id":"t1"')[0] == InvalidMessage(
        "t1", "message", "a key occurs twice"
    )


@pytest.mark.parametrize("encoding", Encoding)
def test_joined_messages_arrive_as_arrays_within_the_limits(encoding: Encoding) -> None:
    encoded = wire.encode(RESERVE, encoding)
    assert pack_payloads([], encoding) == []
    assert pack_payloads([encoded], encoding) == [encoded]
    payloads = pack_payloads([encoded] * 2_500, encoding)
    counts = [len(wire.decode_requests(payload).messages) for payload in payloads]
    assert counts == [1_000, 1_000, 500]
    large_proposal = wire.encode(Proposal("t1", tuple(f"B{n:04}" for n in range(1_000)), (), (), 1), encoding)
    for payload in pack_payloads([large_proposal] * 300, encoding):
        assert len(payload) <= 1 << 20
        assert all(message.transaction_id == "t1" for message in wire.decode_answers(payload).messages)  # type: ignore[union-attr]


@both_encodings
def test_requirements_round_trip_in_requests_and_replies(encode_fields: Any) -> None:
    requirements = Requirements(45, ("accesible",), ("Bloque A",))
    request_fields = {"puestos": 45, "requiere": ["accesible"], "prefiere": ["Bloque A"]}
    assert wire.decode_requests(encode_fields(SOL | request_fields)).messages == [RESERVE._replace(fit=requirements)]
    assert wire.decode_requests(encode_fields(SOL | {"requiere": []})).messages == [RESERVE]
    request = ProgramRequest("Física", 1, 0, fit=requirements)
    accepted = Res("t1", "ACCEPTED", None, None, ("A1",), (), (), Receipt(1, 2, "ab", 2), None, requirements)
    for encoding in Encoding:
        assert wire.decode_program_request(wire.encode(request, encoding))[0] == request
        for answer in (Proposal("t1", ("A1",), (), (), 9, requirements), accepted):
            assert wire.decode_answers(wire.encode(answer, encoding)).messages == [answer]
            assert from_tagged_tuple(unpack(pack(to_tagged_tuple(answer)))) == answer


@both_encodings
@pytest.mark.parametrize(
    ("field", "value"),
    [
        ("puestos", 0),
        ("puestos", True),
        ("puestos", 10_001),
        ("requiere", "x"),
        ("requiere", ["x"] * 9),
        ("prefiere", [" "]),
    ],
)
def test_invalid_requirements_are_refused(encode_fields: Any, field: str, value: Any) -> None:
    [invalid] = wire.decode_requests(encode_fields(SOL | {field: value})).messages
    assert isinstance(invalid, InvalidMessage)
    assert invalid.field == field
