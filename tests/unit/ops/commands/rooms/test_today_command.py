"""`aulario today` on a stored log."""

import csv

import pytest

from es.log.base import LogWrite
from es.log.lmdb_log import LmdbLog
from projections.rooms.commands import Amendment, CorrectPlacements
from tests.unit.ops.command import aulario, json_lines
from tests.unit.ops.log.stored_timetable import store
from tests.unit.rooms.fall_campus import ANA, MO_WE, TERM, TWO_WEEKS, FallCampus

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def today(tmp_path_factory):
    directory = tmp_path_factory.mktemp("campus")
    assert aulario("init", "--dir", directory).returncode == 0
    campus = FallCampus(40, 40)
    campus.begin_epoch()
    campus.book("Algebra", *MO_WE)
    campus.book("Biology", *MO_WE)
    campus.close("A-1", TWO_WEEKS, allow_unplaced=True)
    log = LmdbLog.open(directory / "server-a")
    log.write(LogWrite(campus.batches, commit_seq=campus.batches[-1].last_seq))
    log.close()

    def run(*options):
        process = aulario("today", "--dir", directory, *options, environ={"AULARIO_NOW": "2026-07-01"})
        assert process.returncode == 0, process.stderr
        return process.stdout

    return run


def test_json_and_csv_have_one_row_for_each_decision(today):
    options = "--term", TERM, "--on", "2026-10-14", "-o"
    expected = [("no_room_on_some_dates", "2026-10-14", "2026-10-21"), ("closed_room", "2026-10-14", "2026-10-23")]
    for rows in (json_lines(today(*options, "json")), csv.DictReader(today(*options, "csv").splitlines())):
        assert [(row["kind"], row["first"], row["last"]) for row in rows] == expected
    assert [row["room"] for row in json_lines(today(*options, "json", "--faculty", 2))] == ["A-1"]


def test_at_lists_the_classes_that_were_over_capacity_then(tmp_path):
    campus = FallCampus(40)
    campus.begin_epoch()
    campus.book("Algebra", *MO_WE)
    for day, seats in (("2026-09-14", 45), ("2026-10-12", 35)):
        campus.set_log_time(day)
        amendment = Amendment(1, "Algebra", seats=seats)
        campus.do(CorrectPlacements(day, TERM, ANA, "enrollment", amendments=(amendment,), since=day))
    log = store(tmp_path / "log", campus.batches)

    def over_capacity(at):
        result = aulario("today", log, "--at", at, "-o", "json", environ={"AULARIO_NOW": "2027-02-01"})
        assert result.returncode == 0, result.stderr
        return [(row["kind"], row["seats"], row["room_seats"], row["first"]) for row in json_lines(result.stdout)]

    assert over_capacity("2026-09-22") == [("over_capacity", 45, 40, "2026-09-23")]
    assert over_capacity("2026-09-10") == over_capacity("2026-10-20") == []


def test_today_with_free_option_counts_free_rooms_per_hour(today):
    rows = json_lines(today("--term", TERM, "--on", "2026-10-14", "--free", "-o", "json"))
    assert [(row["hour"], row["free"]) for row in rows[:3]] == [(8, 0), (9, 0), (10, 1)]


@pytest.mark.parametrize(
    ("day", "heading"),
    [
        ("2026-08-30", "Sunday, August 30. Term 2025-2 begins tomorrow, August 31."),
        ("2026-09-07", "Monday, September 7. Term 2025-2, week 2 of 16. Labor Day: no weekly classes."),
        ("2027-01-05", "Tuesday, January 5. Term 2025-2 ended on December 18, 2026."),
    ],
)
def test_today_heading_shows_the_dates_position_in_the_term(today, day, heading):
    assert today("--term", TERM, "--on", day).splitlines()[0] == heading


def test_a_configured_term_that_has_not_been_opened_has_only_free_rooms(today):
    assert "no requests yet" in today()
    rows = json_lines(today("--free", "-o", "json"))
    assert sum(row["free"] for row in rows if row["hour"] == 8) == 440
