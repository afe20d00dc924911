"""Routes whose responses depend on the clock, in a time zone other than UTC."""

import asyncio
from zoneinfo import ZoneInfo

import pytest

from nodes.config.cluster import single_host_config
from nodes.rooms.principals import principal
from ops.cluster.grants.model import AccessGrant
from ops.config import time_zone
from ops.web.api.handler_context import ApiContext, Call
from ops.web.api.reading.door_sign import DayQuery, get_day
from ops.web.api.reading.rooms import RoomQuery, list_rooms
from ops.web.live.log_follower import LogFollower
from projections.rooms.directory.grants import TOKEN
from tests.unit.rooms.fall_campus import MO_WE, TERM, FallCampus

ZONE = ZoneInfo("America/New_York")
AUDITOR = AccessGrant(TOKEN, "", "sign", 0, keys={principal("auditor:sign"): ""})


@pytest.fixture
def campus():
    campus = FallCampus(40)
    campus.book("Algebra", *MO_WE)
    return campus


@pytest.fixture
def call_at(campus, tmp_path, monkeypatch):
    config = single_host_config(tmp_path, cluster_id="campus", faculties=1)
    api = ApiContext(config, tmp_path, LogFollower(config))
    monkeypatch.setattr(time_zone, "_configured", ZONE)

    def call_at(moment, handler, parameters):
        for batch in campus.batches:
            if batch.first_seq > api.history.seq:
                api.history.apply(batch)
        monkeypatch.setenv("AULARIO_NOW", moment)
        return asyncio.run(handler(Call(api, None, AUDITOR), parameters))

    return call_at


def test_door_sign_updates_as_time_passes_and_bookings_are_added(campus, call_at):
    def sign(moment):
        day = call_at(moment, get_day, DayQuery("A-1", term=TERM))
        return [meeting and meeting.start.isoformat() for meeting in (day.now, day.next)]

    monday, wednesday = "2026-10-26T08:00:00-04:00", "2026-10-28T08:00:00-04:00"
    assert sign("2026-10-26 07:59:59") == [None, monday]
    assert sign("2026-10-26 08:00:00") == sign("2026-10-26 09:59:59") == [monday, wednesday]
    assert sign("2026-10-26 10:00:00") == [None, wednesday]
    campus.book("Botany", "MO 12:00-13:00")
    assert sign("2026-10-26 10:00:01") == [None, "2026-10-26T12:00:00-04:00"]
    assert sign("2026-10-31 12:00") == [None, "2026-11-02T08:00:00-05:00"]
    assert sign("2026-09-06 12:00") == [None, "2026-09-09T08:00:00-04:00"]  # Monday is Labor Day
    assert sign("2026-08-24 07:59") == sign("2026-12-21 09:00") == [None, None]


@pytest.mark.parametrize(
    ("moment", "minutes", "is_free"),
    [
        ("2026-10-26 07:00", 60, True),
        ("2026-10-26 07:00", 61, False),
        ("2026-10-26 09:59", 1, False),
        ("2026-10-26 10:00", 600, True),
        ("2026-10-25 23:00", 600, False),
        ("2026-09-07 08:00", 60, True),
        ("2026-12-21 08:00", 60, True),
    ],
)
def test_free_for_filter_is_measured_from_the_current_time(call_at, moment, minutes, is_free):
    assert bool(call_at(moment, list_rooms, RoomQuery(term=TERM, free_for=minutes)).rooms) == is_free
