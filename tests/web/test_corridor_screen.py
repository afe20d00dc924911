"""The content of corridor screens, and the API's day of a building."""

import json

import pytest

from nodes.rooms.principals import VISITOR
from ops.cluster.sign_in_codes import create_sign_in_code
from ops.web.api.handler_context import ApiContext
from ops.web.api.tokens import create_token
from tests.unit.rooms.spring_campus import ROOMS, TERM, TODAY, on
from tests.web.public_site import PublicSite, targets_in
from tests.web.screen_campus import ScreenCampus
from tests.web.student_campus import parse


@pytest.fixture
def set_clock(monkeypatch):
    monkeypatch.setenv("AULARIO_NOW", f"{TODAY} 09:00")
    return lambda moment: monkeypatch.setenv("AULARIO_NOW", moment)


@pytest.fixture
def campus(tmp_path, set_clock):
    campus = ScreenCampus(tmp_path)
    campus.set_log_time(f"{TODAY} 07:00")
    return campus


def entries(frame, part):
    return [entry.text() for entry in frame.find_all(f".{part} .entry")]


def building_day(campus, monkeypatch, building):
    monkeypatch.setattr(ApiContext, "require_current_data", lambda _: None)  # no process follows a log here
    token = create_token(campus.site.people, "sign", [VISITOR]).secret
    return json.loads(campus.site.send(f"/api/days?building={building}", authorization=f"Bearer {token}").text)


@pytest.mark.parametrize("subject", [{"aula": "a1"}, {"edificio": "a"}])
def test_screen_shows_now_next_and_the_rest_of_the_day(campus, set_clock, subject):
    frame = campus.screen(**subject)
    assert entries(frame, "now") == ["8:00–10:00 Algebra A Rings <i>"]
    assert entries(frame, "next") == ["10:00–11:00 Latin B"]
    assert entries(frame, "later") == ["14:00–15:00 Chess C" if "aula" in subject else "14:00 Chess C"]
    set_clock(f"{TODAY} 15:00")
    frame = campus.screen(**subject)
    assert entries(frame, "now") == entries(frame, "later") == []
    assert entries(frame, "next") == ["Thursday, March 11, 9:00–10:00 Chess C"]


def test_cancelled_and_moved_classes_say_so_and_do_not_hide_the_next_class(campus):
    campus.move("Algebra A", "A1", "A3", on(TODAY))
    campus.amend("Latin B", on(TODAY), cancels=True)
    frame = campus.screen(aula="A1")
    assert entries(frame, "now") == ["8:00–10:00 Algebra A Moved to A3 Rings <i>"]
    assert entries(frame, "next") == ["10:00–11:00 Latin B Cancelled", "14:00–15:00 Chess C"]
    campus.amend("Chess C", on(TODAY), cancels=True)
    frame = campus.screen(aula="A1")
    assert entries(frame, "next") == ["10:00–11:00 Latin B Cancelled"]
    assert entries(frame, "later") == ["14:00–15:00 Chess C Cancelled"]


def test_closed_room_says_so_without_the_reason(campus):
    campus.correct(closes=("A2",), **on(TODAY))
    assert entries(campus.screen(aula="A2"), "now") == ["Closed all day"]
    assert campus.screen(edificio="A").find(".idle").text() == "Nothing scheduled: A3"


def test_break_is_named_with_its_term_if_an_overlapping_term_has_classes(campus, set_clock):
    set_clock("2027-03-24 09:00")
    assert campus.screen(edificio="A").text(".date b") == "Spring break: no weekly classes."
    campus.set_dates("short", "2027-03-22", "2027-04-02")
    campus.add("Intensive A", "WE 09:00-09:30", term="short", seats=50)
    frame = campus.screen(edificio="A")
    assert entries(frame, "now") == ["9:00–9:30 Intensive A"]
    assert frame.text(".date b") == "Only in term spring: Spring break: no weekly classes."


