"""The rooms server answers FAILED when its state machine has a bug, and survives a bug in its frontend."""

import pytest

from es.replication.effects import ApplicationFailed
from nodes.rooms import wire
from nodes.rooms.server import frontend_core
from projections.rooms.machine import RoomsMachine
from tests.unit.nodes.rooms.server.simulated_frontend import ACK, SOL, SimulatedFrontend, msgpack


@pytest.mark.parametrize("method", ["decide", "evolve"])
def test_unexpected_exception_gets_a_failed_reply_and_keeps_the_earlier_proposal(monkeypatch, method):
    original = getattr(RoomsMachine, method)

    def buggy(self, subject, *arguments):
        result = original(self, subject, *arguments)
        return {}["bug"] if "bad" in subject else result

    monkeypatch.setattr(RoomsMachine, method, buggy)
    frontend, failures = SimulatedFrontend(), []
    frontend.servers.cluster._effect_handlers[ApplicationFailed] = lambda _node, failure: failures.append(failure.step)
    frontend.send(msgpack(SOL))
    frontend.replies()

    frontend.send(msgpack(SOL._replace(transaction_id="bad")))
    [(_, [refusal])] = frontend.replies()
    assert (refusal.status, refusal.code, failures) == ("UNAVAILABLE", "FAILED", [method])
    assert frontend.metrics.refusals["FAILED"] == 1

    frontend.send(msgpack(ACK))
    [(_, [result])] = frontend.replies()
    assert result.status == "ACCEPTED"
    primary, backup = (frontend.servers.replica(name).node.fold for name in "ab")
    assert primary.to_plain() == backup.to_plain()


@pytest.mark.parametrize(("module", "function"), [(wire, "decode_server_request"), (frontend_core, "why_forbidden")])
def test_a_bug_in_the_front_end_drops_only_that_request_of_an_array(monkeypatch, module, function):
    original = getattr(module, function)

    def buggy(*arguments):
        return {}["bug"] if "'bad'" in repr(arguments) else original(*arguments)

    monkeypatch.setattr(module, function, buggy)
    errors = []
    frontend = SimulatedFrontend(on_failure=lambda error, _now: errors.append(repr(error)))
    frontend.send(msgpack(*(SOL._replace(transaction_id=name) for name in ("first", "bad", "last"))), faculty_id=3)
    answered_ids = [reply.transaction_id for _, replies in frontend.replies() for reply in replies]
    assert (answered_ids, errors) == (["first", "last"], ["KeyError('bug')"])
    assert frontend.core.queues.bytes == 0


def test_payload_that_crashes_the_parser_does_not_block_the_queue(monkeypatch):
    parse = wire.parse
    monkeypatch.setattr(wire, "parse", lambda payload, *more: 1 / 0 if payload == b"bad" else parse(payload, *more))
    errors = []
    frontend = SimulatedFrontend(on_failure=lambda error, _now: errors.append(type(error)))
    frontend.send(b"bad", msgpack(SOL))
    [(_, [proposal])] = frontend.replies()
    assert (proposal.transaction_id, errors) == (SOL.transaction_id, [ZeroDivisionError])
