"""Dated requests, releases and corrections at a server's frontend, in both messaging patterns."""

import pytest

from nodes.rooms import wire
from nodes.rooms.clients.operator_client import correction_request
from nodes.rooms.principals import faculty, principal
from nodes.rooms.wire.messages import DatesRequest, PlacementsRequest, ReleaseRequest, TermChangeReply
from projections.rooms.commands import Amendment, Days
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.events import NAME
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.undo import inverse_of, last_correction
from tests.unit.nodes.rooms.server.simulated_frontend import ACK, SOL, SimulatedFrontend, msgpack

OPERATOR, FACULTY = principal("operator:ana"), faculty(SOL.faculty_id)
TODAY, NEXT_MONDAY = "2027-03-10", "2027-03-15"
SERIES = Requirements(seats=10, hours=parse_meeting_times(["MO 08:00-10:00"]), details=(("title", "Optics"),))
CORRECTION = PlacementsRequest("c1", SOL.term, "test")


class Server:
    """A primary whose term runs from February 22 to April 9."""

    def __init__(self, pattern):
        self.frontend, self.pattern = SimulatedFrontend(), pattern
        self.node = self.frontend.servers.replica("a").node
        assert self.ask(DatesRequest("d1", SOL.term, "2027-02-22", "2027-04-09"), OPERATOR).receipt

    def ask(self, message, peer=FACULTY):
        self.frontend.send(msgpack(message), peer=peer, pattern=self.pattern)
        while self.frontend.jobs:
            self.frontend.run_workers()
        [(_, payload)] = self.frontend.core.outbox.flush()
        [reply] = wire.decode_any_reply(payload).messages
        return reply

    def book(self, requirements):
        return self.ask(SOL._replace(fit=requirements, accept=True))

    def requirements(self):
        requirements, _ = self.node.fold.machines[NAME].inventory.placements((SOL.faculty_id, "t1"))
        return requirements

    def history(self):
        return RequestHistory.of(self.frontend.servers.batches)


@pytest.fixture(params=["async", "lbb"])
def server(request):
    return Server(request.param)


def test_proposal_and_result_include_the_resolved_requirements(server):
    request = SOL._replace(fit=SERIES._replace(since=TODAY))
    proposal, result = server.ask(request), server.ask(ACK)
    assert proposal.days == Days(TODAY)
    assert proposal.fit == result.fit == server.requirements()
    assert (result.fit.since, result.fit.details, len(result.fit.schedule)) == (TODAY, SERIES.details, 1)


def test_start_date_before_the_term_is_dropped_from_the_reply(server):
    requirements = SERIES._replace(since="2027-01-04")
    result = server.book(requirements)
    assert result.fit == SERIES


def test_dated_request_can_be_retried_with_original_or_resolved_requirements(server):
    requirements = Requirements(dates=(("2027-03-17", 540, 600), ("2027-03-25", 540, 600)))
    result = server.book(requirements)
    assert (result.status, result.fit.hours) == ("ACCEPTED", parse_meeting_times(["WE 09:00-10:00", "TH 09:00-10:00"]))
    assert server.book(requirements) == server.book(result.fit) == result


def test_release_keeps_past_meetings_and_its_reply_includes_the_effective_date(server):
    server.book(SERIES)
    assert server.ask(ReleaseRequest("t1", SOL.faculty_id, "", since=TODAY)).days == Days(TODAY)
    history = server.history()
    assert history.past_placements(next(history.rows_with_id("t1")), history.seq)


@pytest.mark.parametrize(
    ("values", "last"),
    [
        ({"cancels": True}, NEXT_MONDAY),
        ({"cancels": True}, ""),
        ({"dates": (("2027-03-16", 600, 720),)}, NEXT_MONDAY),
        (
            {
                "seats": 20,
                "hours": parse_meeting_times(["TU 08:00-10:00"]),
                "details": (("note", "moved"), ("title", "")),
            },
            "",
        ),
    ],
)
def test_amendment_and_its_undo_work_over_the_wire(server, values, last):
    original = server.book(SERIES).fit
    amendment = Amendment(SOL.faculty_id, "t1", **values)
    reply = server.ask(CORRECTION._replace(amendments=(amendment,), since=TODAY, first=NEXT_MONDAY, last=last))
    assert reply.days == Days(TODAY, NEXT_MONDAY, last)
    amended = server.requirements()
    assert amended.times != original.times
    for transaction_id, expected in (("undo", original), ("redo", amended)):
        history = server.history()
        inverse = inverse_of(
            history,
            last_correction(history),
            transaction_id,
            str(OPERATOR),
            "test",
        )
        assert isinstance(server.ask(correction_request(inverse), OPERATOR), TermChangeReply)
        assert server.requirements() == expected


def test_faculty_may_amend_and_dismiss_only_its_own_requests(server):
    server.book(SERIES)
    assert server.ask(SOL._replace(transaction_id="t2", classrooms=1_000)).status == "DENIED"
    for request in (
        CORRECTION._replace(dismisses=((SOL.faculty_id, "t2"),)),
        CORRECTION._replace(
            transaction_id="c2", amendments=(Amendment(SOL.faculty_id, "t1", details=(("note", "x"),)),)
        ),
    ):
        assert server.ask(request, faculty(4)).code == "FORBIDDEN"
        reply = server.ask(request)
        assert isinstance(reply, TermChangeReply)
        assert reply.receipt is not None
