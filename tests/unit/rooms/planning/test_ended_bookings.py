"""A row finds its booking after a release by hand, however the row changes. Otherwise it would revive the class."""

import pytest

from tests.laws.campus import TERM
from tests.unit.rooms.planning.office import day
from tests.unit.rooms.planning.registrar import Registrar

HEADER = "Faculty,Id,Course,Section,Students,Hours,Weeks\n"
OTHER_ROW = "1,,Law,9,20,Fr 8-10,\n"
ART = "1,,Art,1,20,Mo 8-10,\n"


def release_all_but_law(office):
    for booking in list(office.campus.history.bookings(TERM)):
        if booking.program != "Law":
            office.run("release", booking.transaction_id, "--faculty", 1, "--reason", "no students")


def assert_not_revived(office, rows, *options, header=HEADER):
    changes = office.send(rows, *options, header=header)
    assert changes and "new" not in changes
    assert office.meetings("") == office.meetings("Law")


CHANGES = {
    "size": (ART, "1,,Art,1,25,Mo 8-10,\n"),
    "hours": (ART, "1,,Art,1,20,Tu 8-10,\n"),
    "as short as an exam": (ART, "1,,Art,1,20,Mo 8-10,1-2\n"),
    "length and hours, with an id": ("1,50123,Art,1,20,Mo 8-10,\n", "1,50123,Art,1,20,Tu 8-10,1-2\n"),
    "name and hours, with a stable id": ("1,50123,Hydrolgy,1,20,Mo 8-10,\n", "1,50123,Hydrology,1,20,Tu 8-10,\n"),
    "name, with a row number": ("1,7,Hydrolgy,1,20,Mo 8-10,\n", "1,7,Hydrology,1,20,Mo 8-10,\n"),
    "title after the code": ("1,,HY101 Rivers,1,20,Mo 8-10,\n", "1,,HY101 Lakes,1,20,Mo 8-10,\n"),
    "faculty": (ART, "2,,Art,1,20,Mo 8-10,\n"),
    "all but a stable id": ("1,50123,Art,1,20,Mo 8-10,\n", "1,50123,Water,2,20,Tu 8-10,\n"),
}


@pytest.mark.parametrize(("old", "new"), CHANGES.values(), ids=CHANGES)
def test_changed_row(office, old, new):
    office.send(old + OTHER_ROW, header=HEADER)
    release_all_but_law(office)
    assert_not_revived(office, new + OTHER_ROW)


@pytest.mark.parametrize("row_id", [7, 50123])
def test_renamed_sections_that_share_an_id(office, row_id):
    rows = f"1,{row_id},Hydrolgy,1,20,Mo 8-10,1-5\n1,{row_id},Hydrolgy,2,20,Mo 8-10,6-10\n"
    header = HEADER.replace("Id", "CRN")
    office.send(rows, header=header)
    release_all_but_law(office)
    assert_not_revived(office, rows.replace("Hydrolgy", "Hydrology"), header=header)


@pytest.mark.parametrize("row_id", ["", 50123])
def test_part_of_a_section_that_passes_to_another_faculty(office, row_id):
    rows = f"{row_id},Art,1,20,Mo 8-10,\n1,,Art,1,20,Fr 10-12,\n"
    office.send(f"1,{rows}", "--apart", header=HEADER)
    release_all_but_law(office)
    assert_not_revived(office, f"2,{rows}", "--apart")


def test_equal_rows_find_their_own_bookings_by_crn(office):
    header = "CRN,Course,Students,Hours\n"
    office.send("11,Art,20,Mo 8-10\n12,Art,20,Mo 8-10\n", header=header)
    ids = [result["transaction_id"] for result in office.results]
    release_all_but_law(office)
    office.send("11,Art,20,Mo 8-10\n12,Art,20,Mo 8-10\n", header=header)
    assert [result["transaction_id"] for result in office.results] == ids


def test_row_with_the_name_that_its_booking_got_by_hand(office):
    office.send(ART, header=HEADER)
    office.run("change", office.booking("Art", day(1)).transaction_id, "--name", "Drawing 1")
    release_all_but_law(office)
    assert_not_revived(office, ART.replace("Art", "Drawing"))


def test_row_that_returns_to_its_first_name(office):
    office.send("1,50123,Art,1,20,Mo 8-10,\n", header=HEADER)
    office.send("1,50123,Drawing,1,20,Mo 8-10,\n", header=HEADER)
    release_all_but_law(office)
    assert_not_revived(office, "1,,Art,1,20,Tu 8-10,\n")


def test_row_that_is_named_after_another_column(office):
    header = "Course,Internal,Section,Students,Hours\n"
    office.send("Art,Drawing,1,20,Mo 8-10\n", header=header)
    release_all_but_law(office)
    roles = "--column", "Course=-", "--column", "Internal=program"
    assert_not_revived(office, "Art,Drawing,1,20,Mo 8-10\n", *roles, header=header)


@pytest.mark.parametrize("hours", ["Mo 8-10", "Mo 9-11"])
def test_row_whose_value_gets_a_meaning(office, hours):
    header = "Course,Section,Students,Hours,Format\n"
    office.send("Art,1,20,Mo 8-10,XY\n", header=header)
    release_all_but_law(office)
    assert_not_revived(office, f"Art,1,20,{hours},XY\n", "--value", "Format:XY=weeks:4,6", header=header)


def test_changed_row_of_an_earlier_release():
    registrar = Registrar()
    registrar.send_as_released("Art,1,20,Mo 8-10,")
    registrar.preview("Art,1,20,Mo 8-10,")
    registrar.release(0)
    registrar.send("Art,1,25,Mo 8-10,")
    assert registrar.count("Reserved") == 1
