"""Upload a list again, with sections that are divided, missing or too large."""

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
    assert page.count("#counts .changed") == 0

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
    assert "Ecology 01" in page.text("#missing")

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


def hourly_rows(students=20):
    """Return more rows than a preview shows unfolded."""
    times = [f"{day} {hour}:00-{hour}:50" for day in ("We", "Th", "Fr") for hour in range(10, 20)]
    return "".join(f"1,Music {number},01,{students},{when},\n" for number, when in enumerate(times))


def test_missing_sections_of_other_courses_are_folded_unless_they_are_released(preview):
    preview(hourly_rows() + LAW + "1,Law,02,20,Mo 10-12,\n").submit()
    page = preview(LAW)
    assert page.texts("#counts li") == ["1 unchanged", "31 missing"]
    assert page.text("#missing h2") == "31 sections are missing from this list, and are kept"
    assert page.texts("#missing > table a") == ["Law 02"]
    assert page.count("#missing details:not([open]) tbody tr") == 30

    page.check("[name=liberar]")
    page.click("Update the preview")
    assert page.text("#released h2") == "31 missing sections will be released"
    names = page.texts("#released > table a")
    assert (names[0], len(names), page.count("#missing")) == ("Law 02", 31, 0)
    page.click("A new version of this list")
    page.click("Release 31 bookings")
    assert page.text("#released h2") == "31 missing sections were released"


@pytest.mark.parametrize(
    ("rows", "unfolded"),
    [
        ("1,ecology,02,15,Fr 8-10,\n", ["Botany 01 / Ecology 01"]),
        (BOTANY + "1,Ecology,02,15,Fr 8-10,\n", ["Ecology 01"]),
        (ART + "1,Law,01,20,Mo 8-10,Online\n", ["Law 01"]),
        (BOTANY, []),
    ],
)
def test_cross_listed_and_online_sections_belong_to_their_courses(preview, rows, unfolded):
    preview(BOTANY + ECOLOGY + LAW).submit()
    assert preview(rows).texts("#missing > table td:first-child") == unfolded


def test_crowded_classes_are_counted_and_listed_first(preview):
    preview(hourly_rows() + LAW).submit()
    page = preview(hourly_rows(21) + LAW.replace(",20,", ",60,"))
    assert page.text(".decision b") == "All 31 sections get a room. One section will be over capacity."
    assert "Move others" in page.text(".remedy")
    assert page.texts("#changes a")[0] == "Law 01"


def test_class_that_is_kept_in_a_small_room_is_counted(preview):
    page = preview(LAW.replace(",20,", ",60,"))
    page.check("[name=conserva]")
    page.click("Update the preview")
    assert "One section will be over capacity." in page.text(".decision b")
    page.submit()
    assert "One section will be over capacity." in preview(LAW.replace(",20,", ",60,") + ART).text(".decision b")


def test_adding_changed_rows_is_folded_until_it_is_chosen(preview):
    preview(LAW).submit()
    page = preview(LAW.replace("Mo", "Fr"))
    assert page.count("details:not([open]) [name=agregar]") == 1
    page.check("[name=agregar]")
    page.click("Update the preview")
    assert page.count("details[open] [name=agregar]") == 1
