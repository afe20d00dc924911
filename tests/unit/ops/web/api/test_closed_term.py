"""The reading routes on a closed term."""

import asyncio
from datetime import date

import msgspec
import pytest

from nodes.config.cluster import single_host_config
from nodes.rooms.principals import principal
from ops.cluster.grants.model import AccessGrant
from ops.web.api.handler_context import ApiContext, Call
from ops.web.api.reading.door_sign import DayQuery, get_day
from ops.web.api.reading.meetings import CalendarQuery, MeetingQuery, get_calendar, list_meetings
from ops.web.api.reading.requests import RequestFilters, list_requests
from ops.web.api.reading.rooms import RoomQuery, list_rooms
from ops.web.live.log_follower import LogFollower
from projections.rooms.commands import CloseTerm
from projections.rooms.directory.grants import TOKEN
from tests.unit.rooms.fall_campus import ANA, MO_WE, TERM, FallCampus


@pytest.fixture
def get(request, tmp_path, monkeypatch):
    """Call a route of a cluster whose term is closed: by default, after its last day."""
    monkeypatch.setenv("AULARIO_NOW", "2027-02-01")
    campus = FallCampus(40)
    campus.book("Algebra", *MO_WE)
    campus.set_log_time(getattr(request, "param", "2027-01-15"))
    campus.do(CloseTerm(TERM, ANA, drops_meetings=True))
    config = single_host_config(tmp_path, cluster_id="campus", faculties=1)
    api = ApiContext(config, tmp_path, LogFollower(config))
    for batch in campus.batches:
        api.history.apply(batch)
    token = AccessGrant(TOKEN, "", "reader", 0, keys={principal("auditor:local"): ""})
    return lambda handler, parameters: asyncio.run(handler(Call(api, None, token), parameters))


def test_rooms_of_a_closed_term_name_the_event_with_their_last_state(get):
    closed = get(list_rooms, RoomQuery(term=TERM))
    assert [room.state for room in closed.rooms] == ["closed"]
    last_open = get(list_rooms, RoomQuery(term=TERM, as_of=closed.last_open_seq))
    assert [room.state for room in last_open.rooms] == ["shared"]
    assert last_open.seq == closed.seq - 1
    assert set(msgspec.to_builtins(last_open)) == {"term", "seq", "rooms"}


@pytest.mark.parametrize("get", ["2026-10-01"], indirect=True)
def test_closing_a_term_early_drops_its_later_meetings_only_from_then_on(get):
    closed = get(list_meetings, MeetingQuery(term=TERM, whole_term=True))
    assert [bool(meeting.dates) for meeting in closed.meetings] == [True, True]
    still_open = get(list_meetings, MeetingQuery(term=TERM, whole_term=True, as_of=closed.seq - 1))
    assert [meeting.dates for meeting in still_open.meetings] == [None, None]


def test_other_routes_show_the_last_allocations_of_a_closed_term(get):
    assert [meeting.room for meeting in get(list_meetings, MeetingQuery(term=TERM)).meetings] == ["A-1", "A-1"]
    assert [request.rooms for request in get(list_requests, RequestFilters(term=TERM)).requests] == [("A-1",)]
    assert [meeting.program for meeting in get(get_day, DayQuery("A-1", date(2026, 10, 5))).classes] == ["Algebra"]
    assert b"Algebra" in get(get_calendar, CalendarQuery(term=TERM)).body
