"""A name that changes only slightly, or gains characters with a newer Python, books no class twice."""

import pytest

from ops.lists.faculty_lookup import FacultyResolver
from ops.lists.list_options import TermDetails
from ops.lists.recent_characters import StoredNames
from ops.services.imports.import_preview import unreadable_row_sections
from ops.services.imports.section_list_parser import Section, parse_section_list
from projections.rooms.history.booking import CONFIRMED
from tests.laws.campus import TERM, run_command
from tests.laws.timetable import read_timetable
from tests.unit.rooms.planning.office import day, ranged, rooms_written_back

pytestmark = pytest.mark.slow

HEART, HANZI = "\U0001fa77", "\U00031350"
UNKNOWN = "\U000d0000"
"""Unassigned, so it is dropped just as Python 3.11 dropped the two characters above."""

SHORT_HEADER = "Course,Section,Students,Hours,Room\n"


def as_older_python_read(text):
    return text.replace(HEART, UNKNOWN).replace(HANZI, UNKNOWN)


def timetable(office):
    return read_timetable(office.campus.history)


def booked_names(office):
    return [booking.name for booking in office.campus.history.bookings(TERM, [CONFIRMED])]


@pytest.mark.parametrize(
    "rows",
    [
        f"ART 101,01{HEART},25,Mo 8-10,\n",
        f"Painting{HANZI},01,25,Mo 8-10,\n",
        f"书法{HANZI},,25,Mo 8-10,\n",
        f"Art {HEART} and Craft,{HEART},25,Mo 8-10,\n",
        f"Art \N{ARTIST PALETTE}{HEART},1,25,Mo 8-10,\n",
        f"Art{HEART},1,25,Mo 8-10,\nArt{HANZI},1,25,Tu 8-10,\n",
        f"Art{HEART},1,10,Mo 8-10,Small\nLaw{HANZI},1,10,Mo 8-10,Small\n",
        f"Art{HEART},1,25,Mo 8-10,Small\nArt{HEART},1,25,We 8-10,Large\n",
        f"Art{HEART},1,500,Mo 8-10,\n",
    ],
    ids=["section", "course", "chinese", "word", "older emoji", "merged", "cross-listed", "divided", "denied"],
)
def test_list_that_an_older_python_imported_is_unchanged(office, rows):
    options = "--keep-rooms", "--cross-listed", "--release-missing"
    office.send(as_older_python_read(rows), *options, header=SHORT_HEADER)
    seq, status = office.campus.history.seq, office.status
    office.send(rows, *options, header=SHORT_HEADER)
    assert (office.campus.history.seq, office.status) == (seq, status)


@pytest.mark.parametrize("rows", ["Program,Classrooms\n{},1\n", "Program,Classrooms,Seats\n{},1,20\n"])
def test_row_without_times_gets_no_second_room(office, rows):
    office.send(rows.format(f"Painting{UNKNOWN}"), header="")
    seq = office.campus.history.seq
    office.send(rows.format(f"Painting{HANZI}"), header="")
    assert (office.campus.history.seq, office.status) == (seq, 0)


def test_row_that_also_has_new_hours_moves_its_class(office):
    office.send(ranged(f"Art{UNKNOWN}", "Mo 8-10"))
    office.cancel("Art", day(3))
    assert office.send(ranged(f"Art{HEART}", "Tu 8-10")) == ["changed"]
    assert (office.times("Art", 2), office.times("Art", 3)) == (["Tu 8"], [])


def test_class_that_was_released_by_hand_stays_released(office):
    office.send(ranged(f"Art{UNKNOWN}", "Mo 8-10"))
    office.run("release", office.booking("Art", day(1)).transaction_id, "--faculty", 1, "--reason", "no students")
    office.send(ranged(f"Art{HEART}", "Mo 8-10"))
    assert office.meetings("Art") == []


def test_unreadable_row_keeps_its_booking(office):
    law = ranged("Law", "Tu 8-10")
    office.send(law + ranged(f"Art{UNKNOWN}", "Mo 8-10"))
    office.send(law + ranged(f"Art{HEART}", "Mo 8-10", students="many"), "--release-missing")
    assert office.times("Art", 2) == ["Mo 8"]


