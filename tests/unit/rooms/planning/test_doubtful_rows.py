"""New and changed rows that have two readings are unclear until someone chooses, and that answer is kept."""

import shlex
from pathlib import Path

import pytest

from tests.laws.campus import TERM, run_command
from tests.laws.timetable import read_timetable
from tests.unit.ops.lists.files import workbook
from tests.unit.rooms.planning.office import day

EVERY_WEEK = list(range(1, 11))


def send(content, *options):
    Path("list.csv").write_bytes(content.encode() if isinstance(content, str) else content)
    return run_command("import", "list.csv", "--faculty", 1, "--yes", "--show-all", "-o", "json", *options)


def changes(outcome):
    return [row["change"] for row in sorted(outcome.rows, key=lambda row: row["line"])]


def reasons(outcome):
    return " ".join(str(row.get("notes") or row.get("reason")) for row in outcome.rows if row["change"] == "unclear")


def weeks(office):
    return sorted({(meeting.day - day(1)).days // 7 + 1 for meeting in office.meetings("Art")})


@pytest.mark.parametrize(
    ("titles", "cells", "option", "expected_weeks"),
    [
        ("Hours,Week", "Mo 8-10,8", '--column "Week=weeks"', [8]),
        ("Hours,Weeks", "Mo 8-10,10", '--column "Weeks=-"', EVERY_WEEK),
        ("Hours,Held on", f"Mo 8-10,{day(4)}", '--column "Held on=dates"', [4]),
        ("Hours,Also", "Mo 8-10,We 10:00-12:00", '--column "Also=hours"', EVERY_WEEK),
        ("Day,Time,Further day", "Mo,8-10,We", '--column "Further day=-"', EVERY_WEEK),
        ("Hours,Quota", "Mo 8-10,40", '--column "Quota=seats"', EVERY_WEEK),
        ("Hours,Seats,Likely students", "Mo 8-10,20,80", '--column "Likely students=-"', EVERY_WEEK),
        ("Day,Time,Date", f"We,8-10,{day(4)}", '--column "Day=days"', [4]),
        ("Hours,Weeks,Start date,End date", f"Mo 8-10,2-3,{day(2)},{day(2)}", '--column "Weeks=weeks"', [2, 3]),
    ],
)
def test_row_is_unclear_until_the_named_option_is_given_once(office, titles, cells, option, expected_weeks):
    text = f"Course,{titles}\nArt,{cells}\n"
    seq = office.campus.history.seq
    outcome = send(text)
    assert (outcome.status, changes(outcome), office.campus.history.seq) == (1, ["unclear"], seq)
    assert option in reasons(outcome)

    assert (send(text, *shlex.split(option)).status, weeks(office)) == (0, expected_weeks)
    outcome = send(f"{text}Law,{cells}\n")
    assert (outcome.status, changes(outcome)) == (0, ["unchanged", "new"])


def test_booked_rows_keep_their_rooms_and_other_rows_are_applied(office):
    header = "Course,Students,Hours,Week\n"
    send(f"{header}Art,20,Mo 8-10,\nLaw,20,Tu 8-10,\n")
    before = read_timetable(office.campus.history)
    unchanged = send(f"{header}Art,20,Mo 8-10,8\nLaw,20,Tu 8-10,9\n")
    assert (unchanged.status, changes(unchanged)) == (0, ["unchanged"] * 2)

    text = f"{header}Art,20,Mo 8-10,8\nLaw,20,We 8-10,9\nBio,20,Th 8-10,9\nZoo,20,Fr 8-10,\n"
    for last in ("new", "unchanged"):  # keeping the list's columns is no answer
        outcome = send(text, "--release-missing")
        assert (outcome.status, changes(outcome)) == (1, ["unchanged", "unclear", "unclear", last])
    assert [each for each in read_timetable(office.campus.history) if "Zoo" not in each.section] == list(before)


@pytest.mark.parametrize(
    ("text", "expected", "remedy"),
    [
        (f"Course,Hours,Date\nArt,Mo 8-10,{day(4)}\nLaw,Tu 8-10,\n", ["new", "unclear"], "Date=dates"),
        ("Course,Days,Time\nArt,U,8-10\nLaw,SU,8-10\n", ["new", "unclear"], "Days:SU=text:U"),
        ("Course,Hours\nArt,Mo 8-10\nLaw,Tu 8-10\n,We 8-10\n", ["new", "unclear", "unclear"], "=skip"),
        ("Course,Hours\nArt,Mo 8-10\nLaw,Tu 8-10,We 8-10\n", ["new", "unclear"], "quotes"),
        ("Course,Hours,Also\nArt,Mo 8-10,\nLaw,,Tu 8-10\n", ["new", "unclear"], "Also=hours"),
        ("Course,Sec,Hours,Level\nArt,1,Mo 8-10,a\nArt,1,Mo 8-10,b\n", ["unclear"] * 2, "Level=program"),
        (f"Course,Hours,Date 1,Date 2,Date 3\nArt,Mo 8-10,{day(2)},{day(5)},{day(9)}\n", ["unclear"], "one date"),
        ("Course,Classrooms,Quota\nArt,1,\nLaw,1,80\n", ["new", "unclear"], "Quota=seats"),
    ],
)
def test_only_the_rows_with_two_readings_are_unclear(office, text, expected, remedy):
    outcome = send(text)
    assert (outcome.status, changes(outcome)) == (1, expected)
    assert remedy in reasons(outcome)


@pytest.mark.parametrize(
    "text",
    [
        "Course,Hours\nArt,Mo 8-17\n",
        f"Course,Hours,Date,Week\nArt,Mo 8-10,{day(4)},4\n",
        f"Course,Hours,Date modified\nArt,Mo 8-10,{day(4)}\n",
        f"Course,Hours,Exam date\nArt,Mo We 8-10,{day(9, 'Fr')}\n",
        f"Course,Hours,Opens,Closes\nArt,Mo 8-10,{day(1)},{day(10, 'Fr')}\n",
        "Course,Hours,Founded\nArt,Mo 8-10,1999-03-25\n",
        "Course,Sec,Hours,Topic\nArt,1,Mo 8-10,Line\nArt,1,We 8-10,Color\n",
        "Course,Sec,Hours,Mail\nArt,1,Mo 8-10,ana@example.edu\nArt,1,Mo 8-10,bo@example.edu\n",
    ],
)
def test_row_with_one_reading_is_booked_despite_a_warning(office, text):
    outcome = send(text)
    assert (outcome.status, changes(outcome)) == (0, ["new"])


def test_row_without_dates_among_ranges_meets_every_week(office):
    assert send(f"Course,Hours,Dates\nLaw,Tu 8-10,{day(2)} - {day(5, 'Fr')}\nArt,Mo 8-10,\n").status == 0
    assert weeks(office) == EVERY_WEEK


def test_changed_row_without_times_keeps_its_booking(office):
    send("Course,Classrooms,Quota\nArt,1,\nLaw,1,\n")
    outcome = send("Course,Classrooms,Quota\nArt,1,\nLaw,2,80\n", "--release-missing")
    assert (outcome.status, changes(outcome)) == (1, ["unchanged", "unclear"])
    assert [booking.ended_seq for booking in office.campus.history.bookings(TERM)] == [0, 0]


def test_dates_are_unclear_in_a_term_without_dates(office):
    office.run("term", "open", "Next", "--rooms", "rooms.csv", "--yes")
    text = "Course,Hours,Dates\nArt,Mo 8-10,2040-09-03 - 2040-10-01\n"
    assert '--column "Dates=-"' in reasons(send(text, "--term", "Next"))
    assert send(text, "--term", "Next", "--column", "Dates=-").status == 0


def test_one_of_several_similar_sheets_is_not_chosen_by_its_length(office):
    sheet = [["Course", "Hours"], ["Art", "Mo 8-10"]]
    different = workbook(sheet, [sheet[0], ["Bio", "We 8-10"], ["Law", "Tu 8-10"]], names="Fall,Spring")
    assert "--sheet" in reasons(send(different))
    assert changes(send(different, "--sheet", "Fall")) == ["new"]
    longer = [*sheet, ["Zoo", "Th 8-10"]]
    assert changes(send(workbook(longer, longer))) == ["unchanged", "new"]
