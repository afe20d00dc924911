"""The wording and links of the start page, the list of requests and a request's page."""

import re
from html import unescape

import pytest

from projections.rooms.commands import PlacementChange
from projections.rooms.domain.requirements import Requirements
from tests.unit.ops.web.dated_site import DETAILS, Site, release
from tests.unit.ops.web.dated_site import set_clock as set_clock
from tests.unit.rooms.spring_campus import FROM_TODAY, MONDAY, TERM, SpringCampus, on

pytestmark = pytest.mark.slow


@pytest.fixture
def site(tmp_path):
    campus = SpringCampus()
    campus.book("algebra", seats=15, details=DETAILS)
    new_site = Site(campus, tmp_path)
    new_site.read_log()
    new_site.number = new_site.follower.history.decided[0]
    new_site.request_url = f"/solicitudes/{new_site.number}"
    return new_site


def links(site, url, id_prefix):
    return [unescape(href) for href in re.findall(rf'id="{id_prefix}-[\d-]+" href="([^"]*)"', site.get(url))]


def heading(site):
    return re.search(r"<h1>(.*?)</h1>", site.get(site.request_url))[1]


def test_heading_names_the_rooms_and_says_when_the_booking_is_cancelled(site):
    assert "Sistemas algebra in A1 Rings Mon 8:00–10:00 · 15 people" in site.text(site.request_url)
    site.campus.move("algebra", "A1", "A2", FROM_TODAY)
    assert heading(site) == "Sistemas algebra in A2"
    release(site.campus)
    assert heading(site) == "Sistemas algebra in A2 was cancelled"
    assert "Operator (ana) cancelled the booking: ended" in site.text(site.request_url)
    assert links(site, site.request_url, "meeting") == []


def test_identifiers_and_protocol_messages_are_only_in_the_folded_section(site):
    everyday, folded = site.get(site.request_url).split('<details id="technical">')
    digest = site.campus.batches[-1].hash.hex()
    for text in ("Transaction", digest[:8], "PROP", "/registro?evento="):
        assert text in folded and text not in everyday


def test_meetings_link_to_their_panels_and_rooms_to_the_week_of_their_next_use(site):
    site.campus.move("algebra", "A1", "A2", on("2027-03-29"))
    assert links(site, site.request_url, "meeting")[3:] == [
        f"/reunion?solicitud={site.number}&fecha=2027-{day}&hora=08:00&aula={room}"
        for day, room in (("03-15", "A1"), ("03-29", "A2"), ("04-05", "A1"))
    ]
    assert len(links(site, f"{site.request_url}?sesiones=todas", "meeting")) == 6
    assert links(site, site.request_url, "room") == [
        "/aulas/semana?periodo=spring&aula=A1&fecha=2027-03-15",
        "/aulas/semana?periodo=spring&aula=A2&fecha=2027-03-29",
    ]


def test_meeting_without_a_room_is_a_warning(site):
    assert "warning" not in site.get(site.request_url)
    site.campus.correct(closes=("A2", "A3"), **on("2027-03-15"))
    moves = (PlacementChange(1, "algebra", "A1", None),)
    site.campus.correct(changes=moves, allow_unplaced=True, **on("2027-03-15"))
    assert '<div class="note warning" role="status"><p>No room: March 15.</p>' in site.get(site.request_url)
    assert f'href="{site.request_url}/aula">Find a room' in site.get(site.request_url)
    assert '<span class="problem">no room, March 15</span>' in site.get("/solicitudes")


def test_start_page_links_three_weeks_of_the_term_to_the_day_grid(site, set_clock):
    days = links(site, "/hoy", "date")
    assert len(days) == 21
    assert (days[0], days[-1]) == ("/aulas?periodo=spring&fecha=2027-03-01", "/aulas?periodo=spring&fecha=2027-03-21")
    set_clock("2027-04-08 09:00")
    assert links(site, "/hoy", "date")[-1].endswith("2027-04-09")


def test_number_of_free_rooms_links_to_the_day_grid(site):
    assert links(site, "/hoy?fecha=2027-03-15", "free")[0] == "/aulas?periodo=spring&fecha=2027-03-15&desde=08:00"


@pytest.mark.parametrize(("path", "label"), [("/pedir/lista", "Terms"), ("/aulas/semana", "Calendar")])
def test_navigation_marks_only_the_nearest_entry(site, path, label):
    assert re.findall(r'aria-current="page">([^<]*)', site.get(path).partition("</header>")[0]) == [label]


def test_single_room_is_explained_in_the_singular(site):
    assert "The room is in building A." in site.text(site.request_url)


def test_room_that_the_sender_chose_is_explained_as_such(site):
    site.campus.reserve("talk", 1, 0, term=TERM, fit=Requirements(hours=MONDAY), planned="A3")
    site.read_log()
    assert "chosen in advance" in site.text(f"/solicitudes/{site.follower.history.decided[-1]}")