def test_unclear_json_row_stands_for_its_stored_section():
    rows = [Section(1, f"Art{HEART}", "Mo 25-26", group="1"), Section(1, f"Law{HANZI}", "Tu 8-10", group="1")]
    details = TermDetails(stored_names=frozenset({(1, "Art 1"), (1, "Law 1")}))
    parsed_file = parse_section_list(rows, "T", {1: "Arts"}, details).parsed_file
    assert unreadable_row_sections(parsed_file) == {(1, "art 1")}
    assert [request.names for request in parsed_file.requests] == [("Law 1",)]


def test_import_says_that_the_name_stays_and_its_room_is_written_back(office):
    office.send(ranged(f"Art{UNKNOWN}", "Mo 8-10"))
    office.send(ranged(f"Art{HEART}", "Mo 8-10"))
    assert rooms_written_back() == ["Small"]
    assert f"Art{HEART}," in run_command("allocations", "--into", "list.csv").stdout
    assert "the name stays as it was imported" in run_command("import", "list.csv", "--faculty", 1, "--dry-run").stdout


def test_new_list_keeps_its_recent_characters_even_after_an_undone_import_without_them(office):
    office.send(ranged("Art", "Mo 8-10"))
    office.run("undo-import", "--yes")
    office.send(ranged(f"Art{HEART}", "Mo 8-10"))
    assert booked_names(office) == [f"Art{HEART} 1"]


def test_names_that_are_both_in_the_list_are_two_sections(office):
    office.send(ranged("Art", "Mo 8-10"))
    assert office.send(ranged("Art", "Mo 8-10") + ranged(f"Art{HEART}", "Mo 8-10")) == ["unchanged", "new"]


@pytest.mark.parametrize(
    ("stored", "listed"), [("数学", "数学史"), ("Art \N{ARTIST PALETTE}", f"Art {HEART}"), ("ⵜⴰⵎ 1", "ⵜⴰⵎ ⵣⵔⵉ 1")]
)
def test_other_names_are_not_taken_for_stored_ones(stored, listed):
    assert StoredNames([stored]).find(listed) is None


def test_faculty_is_found_under_its_stored_name():
    assert FacultyResolver({1: "Law", 2: "Arts"}).find_id(f"Arts {HEART}") == 2


@pytest.fixture
def misspelled(office):
    office.send(ranged("Algebre", "Mo 8-10"))
    office.cancel("Algebre", day(3))
    return office


@pytest.mark.parametrize("options", [(), ("--release-missing",)])
def test_nearly_the_name_of_a_missing_booking_is_a_question(misspelled, options):
    before = timetable(misspelled)
    assert misspelled.send(ranged("Algebra", "Mo 8-10"), *options) == ["conflicting"]
    assert (misspelled.status, timetable(misspelled)) == (1, before)
    assert [question[:2] for question in misspelled.questions()] == [("Algebre 1", "similar_name")]


def test_complete_list_renames_a_booking_without_edits(office):
    office.send(ranged("Algebre", "Mo 8-10"))
    assert office.send(ranged("Algebra", "Mo 8-10"), "--release-missing") == ["changed"]
    assert (office.status, booked_names(office)) == (0, ["Algebra 1"])


def test_complete_list_does_not_rename_a_booking_whose_name_was_kept(office):
    office.send(ranged("Algebre", "Mo 8-10"))
    office.send(ranged("Algebra", "Mo 8-10"))
    office.run("settle", "Algebre 1", "--keep-mine")
    assert office.send(ranged("Algebra", "Mo 8-10", students=25), "--release-missing") == ["conflicting"]


def test_use_list_renames_the_booking_and_keeps_its_edits(misspelled):
    misspelled.send(ranged("Algebra", "Mo 8-10", students=25))
    misspelled.run("settle", "Algebre 1", "--use-list")
    misspelled.send(ranged("Algebra", "Mo 8-10", students=25))
    assert (misspelled.status, misspelled.questions()) == (0, [])
    assert (booked_names(misspelled), len(timetable(misspelled))) == (["Algebra 1"], 9)


def test_keep_mine_keeps_the_name(misspelled):
    before = timetable(misspelled)
    misspelled.send(ranged("Algebra", "Mo 8-10"))
    misspelled.run("settle", "Algebre 1", "--keep-mine")
    misspelled.send(ranged("Algebra", "Mo 8-10"), "--release-missing")
    assert (misspelled.status, misspelled.questions(), timetable(misspelled)) == (0, [], before)


