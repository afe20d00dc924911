"""Operator requests at a server's frontend: permissions, results and metrics."""

from typing import Any

import pytest
from prometheus_client import CollectorRegistry

from nodes.rooms import wire
from nodes.rooms.permissions import ROLES
from nodes.rooms.principals import Principal, faculty, principal
from nodes.rooms.wire.messages import (
    CloseRequest,
    CorrectRequest,
    OpenRequest,
    ReleaseRequest,
    Res,
    ServerRequest,
    TermChangeReply,
    TermClosedReply,
)
from nodes.transport.authorization import REQUESTS
from projections.rooms.commands import Answer, Change, Proposal, Reserve
from tests.unit.nodes.rooms.server.simulated_frontend import ACK, CIE, LIB, SOL, SimulatedFrontend, msgpack, reply_to
from tests.unit.rooms.histories import LABELLED

OPERATOR, FACULTY, OTHER = principal("operator:ana"), faculty(3), faculty(4)
VERBS = (Reserve, Answer, ReleaseRequest, CloseRequest, OpenRequest, CorrectRequest)
CAM = CorrectRequest("c1", "2026-1", "the projector is broken", changes=(Change(3, "t1", "B01-C01", ""),))
ABR = OpenRequest("o1", "2027-1", LABELLED.rooms)
SAMPLE_REQUESTS: dict[type, ServerRequest] = {
    Reserve: SOL,
    Answer: ACK._replace(faculty_id=3),
    ReleaseRequest: LIB,
    CloseRequest: CIE,
    OpenRequest: ABR,
    CorrectRequest: CAM,
}
PERMITTED = {
    "faculty:3": (Reserve, Answer, ReleaseRequest, CorrectRequest),
    "operator:ana": (ReleaseRequest, CloseRequest, OpenRequest, CorrectRequest),
}
ALL_PRINCIPALS = (*PERMITTED, "faculty:4", "server:a", "witness", "program:3/*", "program:3/1", "auditor:eva")
"""Includes principals that the listener already refuses, as a second line of defense."""

both_patterns = pytest.mark.parametrize("pattern", ["async", "lbb"])


@pytest.fixture
def frontend() -> SimulatedFrontend:
    """A frontend with one confirmed allocation."""
    frontend = SimulatedFrontend(faculties={3: "async"})
    frontend.send(msgpack(SOL), peer=FACULTY)
    frontend.send(msgpack(ACK), peer=FACULTY)
    frontend.core.outbox.flush()
    return frontend


def head_seq(frontend: SimulatedFrontend) -> int:
    return frontend.servers.replica("a").node.chain.head.seq


def last_event(frontend: SimulatedFrontend) -> Any:
    """Return the actor, type and body of the last event."""
    batch = frontend.servers.replica("a").node.chain.batch_at(head_seq(frontend))
    assert batch is not None
    entry = batch.entries[-1]
    return entry.actor, entry.type, entry.body


def request_count(frontend: SimulatedFrontend, verb: str, status: str) -> float | None:
    registry = CollectorRegistry()
    registry.register(frontend.metrics)
    return registry.get_sample_value("aulario_registrar_total", {"verb": verb, "status": status})


@both_patterns
@pytest.mark.parametrize("peer", [FACULTY, OPERATOR], ids=str)
def test_a12_release_is_logged_with_actor_and_reason_and_is_idempotent(
    frontend: SimulatedFrontend, peer: Principal, pattern: str
) -> None:
    seq_before = head_seq(frontend)
    first_reply = reply_to(frontend, LIB, peer, pattern)
    assert (first_reply.status, first_reply.code, first_reply.receipt.seq) == ("CANCELED", "RELEASED", seq_before + 1)
    assert last_event(frontend) == (str(peer), "Released", (3, "the roof leaks"))
    assert reply_to(frontend, LIB._replace(reason="again"), OPERATOR, pattern) == first_reply
    assert head_seq(frontend) == seq_before + 1
    assert request_count(frontend, "release", "CANCELED") == 2
    proposal = reply_to(frontend, SOL._replace(transaction_id="t2", classrooms=14, labs=4), FACULTY)
    assert isinstance(proposal, Proposal), "every room is free again"


@both_patterns
def test_a10_closing_a_term_reports_its_totals_and_is_idempotent(frontend: SimulatedFrontend, pattern: str) -> None:
    reply_to(frontend, SOL._replace(transaction_id="t2"), FACULTY)
    seq_before = head_seq(frontend)
    first_reply = reply_to(frontend, CIE, OPERATOR, pattern)
    assert first_reply[:5] == ("q1", "2026-1", 2, 1, 1)
    assert last_event(frontend)[:2] == ("operator:ana", "TermClosed")
    second_reply = reply_to(frontend, CIE._replace(transaction_id="q2"), principal("operator:eva"), pattern)
    assert second_reply == first_reply._replace(transaction_id="q2")
    assert (first_reply.receipt.seq, head_seq(frontend)) == (seq_before + 1, seq_before + 1)
    assert request_count(frontend, "close", "ACCEPTED") == 2


