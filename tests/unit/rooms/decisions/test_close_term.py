"""Closing a term drops no meeting or pending request unless the command says so."""

from datetime import datetime

import pytest

from nodes.rooms.wire.messages import CloseRequest
from nodes.rooms.wire.schema import decode_server_request, to_wire_map
from projections.rooms.commands import ACCEPTED, MEETINGS_AHEAD, CloseTerm, Release
from projections.rooms.domain.requirements import Requirements
from tests.unit.rooms.spring_campus import MONDAY, OPERATOR, TERM, on
from tests.unit.rooms.upgraded_campus import UpgradedCampus


@pytest.fixture
def campus():
    """A campus in which algebra meets on six Mondays at 8:00, until April 5. The term ends on April 9."""
    return UpgradedCampus()


def close_at(campus, time, term=TERM, **options):
    campus.now = datetime.fromisoformat(time)
    return campus.do(CloseTerm(term, OPERATOR, **options))


@pytest.mark.parametrize(
    ("time", "losses"),
    [
        ("2027-02-01 12:00", "6 coming meetings"),
        ("2027-03-10 12:00", "3 coming meetings"),
        ("2027-04-05 07:59", "1 coming meeting"),
    ],
)
def test_coming_meetings_are_dropped_only_on_request(campus, time, losses):
    refusal = close_at(campus, time)
    assert refusal.code == MEETINGS_AHEAD
    assert refusal.reason == f"term spring has {losses}; to close it anyway, add --drop-meetings"
    assert campus.history().terms[TERM].closed_seq is None
    closed = close_at(campus, time, drops_meetings=True)
    assert (closed.status, close_at(campus, time)) == (ACCEPTED, closed)


@pytest.mark.parametrize("time", ["2027-04-05 08:00", "2027-04-10 00:00"])
def test_term_closes_once_its_last_meeting_has_begun(campus, time):
    assert close_at(campus, time).status == ACCEPTED


def test_cancelled_meetings_do_not_keep_a_term_open(campus):
    campus.do(Release("algebra", 1, OPERATOR, "ended", since="2027-03-10"))
    assert close_at(campus, "2027-03-10 12:00").status == ACCEPTED


@pytest.mark.parametrize("scope", [{}, on("2027-04-05")])
def test_meeting_without_a_room_keeps_a_term_open(campus, scope):
    campus.move("algebra", "A1", "", scope)
    assert "has 1 coming meeting;" in close_at(campus, "2027-04-01 12:00").reason


def test_pending_request_keeps_a_term_open(campus):
    campus.reserve("art", 1, 0, term=TERM, fit=Requirements(hours=MONDAY, group="art"))
    assert "has 1 coming meeting and 1 pending request;" in close_at(campus, "2027-04-01 12:00").reason
    campus.do(Release("algebra", 1, OPERATOR, "ended"))
    assert "has 1 pending request;" in close_at(campus, "2027-04-01 12:00").reason


def test_term_without_dates_stays_open_while_it_has_bookings(campus):
    campus.book("art", term="undated")
    assert "has 1 booking without dates;" in close_at(campus, "2099-01-01", "undated").reason
    campus.do(Release("art", 1, OPERATOR, "ended"))
    assert close_at(campus, "2099-01-01", "undated").status == ACCEPTED


@pytest.mark.parametrize(("drops_meetings", "type_tag"), [(False, "CIE2"), (True, "CIE")])
def test_servers_that_cannot_check_for_meetings_understand_only_a_request_to_drop_them(drops_meetings, type_tag):
    request = CloseRequest("q1", TERM, drops_meetings=drops_meetings)
    fields = to_wire_map(request)
    assert (fields["tipo"], decode_server_request(fields)) == (type_tag, request)
    assert decode_server_request(fields | {"tipo": "CIE"}) == request
