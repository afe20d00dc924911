"""The read routes, compared with the equivalent commands."""

from datetime import datetime, timedelta
from typing import NamedTuple
from uuid import uuid4

import pytest

from tests.api.client import NOW
from tests.unit.ops.command import REPOSITORY

TODAY = NOW.date()
MONDAY = TODAY + timedelta(14 - TODAY.weekday())
HOLIDAY, PAINTING = MONDAY + timedelta(7), MONDAY + timedelta(14)
ROOMS = REPOSITORY / "docs/examples/rooms.csv"


class Campus(NamedTuple):
    term: str
    before_closure: int
    meetings_before_closure: list


@pytest.fixture(scope="module")
def campus(api):
    """Book two sections.

    "Statics" meets in room A-102 on Mondays and Wednesdays, except on the dates HOLIDAY and PAINTING. "Archive" has
    room A-104 all week.
    """
    term = f"t-{uuid4().hex[:8]}"
    api.run("term", "open", term, "--rooms", ROOMS, "--yes")
    api.run("term", "dates", term, TODAY - timedelta(7), MONDAY + timedelta(30), "--pause", f"{HOLIDAY} Holiday")
    request = ("request", "--term", term, "--new", "--faculty")
    api.run(*request, 1, "Statics", 1, 0, "--when", "Mo We 8-10", "--seats", 55, "--group", "01", "--prefer", "A-102")
    api.run(*request, 2, "Archive", 0, 1, "--need", "A-104")
    api.run(*request, 2, "Opera", 1, 0, "--when", "Mo 9-11", "--need", "A-102", code=1)
    before = api.get("/meetings", term=term)
    api.run("room", "close", "A-102", "--term", term, "--on", PAINTING, "--move", "--reason", "painting")
    return Campus(term, before["seq"], before["meetings"])


def test_rooms_match_the_room_list_command(api, campus):
    room_rows = api.rows("room", "list", "--term", campus.term)
    fields = ("building", "kind", "seats", "labels", "state", "departments")
    expected = {room["id"]: {"room": room["id"], **{name: room[name] for name in fields}} for room in room_rows}
    assert api.get("/rooms", term=campus.term)["rooms"] == list(expected.values())


def test_the_search_for_rooms_respects_features_breaks_and_closures(api, campus):
    def room_ids(**filters):
        return [room["room"] for room in api.get("/rooms", term=campus.term, **filters)["rooms"]]

    suitable = {"building": "bloque a", "seats": 50, "has": "Proyector"}
    assert room_ids(**suitable) == ["A-101", "A-102"]
    assert room_ids(**suitable, free_at="MO 10:00-11:50") == ["A-101"]  # closed on one Monday
    assert room_ids(**suitable, free_at="MO 10:00-11:50", as_of=campus.before_closure) == ["A-101", "A-102"]
    assert room_ids(**suitable, free_at=f"{MONDAY} 08:00-09:50") == ["A-101"]
    assert room_ids(**suitable, free_at=f"{HOLIDAY} 08:00-09:50") == ["A-101", "A-102"]
    assert room_ids(kind="lab", free_for=90) == ["B-104"]


def test_a_door_sign_shows_the_meetings_of_each_date(api, campus):
    def classes(room, day):
        return api.get("/day", term=campus.term, room=room, date=day)["classes"]

    assert classes("a-102", MONDAY) == [
        {
            "start": f"{MONDAY}T08:00:00Z",
            "end": f"{MONDAY}T10:00:00Z",
            "program": "Statics",
            "group": "01",
            "faculty": api.cluster.config.faculty(1).name,
            "also": [],
            "display_name": "Statics 01",
            "term": campus.term,
            "seats": 55,
        }
    ]
    assert classes("A-102", HOLIDAY) == classes("A-102", PAINTING) == classes("A-102", MONDAY + timedelta(35)) == []
    meetings = api.get("/meetings", term=campus.term, program="Statics")["meetings"]
    [moved] = [meeting for meeting in meetings if meeting["room"] != "A-102"]
    assert [meeting["start"] for meeting in classes(moved["room"], PAINTING)] == [f"{PAINTING}T08:00:00Z"]


def test_a_door_sign_shows_the_current_and_the_next_meeting(api, campus):
    sign = api.get("/day", term=campus.term, room="A-104")
    start, end = (datetime.fromisoformat(sign["now"][name]) for name in ("start", "end"))
    assert start <= NOW < end == start + timedelta(1)
    assert (sign["classes"], sign["next"]["start"]) == ([sign["now"]], sign["now"]["end"])


