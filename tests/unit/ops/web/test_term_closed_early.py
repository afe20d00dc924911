"""A closed term has no meeting that begins after it was closed, in any view."""

from datetime import date, datetime
from zoneinfo import ZoneInfo

import pytest
from icalendar import Calendar

from ops.services.calendars.calendar_sections import select_sections
from projections.rooms.commands import CloseTerm, CorrectPlacements
from projections.rooms.directory.format_levels import DIRECTORY_LEVEL
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.queries.availability import Availability
from projections.rooms.queries.effects import booking_of
from projections.rooms.queries.placements import PlacementQuery
from projections.rooms.queries.timetable import meeting_dates, weekly_timetable
from projections.rooms.queries.utilization import UtilizationQuery
from tests.unit.ops.web.dated_site import Site
from tests.unit.ops.web.dated_site import set_clock as set_clock
from tests.unit.rooms.spring_campus import OPERATOR, TERM, on
from tests.unit.rooms.upgraded_campus import UpgradedCampus

MONDAYS = [
    date(2027, 2, 22),
    date(2027, 3, 1),
    date(2027, 3, 8),
    date(2027, 3, 15),
    date(2027, 3, 29),
    date(2027, 4, 5),
]


def close_at(campus, time):
    campus.now = datetime.fromisoformat(time)
    campus.do(CloseTerm(TERM, OPERATOR, drops_meetings=True))


def days_in_each_view(history):
    """Return the days on which algebra has room A1, according to each query."""
    [booking] = history.bookings_with_id("algebra")
    state, query = booking_of(history, booking.number), PlacementQuery(history, TERM)
    timetable = [meeting_dates(history, meeting) for meeting in weekly_timetable(history, TERM, room="A1")]
    [section] = select_sections(history, TERM).sections
    availability, calendar = Availability.of(history, TERM), booking.calendar

    def days(dated_times):
        return [meeting.day for meeting in dated_times.occurrences()]

    return {
        "booking": days(state.dated_times(state.meetings)),
        "timetable": [day for dated_times in timetable for day in days(dated_times)],
        "day": [day for day in MONDAYS if query.meetings_on(day)],
        "calendar": days(booking.dated_times(section.versions[-1].meetings)),
        "availability": [day for day in MONDAYS if not availability.free_during(calendar.days(day, day)) & 1],
    }


@pytest.mark.parametrize(
    ("time", "count"),
    [
        ("2027-02-01 12:00", 0),
        ("2027-03-08 07:59", 2),
        ("2027-03-08 08:00", 3),
        ("2027-03-14 23:59", 3),
        ("2028-06-01", 6),
    ],
)
def test_every_view_ends_with_the_last_meeting_that_had_begun(time, count):
    campus = UpgradedCampus()
    close_at(campus, time)
    views = days_in_each_view(campus.history())
    assert views == dict.fromkeys(views, MONDAYS[:count])


@pytest.mark.parametrize(("zone", "count"), [("America/Bogota", 2), ("Europe/Madrid", 3)])
def test_older_log_uses_its_log_time_in_the_configured_zone(zone, count):
    campus = UpgradedCampus(format_level=DIRECTORY_LEVEL)
    campus.set_log_time("2027-03-08 12:00")
    campus.do(CloseTerm(TERM, OPERATOR, drops_meetings=True))
    history = campus.history()
    history.zone = ZoneInfo(zone)
    views = days_in_each_view(history)
    assert views == dict.fromkeys(views, MONDAYS[:count])


def test_utilization_counts_only_the_days_before_the_closing():
    campus = UpgradedCampus()
    whole_term = UtilizationQuery(campus.history(), TERM).overall()
    close_at(campus, "2027-03-10 12:00")
    assert whole_term.used == 120
    assert UtilizationQuery(campus.history(), TERM).overall() == whole_term


def test_day_has_the_same_classes_before_and_after_it_has_passed(tmp_path, monkeypatch):
    campus = UpgradedCampus()
    campus.book("moved", hours=parse_meeting_times(["MO 10:00-12:00"]))
    campus.move("moved", "A1", "", on("2027-03-15"))
    campus.do(CorrectPlacements("close", TERM, OPERATOR, "painting", closes=("A3",), **on("2027-03-15")))
    close_at(campus, "2027-03-10 12:00")
    campus.set_dates("summer", "2027-03-01", "2027-06-30")
    campus.book("art", term="summer", since="2027-03-10")
    site = Site(campus, tmp_path)
    for today in ("2027-03-10", "2027-03-20"):
        monkeypatch.setenv("AULARIO_NOW", today)
        assert site.classes("A1", "2027-03-15") == [("art", None)]
        page = site.text("/aulas?fecha=2027-03-15")
        assert ("Sistemas art" in page, "moved" in page, "painting" in page) == (True, False, False)
    assert site.classes("A1", "2027-03-08") == [("algebra", 15), ("moved", None)]


def test_page_of_a_booking_names_only_the_dates_on_which_it_met(tmp_path):
    campus = UpgradedCampus()
    [booking] = campus.history().bookings_with_id("algebra")
    close_at(campus, "2027-03-10 12:00")
    assert "Mon 8:00–10:00, February 22 to March 8" in Site(campus, tmp_path).text(f"/solicitudes/{booking.number}")


@pytest.mark.parametrize(("time", "has_met"), [("2027-02-01 12:00", False), ("2027-03-10 12:00", True)])
def test_pages_and_calendar_have_no_later_meeting(tmp_path, monkeypatch, time, has_met):
    campus = UpgradedCampus()
    [booking] = campus.history().bookings_with_id("algebra")
    close_at(campus, time)
    monkeypatch.setenv("AULARIO_NOW", "2027-04-20")
    site = Site(campus, tmp_path)
    for page in ("/aulas?", "/aulas/semana?aula=A1&"):
        assert ("algebra" in site.text(f"{page}periodo={TERM}&fecha=2027-03-08")) == has_met
        assert "algebra" not in site.text(f"{page}periodo={TERM}&fecha=2027-03-15")
    assert "Monday, March 15" not in site.text(f"/solicitudes/{booking.number}")
    calendar = Calendar.from_ical(site.get(f"/api/calendar.ics?term={TERM}"))
    days = [event.start.date() for event in calendar.walk("VEVENT") if event.get("STATUS") != "CANCELLED"]
    assert days == MONDAYS[: 3 * has_met]