def test_exchanged_day_names_and_shows_the_classes_of_its_holiday(campus, set_clock):
    campus.set_dates(TERM, "2027-02-22", "2027-04-09", (("2027-03-17", "2027-03-17", "Holiday", "2027-03-19"),))
    set_clock("2027-03-19 09:00")
    frame = campus.screen(aula="A1")
    assert frame.text(".date") == "Friday, March 19 · Wednesday's classes (March 17)."
    assert entries(frame, "now") == ["8:00–10:00 Algebra A Rings <i>"]


def test_address_works_between_terms_and_in_the_next_one_once_it_is_published(campus, set_clock):
    campus.set_dates("summer", "2027-05-03", "2027-06-25")
    campus.publish(False, term="summer")
    campus.add("Sailing A", "MO 09:00-10:00", term="summer")
    set_clock("2027-04-30 09:00")
    assert campus.screen(aula="A1").text().endswith("Between terms Nothing is scheduled for the next seven days.")
    campus.publish(term="summer")
    assert entries(campus.screen(aula="A1"), "next") == ["Monday, May 3, 9:00–10:00 Sailing A"]


def test_former_names_of_a_room_and_a_building_still_work(campus, monkeypatch):
    rooms = [room._replace(building="Curie") for room in ROOMS.rooms]
    rooms[0] = rooms[0]._replace(id="Noether")
    campus.list_rooms(rooms, renames=(("A1", "Noether"),))
    for subject, name in (({"aula": "A1"}, "Noether"), ({"edificio": "A"}, "Curie")):
        page = parse(campus.get("/pantalla", **subject))
        assert page.find("h1").text() == name
        assert "Algebra A" in page.find_all(".now")[0].text()
    assert building_day(campus, monkeypatch, "A")["building"] == "Curie"


def test_building_name_of_a_draft_is_unknown(campus, monkeypatch):
    campus.list_rooms([room._replace(building="Secret") for room in ROOMS.rooms], term="draft")
    campus.publish(False, term="draft")
    assert campus.get("/pantalla", edificio="Secret").status == 404
    assert building_day(campus, monkeypatch, "Secret")["status"] == 404


def test_screen_without_a_timetable_keeps_refreshing(campus):
    campus.publish(False)
    reply = campus.get("/pantalla", aula="A1")
    assert (reply.status, parse(reply).find("#screen h1").text()) == (404, "The timetable has not been published yet")
    assert "screen.js" in reply.text and "Algebra" not in reply.text


def test_error_page_at_a_screens_address_reloads_itself(campus, monkeypatch):
    monkeypatch.setattr("ops.web.render_throttle.WAITING_MAX", 0)
    reply = campus.get("/pantalla", aula="A1")
    assert (reply.status, b"refresh" in dict(reply.headers)) == (503, True)


def test_address_chooses_the_language_and_a_session_changes_nothing(campus, tmp_path):
    url = "/horario/pantalla?edificio=A&idioma=es"
    cookie = f"aulario-language=en; aulario-http={campus.site.people.sign_in(create_sign_in_code(tmp_path))}"
    reply = campus.site.send(url, cookie=cookie)
    assert reply == PublicSite(campus, tmp_path).send(url)
    assert '<html lang="es">' in reply.text and "Miércoles" in reply.text and "Secret" not in reply.text


def test_public_pages_link_to_their_screens(campus):
    assert "/horario/pantalla?edificio=A&idioma=en" in targets_in(campus.get("", edificio="A"))
    assert "/horario/pantalla?aula=A1&idioma=en" in targets_in(campus.get("/semana", aula="A1"))


def test_api_returns_now_and_next_for_each_room_of_a_building(campus, monkeypatch):
    first, *others = building_day(campus, monkeypatch, "a")["rooms"]
    assert (first["room"], first["now"]["program"], first["next"]["program"]) == ("A1", "Algebra", "Latin")
    assert "faculty" not in first["now"]
    assert [(day["room"], day["now"]) for day in others] == [("A2", None), ("A3", None)]
