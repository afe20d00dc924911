"""A kept connection carries all faculties' requests in order, without confusing their results."""

import os
from contextlib import closing
from functools import partial
from queue import SimpleQueue

import pytest

from nodes.rooms.clients.direct import DirectClient, Submission
from nodes.rooms.clients.request_lists import send_in_order
from nodes.rooms.clients.routing import SenderIdentity, build_reserve
from nodes.rooms.clients.sender import Sender
from nodes.rooms.principals import OPERATOR
from nodes.rooms.wire.messages import ProgramRequest
from projections.rooms.commands import Proposal
from tests.process.running_cluster import WITHIN_S, wait_for


@pytest.fixture
def client(running):
    with closing(DirectClient(running.config, OPERATOR)) as client:
        yield client


def test_overlapping_requests_of_several_faculties_are_in_flight_together_and_decided_in_order(client, term):
    requests = [(1 + number % 2, ProgramRequest("Optics", 1, 0, term, f"{term}-{number}")) for number in range(60)]
    receipts = {}

    def on_result(_faculty_id, result):
        assert result.status == "ACCEPTED"
        receipts[result.transaction_id] = result.receipt
        return True

    send_in_order(client, requests, 20, on_result)
    seqs = [receipts[request.transaction_id].seq for _, request in requests]
    assert seqs == sorted(seqs)
    batch_hashes = {receipt.hash for receipt in receipts.values()}
    assert len(batch_hashes) < len(requests) / 2


def test_two_faculties_that_use_one_id_get_their_own_results_also_on_a_retry(client, term):
    def ask(*faculty_ids):
        results = SimpleQueue()

        def on_result(faculty_id, result):
            results.put((faculty_id, result.classrooms))

        # Each faculty asks for as many rooms as its id.
        submissions = [
            Submission(faculty_id, ProgramRequest("Optics", faculty_id, 0, term, term), partial(on_result, faculty_id))
            for faculty_id in faculty_ids
        ]
        client.submit_all(submissions)
        return dict(results.get(timeout=WITHIN_S) for _ in faculty_ids)

    rooms = ask(1, 2)
    assert (len(rooms[1]), len(rooms[2])) == (1, 2)
    assert ask(2, 1) == rooms
    assert client.results == {(1, "ACCEPTED"): 2, (2, "ACCEPTED"): 2}


def test_hold_stays_unaccepted_until_a_booking_repeats_it(running, client, term):
    sender = Sender(running.config, SenderIdentity(OPERATOR))
    bookers = {"sender": partial(sender.request_rooms, 1), "client": lambda each: client.submit(1, each).result()}
    for name, book in bookers.items():
        request = ProgramRequest("Optics", 1, 0, term, f"{term}-{name}")
        hold = build_reserve(running.config, 1, 0, request)
        proposal = sender.send(hold, OPERATOR)
        assert isinstance(proposal, Proposal)
        assert sender.send(hold, OPERATOR) == proposal
        result = book(request)
        assert (result.status, result.classrooms) == ("ACCEPTED", proposal.classrooms)


def test_senders_share_a_connection_until_the_last_one_is_gone(running):
    sender = Sender(running.config)
    connection = sender.connection(OPERATOR)
    sender = Sender(running.config)
    assert sender.connection(OPERATOR) is connection
    del sender
    wait_for(lambda: connection.is_closed, "the connection is closed")


def test_forked_child_opens_its_own_connection_and_leaves_that_of_its_parent(running, term):
    def book(name):
        request = ProgramRequest("Optics", 1, 0, term, f"{term}-{name}")
        return Sender(running.config, SenderIdentity(OPERATOR)).request_rooms(1, request).status

    sender = Sender(running.config)
    connection = sender.connection(OPERATOR)
    assert book("before") == "ACCEPTED"
    if (pid := os.fork()) == 0:
        try:
            os._exit(book("child") != "ACCEPTED")
        finally:
            os._exit(2)
    assert os.waitpid(pid, 0)[1] == 0
    assert book("after") == "ACCEPTED"
    assert sender.connection(OPERATOR) is connection
