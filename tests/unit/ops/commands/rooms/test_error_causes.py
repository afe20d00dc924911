"""Commands print each cause once, and refuse an unknown faculty in one line."""

from pathlib import Path

import pytest

from tests.laws.campus import run_command
from tests.unit.rooms.planning.office import opened_office

pytestmark = pytest.mark.slow

LIST = "Course,Section,Students,Hours\nArt,1,20,Mo 8-10\n"


@pytest.fixture(autouse=True)
def office():
    with opened_office() as opened:
        yield opened


def printed(*words):
    outcome = run_command(*words)
    return " ".join(f"{outcome.stdout} {outcome.stderr}".split())


def import_list(text, *options):
    Path("list.csv").write_text(text)
    return printed("import", "list.csv", "--faculty", 1, "--yes", *options)


@pytest.mark.parametrize("output", ["table", "json"])
@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("Course,Students,Pattern\nArt,20,MWF\n", "column Pattern has weekdays"),
        ("Course,Hours,Weeks\nArt,Mo 8-10,49-5\n", "that may not be those of the term"),
        ("Course,Hours\nArt,Mo 04:00-05:00\n", "starts before 06:00"),
        ("Course,Students,Hours\nArt,500,Mo 8-10\n", "no classroom has 500 seats"),
    ],
)
def test_cause_is_printed_once(text, cause, output):
    assert import_list(text, "-o", output).count(cause) == 1


def test_missing_column_is_printed_once():
    import_list("Course,Hours,Active\nArt,Mo 8-10,Y\nLaw,Mo 8-10,N\n", "--value", "Active:N=skip")
    output = import_list("Course,Hours\nArt,Mo 8-10\nLaw,Mo 8-10\n")
    assert output.count("Active") == 1 and "nothing was sent" in output


def test_warning_about_a_room_list_is_printed_once():
    Path("rooms.csv").write_text("Room,Seats\nOak,40,41\nElm,30\nAsh,30\n")
    assert printed("room", "check", "rooms.csv").count("more cells than the header") == 1


@pytest.mark.parametrize(
    "words",
    [
        ("import", "list.csv", "--yes"),
        ("request", "Art", 1, 0),
        ("allocations",),
        ("allocations", "--into", "list.csv"),
        ("today",),
        ("change", "7f3b9c04", "--seats", 30),
        ("dismiss", "Art"),
        ("release", "7f3b9c04", "--reason", "ill"),
    ],
)
def test_unknown_faculty_is_named_in_one_line(words):
    Path("list.csv").write_text(LIST)
    outcome = run_command(*words, "--faculty", 77)
    # Commands that name a booking have always refused one that does not exist with status 1.
    assert (outcome.status, outcome.stdout) == (1 if words[0] in ("change", "dismiss", "release") else 2, "")
    assert "there is no faculty 77 (known: 1" in outcome.stderr.splitlines()[-1]


def test_faculty_without_requests_is_known():
    assert run_command("allocations", "--faculty", 1).status == 0


@pytest.mark.parametrize("hours", ["", ",Hours"])
def test_list_of_unknown_faculties_is_refused_in_one_line(hours):
    Path("list.csv").write_text(f"Faculty,Course{hours}\n" + f"Zoology,Art{hours and ',Mo 8-10'}\n" * 2)
    outcome = run_command("import", "list.csv", "--yes")
    assert (outcome.status, outcome.stdout) == (1, "")
    [line] = outcome.stderr.splitlines()
    assert "no faculty named 'Zoology'" in line and "--add-faculties" in line
