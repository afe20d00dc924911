"""Imports of lists whose weeks are doubtful, or were misread by releases up to 0.9.0."""

from datetime import timedelta
from pathlib import Path

import pytest

from tests.laws.campus import TERM, run_command
from tests.unit.rooms.planning.office import day, opened_office

WEEKLY = "Course,Section,Students,Hours,Weeks\n"
RANGED = "Course,Section,Students,Hours,Weeks,Start Date,End Date\n"
WHOLE_TERM = f"{day(1)},{day(10, 'Fr')}"
"""The term has the calendar weeks 36 to 45."""


@pytest.fixture
def office():
    with opened_office() as opened:
        yield opened


def send(text, *options):
    Path("list.csv").write_text(text)
    return run_command("import", "list.csv", "--faculty", 1, "--yes", *options)


def weeks(office, course):
    return sorted((meeting.day - day(1)).days // 7 + 1 for meeting in office.meetings(course))


@pytest.mark.parametrize("others", ["", f"Law,1,20,Tu 8-10,,{WHOLE_TERM}\n"], ids=["alone", "among classes"])
@pytest.mark.parametrize(
    ("misread", "row", "expected"),
    [
        (f",{WHOLE_TERM}", f'"4,6,8",{WHOLE_TERM}', [4, 6, 8]),
        (f",{WHOLE_TERM}", f"7-7,{WHOLE_TERM}", [7]),
        (f",{day(2)},{day(8)}", f'"2,4,6,8",{day(2)},{day(8)}', [2, 4, 6, 8]),
        ("1-9,,", f"1-9,{day(5)},{day(6)}", [5, 6]),
    ],
)
def test_row_whose_dates_were_added_to_its_weeks_continues_its_booking(office, others, misread, row, expected):
    office.send(f"Art,1,20,Mo 8-10,{misread}\n{others}", header=RANGED)
    booking = office.booking("Art", day(expected[0]))
    assert office.send(f"Art,1,25,Mo 8-10,{row}\n{others}", header=RANGED)[0] == "changed"
    assert weeks(office, "Art") == expected
    assert office.booking("Art", day(expected[0])).number == booking.number


def test_corrected_row_keeps_its_transaction_id(office):
    misread = send(f"{RANGED}Art,1,20,Mo 8-10,,{WHOLE_TERM}\n", "--dry-run", "-o", "json")
    corrected = send(f'{RANGED}Art,1,20,Mo 8-10,"4,6,8",{WHOLE_TERM}\n', "--dry-run", "-o", "json")
    assert corrected.rows[0]["transaction_id"] == misread.rows[0]["transaction_id"]


def test_rows_that_were_one_booking_are_divided_in_a_running_term(office):
    office.send(f"Art,1,20,Mo 8-10,,{WHOLE_TERM}\nArt,1,20,We 8-10,,{WHOLE_TERM}\n", header=RANGED)
    office.advance(3)
    office.send(f'Art,1,20,Mo 8-10,"4,6",{WHOLE_TERM}\nArt,1,20,We 8-10,"5,7,9",{WHOLE_TERM}\n', header=RANGED)
    assert weeks(office, "Art") == [1, 1, 2, 2, 4, 5, 6, 7, 9]


def test_tests_with_their_own_title_do_not_take_the_class(office):
    header = RANGED.replace("\n", ",Title\n")
    office.send(f"Art,1,20,Mo 8-10,,{WHOLE_TERM},Drawing\n", header=header)
    office.send(f'Art,1,20,Mo 8-10,"4,8",{WHOLE_TERM},Test\n', "--list", "tests", header=header)
    assert weeks(office, "Art") == [1, 2, 3, 4, 4, 5, 6, 7, 8, 8, 9, 10]


def test_column_of_calendar_weeks_that_was_unused_corrects_its_bookings(office):
    header = "Course,Section,Students,Hours,KW\n"
    rows = 'Art,1,20,Mo 8-10,"39,41"\nLaw,1,20,Tu 8-10,36-45\n'
    office.send(rows, "--column", "KW=-", header=header)
    assert office.send(rows, "--column", "KW=weeks", header=header) == ["changed", "unchanged"]
    assert weeks(office, "Art") == [4, 6]


def test_choosing_another_numbering_moves_the_bookings(office):
    rows = "Art,1,20,Mo 8-10,8-9\nLaw,1,20,Tu 8-10,6-15\n"
    office.send(rows, header=WEEKLY)
    assert office.send(rows, "--week-numbers", day(1) - timedelta(weeks=5), header=WEEKLY) == ["changed"] * 2
    assert (weeks(office, "Art"), weeks(office, "Law")) == ([3, 4], list(range(1, 11)))


def test_doubtful_weeks_leave_out_only_new_and_changed_rows(office):
    unchanged = "Art,1,20,Mo 8-10,6-15\n"
    booked = f"{unchanged}Law,1,20,Tu 8-10,6-15\nZoo,1,20,We 8-10,6-15\n"
    office.send(booked, "--week-numbers", "term", header=WEEKLY)
    assert send(WEEKLY + booked, "--forget-answers").status == 0
    timetable = office.meetings("")
    rows = f"{unchanged}Law,1,25,Tu 8-10,6-15\nBio,1,20,Th 8-10,6-15\n"
    outcome = send(WEEKLY + rows, "--show-all", "-o", "json")
    assert {row["line"]: row["change"] for row in outcome.rows} == {2: "unchanged", 3: "unclear", 4: "unclear"}
    assert (outcome.status, office.meetings("")) == (1, timetable)
    assert "--week-numbers" in outcome.stderr

    assert send(f"{WEEKLY}{rows}Music,1,20,Fr 8-10,\n", "--release-missing").status == 1
    assert [len(office.meetings(course)) for course in ("Music", "Bio", "Law", "Zoo")] == [10, 0, 5, 0]
    assert send(f"{WEEKLY}{rows}Music,1,20,Fr 8-10,\n", "--week-numbers", "term").status == 0
    assert weeks(office, "Bio") == [6, 7, 8, 9, 10]


def test_copy_with_rooms_takes_the_kept_choice(office):
    office.send("Art,1,20,Mo 8-10,43-2\n", "--week-numbers", "calendar", header=WEEKLY)
    assert "Small" not in run_command("allocations", "--into", "list.csv", "--week-numbers", "term").stdout
    copy = run_command("allocations", "--into", "list.csv")
    assert copy.stdout.splitlines()[1] == "Art,1,20,Mo 8-10,43-2,Small,"


def test_export_of_another_term_keeps_its_weeks(office):
    office.run("term", "open", "Last", "--rooms", "rooms.csv", "--yes")
    office.run("term", "dates", "Last", "2034-09-04", "2034-11-10")
    rows = "Art,1,20,Mo 8-10,1-4,,\nLaw,1,20,Tu 8-10,7-7,,\nZoo,1,20,We 8-10,,2034-09-04,2034-11-07\n"
    send(f'{RANGED}{rows}Bio,1,20,Th 8-10,"2,4,9",,\n', "--term", "Last", "--whole-term")
    outcome = send(run_command("allocations", "--term", "Last", "-o", "csv").stdout, "--term", TERM)
    assert outcome.status == 0 and "warning" not in outcome.stderr, outcome
    expected = {"Art": [1, 2, 3, 4], "Law": [7], "Zoo": list(range(1, 10)), "Bio": [2, 4, 9]}
    assert {course: weeks(office, course) for course in expected} == expected


def test_export_of_another_term_reports_what_its_weeks_cannot_say(office):
    office.send("Art,1,20,Mo 8-10,\nLaw,1,20,Tu 8-10,1-7\n", header=WEEKLY)
    office.cancel("Art", day(3))
    office.run("room", "move", "Small", "Large", "--on", day(3, "Tu"), "--reason", "repairs")
    office.run("term", "open", "Next", "--rooms", "rooms.csv", "--yes")
    office.run("term", "dates", "Next", "2036-09-01", "2036-11-07")
    export = run_command("allocations", "--term", TERM, "-o", "csv").stdout
    export = export.replace("Small", "R1").replace("Large", "R3")  # only numbered names count as separate rooms
    outcome = send(export, "--term", "Next", "--show-all", "-o", "json")
    assert {row["line"]: row["change"] for row in outcome.rows} == {2: "new", 3: "unclear"}
    assert "line 2: the dates are those of another term" in outcome.stderr


def test_unattended_import_books_no_new_row_for_the_whole_week_beside_weekdays(office):
    text = "Course,Students,Mtg Days,Mtg Beg\nArt,20,MWF,900\n"
    seq = office.campus.history.seq
    refused = send(text)
    assert (refused.status, office.campus.history.seq) == (1, seq)
    assert '--column "Mtg Days=-"' in " ".join(refused.stderr.split()) and "whole week" in refused.stdout

    assert send("Course,Students\nArt,20\n").status == 0
    assert send(text).status == 0, "an unchanged row is no new guess"
    assert send(f"{text}Law,20,TR,1000\n").status == 1
    assert send(f"{text}Law,20,TR,1000\n", "--column", "Mtg Days=-").status == 0
    assert send(f"{text}Law,20,TR,1000\nZoo,20,MW,1100\n").status == 0, "the answer is kept"
