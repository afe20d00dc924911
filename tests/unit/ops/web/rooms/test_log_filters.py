"""The log page's filters by room, meeting date, recording date and faculty."""

from datetime import timedelta

import pytest

from ops.config.time_zone import local_datetime
from projections.rooms.commands import Release
from projections.rooms.domain.meeting_times import parse_meeting_times
from tests.unit.ops.web.dated_site import Site, listed_events
from tests.unit.ops.web.dated_site import set_clock as set_clock
from tests.unit.rooms.spring_campus import FROM_TODAY, OPERATOR, TERM, SpringCampus, on


@pytest.fixture
def site(tmp_path):
    """Return a site whose `events` has the number of the last event of each step."""
    campus = SpringCampus()
    steps = {
        "algebra": lambda: campus.book("algebra", seats=15),  # Mondays in A1
        "choir": lambda: campus.book(
            "choir", hours=parse_meeting_times(["TU 08:00-10:00"]), seats=50
        ),  # Tuesdays in A3
        "move": lambda: campus.move("algebra", "A1", "A2", on("2027-03-15")),
        "cancel": lambda: campus.amend("algebra", on("2027-03-29"), cancels=True),
        "enrollment": lambda: campus.amend("choir", FROM_TODAY, seats=55),
        "closure": lambda: campus.correct(closes=("A2",), **on("2027-03-17")),
        "release": lambda: campus.do(Release("choir", 1, OPERATOR, "ended", since="2027-03-10")),
        "holiday": lambda: campus.set_dates(TERM, "2027-02-22", "2027-04-09", (("2027-04-01", "2027-04-01", "Fair"),)),
    }
    new_site = Site(campus, tmp_path)
    new_site.events = {}
    for name, step in steps.items():
        step()
        new_site.events[name] = campus.batches[-1].last_seq
    assert len(set(new_site.events.values())) == len(steps), "a step was refused"
    return new_site


@pytest.mark.parametrize(
    ("query", "steps"),
    [
        ("aula=A1", ["algebra", "move", "cancel"]),
        ("aula=a2", ["move", "closure"]),
        ("aula=A3", ["choir", "enrollment", "release"]),
        ("fecha=2027-03-08", ["algebra"]),
        ("fecha=2027-03-09", ["choir"]),
        ("fecha=2027-03-15", ["algebra", "move"]),
        ("fecha=2027-03-16", ["choir", "enrollment", "release"]),
        ("fecha=2027-03-17", ["closure"]),
        ("fecha=2027-04-01", ["holiday"]),
        ("fecha=2027-03-29", ["algebra", "cancel"]),
        ("aula=A2&fecha=2027-03-15", ["move"]),
        ("aula=A2&fecha=2027-03-08", []),
        ("aula=A1&tipo=corrected", ["move", "cancel"]),
        ("programa=sistemas choir", ["choir", "enrollment", "release"]),
        ("facultad=1", ["algebra", "choir", "move", "cancel", "enrollment", "release"]),
    ],
)
def test_filter_lists_the_events_that_affected_the_room_or_date(site, query, steps):
    listed = listed_events(site, query)
    assert [name for name, seq in site.events.items() if seq in listed] == steps
    assert len(listed) == len(steps)


def test_recording_date_selects_by_the_time_of_the_event(site):
    day = local_datetime(site.campus.batches[-1].ts_us).date()
    assert listed_events(site, f"registrado={day}") == listed_events(site, "") != set()
    for days in (-1, 1):
        assert listed_events(site, f"registrado={day + timedelta(days)}") == set()


def test_correction_row_says_what_changed_and_links_to_the_schedule(site):
    query = "/registro?aula=A2&fecha=2027-03-15"
    assert "Sistemas algebra: A2 instead of A1, March 15" in site.text(query)
    assert "Rooms of term" not in site.text(query).partition("The rooms after each event")[0]
    assert 'href="/aulas/semana?aula=A2&amp;fecha=2027-03-15"' in site.get(query)


@pytest.mark.parametrize(
    ("query", "message"),
    [
        ("aula=Z9", "No room is named “Z9”."),
        ("fecha=tuesday", "“tuesday” is not a date."),
        ("registrado=2027-02-30", "“2027-02-30” is not a date."),
        ("fecha=2028-01-01", "No term's dates include 2028-01-01."),
    ],
)
def test_invalid_filter_is_explained_and_lists_nothing(site, query, message):
    assert message in site.text(f"/registro?{query}")
    assert listed_events(site, query) == set()
