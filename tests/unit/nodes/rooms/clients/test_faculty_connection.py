"""A program's connection sends its requests in arrays, and the faculty answers with arrays."""

import pytest

from nodes.rooms import wire
from nodes.rooms.clients.faculty_connection import FacultyConnection
from nodes.rooms.wire.messages import ProgramRequest
from nodes.transport import sockets
from nodes.transport.curve import CurveSecurity
from nodes.transport.encoding import Encoding, pack_single_payload, starts_array
from tests.unit.nodes.rooms.faculty.faculty_harness import FACULTY, PROGRAM, FacultyHarness

REQUESTS = [ProgramRequest("Sistemas", 1, 0, None, f"t{number}") for number in range(250)]


@pytest.fixture
def faculty(tmp_path):
    """A real faculty that refuses every request at once, as it does during a shutdown."""
    harness = FacultyHarness(tmp_path)
    harness.shell.refuse_all_requests()
    yield harness
    harness.close()


def connect(faculty, open_socket):
    security = CurveSecurity(faculty.keys, PROGRAM, "ab")
    faculty.clients.append(open_socket(faculty.programs, faculty.shell.endpoint, FACULTY, security))
    return faculty.clients[-1]


def serve_until_readable(faculty, socket):
    for _ in range(1_000):
        if socket.poll(5):
            return
        faculty.loop.turn(faculty.shell)
    pytest.fail("the faculty did not reply")


def test_faculty_answers_arrays_with_arrays(faculty):
    connection = FacultyConnection(connect(faculty, sockets.connect_pipelined_dealer))
    connection.send(REQUESTS)
    replies = []
    while sum(len(reply.messages) for reply in replies) < len(REQUESTS):
        serve_until_readable(faculty, connection.socket)
        replies.append(wire.decode_answers(connection.socket.recv_multipart()[-1]))
    assert all(reply.is_array for reply in replies)
    assert len(replies) < len(REQUESTS) / 4
    results = [(result.transaction_id, result.code) for reply in replies for result in reply.messages]
    assert results == [(request.transaction_id, "BUSY") for request in REQUESTS]


def test_empty_array_is_answered_with_an_array(faculty):
    """Programs of release 0.11.0 send one to learn that the faculty accepts arrays."""
    socket = connect(faculty, sockets.connect_pipelined_dealer)
    socket.send_multipart([b"", pack_single_payload([], Encoding.MSGPACK)])
    serve_until_readable(faculty, socket)
    assert starts_array(socket.recv_multipart()[-1])


def test_array_on_a_req_socket_is_refused(faculty):
    socket = connect(faculty, sockets.request_req)
    socket.send(b'[{"programa":"Sistemas","salones":1,"laboratorios":0,"transaction_id":"t"}]')
    serve_until_readable(faculty, socket)
    assert wire.decode_answers(socket.recv()).messages[0].reason == "message: must be one map, not an array"
