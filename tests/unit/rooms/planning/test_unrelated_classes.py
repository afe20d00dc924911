"""A room does not combine sections with different instructors, and those that share a booking get a question."""

import pytest

from ops.lists.list_options import ListOptions, TermDetails
from ops.lists.requests import read_list
from tests.laws.campus import TERM, run_command
from tests.unit.rooms.planning.office import day

HEADER = "Course,Section,Students,Hours,Room,Instructor\n"
OPTIONS = "--keep-rooms", "--cross-listed", "--release-missing"
ASKED = [("Art 1", "different_instructors", "whole_rows")]


def classes(*cells, shared=frozendict()):
    """Return the combined classes of sections A, B, ... whose cells name an instructor and a code."""
    rows = [f"{name},Mo 8-10,B 12,{cell}" for name, cell in zip("ABCD", cells, strict=False)]
    text = "\n".join(["Course,Hours,Room,Instructor,XListings", *rows])
    details = TermDetails(cross_listed_sections={name: frozenset([number]) for name, number in shared.items()})
    imported = read_list(text.encode(), ListOptions(TERM, {1: "Arts"}, 1, details=details))
    return ["".join(group.request.names) for group in (*imported.combined_listings, *imported.combinable_listings)]


@pytest.mark.parametrize(
    ("cells", "expected"),
    [
        (("Klee,", "Ulpian,"), []),
        (("Klee,X1", "Ulpian,X1"), ["AB"]),
        (("Klee,", "TBA,"), ["AB"]),
        (("Paul Klee,", '"Klee, Paul; Ulpian",'), ["AB"]),
        (("Klee,", ",", "Ulpian,"), ["AB"]),
        (("Klee,", "Ulpian,", "Klee,", "Ulpian,"), ["AC", "BD"]),
        (("Klee,X1", "Ulpian,X1", "Klee,"), ["AB"]),
    ],
)
def test_room_combines_no_sections_with_different_instructors(cells, expected):
    assert classes(*cells) == expected


def test_only_the_sections_of_one_booking_stay_together():
    assert classes("Klee,", "Ulpian,", "Bach,", shared={"A": 1, "B": 1}) == ["AB"]
    assert classes("Klee,", "Ulpian,", "Bach,", "Gauss,", shared={"A": 1, "B": 1, "C": 2, "D": 2}) == ["AB", "CD"]


def send(office, students=10, law="Ulpian"):
    rows = f"Art,1,{students},Mo 8-10,Medium,Klee\nLaw,1,10,Mo 8-10,Medium,{law}\n"
    return office.send(rows, *OPTIONS, header=HEADER)


def rooms(office):
    return office.rooms("Art", day(2)) + office.rooms("Law", day(2))


def answer(office, option):
    office.run("settle", "Art 1", option)
    assert office.questions() == []


@pytest.fixture
def combined(office):
    send(office, law="")
    assert (send(office), office.status, office.questions()) == (["unchanged"], 0, ASKED)
    assert rooms(office) == ["Medium", "Medium"]
    return office


def test_second_class_gets_another_room(office):
    send(office)
    assert (rooms(office), office.questions()) == (["Medium", "Small"], [])


def test_today_shows_the_question(combined):
    assert "names different lecturers" in " ".join(run_command("today").stdout.split())


def test_class_that_is_kept_together_follows_its_rows_without_another_question(combined):
    answer(combined, "--keep-mine")
    assert send(combined) == ["unchanged"]
    assert send(combined, students=15) == ["changed"]
    assert (rooms(combined), combined.questions()) == (["Medium", "Medium"], [])


def test_next_import_divides_the_class_and_keeps_its_cancellation(combined):
    combined.cancel("Art", day(4))
    answer(combined, "--use-list")
    send(combined)
    art, law = rooms(combined)
    assert (art, combined.questions()) == ("Medium", []) and law != art
    assert combined.rooms("Art", day(4)) == combined.rooms("Law", day(4)) == []


def test_question_closes_when_the_instructors_agree(combined):
    send(combined, law="Klee")
    assert combined.questions() == []


@pytest.mark.parametrize(("option", "room_count"), [("--use-list", 2), ("--keep-mine", 1)])
def test_division_outlasts_a_question_about_an_edit(combined, option, room_count):
    combined.change("Art", "--when", "Mo 14-16")
    answer(combined, "--use-list")
    send(combined)
    assert (combined.status, combined.questions()) == (1, [("Art 1", "corrected", "whole_rows")])
    answer(combined, option)
    send(combined)
    assert (len(set(rooms(combined))), combined.questions()) == (room_count, [])
