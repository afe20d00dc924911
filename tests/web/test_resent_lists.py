"""Upload a list that divides a section, or that lacks a member of a cross-listed class."""

from __future__ import annotations

from uuid import uuid4

import pytest

from tests.web.client import Upload

HEADER = "Faculty,Course,Section,Students,Hours,Room\n"
BOTANY = "1,Botany,01,20,Tu 8-10,{term}-1\n"
ECOLOGY = "1,Ecology,01,15,Tu 8-10,{term}-1\n"
ART = "1,Art,01,20,Mo We 8-10,{term}-1\n"
DIVIDED_ART = "1,Art,01,20,Mo 8-10,{term}-1\n1,Art,01,20,We 8-10,{term}-2\n"
LAW = "1,Law,01,20,Mo 8-10,{term}-2\n"


@pytest.fixture
def term():
    return f"t{uuid4().hex[:8]}"


@pytest.fixture
def preview(site, browse, term, tmp_path):
    """Open a term with two rooms, and return a function that previews a list for it."""
    rooms = tmp_path / "rooms.csv"
    rooms.write_text(f"Room,Seats\n{term}-1,50\n{term}-2,50\n")
    site.run("term", "open", term, "--rooms", rooms, "--yes")

    def upload(rows):
        page = browse("/pedir/lista", language="en")
        page.select("#periodo", term)
        page.upload("#archivo", Upload("classes.csv", (HEADER + rows.format(term=term)).encode()))
        page.submit()
        return page

    return upload


def booked_classes(site, term):
    bookings = site.rows("allocations", "--term", term)
    return sorted([booking["display_name"], *booking.get("also", ())] for booking in bookings)


def test_division_without_a_spare_room_needs_a_complete_list(site, term, preview):
    # Law takes the only room that Art's Monday part could use before the old booking is released.
    preview(ART + LAW).submit()
    page = preview(DIVIDED_ART + LAW)
    assert page.text("#counts .changed") == "0 changed"

    page.check("This list is complete")
    page.click("Update the preview")
    assert page.text("#counts .changed") == "2 changed"
    assert page.is_checked("This list is complete")
    assert booked_classes(site, term) == [["Art 01"], ["Law 01"]]

    page.submit()
    assert page.text("#counts .changed") == "2 changed"
    parts = site.rows("allocations", "--term", term, "--program", "Art")
    assert sorted((part["hours"], part["classrooms"]) for part in parts) == [
        (["MO 08:00-10:00"], [f"{term}-1"]),
        (["WE 08:00-10:00"], [f"{term}-2"]),
    ]


def test_missing_member_is_reported_and_kept(site, term, preview):
    preview(BOTANY + ECOLOGY).submit()
    page = preview(BOTANY + LAW)
    assert page.text("#counts .missing") == "1 missing"
    assert "Ecology 01" in page.text("#changes")

    page.submit()
    assert booked_classes(site, term) == [["Botany 01", "Ecology 01"], ["Law 01"]]


def test_class_keeps_its_room_when_a_missing_member_is_released(site, term, preview):
    preview(BOTANY + ECOLOGY).submit()
    page = preview(BOTANY)
    page.check("Also release the missing one")
    page.click("Update the preview")
    page.submit()

    assert booked_classes(site, term) == [["Botany 01"]]
    (booking,) = site.rows("allocations", "--term", term)
    assert booking["classrooms"] == [f"{term}-1"]


def test_online_row_releases_only_its_own_section(site, term, preview):
    preview("2,Torts,01,20,Th 8-10,\n2,Ethics,01,20,Fr 8-10,\n").submit()
    page = preview(ART + "2,Torts,01,20,Th 8-10,Online\n")
    assert page.text("#counts .missing") == "1 missing"

    page.check("Also release the missing one")
    page.click("Update the preview")
    page.submit()
    assert booked_classes(site, term) == [["Art 01"], ["Ethics 01"]]
