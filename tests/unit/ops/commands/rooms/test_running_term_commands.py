"""Commands describe a running term from today on, keep its past, and see the terms that share its rooms."""

import csv
from datetime import date
from io import StringIO

import pytest

from es.log.base import LogWrite
from es.log.lmdb_log import LmdbLog
from projections.rooms.commands import Release
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from tests.unit.ops.command import aulario, json_lines
from tests.unit.rooms.spring_campus import FROM_TODAY, MONDAY, OPERATOR, TERM, TODAY, SpringCampus, on

pytestmark = pytest.mark.slow


def book(campus, name, hours=MONDAY, term=TERM, **fields):
    requirements = Requirements(hours=hours, **fields)
    number = len(campus.batches)
    campus.reserve(name, 1, 0, term=term, fit=requirements, program=name, program_id=number, accept=True)


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    """Return a function that runs commands on a cluster with a running term.

    As of today, the course Algebra has too few seats in room A1, Botany has released A2, and A1 is closed. A summer
    term begins on March 29.
    """
    campus, directory = SpringCampus(), tmp_path_factory.mktemp("campus")
    book(campus, "Algebra", seats=15, details=(("room", "=1+1"), ("teacher", "Ada Lovelace")))
    book(campus, "Botany", seats=30)
    book(campus, "Drawing", parse_meeting_times(["TH 08:00-10:00"]), seats=60, first="2027-03-04", last="2027-04-01")
    campus.amend("Algebra", FROM_TODAY, seats=55)
    campus.do(Release("Botany", 1, OPERATOR, "canceled", **FROM_TODAY))
    campus.correct(closes=("A1",), **FROM_TODAY)
    campus.amend("Drawing", on("2027-03-11"), dates=(("2027-03-12", 600, 720),))
    campus.set_dates("summer", "2027-03-29", "2027-05-07")
    book(campus, "Ethics", parse_meeting_times(["TU 08:00-10:00"]), "summer", seats=60)
    book(campus, "French", term="summer", seats=60)
    assert aulario("init", "--dir", directory).returncode == 0
    log = LmdbLog.open(directory / "server-a")
    log.write(LogWrite(campus.batches, commit_seq=campus.batches[-1].last_seq))
    log.close()

    def run(*words, code=0):
        result = aulario(*words, "--dir", directory, cwd=directory, environ={"AULARIO_NOW": TODAY})
        assert result.returncode == code, result.stderr
        return result.stdout if code == 0 else result.stderr

    return run


def fields(text, *names):
    return [tuple(row.get(name) for name in names) for row in json_lines(text)]


@pytest.mark.parametrize("command", ["allocations", "replay"])
def test_moved_section_has_only_its_new_room(run, command):
    assert fields(run(command, "--term", TERM, "-o", "json"), "program", "classrooms", "dates") == [
        ("Algebra", ["A3"], None),
        ("Drawing", ["A3"], "March 4 and March 18 to April 1; also March 12, 10:00–12:00"),
    ]


def test_allocations_with_whole_term_and_all_options_show_past_rooms(run):
    algebra, botany, _ = json_lines(run("allocations", "--term", TERM, "--whole-term", "--all", "-o", "json"))
    assert algebra["dates"] == "A1, February 22 to March 8; A3, March 15 to April 5"
    assert (botany["state"], botany["past"]) == ("released", "A2, February 22 to March 8")


def test_move_from_today_appears_in_replay_and_ends_the_old_rooms_period(run):
    changes = run("replay", "--since", 0, "--all", "--program", "Algebra", "-o", "json")
    assert fields(changes, "change", "before", "after") == [("added", [], ["A1"]), ("moved", ["A1"], ["A3"])]
    periods = run("allocations", "--all", "--room", "A1", "-o", "json")
    assert fields(periods, "state", "moved_to", "dates") == [("moved", "A3", "A1, February 22 to March 8")]


def test_details_have_their_own_columns_and_can_be_searched(run):
    [row] = csv.DictReader(StringIO(run("allocations", "--search", "lovelace", "-o", "csv")))
    assert (row["program"], row["detail:teacher"], row["detail:room"]) == ("Algebra", "Ada Lovelace", "'=1+1")
    [explained] = json_lines(run("explain", "Lovelace", "-o", "json"))
    assert (explained["now"], explained["details"]["teacher"]) == (["A3"], "Ada Lovelace")


def test_room_list_shows_room_states_from_today_onward(run):
    rows = run("room", "list", "--term", TERM, "-o", "json")
    assert fields(rows, "id", "state", "program") == [
        ("A1", "closed", None),
        ("A2", "free", None),
        ("A3", "shared", "Algebra"),
        ("A3", "shared", "Drawing"),
    ]


@pytest.mark.parametrize(
    ("when", "expected"),
    [
        ("Mar 1 8-9", [("taken", "Algebra"), ("taken", "Botany"), ("free", None)]),
        ("Mo 8-9", [("closed", None), ("free", None), ("taken", "Algebra")]),
    ],
)
def test_room_search_counts_past_meetings_only_on_past_dates(run, when, expected):
    assert fields(run("room", "list", "--term", TERM, "--when", when, "-o", "json"), "state", "program") == expected


def test_room_search_names_the_booking_of_an_overlapping_term(run):
    rows = run("room", "list", "--term", TERM, "--when", "Tu 8-9", "--taken", "-o", "json")
    assert fields(rows, "id", "other_terms") == [("A3", "Ethics (summer), Tue 8:00–10:00, March 30 to April 6")]


def test_week_shows_the_new_room_in_every_week(run):
    rows = run("room", "week", "--term", TERM, "--program", "Algebra", "-o", "json")
    assert fields(rows, "room", "seats", "weeks", "dates") == [("A3", 55, None, None)]


@pytest.mark.parametrize(
    ("day", "expected"),
    [
        (date(2027, 3, 1), [(TERM, "A1", "Algebra", 15), (TERM, "A2", "Botany", 30)]),
        (date(2027, 3, 15), [(TERM, "A3", "Algebra", 55)]),
        (date(2027, 3, 30), [("summer", "A3", "Ethics", 60)]),
    ],
)
def test_week_on_a_date_shows_the_rooms_and_enrollments_of_that_date(run, day, expected):
    assert fields(run("room", "week", "--on", day, "-o", "json"), "term", "room", "program", "seats") == expected


def test_date_outside_every_term_is_rejected(run):
    assert "no term contains 2027-01-01" in run("room", "week", "--on", "2027-01-01", code=2)


def test_explain_names_the_conflicting_booking_in_another_term(run):
    text = run("explain", "French")
    assert "Algebra (spring)" in text and "March 29 to April 5" in text


def test_today_lists_every_term_in_progress(run):
    rows = run("today", "--on", "2027-03-30", "-o", "json")
    assert fields(rows, "term", "kind", "section") == [("summer", "no_room", "French"), (TERM, "closed_room", None)]


def test_program_list_counts_only_the_new_room(run):
    rows = fields(run("program", "list", "--term", TERM, "-o", "json"), "program", "classrooms", "dates")
    assert rows[:2] == [("Algebra", 1, None), ("Botany", 0, None)]


def test_annotated_import_file_shows_the_new_room_of_a_moved_section(run, tmp_path):
    (file := tmp_path / "list.csv").write_text("Course,Enrollment,Days,Start,End\nAlgebra,15,Mon,8:00,10:00\n")
    [row] = csv.DictReader(StringIO(run("allocations", "--term", TERM, "--faculty", 1, "--into", file)))
    assert (row["Aulario room"], row["Aulario note"]) == ("A3", "")
