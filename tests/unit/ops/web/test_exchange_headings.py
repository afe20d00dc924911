"""The headings of a holiday, and of the Saturday on which its classes meet."""

import pytest

from tests.unit.ops.web.dated_site import Site
from tests.unit.ops.web.dated_site import set_clock as set_clock
from tests.unit.rooms.spring_campus import TERM, SpringCampus

HOLIDAY = "Founders Day: its classes meet on March 20"
SATURDAY = "Monday's classes (March 15)"


@pytest.fixture
def site(tmp_path):
    campus = SpringCampus()
    campus.book("algebra")
    campus.set_dates(TERM, None, None, (("2027-03-15", "2027-03-15", "Founders Day", "2027-03-20"),))
    return Site(campus, tmp_path)


def test_days_say_whose_classes_meet(site):
    assert HOLIDAY in site.text("/aulas?fecha=2027-03-15")
    assert SATURDAY in site.text("/aulas?fecha=2027-03-20")
    assert f"Saturday, March 20 · {SATURDAY}" in site.text("/hoy")
    assert "Founders Day: March 15; its classes meet on March 20" in site.text("/periodos")
    assert "Founders Day, March 15; its classes meet on March 20" in site.text("/registro")


def test_week_of_an_unused_room_shows_the_saturday(site):
    week = site.text("/aulas/semana?aula=A3&fecha=2027-03-17")
    assert f"Monday 15 {HOLIDAY}" in week
    assert f"Saturday 20 {SATURDAY}" in week


def test_door_sign_names_the_other_date(site):
    days = [site.api(f"/day?room=A1&date=2027-03-{day}") for day in (15, 16, 20)]
    assert [(day.get("classes_meet_on"), day.get("classes_of")) for day in days] == [
        ("2027-03-20", None),
        (None, None),
        (None, "2027-03-15"),
    ]
