"""A feed that would exceed 1 MB has only the weeks around today."""

from datetime import date, timedelta

import pytest
from icalendar import Calendar

from ops.cluster.sign_in_codes import create_sign_in_code
from ops.services.calendars import calendar_files
from ops.services.calendars.calendar_events import CalendarEvent
from ops.services.calendars.calendar_files import render_subscription
from ops.services.calendars.calendar_sections import BUILDING
from tests.unit.rooms.spring_campus import TODAY
from tests.web.student_campus import StudentCampus, parse

WEDNESDAY = date.fromisoformat(TODAY)


@pytest.fixture(autouse=True)
def clock(monkeypatch):
    monkeypatch.setenv("AULARIO_NOW", f"{TODAY} 09:00")


@pytest.fixture
def campus(tmp_path, monkeypatch):
    """Algebra meets on every weekday from February 22 to April 9, but a feed holds only half of its meetings."""
    monkeypatch.setattr(calendar_files, "FEED_BYTES_MAX", 5_000)
    campus = StudentCampus(tmp_path)
    campus.add("Algebra A", *(f"{day} 08:00-10:00" for day in ("MO", "TU", "WE", "TH", "FR")))
    return campus


def meetings(first_day, day_count, daily_count):
    for day in (first_day + timedelta(offset) for offset in range(day_count)):
        for number in range(daily_count):
            yield CalendarEvent(f"{day}-{number}", day, (480, 600), (), summary="Cálculo " * 100)


def meeting_days(content):
    return sorted(event.start.date() for event in Calendar.from_ical(content).events if "LOCATION" in event)


@pytest.mark.parametrize(("first_offset", "day_count", "daily_count"), [(-50, 150, 10), (90, 150, 10), (-200, 150, 10)])
def test_large_feed_has_whole_days_near_today(first_offset, day_count, daily_count):
    first_day = WEDNESDAY + timedelta(first_offset)
    content, (first, last) = render_subscription(meetings(first_day, day_count, daily_count), "A")
    assert 980_000 < len(content) < 1_000_000
    assert content.count("SUMMARY:Cálculo".encode()) == daily_count * ((last - first).days + 1)
    nearest_day = min(max(WEDNESDAY, first_day), first_day + timedelta(day_count - 1))
    assert first <= nearest_day <= last
    assert f"X-WR-CALDESC:Solo del {first} al {last}".encode() in content


def test_feed_stays_under_the_limit_if_one_day_exceeds_it():
    content, days = render_subscription(meetings(WEDNESDAY, 2, 1_100), "A")
    assert 980_000 < len(content) < 1_000_000
    assert days == (WEDNESDAY, WEDNESDAY)
    assert b"DTSTART;VALUE=DATE:20270310" in content


def test_feed_of_a_building_and_its_page_name_the_same_dates(campus, tmp_path):
    site = campus.site
    path = site.people.grants.create_feed(BUILDING, "A", "ana").path
    feed = site.send(path).text
    days = meeting_days(feed)
    assert days[0] < WEDNESDAY < days[-1] < date(2027, 4, 9)
    calendar = Calendar.from_ical(feed)
    assert calendar["DESCRIPTION"].endswith(f"Only from {days[0]} to {days[-1]}")
    [notice] = [event for event in calendar.events if "LOCATION" not in event]
    assert notice.start > days[-1] and "Incomplete calendar" in notice["SUMMARY"]
    cookie = f"aulario-http={site.people.sign_in(create_sign_in_code(tmp_path))}"
    note = parse(site.send("/aulas/calendario?edificio=A", cookie=cookie)).text("#feed-dates")
    assert f"{days[0]:%B %-d} to " in note and f"{days[-1].day}, 2027" in note
    assert not parse(site.send("/aulas/calendario?aula=A2", cookie=cookie)).count("#feed-dates")


def test_only_a_limited_feed_changes_with_the_date(campus, monkeypatch):
    site = campus.site
    campus.add("Latin B", "MO 08:00-10:00")
    limited = [site.people.grants.create_feed(BUILDING, "A", "ana").path, "/horario/semana.ics?programa=Algebra"]
    complete = [site.people.grants.create_feed("room", "A2", "ana").path, "/horario/semana.ics?programa=Latin"]
    tags = {path: site.send(path).etag for path in limited + complete}

    def poll():
        return [site.send(path, **{"if-none-match": tag}) for path, tag in tags.items()]

    assert [reply.status for reply in poll()] == [304] * 4
    monkeypatch.setenv("AULARIO_NOW", "2027-04-05 09:00")
    replies = poll()
    assert [reply.status for reply in replies] == [200, 200, 304, 304]
    assert [meeting_days(reply.text)[-1] for reply in replies[:2]] == [date(2027, 4, 9)] * 2


def test_download_has_every_meeting(campus):
    link = parse(campus.get("/semana", programa="Algebra")).link("Download")
    assert len(meeting_days(campus.site.send(link["href"]).text)) == 30
