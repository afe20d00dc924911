"""`allocations --into` finds the bookings of a file that was edited after its import."""

import csv
from pathlib import Path

from tests.laws.campus import opened_campus, run_command

HEADER = "Course,Section,Students,Hours,Room,Instructor\n"
MONDAY = "Art,01,20,Mo 8-10,Small,Ana\n"


def import_rows(rows, *options):
    Path("list.csv").write_text(HEADER + rows)
    return run_command("import", "list.csv", "--faculty", 1, "--yes", "-o", "json", *options).rows


def rooms_and_notes(rows):
    Path("list.csv").write_text(HEADER + rows)
    copy = run_command("allocations", "--into", "list.csv").stdout
    return [(row["Aulario room"], row["Aulario note"]) for row in csv.DictReader(copy.splitlines())]


def test_line_for_a_weekday_that_was_added_by_hand_shares_the_booking():
    with opened_campus():
        [result] = import_rows(MONDAY)
        assert run_command("change", result["transaction_id"], "--when", "Mo We 8-10").status == 0
        assert rooms_and_notes(MONDAY + MONDAY.replace("Mo", "We")) == [("Small", "")] * 2


def test_sorted_parallel_lines_that_name_one_room_keep_their_instructors_rooms():
    with opened_campus():
        parallel = MONDAY.replace("Ana", "Bo")
        import_rows(MONDAY + parallel, "--apart", "--keep-rooms")
        assert rooms_and_notes(parallel + MONDAY) == [("Medium", ""), ("Small", "")]
