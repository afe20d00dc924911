"""The request for the primary's position."""

import pytest

from nodes.rooms.principals import principal
from nodes.rooms.wire.messages import PositionRequest
from tests.unit.nodes.rooms.server.simulated_frontend import SOL, SimulatedFrontend, msgpack, reply_to

POS = PositionRequest("p1")


@pytest.mark.parametrize("pattern", ["async", "lbb"])
@pytest.mark.parametrize("sender", ["web:a", "operator:ana", "faculty:4"])
def test_position_is_the_receipt_of_the_last_write(sender, pattern):
    frontend = SimulatedFrontend()
    result = reply_to(frontend, SOL._replace(accept=True), None)
    assert reply_to(frontend, POS, principal(sender), pattern).receipt == result.receipt
    assert frontend.servers.replica("a").node.chain.head.seq == result.receipt.seq


def test_position_leaves_out_a_batch_in_flight():
    frontend = SimulatedFrontend()
    commit_seq = frontend.servers.replica("a").node.commit_seq
    frontend.send(msgpack(SOL._replace(accept=True), POS))
    seqs = {reply.transaction_id: reply.receipt.seq for _, replies in frontend.replies() for reply in replies}
    assert seqs[POS.transaction_id] == commit_seq < seqs[SOL.transaction_id]


@pytest.mark.parametrize(("server", "code"), [("a", None), ("b", "NOT_ACTIVE")])
def test_no_metric_counts_a_position(server, code):
    frontend = SimulatedFrontend(server)
    before = list(frontend.metrics.collect())
    assert reply_to(frontend, POS, None).code == code
    assert list(frontend.metrics.collect()) == before
