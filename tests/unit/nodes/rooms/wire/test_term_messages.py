"""Wire encoding of the messages that open and correct a term (ABR, CAM) and of their reply (HEC)."""

import json
from typing import Any

import pytest

from nodes.rooms import wire
from nodes.rooms.clients.operator_client import payload_of
from nodes.rooms.server.worker_protocol import from_tagged_tuple, pack, to_tagged_tuple, unpack
from nodes.rooms.wire.messages import CorrectRequest, InvalidMessage, OpenRequest, Receipt, TermChangeReply
from nodes.transport.encoding import Encoding
from projections.rooms.commands import Change, RoomListEdit
from projections.rooms.domain.catalog import OwningFaculty, Room
from tests.unit.rooms.histories import LABELLED

ABR = {
    "tipo": "ABR",
    "transaction_id": "o1",
    "semester": "2026-2",
    "aulas": ["A1\tclassroom\tA\t40\tproyector", "A2\tclassroom\tA\t0", "A1+A2\tclassroom\tA\t75"],
    "unidas": {"A1+A2": ["A1", "A2"]},
}


def test_term_open_message_encodes_each_room_as_one_tab_separated_string() -> None:
    [request] = wire.decode_requests(json.dumps(ABR).encode()).messages
    assert request == OpenRequest(
        "o1",
        "2026-2",
        (
            Room("A1", "classroom", "A", 40, ("proyector",)),
            Room("A2", "classroom", "A", 0),
            Room("A1+A2", "classroom", "A", 75, (), ("A1", "A2")),
        ),
    )


@pytest.mark.parametrize("encoding", Encoding)
def test_term_requests_and_replies_round_trip(encoding: Encoding) -> None:
    request = OpenRequest("o1", "2026-2", LABELLED.rooms)
    assert wire.decode_requests(wire.encode(request, encoding)).messages == [request]
    request = request._replace(renamed=(("101", "A1"), ("Aula 2", "A2")))
    assert wire.decode_requests(wire.encode(request, encoding)).messages == [request]
    kept_for = OwningFaculty(1, "Artes"), OwningFaculty(2, "Derecho")
    request = request._replace(rooms=(LABELLED.rooms[0]._replace(kept_for=kept_for), *LABELLED.rooms[1:]))
    assert wire.decode_requests(wire.encode(request, encoding)).messages == [request]
    assert from_tagged_tuple(unpack(pack(to_tagged_tuple(request)))) == request
    edit = RoomListEdit("2027-1", LABELLED.catalog_id, request.rooms, request.renamed, ("B9",))
    request = request._replace(replaces="", other_terms=(edit,))
    assert wire.decode_requests(wire.encode(request, encoding)).messages == [request]
    assert from_tagged_tuple(unpack(pack(to_tagged_tuple(request)))).other_terms[0].rooms[0].kept_for[0].faculty_id == 1
    changes = Change(3, "t1", "A1", "A2"), Change(3, "t1", "A3", ""), Change(3, "t2", "A4", None)
    correction = CorrectRequest("c1", "2026-2", "flood", ("A1",), ("A2",), changes)
    assert wire.decode_requests(wire.encode(correction, encoding)).messages == [correction]
    assert from_tagged_tuple(unpack(pack(to_tagged_tuple(correction)))) == correction
    for reply in (
        TermChangeReply("o1", "2026-2", Receipt(1, 9, "ab", 2), changes[:2]),
        TermChangeReply("o1", "2026-2", None),
    ):
        assert from_tagged_tuple(unpack(pack(to_tagged_tuple(reply)))) == reply
        assert wire.decode_any_reply(wire.encode(reply, encoding)).messages == [reply]


def test_long_room_list_is_sent_as_an_array() -> None:
    labels = tuple(f"equipment {number}" for number in range(5))
    rooms = tuple(Room(f"B{number:04}", "classroom", "Edificio Central", 40, labels) for number in range(2_048))
    decoded = wire.decode_requests(payload_of(OpenRequest("o1", "2026-2", rooms)))
    assert decoded.is_array
    assert decoded.messages == [OpenRequest("o1", "2026-2", rooms)]


def test_all_rooms_of_a_term_can_be_closed_at_once() -> None:
    request = CorrectRequest("c1", "2026-2", "flood", tuple(f"Edificio Central {number:04}" for number in range(2_048)))
    assert wire.decode_requests(payload_of(request)).messages == [request]


@pytest.mark.parametrize(
    ("changes", "field", "reason_start"),
    [
        ({"aulas": []}, "aulas", "must be a list of 1 to 2048 texts"),
        ({"aulas": ["A1\tclassroom"]}, "aulas", "room 1 needs id, kind, building and seats"),
        ({"aulas": ["A1\tgym\tA\t1"]}, "aulas", "room 1: kind is 'gym'"),
        ({"aulas": ["A1\tlab\tA\tmany"]}, "aulas", "room 1: seats is 'many'"),
        ({"unidas": {"X": ["A1", "A2"]}}, "unidas", "X is not in aulas"),
        ({"unidas": {"A1+A2": "A1"}}, "unidas", "must be a map from room ids to lists"),
        ({"reservadas": [{"faculty_id": 1, "facultad": "F", "aulas": ["X"]}]}, "reservadas", "X is not in aulas"),
        ({"reservadas": [{"faculty_id": 1, "aulas": ["A1"]}]}, "reservadas", "faculty 1: facultad is missing"),
        ({"reservadas": {"A1": 1}}, "reservadas", "must be a list of at most 2048 maps"),
        ({"renombra": {"A1": ""}}, "renombra", "must be a map from room ids to room ids"),
    ],
)
def test_invalid_open_request_names_the_field_and_the_reason(
    changes: dict[str, Any], field: str, reason_start: str
) -> None:
    [invalid] = wire.decode_requests(json.dumps(ABR | changes).encode()).messages
    assert isinstance(invalid, InvalidMessage)
    assert (invalid.transaction_id, invalid.field) == ("o1", field)
    assert invalid.reason.startswith(reason_start)


CAM = {"tipo": "CAM", "transaction_id": "c1", "semester": "2026-2", "reason": "flood"}


@pytest.mark.parametrize(
    ("changes", "field", "reason_start"),
    [
        ({"cierra": "A1"}, "cierra", "must be a list"),
        ({"abre": [""]}, "abre", "must be a list"),
        ({"reason": 7}, "reason", "must be text"),
        ({"cambios": [{}] * 501}, "cambios", "must be a list of at most 500 changes"),
        ({"cambios": ["A1"]}, "cambios", "change 1 must be a map"),
        ({"cambios": [{"faculty_id": 1, "transaccion": "t1"}]}, "cambios", "change 1: de is missing"),
        ({"cambios": [{"faculty_id": 1, "transaccion": "t1", "de": "A", "a": 7}]}, "cambios", "change 1: a must be"),
    ],
)
def test_invalid_correction_names_the_field_and_the_reason(
    changes: dict[str, Any], field: str, reason_start: str
) -> None:
    [invalid] = wire.decode_requests(json.dumps(CAM | changes).encode()).messages
    assert isinstance(invalid, InvalidMessage)
    assert invalid.field == field
    assert invalid.reason.startswith(reason_start)