@both_patterns
def test_opening_a_term_with_a_room_list_is_idempotent(frontend: SimulatedFrontend, pattern: str) -> None:
    seq_before = head_seq(frontend)
    first_reply = reply_to(frontend, ABR, OPERATOR, pattern)
    assert first_reply[:2] == ("o1", "2027-1")
    assert first_reply.receipt.seq == seq_before + 2, "after the catalog event"
    assert last_event(frontend)[:2] == ("operator:ana", "TermOpened")
    assert reply_to(frontend, ABR, OPERATOR, pattern) == first_reply
    assert reply_to(frontend, ABR._replace(transaction_id="o2"), OPERATOR, pattern) == TermChangeReply(
        "o2", "2027-1", None
    )
    assert head_seq(frontend) == seq_before + 2
    assert request_count(frontend, "open", "ACCEPTED") == 3


@both_patterns
def test_correction_is_idempotent_and_later_results_show_the_current_rooms(
    frontend: SimulatedFrontend, pattern: str
) -> None:
    allocation = reply_to(frontend, SOL, FACULTY, pattern)
    released_room, *other_rooms = allocation.classrooms
    correction = CAM._replace(changes=(Change(3, "t1", released_room, ""),))
    first_reply = reply_to(frontend, correction, OPERATOR, pattern)
    assert (first_reply.changes, first_reply.receipt.seq) == (correction.changes, head_seq(frontend))
    assert last_event(frontend)[:2] == ("operator:ana", "Corrected")
    assert reply_to(frontend, correction, OPERATOR, pattern) == first_reply
    assert reply_to(frontend, SOL, FACULTY, pattern) == allocation._replace(now=(*other_rooms, *allocation.labs))


@pytest.mark.parametrize(
    "fields",
    [
        {"closes": ("B02-C01",)},
        {"reopens": ("B02-C01",)},
        {"changes": (Change(3, "t1", "B01-C01", "B02-C01"),)},
        {"changes": (Change(4, "t1", "B01-C01", ""),)},
    ],
)
def test_cp11_faculty_correction_may_only_release_its_own_rooms(
    frontend: SimulatedFrontend, fields: dict[str, Any]
) -> None:
    assert reply_to(frontend, CAM._replace(**fields), FACULTY).code == "FORBIDDEN"


def test_invalid_release_or_closing_is_refused_with_its_cause(frontend: SimulatedFrontend) -> None:
    seq_before = head_seq(frontend)
    assert reply_to(frontend, LIB._replace(reason=" "), OPERATOR).reason.startswith("reason ")
    assert reply_to(frontend, LIB._replace(transaction_id="t9"), OPERATOR).code == "UNKNOWN_TRANSACTION"
    assert reply_to(frontend, LIB._replace(faculty_id=4), OPERATOR).code == "UNKNOWN_TRANSACTION"
    unknown_term_reply = reply_to(frontend, CIE._replace(term="2099-1"), OPERATOR)
    assert (unknown_term_reply.transaction_id, unknown_term_reply.status, unknown_term_reply.code) == (
        "q1",
        "INVALID",
        "UNKNOWN_TERM",
    )
    assert head_seq(frontend) == seq_before
    assert (request_count(frontend, "release", "INVALID"), request_count(frontend, "close", "INVALID")) == (3, 1)
    reply_to(frontend, LIB._replace(reason=""), FACULTY)
    assert last_event(frontend)[1] == "Released", "a faculty needs no reason to release its rooms"


def test_backup_refuses_releases_and_closings() -> None:
    backup = SimulatedFrontend("b")
    backup.send(msgpack(LIB, CIE), peer=OPERATOR)
    [(_, payload)] = backup.core.outbox.flush()
    assert [res.code for res in wire.decode_any_reply(payload).messages if isinstance(res, Res)] == ["NOT_ACTIVE"] * 2
    assert (request_count(backup, "release", "UNAVAILABLE"), request_count(backup, "close", "UNAVAILABLE")) == (1, 1)


@pytest.mark.parametrize("verb", VERBS)
@pytest.mark.parametrize("name", ALL_PRINCIPALS)
def test_cp11_each_principal_may_send_only_its_permitted_requests(
    frontend: SimulatedFrontend, name: str, verb: type
) -> None:
    seq_before = head_seq(frontend)
    answer = reply_to(frontend, SAMPLE_REQUESTS[verb], principal(name))
    if verb in PERMITTED.get(name, ()):
        assert isinstance(answer, TermClosedReply | TermChangeReply) or answer.code != "FORBIDDEN"
        assert not frontend.forbidden
    else:
        assert (answer.status, answer.code) == ("INVALID", "FORBIDDEN")
        assert len(frontend.forbidden) == 1
        assert head_seq(frontend) == seq_before


def test_cp11_request_listener_admits_only_faculties_and_operators() -> None:
    admitted = {name for name in ALL_PRINCIPALS if ROLES.admits(REQUESTS, principal(name), principal("server:b"))}
    assert admitted == {"faculty:3", "faculty:4", "operator:ana"}


def test_without_authentication_the_actor_is_inferred_from_the_request(frontend: SimulatedFrontend) -> None:
    assert reply_to(frontend, LIB, None).code == "RELEASED"
    assert last_event(frontend)[0] == "faculty:3"
    assert isinstance(reply_to(frontend, CIE, None), TermClosedReply)
    assert last_event(frontend)[0] == "operator"
