"""`allocations --into` finds each row's booking without the options of the import that made it."""

import csv
from pathlib import Path

import pytest

from tests.laws.campus import TERM, run_command
from tests.unit.rooms.planning.office import HEADER, day, opened_office, ranged

CRN_HEADER = "CRN,Course,Students,Hours\n"
CLASS_HEADER = "Course,Section,Students,Hours,Taught with\n"


@pytest.fixture
def office():
    with opened_office() as office:
        yield office


def results(text):
    Path("list.csv").write_text(text)
    outcome = run_command("allocations", "--term", TERM, "--into", "list.csv")
    assert outcome.status == 0, outcome
    return [(row["Aulario room"], row["Aulario note"]) for row in csv.DictReader(outcome.stdout.splitlines())]


def rooms(text):
    return [room for room, _ in results(text)]


def test_each_named_list_shows_its_own_bookings_after_an_edit(office):
    office.send(ranged("Art", "Mo 8-10"), "--list", "lectures")
    office.send(ranged("Art", "Tu 8-10", students=80), "--list", "tutorials")
    assert rooms(HEADER + ranged("Art", "Mo 8-10", students=25)) == ["Small"]
    assert rooms(HEADER + ranged("Art", "Tu 8-10", students=85)) == ["Large"]


def test_row_of_a_named_list_follows_hours_that_were_changed_by_hand(office):
    office.send(ranged("Art", "Mo 8-10"), "--list", "lectures")
    office.run("change", office.booking("Art", day(1)).transaction_id, "--when", "We 8-10")
    [(room, note)] = results(HEADER + ranged("Art", "Mo 8-10"))
    assert room == "Small"
    assert note.startswith("allocated for other times: Wed 8:00-10:00")


def test_renamed_row_shows_the_booking_that_an_import_would_rename(office):
    office.send("7001,Art,20,Mo 8-10\n", header=CRN_HEADER)
    assert results(CRN_HEADER + "7001,Drawing,20,Mo 8-10\n") == [("Small", "")]


def test_rows_without_a_faculty_find_the_bookings_of_several_faculties(office):
    art, law = ranged("Art", "Mo 8-10"), ranged("Law", "Mo 8-10")
    office.send(f"1,{art}2,{law}", header="Faculty," + HEADER)
    assert rooms(HEADER + law + art) == ["Medium", "Small"]


def test_section_keeps_its_one_booking_beside_sections_with_kept_rooms(office):
    art = ranged("Art", "Mo 8-10", room="Medium") + ranged("Art", "We 8-10", room="Large")
    law = ranged("Law", "Tu 8-10", room="Medium") + ranged("Law", "Th 8-10", room="Large")
    office.send(art, "--no-keep-rooms")
    office.send(law, "--keep-rooms")
    assert results(HEADER + art + law) == [("Small", ""), ("Small", ""), ("Medium", ""), ("Large", "")]


def test_section_that_has_not_joined_its_class_shows_its_own_room(office):
    joined = "Art,1,10,Mo 8-10,X1\nLaw,1,10,Mo 8-10,X1\n"
    office.send(joined + "Zoology,1,80,Mo 8-10,\n", "--cross-listed", header=CLASS_HEADER)
    assert rooms(CLASS_HEADER + joined + "Zoology,1,80,Mo 8-10,X1\n") == ["Small", "Small", "Large"]


def test_closed_term_shows_the_rooms_of_its_parts(office):
    rows = ranged("Art", "Mo 8-10", room="Medium") + ranged("Art", "We 8-10", room="Large")
    office.send(rows + ranged("Law", "Mo 8-10", students=900), "--keep-rooms", "--list", "classes")
    office.advance(12)
    office.run("term", "close", TERM, "--drop-meetings", "--yes")
    assert results(HEADER + rows + ranged("Law", "Mo 8-10", students=900)) == [
        ("Medium", ""),
        ("Large", ""),
        ("", "no room is large enough: the largest has 90 seats"),
    ]


def test_moved_weekday_is_shown_in_its_own_line(office):
    rows = ranged("Art", "Mo 8-10") + ranged("Art", "We 8-10") + ranged("Art", "Fr 8-10")
    office.send(rows)
    office.run("room", "move", "Small", "Large", "--reason", "noise", "--during", "We 8-10")
    assert list(results(HEADER + rows)) == [("Small", ""), ("Large", ""), ("Small", "")]
