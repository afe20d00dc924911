"""Feeds keep the past meetings of a closed term for a year."""

import asyncio
from datetime import datetime

import pytest
from icalendar import Calendar

from ops.cluster.grants.model import AccessGrant
from ops.services.calendars.calendar_sections import BUILDING, PROGRAM, ROOM
from ops.web.views.feed_cache import FeedCache
from projections.rooms.commands import CloseTerm
from projections.rooms.directory.grants import FEED, PERSON
from tests.unit.ops.web.dated_site import InlineWorkers
from tests.unit.ops.web.dated_site import set_clock as set_clock
from tests.unit.rooms.spring_campus import OPERATOR, TERM
from tests.unit.rooms.upgraded_campus import UpgradedCampus

LECTURER = "ruiz@example.edu"


@pytest.fixture
def campus():
    """Ruiz teaches art in A2, and a class that got no room. Each has six meetings. The term ends on April 9."""
    campus = UpgradedCampus()
    campus.book("art", seats=30, accounts=(LECTURER,))
    campus.book("large", seats=60)
    campus.book("denied", seats=60, accounts=(LECTURER,))
    return campus


def close_at(campus, time):
    campus.now = datetime.fromisoformat(time)
    campus.do(CloseTerm(TERM, OPERATOR, drops_meetings=True))
    return FeedCache(campus.history())


def fetch(cache, kind, name):
    feed = AccessGrant(FEED, "hash", name, 0, subject=kind)
    tag = asyncio.run(cache.entity_tag(feed, InlineWorkers()))
    _, content = asyncio.run(cache.get_etag_and_content(feed, tag, InlineWorkers()))
    return Calendar.from_ical(content).events


@pytest.mark.parametrize(("kind", "count"), [(ROOM, 6), (PROGRAM, 18), (PERSON, 12)])
def test_closing_an_ended_term_changes_no_feed_for_a_year(campus, monkeypatch, kind, count):
    name = {ROOM: "A2", PROGRAM: next(campus.history().bookings(TERM)).program, PERSON: LECTURER}[kind]
    events = fetch(FeedCache(campus.history()), kind, name)
    assert len(events) == count
    cache = close_at(campus, "2027-06-01 12:00")
    monkeypatch.setenv("AULARIO_NOW", "2028-04-08")
    assert fetch(cache, kind, name) == events
    monkeypatch.setenv("AULARIO_NOW", "2028-04-09")
    assert fetch(cache, kind, name) == []


@pytest.mark.parametrize(("kind", "name", "count"), [(ROOM, "A2", 3), (PERSON, LECTURER, 6)])
def test_dropped_meetings_leave_the_feed(campus, kind, name, count):
    assert len(fetch(close_at(campus, "2027-03-10 12:00"), kind, name)) == count


def test_feed_of_a_building_omits_a_closed_term(campus):
    assert len(fetch(FeedCache(campus.history()), BUILDING, "A")) == 18
    assert fetch(close_at(campus, "2027-06-01 12:00"), BUILDING, "A") == []
