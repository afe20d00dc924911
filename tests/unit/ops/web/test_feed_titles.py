"""The university's name in the title and the ETag of calendar feeds."""

import asyncio
from hashlib import sha256

import pytest
from icalendar import Calendar

from ops.cluster.grants.model import AccessGrant
from ops.config.time_zone import zone_name
from ops.services.calendars.calendar_sections import ROOM, select_feed_sections
from ops.web.views.feed_cache import FeedCache
from projections.rooms.directory.grants import FEED, PERSON
from projections.rooms.history.store import RequestHistory
from tests.unit.ops.web.dated_site import InlineWorkers
from tests.unit.ops.web.dated_site import set_clock as set_clock
from tests.unit.rooms.spring_campus import SpringCampus


@pytest.fixture
def history():
    campus = SpringCampus()
    campus.book("algebra")
    return RequestHistory.of(campus.batches)


def fetch(history, university, subject=ROOM, name="A1"):
    """Return a feed's ETag and title."""
    cache = FeedCache(history, university)
    feed = AccessGrant(FEED, "hash", name, 0, subject=subject)
    tag = asyncio.run(cache.entity_tag(feed, InlineWorkers()))
    content_tag, content = asyncio.run(cache.get_etag_and_content(feed, tag, InlineWorkers()))
    assert content_tag == tag
    return tag, str(Calendar.from_ical(content)["X-WR-CALNAME"])


def test_title_ends_with_the_university(history):
    assert fetch(history, "Université Laval")[1] == "A1 · Université Laval"
    assert fetch(history, "North", PERSON, "ana@example.edu")[1] == "Aulario · North"


def test_etag_changes_with_the_university(history):
    assert len({fetch(history, university)[0] for university in ("", "North", "South")}) == 3


def test_feed_without_a_university_keeps_its_etag_and_title(history):
    inputs = zone_name(), "A1", select_feed_sections(history, ROOM, "A1")
    assert fetch(history, "") == (f'"{sha256(repr(inputs).encode()).hexdigest()[:32]}"', "A1")
