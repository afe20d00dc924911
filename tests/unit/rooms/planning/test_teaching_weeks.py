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


def test_choice_corrects_earlier_bookings_and_is_not_kept(office):
    add_breaks(office, WEEK_4)
    rows = "Art,1,20,Fr 8-10,1-8\nQuiz,1,20,Fr 14-16,4\n"
    office.send(rows, header=HEADER)
    assert office.send(rows, *TEACHING, header=HEADER) == ["changed", "changed"]
    assert (booked_weeks(office, "Art"), booked_weeks(office, "Quiz")) == ([1, 2, 3, 5, 6, 7, 8, 9], [5])
    copy = run_command("allocations", "--into", "list.csv", *TEACHING)
    assert [line.split(",")[-2:] for line in copy.stdout.splitlines()[1:]] == [["Small", ""]] * 2
    assert office.send(rows, header=HEADER) == ["changed", "changed"]


def test_preview_says_how_weeks_were_counted_only_if_the_term_has_a_recess(office):
    assert "counted" not in preview("1-8")
    add_breaks(office, WEEK_4)
    assert "including Recess: if the list skips that break, pass --week-numbers teaching" in preview("1-8")
    assert "counted as teaching weeks, which skip Recess" in preview("1-8", *TEACHING)
    assert "counted without a gap, including Recess" in preview("1-8", "--week-numbers", "term")
    assert "counted without a gap, including Recess" in preview("KW 36-40", *TEACHING)
    assert "counted" not in preview("")


def test_teaching_weeks_need_the_breaks_of_the_term():
    options = ListOptions(TERM, {1: "Arts"}, 1, first_day=date(2030, 9, 2), week_numbers="teaching")
    parsed_file = read_list(f"{HEADER}Art,1,20,Fr 8-10,1-8\n".encode(), options)
    assert [error.code for error in parsed_file.row_errors] == ["teaching_weeks_need_dates"]
