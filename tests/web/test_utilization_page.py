"""The utilization page, for four rooms and four weeks. The second Monday is a holiday."""

import pytest

from tests.web.client import Upload

ROOMS = "Room,Seats\nA1,20\nA2,21\nB1,40\nB2,250\nA1+A2,41\n"


@pytest.fixture(scope="module", autouse=True)
def term(site, tmp_path_factory):
    (file := tmp_path_factory.mktemp("rooms") / "rooms.csv").write_text(ROOMS)
    site.run("term", "open", "T", "--rooms", file, "--yes")
    site.run("term", "dates", "T", "2031-03-03", "2031-03-28", "--pause", "2031-03-10 Holiday")
    for name, room, seats, when in (
        ("Joined", "A1+A2", 41, "Mo 8:00-9:30"),
        ("Fair", "B2", 125, "2031-03-10 10-11"),
        ("Talk", "B2", 125, "2031-03-17 11-12"),
        ("Law", "B1", 10, "Tu 8-9"),
    ):
        site.run("request", name, 1, 0, "--faculty", 1, "--term", "T", "--need", room, "--seats", seats, "--when", when)
    site.run("room", "close", "B2", "--term", "T", "--on", "2031-03-04", "--reason", "Paint")


def test_heat_map_counts_open_rooms_on_class_days(browse, check_look):
    page = browse("/periodos")
    page.click(page.find('#terms a[href$="=T"]', "Ocupación"))
    check_look(page, "utilization")
    page.fill("#cuando", "lun 8-12, mar 8:30-10:00")
    page.press_enter("#cuando")
    assert page.texts("#heat th") == ["Hora", "Lu", "Ma", "8:00", "9:00", "10:00", "11:00"]
    cells = page.texts("#heat td")
    assert cells[0::2] == ["50", "25", "0", "8"]  # the talk takes one of 4 rooms on one of 3 Mondays
    assert cells[1::2] == ["27", "0", "–", "–"]  # 4 of the 15 room days that the closure leaves


def test_page_download_and_command_group_by_size(site, browse):
    expected = [
        ["1–20", "1", "10", "1.5", "15", "100"],
        ["21–40", "2", "20", "1.5", "7.5", "100"],
        ["201+", "1", "10", "0.3", "3.3", "50"],  # the fair on the holiday does not count
    ]
    page = browse("/reparto?periodo=T&cuando=Mon 8-18", language="en")
    page.click("By room size")
    assert [row.texts("td") for row in page.find_all("#use tbody tr")] == expected
    assert page.texts("#use th")[-1] == "% of seats requested"
    download = page.click(page.find("#use").link("Download CSV")).text.splitlines()
    printed = site.run("room", "use", "--term", "T", "--by", "size", "--when", "Mon 8-18", "-o", "csv").splitlines()
    assert download[1:] == printed[1:] == [",".join([*row, "0", "", "0"]) for row in expected]
    assert ",% of hours,% of seats," in download[0]
    assert (
        printed[0] == "size,rooms,hours,hours_used,hours_percent,"
        "seats_percent,hours_unknown,enrolled_percent,enrolled_known_percent"
    )


def test_uploaded_list_that_changes_only_the_enrolled_students_can_be_confirmed(site, browse, tmp_path):
    (file := tmp_path / "rooms.csv").write_text("Room,Seats\nC1,40\n")
    site.run("term", "open", "U", "--rooms", file, "--yes")
    for count, button in ((5, "Book one section"), (10, "Confirm the list")):
        page = browse("/pedir/lista", language="en")
        page.select("#periodo", "U")
        rows = f"Faculty,Course,Hours,Max Enrollment,Current Enrollment\n1,Art,Mo 8-10,20,{count}\n"
        page.upload("#archivo", Upload("list.csv", rows.encode()))
        page.submit()
        page.click(button)
    [art] = site.rows("room", "use", "--term", "U", "--by", "faculty")
    assert (art["seats_percent"], art["enrolled_percent"]) == (50, 25)
