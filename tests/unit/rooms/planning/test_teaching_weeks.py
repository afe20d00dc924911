"""`--week-numbers teaching` skips the weeks whose Monday to Friday all lie in breaks."""

from datetime import date
from pathlib import Path

import pytest

from ops.lists.list_options import ListOptions
from ops.lists.requests import read_list
from tests.laws.campus import TERM, run_command
from tests.unit.rooms.planning.office import WEEKS, day, opened_office

pytestmark = pytest.mark.slow

HEADER = "Course,Section,Students,Hours,Weeks\n"
TEACHING = "--week-numbers", "teaching"
WEEK_4 = f"{day(4)}..{day(4, 'Fr')} Recess"


@pytest.fixture
def office():
    with opened_office() as opened:
        yield opened


def add_breaks(office, *breaks):
    for text in breaks:
        office.run("term", "dates", TERM, "--pause", text)


def booked_weeks(office, course):
    return [week for week in WEEKS if office.times(course, week)]


def preview(weeks, *options):
    Path("list.csv").write_text(f"{HEADER}Art,1,20,Fr 8-10,{weeks}\n")
    outcome = run_command("import", "list.csv", "--faculty", 1, "--dry-run", *options)
    return " ".join(f"{outcome.stderr} {outcome.stdout}".split())


@pytest.mark.parametrize(
    ("breaks", "expected"),
    [
        ([], [3, 4, 5, 6]),
        ([WEEK_4], [3, 5, 6, 7]),
        ([f"{day(4)}..{day(4, 'Th')} Short"], [3, 4, 5, 6]),
        ([f"{day(4)}..{day(4, 'Tu')} Feast", f"{day(4, 'We')}..{day(4, 'Fr')} Study"], [3, 5, 6, 7]),
        ([f"{day(1)}..{day(2, 'Fr')} Welcome", f"{day(7)}..{day(7, 'Fr')} Recess"], [5, 6, 8, 9]),
    ],
)
def test_only_whole_weeks_are_skipped(office, breaks, expected):
    add_breaks(office, *breaks)
    assert office.send("Art,1,20,Fr 8-10,3-6\n", *TEACHING, header=HEADER) == ["new"]
    assert booked_weeks(office, "Art") == expected


def send(rows, *options):
    Path("list.csv").write_text(HEADER + rows)
    return run_command("import", "list.csv", "--faculty", 1, "--yes", *options)


def test_choice_corrects_earlier_bookings_and_is_kept(office):
    add_breaks(office, WEEK_4)
    rows = "Art,1,20,Fr 8-10,1-8\nQuiz,1,20,Fr 14-16,4\n"
    office.send(rows, "--week-numbers", "term", header=HEADER)
    assert office.send(rows, *TEACHING, header=HEADER) == ["changed", "changed"]
    assert (booked_weeks(office, "Art"), booked_weeks(office, "Quiz")) == ([1, 2, 3, 5, 6, 7, 8, 9], [5])
    copy = run_command("allocations", "--into", "list.csv")
    assert [line.split(",")[-2:] for line in copy.stdout.splitlines()[1:]] == [["Small", ""]] * 2
    seq = office.campus.history.seq
    assert office.send(rows, header=HEADER) == office.send(rows, *TEACHING, header=HEADER) == ["unchanged"] * 2
    assert office.campus.history.seq == seq


@pytest.mark.parametrize(
    ("weeks", "expected"),
    [("1-3", [1, 2, 3]), ("1-10", [1, 2, 3, 5, 6, 7, 8, 9, 10]), ("1-9", []), ("4", []), ("5", [])],
)
def test_row_is_unclear_if_the_countings_give_other_meetings(office, weeks, expected):
    add_breaks(office, WEEK_4)
    outcome = send(f"Art,1,20,Fr 8-10,{weeks}\nLaw,1,20,Mo 8-10,1-2\n")
    assert (booked_weeks(office, "Art"), booked_weeks(office, "Law")) == (expected, [1, 2])
    assert (outcome.status, "--week-numbers" in outcome.stderr) == ((0, False) if expected else (1, True))


def test_changed_row_keeps_its_booking_until_the_choice(office):
    send("Art,1,20,Fr 8-10,3-6\n")
    add_breaks(office, WEEK_4)
    assert send("Art,1,20,Fr 8-10,3-6\n").status == 0
    assert send("Art,1,20,Fr 8-10,3-7\nLaw,1,20,Mo 8-10,1\n", "--release-missing").status == 1
    assert booked_weeks(office, "Art") == [3, 5, 6]


def test_choice_belongs_to_one_list_and_can_be_forgotten(office):
    add_breaks(office, WEEK_4)
    send("Art,1,20,Fr 8-10,3-6\n", *TEACHING)
    assert send("Law,1,20,Mo 8-10,3-6\n", "--list", "evening").status == 1
    assert "kept from an earlier import (teaching); --forget-answers" in preview("3-6")
    send("Art,1,20,Fr 8-10,3-6\nBio,1,20,Tu 8-10,1\n", "--forget-answers")
    assert "may count or skip Recess" in preview("3-6")


def test_faculties_with_different_choices_need_a_new_one(office):
    header = f"Faculty,{HEADER}"
    rows = "1,Art,1,20,Fr 8-10,3-6\n", "2,Law,1,20,Mo 8-10,38-39\n"
    office.send(rows[0], header=header)
    office.send(rows[1], "--week-numbers", "calendar", header=header)
    Path("list.csv").write_text(header + "".join(rows))
    outcome = run_command("import", "list.csv", "--yes")
    assert (outcome.status, "different numberings" in outcome.stderr) == (1, True)


def test_new_list_keeps_a_copy_of_the_answers_that_it_started_from(office):
    send("Art,1,20,Fr 8-10,3-6\n")
    send("Law,1,20,Mo 8-10,3-6\n", "--list", "evening")
    assert [record.list_name for record in office.campus.history.directory.import_answers[:2]] == ["evening", ""]


def test_preview_says_how_weeks_were_counted_only_if_the_term_has_a_recess(office):
    assert "counted" not in preview("1-8")
    add_breaks(office, WEEK_4)
    assert "pass --week-numbers teaching if the list skips that break" in preview("1-8")
    assert "counted as teaching weeks, which skip Recess" in preview("1-8", *TEACHING)
    assert "counted without a gap, including Recess" in preview("1-8", "--week-numbers", "term")
    assert "counted without a gap, including Recess" in preview("KW 36-40", *TEACHING)
    assert "counted" not in preview("")


def test_teaching_weeks_need_the_breaks_of_the_term():
    options = ListOptions(TERM, {1: "Arts"}, 1, first_day=date(2030, 9, 2), week_numbers="teaching")
    parsed_file = read_list(f"{HEADER}Art,1,20,Fr 8-10,1-8\n".encode(), options)
    assert [error.code for error in parsed_file.row_errors] == ["teaching_weeks_need_dates"]
