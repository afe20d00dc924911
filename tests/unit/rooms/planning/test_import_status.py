"""`aulario today` says how each list's latest unattended import ended."""

from pathlib import Path

import pytest

from tests.laws.campus import TERM, run_command
from tests.laws.memory_server import crashing_after
from tests.unit.rooms.planning.nightly_lists import LIMIT, rows, send
from tests.unit.rooms.planning.office import HEADER, day, ranged

pytestmark = pytest.mark.slow

DATA = Path("cluster/server-a")


@pytest.fixture(autouse=True)
def _server_directory(office):
    DATA.mkdir()


def lines(*options):
    outcome = run_command("today", *options)
    assert outcome.status == 0, outcome
    return " ".join(outcome.stdout.partition("Unattended imports")[2].split())


def test_refusal_is_shown_with_its_age_until_the_next_success(office):
    office.advance(1)
    send(rows(58), *LIMIT)
    assert lines().endswith(": Imported today at 5:00.")
    office.advance(1, "Th")
    send(rows(26), *LIMIT)
    office.advance(1, "Fr")
    assert lines().endswith(
        ": Refused yesterday at 5:00: it would release 32 of 58 sections. Check that the export is complete. "
        "Last imported 4 days ago, on September 3 at 5:00."
    )
    assert "Art" not in (DATA / "import-status.json").read_text()
    for options in (("-o", "json"), ("-o", "csv"), ("--free",), ("--at", office.campus.history.seq)):
        outcome = run_command("today", *options)
        assert outcome.status == 0, outcome
        assert "Refused" not in outcome.stdout + outcome.stderr
    send(rows(58), *LIMIT)
    assert lines().endswith(": Imported today at 5:00.")
    assert "Refused" not in lines()
    office.advance(11)
    assert lines("--term", TERM) == ""


def test_success_of_another_faculty_or_list_hides_no_refusal(office):
    send("", faculty=1)
    send(rows(1, "Law"), faculty=2)
    send(rows(1), "--list", "exams", faculty=1)
    assert (lines().count("Imported"), lines().count("the list could not be read")) == (2, 1)
    assert "exams: Imported" in lines("--faculty", 1)
    assert "Refused" not in lines("--faculty", 2)


def test_previews_and_imports_that_release_nothing_leave_no_status(office):
    send(rows(1), "--dry-run")
    assert run_command("import", "list.csv", "--faculty", 1, "--yes").status == 0
    assert run_command("import", "list.csv", "--faculty", 1, "--release-missing").status == 0
    assert list(DATA.iterdir()) == []


def test_crash_is_shown(office):
    with crashing_after(2):
        send(rows(5))
    assert ": Interrupted today" in lines()


def test_only_problems_without_a_booking_are_counted(office):
    send(rows(1))
    office.run("change", office.booking("Art", day(1)).transaction_id, "--seats", 10)
    conflict, unclear = rows(1, students=25), ranged("Law", "sometimes")
    denied = ranged("Big 1", "Fr 20-21", students=80) + ranged("Big 2", "Fr 20-21", students=80)
    outcome = send(conflict + unclear + denied, "-o", "json")
    assert [row["change"] for row in outcome.rows] == ["conflicting", "new", "unplaced"]
    assert ": Imported today" in lines()
    assert "One row was left out" in lines()


def test_import_succeeds_if_its_status_cannot_be_written(office):
    (DATA / "import-status.json").mkdir()  # unlike a mode, this also stops root
    assert send(rows(1)).status == 0
    assert lines() == ""
    assert [path.name for path in DATA.iterdir()] == ["import-status.json"]


@pytest.mark.parametrize(
    ("text", "options", "line"),
    [
        (rows(2, "Law"), (), "the file is unlike its list"),
        (rows(20).replace("Art", "Law", 5), (), "it lacks 5 of 20 sections, and adds others"),
        (
            rows(20).replace(" 8:00-9:00", " 20:00-21:00").replace(" 9:00-10:00", " 21:00-22:00"),
            (),
            "new times to 10 of",
        ),
        (rows(20), ("--list", "other"), "imported under another name"),
    ],
    ids=["other list", "renamed", "rescheduled", "other name"],
)
def test_unlike_file_is_shown_even_if_it_would_release_nothing(office, text, options, line):
    words = "import", "list.csv", "--faculty", 1, "--yes", "--list", "classes"
    Path("list.csv").write_text(HEADER + rows(20))
    run_command(*words)
    Path("list.csv").write_text(HEADER + text)
    assert run_command(*words, *options).status == 1
    assert line in lines()
    Path("list.csv").write_text(HEADER + rows(20))
    run_command(*words)
    assert "Refused" not in lines()


def test_refusal_of_a_second_file_stays_until_it_has_a_name(office):
    send(rows(20))
    send(rows(2, "Law"), path=Path("evening.csv"))
    send(rows(20))
    assert "unlike its list" in lines()
    send(rows(2, "Law"), "--list", "evening", path=Path("evening.csv"))
    assert "Refused" not in lines()


def test_refusal_of_a_wrong_file_ends_with_the_next_night(office):
    office.advance(1)
    send(rows(20))
    send(rows(2, "Law"), path=Path("wrong.csv"))
    office.advance(1, "Tu")
    send(rows(20))
    assert "Refused" not in lines()


def test_other_list_from_the_same_path_hides_no_refusal(office):
    send(rows(20), "--list", "classes")
    send(rows(2), "--list", "classes")
    send(rows(2, "Law"), "--list", "exams")
    assert "classes: Refused" in lines()


def test_list_has_one_line_after_its_name_was_given_and_forgotten(office):
    send(rows(20))
    send(rows(20), "--list", "classes")
    assert lines().count("Imported") == 1
    send(rows(20))
    assert "another name" in lines()
    send(rows(21), "--list", "classes")
    assert (lines().count("Imported"), "Refused" in lines()) == (1, False)
