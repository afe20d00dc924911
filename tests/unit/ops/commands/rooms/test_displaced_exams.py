"""An exam that a closure displaced returns to its rooms only with enough seats, and a shortage is reported."""

from pathlib import Path

import pytest

from ops.web.mail.messages import draft_messages
from tests.laws.calls import make_call
from tests.laws.campus import ROOM_LIST, opened_campus, run_command
from tests.laws.laws import MAIL
from tests.laws.timetable import read_timetable


@pytest.fixture
def campus():
    with opened_campus() as campus:
        yield campus


def change_room(*words):
    outcome = run_command("room", *words, "--reason", "test")
    assert outcome.status == 0, outcome


def book(people, when="2035-10-08 8-10"):
    options = "--seats", people, "--when", when, "--transaction-id", "exam", "--account", "ana@example.edu"
    assert run_command("request", "Final", "--spread", "--faculty", 1, *options).status == 0


def rooms(campus):
    [meeting] = read_timetable(campus.history)
    return " ".join(meeting.rooms)


def test_returning_exam_gives_up_all_its_replacements(campus):
    book(75)
    change_room("close", "Large", "--move")
    assert rooms(campus) == "Medium Small"
    change_room("reopen", "Large", "--return")
    assert rooms(campus) == "Large"


@pytest.mark.parametrize(("people", "expected"), [(80, "Medium Small"), (85, "Large")])
@pytest.mark.parametrize("way", ["reopen", "undo"])
def test_exam_returns_from_one_room_to_two_unless_it_has_outgrown_them(campus, way, people, expected):
    change_room("close", "Large")
    book(75)
    change_room("reopen", "Large")
    change_room("close", "Medium", "--move")
    closure = campus.history.seq
    assert rooms(campus) == "Large"
    run_command("change", "exam", "--seats", people)
    run_command("room", way, *(("Medium", "--return") if way == "reopen" else (closure,)), "--reason", "test")
    assert rooms(campus) == expected


def test_lecturer_is_told_how_many_have_no_seat(campus):
    book(130)
    change_room("close", "Large", "--move", "--allow-unplaced")
    drafts = draft_messages(campus.history, MAIL, campus.history.seq, campus.history.seq)
    assert "50 people have no seat" in drafts["owner:ana@example.edu"].body


def mail_about_closure(campus):
    change_room("close", "Small", "--on", "2035-10-08", "--move")
    return draft_messages(campus.history, MAIL, campus.history.seq, campus.history.seq)


def test_mail_names_the_title_and_the_rooms_that_an_exam_keeps(campus):
    row = "Optics,Final exam,105,2035-10-08,08:00,10:00,ana@example.edu"
    Path("exams.csv").write_text(f"Course,Title,Students,Date,Start,End,accounts\n{row}")
    assert run_command("import", "exams.csv", "--faculty", 1, "--spread", "--yes").status == 0
    drafts = mail_about_closure(campus)
    for draft in (drafts["owner:ana@example.edu"], drafts["faculty:1"]):
        assert draft.subject == "Room booking changed: Optics (Final exam)"
        assert draft.body.startswith("Optics (Final exam)\n")
        assert "\nWhere: Medium, Large\n" in draft.body


def test_mail_names_the_rooms_of_each_sitting(campus):
    book(105, "2035-10-08 8-10, 2035-10-10 8-10")
    body = mail_about_closure(campus)["owner:ana@example.edu"].body
    assert "Where: Medium, Large (October 8" in body
    assert "Where: Small, Large (October 10" in body


def test_room_list_and_explanation_count_the_people_whom_a_smaller_room_unseats(campus):
    book(130)
    Path("rooms.csv").write_text(ROOM_LIST.replace("Large,90", "Large,60"))
    _, *output = run_command("term", "open", "T", "--rooms", "rooms.csv", "--yes")
    assert "20 of 130 people have no seat" in "".join(output)
    assert "20 people have no seat" in run_command("explain", "exam").stdout


def test_import_counts_the_people_of_an_exam_that_has_outgrown_all_rooms(campus):
    for people in (130, 200):
        Path("exams.csv").write_text(f"Course,Date,Hours,Students\nOptics,2035-10-08,8:00-10:00,{people}\n")
        _, *output = run_command("import", "exams.csv", "--faculty", 1, "--spread", "--move", "--yes")
    assert "60 people have no seat" in "".join(output) and "One section of the term remains" in "".join(output)


def test_seats_of_an_exam_in_named_rooms_are_explained(campus):
    make_call("book_rooms", "", "exam", "Art 01", ["Small", "Medium"], {"seats": 70, "when": "2035-10-08 8-10"})
    assert "headcount=85" in run_command("change", "exam", "--seats", 85).stderr
    change_room("undo")
    assert run_command("change", "exam", "--detail", "headcount=85").status == 0
    assert run_command("today", "-o", "json").rows == []