def test_day_endpoint_reflects_new_and_released_bookings_of_its_room(api, term):
    def programs():
        return [meeting["program"] for meeting in api.get("/day", term=term, room="A-101", date=MONDAY)["classes"]]

    api.run("term", "open", term, "--rooms", ROOMS, "--yes")
    request = ("request", "--term", term, "--new", "--faculty", 1)
    api.run(*request, "Ethics", 1, 0, "--when", "Mo 8-10", "--need", "A-102")
    assert programs() == []
    api.run(*request, "Optics", 1, 0, "--when", "Mo 8-10", "--need", "A-101", "--transaction-id", term)
    assert programs() == ["Optics"]
    api.run("release", term, "--faculty", 1, "--reason", "canceled")
    assert programs() == []


def test_meetings_match_the_room_week_command(api, campus):
    rows = api.rows("room", "week", "--term", campus.term)
    assert any("dates" in row for row in rows)
    assert api.get("/meetings", term=campus.term)["meetings"] == [{"also": None, "dates": None} | row for row in rows]


def test_meetings_as_of_an_event_match_the_earlier_response(api, campus):
    # The filter matches every meeting, but bypasses the cached timetable.
    past_reply = api.get("/meetings", term=campus.term, as_of=campus.before_closure, building="Bloque A")
    assert (
        past_reply["meetings"] == campus.meetings_before_closure != api.get("/meetings", term=campus.term)["meetings"]
    )
    assert api.call("GET", f"/meetings?term={campus.term}&as_of=1").status == 404


def test_pages_of_meetings_do_not_shift_when_rooms_are_booked_or_renamed(api, term, tmp_path):
    # A rename goes to every term that has the room, so this test needs a room of its own.
    (tmp_path / "rooms.csv").write_text(ROOMS.read_text().replace("A-101", "Old Hall"))
    api.run("term", "open", term, "--rooms", tmp_path / "rooms.csv", "--yes")
    request = ("request", "--term", term, "--new", "--faculty", 1)
    api.run(*request, "Optics", 1, 0, "--when", "Tu Th 8-10", "--need", "Old Hall")
    unpaged, first = api.get("/meetings", term=term), api.get("/meetings", term=term, limit=1)
    api.run(*request, "Ethics", 1, 0, "--when", "Mo 8-10")
    (tmp_path / "rooms.csv").write_text(ROOMS.read_text().replace("A-101", "Aula Magna"))
    api.run("term", "open", term, "--rooms", tmp_path / "rooms.csv", "--yes", "--renamed", "Old Hall=Aula Magna")
    second = api.get(first["next"].removeprefix(f"{api.url}/api"))
    assert (first["meetings"] + second["meetings"], second["next"]) == (unpaged["meetings"], None)
    assert api.get("/meetings", term=term, as_of=unpaged["seq"], room="Old Hall")["meetings"] == unpaged["meetings"]
    assert api.call("GET", f"/calendar.ics?term={term}").status == 409
    sign = api.get("/day", term=term, room="Aula Magna", date=MONDAY + timedelta(1))
    assert [meeting["program"] for meeting in sign["classes"]] == ["Optics"]


def test_calendar_matches_the_room_week_command(api, campus):
    reply = api.call("GET", f"/calendar.ics?term={campus.term}&room=A-102")
    file = api.run("room", "week", "A-102", "--term", campus.term, "-o", "ics")
    assert "SUMMARY:Statics 01" in file
    assert reply.headers.get_content_type() == "text/calendar"
    assert reply.content.decode().splitlines() == file.splitlines()


def test_requests_are_listed_newest_first_in_pages(api, campus):
    first = api.get("/requests", term=campus.term, limit=2)
    second = api.get(first["next"].removeprefix(f"{api.url}/api"))
    assert [(request["program"], request["result"], request["rooms"]) for request in first["requests"]] == [
        ("Opera", "denied", []),
        ("Archive", "confirmed", ["A-104"]),
    ]
    [statics] = second["requests"]
    assert (statics["hours"], statics["seats"], second["next"]) == (["MO 08:00-10:00", "WE 08:00-10:00"], 55, None)
    [event] = api.get("/events", after=statics["seq"] - 1, limit=1)["events"]
    assert event["body"]["transaction_id"] == statics["id"]
    assert round(datetime.fromisoformat(statics["decided"]).timestamp() * 1e6) == event["ts"]
    assert api.get("/requests", term=campus.term, faculty=1, result="confirmed")["requests"] == [statics]
