"""A connection sends arrays only to a faculty that supports them."""

import pytest
import zmq

from nodes.rooms import wire
from nodes.rooms.clients.faculty_connection import FacultyConnection
from nodes.rooms.wire.messages import ProgramRequest
from nodes.transport import sockets
from nodes.transport.curve import CurveSecurity
from nodes.transport.encoding import Encoding, parse
from tests.unit.nodes.rooms.faculty.faculty_harness import FACULTY, PROGRAM, FacultyHarness

REQUESTS = [ProgramRequest("Sistemas", 1, 0, None, f"t{number}") for number in range(250)]


@pytest.fixture
def faculty(tmp_path):
    """A real faculty that refuses every request at once, as it does during a shutdown."""
    harness = FacultyHarness(tmp_path)
    harness.shell.refuse_all_requests()
    yield harness
    harness.close()


@pytest.fixture
def socket_pair():
    with sockets.context() as context, context.socket(zmq.PAIR) as client, context.socket(zmq.PAIR) as peer:
        peer.bind("inproc://faculty")
        client.connect("inproc://faculty")
        yield client, peer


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


def refuse_like_an_older_faculty(peer):
    refusal, _ = wire.decode_program_request(peer.recv_multipart(zmq.NOBLOCK)[-1])
    peer.send_multipart([b"", wire.encode(refusal.as_res(), Encoding.MSGPACK)])


def test_faculty_answers_arrays_with_arrays(faculty):
    connection = FacultyConnection(connect(faculty, sockets.connect_pipelined_dealer))
    serve_until_readable(faculty, connection.socket)
    assert (connection.receive(), connection.uses_arrays) == ([], True)
    connection.send(REQUESTS)
    replies = []
    while sum(len(reply.messages) for reply in replies) < len(REQUESTS):
        serve_until_readable(faculty, connection.socket)
        replies.append(wire.decode_answers(connection.socket.recv_multipart()[-1]))
    assert all(reply.is_array for reply in replies)
    assert len(replies) < len(REQUESTS) / 4
    results = [(result.transaction_id, result.code) for reply in replies for result in reply.messages]
    assert results == [(request.transaction_id, "BUSY") for request in REQUESTS]


def test_array_on_a_req_socket_is_refused(faculty):
    socket = connect(faculty, sockets.request_req)
    socket.send(b'[{"programa":"Sistemas","salones":1,"laboratorios":0,"transaction_id":"t"}]')
    serve_until_readable(faculty, socket)
    assert wire.decode_answers(socket.recv()).messages[0].reason == "message: must be one map, not an array"


def test_older_faculty_gets_single_requests(socket_pair):
    client, peer = socket_pair
    connection = FacultyConnection(client)
    refuse_like_an_older_faculty(peer)
    assert client.poll(5_000)
    assert connection.receive() == []
    connection.send(REQUESTS[:2])
    assert [wire.decode_program_request(peer.recv_multipart()[-1])[0] for _ in range(2)] == REQUESTS[:2]


def test_refusal_of_an_array_after_a_downgrade_is_not_a_result(socket_pair):
    client, peer = socket_pair
    connection = FacultyConnection(client)
    empty_array = peer.recv_multipart()
    assert parse(empty_array[-1]).items == []
    peer.send_multipart(empty_array)
    assert client.poll(5_000)
    connection.receive()
    connection.send(REQUESTS[:1])
    refuse_like_an_older_faculty(peer)
    assert client.poll(5_000)
    assert connection.receive() == []