def test_kept_name_does_not_ask_for_a_second_booking(misspelled):
    misspelled.send(ranged("Algebra", "Mo 8-10"))
    assert "by hand" not in run_command("today").stdout
    misspelled.run("settle", "Algebre 1", "--keep-mine")
    assert "no booking" not in run_command("import", "list.csv", "--faculty", 1, "--yes").stdout


@pytest.mark.parametrize("answer", ["--keep-mine", "--use-list"])
def test_row_is_asked_about_again_if_it_then_gets_other_hours(misspelled, answer):
    misspelled.send(ranged("Algebra", "Mo 8-10"))
    misspelled.run("settle", "Algebre 1", answer)
    assert misspelled.send(ranged("Algebra", "Tu 8-10")) == ["conflicting"]
    misspelled.run("settle", "Algebre 1", "--use-list")
    misspelled.send(ranged("Algebra", "Tu 8-10"))
    assert (booked_names(misspelled), misspelled.times("Alg", 2)) == (["Algebra 1"], ["Tu 8"])


@pytest.mark.parametrize(("old", "new"), [("Fisika", "Fisica"), ("Philosofy", "Philosophy"), ("BIO 101", "BIOL 101")])
def test_short_names_are_near_too(office, old, new):
    office.send(ranged(old, "Mo 8-10"))
    assert office.send(ranged(new, "Mo 8-10")) == ["conflicting"]


def test_equal_numbers_make_no_names_near(office):
    office.send(ranged("MATH 101000", "Mo 8-10"))
    assert office.send(ranged("CHEM 101000", "Mo 8-10")) == ["new"]


@pytest.mark.parametrize("options", [("--cross-listed",), ("--cross-listed", "--release-missing"), ()])
def test_class_whose_names_are_all_corrected_is_a_question(office, options):
    def rows(course):
        return "".join(ranged(f"{course} {part}", "Mo 8-10", students=10, room="Small") for part in "AB")

    office.send(rows("Marketting"), "--keep-rooms", "--cross-listed")
    office.cancel("Marketting", day(3))
    assert set(office.send(rows("Marketing"), "--keep-rooms", *options)) == {"conflicting"}
    office.run("settle", "Marketting A 1", "--use-list")
    office.send(rows("Marketing"), "--keep-rooms", *options)
    assert all(name.startswith("Marketing") for name in booked_names(office))
    assert office.times("Mar", 2) and not office.times("Mar", 3)


def test_replace_renames_without_a_question(misspelled):
    assert misspelled.send(ranged("Algebra", "Mo 8-10"), "--replace") == ["changed"]
    assert (booked_names(misspelled), len(timetable(misspelled))) == (["Algebra 1"], 9)


def test_another_class_is_booked_once_the_old_one_is_released(office):
    office.send(ranged("Microeconomics", "Mo 8-10"))
    office.send(ranged("Macroeconomics", "Mo 8-10"))
    office.run("release", office.booking("Micro", day(1)).transaction_id, "--faculty", 1, "--reason", "dropped")
    assert office.send(ranged("Macroeconomics", "Mo 8-10")) == ["new"]
    assert (office.status, office.questions(), office.times("Macro", 2)) == (0, [], ["Mo 8"])


def test_each_parallel_class_of_a_respelled_section_is_a_question(office):
    def rows(course):
        return ranged(course, "Mo 8-10", room="Small") + ranged(course, "Mo 8-10", room="Medium")

    office.send(rows("Algebre"), "--keep-rooms")
    assert office.send(rows("Algebra"), "--keep-rooms") == ["conflicting", "conflicting"]


@pytest.mark.parametrize(
    "rows",
    [
        ranged("Physics II", "Mo 8-10"),
        ranged("Music I", "Mo 8-10"),
        ranged("Physic I", "Tu 8-10"),
        ranged("Physic I", "Mo 8-10") + ranged("Physics I", "Mo 8-10"),
    ],
    ids=["other level", "other name", "other times", "not missing"],
)
def test_other_rows_are_new(office, rows):
    office.send(ranged("Physics I", "Mo 8-10"))
    assert office.send(rows)[0] == "new"
