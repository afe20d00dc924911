"""`--spread` in requests and lists. The classrooms are Small (30 seats), Medium (50, with PCs) and Large (90)."""

import csv
import re
import shlex
from pathlib import Path
from unittest.mock import patch

import pytest

from ops.services.imports.continuation import import_digest
from projections.rooms.audit.checker import check_rooms
from projections.rooms.domain.requirements import Requirements
from projections.rooms.planning.import_options import ImportOptions
from projections.rooms.planning.imported_request import ImportedRequest
from tests.laws.campus import TERM, Campus, opened_campus, run_command
from tests.laws.timetable import read_timetable

pytestmark = pytest.mark.slow

SPREAD, KEEP = "--spread", "--keep-rooms"
REQUEST = "request", "--faculty", 1, "Art", "--when", "2035-09-12 9-11"


@pytest.fixture(autouse=True)
def campus():
    with opened_campus() as campus:
        yield campus
        assert check_rooms(campus.driver.batches) == []


def exam(name, students, day=12, **cells):
    row = {"Faculty": 1, "Course": name, "Section": "01", "Students": students}
    return row | {"Date": f"2035-09-{day}", "Time": "9:00-11:00"} | cells


def send(rows, *options):
    lines = [rows[0], *(row.values() for row in rows)]
    Path("list.csv").write_text("\n".join(",".join(map(str, line)) for line in lines))
    outcome = run_command("import", "list.csv", "--yes", *options)
    return outcome.stdout + outcome.stderr


def rooms():
    return {each.section[:3]: " ".join(sorted(each.rooms)) for each in read_timetable(Campus.current.history)}


def headcounts():
    return [booking.headcount for booking in Campus.current.history.bookings(TERM, ["confirmed"])]


def assert_settled(rows, *options):
    seq = Campus.current.history.seq
    for more in ((), (SPREAD,), ("--again", "--replace")):
        output = send(rows, *options, *more)
        assert "0 new, 0 changed" in output and "0 missing, 0 conflicting" in output and "by hand" not in output
    assert Campus.current.history.seq == seq


def test_request_gets_enough_rooms_and_denial_counts_seats():
    assert run_command(*REQUEST, SPREAD, "--seats", 120).status == 0
    assert rooms() == {"Art": "Large Small"}
    denial = run_command(*REQUEST, SPREAD, "--seats", 60).stdout
    assert "requested    60 seats in total\nfree         50 seats" in denial


@pytest.mark.parametrize(
    ("words", "message"),
    [((), "give it in --seats"), ((1, 0, "--seats", 9), "leave out"), (("--random", "--seats", 9), "leave out")],
)
def test_request_needs_seats_and_no_room_counts(words, message):
    outcome = run_command(*REQUEST, SPREAD, *words)
    assert outcome.status == 2 and message in outcome.stderr


def test_interrupted_request_prints_a_working_retry():
    with patch("nodes.rooms.clients.sender.Sender.request_rooms", side_effect=KeyboardInterrupt):
        [result] = run_command(*REQUEST, SPREAD, "--seats", 120, "-o", "json").rows
    assert run_command(*shlex.split(result["again"])[1:]).status == 0
    assert headcounts() == [120]


@pytest.mark.parametrize(("first", "second"), [(40, 120), (90, 70)])
def test_option_is_suggested_and_retries_only_the_denied_row(first, second):
    rows = [exam("Art", first), exam("Bio", second)]
    assert "--spread may" in send(rows)
    assert "--spread may" not in send(rows, SPREAD)
    assert headcounts() == [0, second]
    assert_settled(rows)


@pytest.mark.parametrize("weeks", ["", "2-3"])
def test_weekly_class_is_not_spread(weeks):
    rows = [{"Faculty": 1, "Course": "Art", "Students": 120, "Hours": "Mo 8-10", "Weeks": weeks}]
    assert "--spread may" not in send(rows)
    assert "1 unplaced" in send(rows, SPREAD)


def test_labs_and_rows_without_a_size_are_not_spread():
    send([exam("Art", 20, Type="lab"), exam("Bio", "", Type="")], SPREAD, "--value", "Type:lab=lab")
    assert headcounts() == [0, 0]


@pytest.mark.parametrize("second_day", [13, 19])
def test_exam_with_two_sittings_is_spread(second_day):
    send([exam("Art", 120), exam("Art", 120, second_day)], SPREAD)
    send([exam("Art", 140), exam("Art", 140, second_day)])
    assert rooms() == {"Art": "Large Medium"}


def test_denial_is_logged_once():
    send([exam("Art", 400)], SPREAD)
    assert_settled([exam("Art", 400)])


@pytest.mark.parametrize("options", [(), (SPREAD,)])
def test_new_size_and_date_amend_the_booking_and_can_be_undone(campus, options):
    send([exam("Art", 60), exam("Bio", 80, 13)], SPREAD)
    before, rows = read_timetable(campus.history), [exam("Art", 75, 13), exam("Bio", 80, 13)]
    output = send(rows, *options)
    assert "enrollment 60 → 75" in output
    assert rooms() == {"Art": "Medium Small", "Bio": "Large"}
    assert_settled(rows)
    assert run_command("undo-import", re.search(r"undo-import (\S+)", output)[1], "--yes").status == 0
    assert (read_timetable(campus.history), headcounts()) == (before, [80, 60])
    assert_settled([exam("Art", 60), exam("Bio", 80, 13)])


@pytest.mark.parametrize(("first", "second", "headcount"), [((SPREAD,), (), 40), ((), (SPREAD,), 0)])
def test_replaced_booking_keeps_its_kind(first, second, headcount):
    send([exam("Art", 40, CRN=9101), exam("Bio", "", 13, CRN=9102)], *first)
    assert "1 changed" in send(
        [exam("Art", 40, CRN=9101, Faculty=2), exam("Bio", "", 13, CRN=9102)], "--replace", *second
    )
    assert (rooms()["Art"], headcounts()) == ("Medium", [0, headcount])


def test_size_wins_over_a_headcount_detail():
    send([exam("Art", 120, headcount=7)], SPREAD, "--column", "headcount=detail")
    send([exam("Art", 130, headcount=7)])
    assert_settled([exam("Art", 130, headcount=8)])
    assert headcounts() == [130]


def test_small_exam_does_not_waste_the_hall():
    send([exam("Art", 55), exam("Bio", 85)], SPREAD)
    assert rooms() == {"Art": "Medium Small", "Bio": "Large"}


def test_exam_that_needs_features_chooses_first():
    send([exam("Art", 45, Needs=""), exam("Bio", 20, Needs="pc")], SPREAD)
    assert rooms() == {"Art": "Large", "Bio": "Medium"}


def test_large_exam_does_not_displace_earlier_rows():
    send([exam("Art", 20), exam("Bio", 40), exam("Law", 170)], SPREAD)
    assert rooms() == {"Art": "Small", "Bio": "Medium", "Law": ""}


def test_named_room_is_kept_only_if_it_seats_everyone():
    send([exam("Art", 20, Room="Large"), exam("Bio", 70, Room="Small")], SPREAD, KEEP)
    assert rooms() == {"Art": "Large", "Bio": "Medium Small"}
    assert_settled([exam("Art", 20, Room="Large"), exam("Bio", 70, Room="Small")], KEEP)
    swapped = [exam("Art", 20, Room="Small"), exam("Bio", 70, Room="Large")]
    send(swapped, KEEP)
    assert rooms() == {"Art": "Small", "Bio": "Large"}
    assert_settled(swapped, KEEP)


@pytest.mark.parametrize(("students", "room"), [(80, "Large"), (40, "Medium")])
def test_move_keeps_everyone_seated(students, room):
    run_command(*REQUEST, SPREAD, "--seats", students, "--prefer", "Large")
    send([exam("Bio", 85)], "--move")
    assert rooms()["Art"] == room


def test_cross_listed_exam_seats_all_its_sections():
    art, bio = exam("Art", 50, Room="Large"), exam("Bio", 30, Room="Large")
    send([art, bio], SPREAD, "--cross-listed")
    assert_settled([art, bio], "--cross-listed")
    send([bio | {"Students": 80}])
    assert (set(rooms().values()), headcounts()) == ({"Large Medium"}, [130])
    send([art | {"Students": 100}], "--release-missing")
    assert headcounts() == [100]


def test_preview_and_copy_report_all_rooms_and_missing_seats():
    others = [exam("Bio", 120, 13), exam("Law", 100, 13)]
    send([exam("Art", 170), *others], SPREAD)
    assert "30 people have no seat" in send([exam("Art", 200), *others])
    art, bio, law = (
        row[-2:] for row in csv.reader(run_command("allocations", "--into", "list.csv").stdout.splitlines()[1:])
    )
    assert art[1] == "over capacity: 200 students, 170 seats in Small, Medium, Large"
    assert bio == ["Small; Large", ""]
    assert "90" not in law[1]


def test_digest_without_the_option_is_the_released_one():
    requests = [ImportedRequest(2, "id", 1, "Art", 1, 0)]
    assert import_digest(requests, ImportOptions()) == "fb16f08015cbc5706a82067eaf46347a"
    with_title = requests[0]._replace(fit=Requirements(30, details=(("title", "Art"),)))
    assert import_digest([with_title], ImportOptions()) == "d2164e29cab33a3aa513f2f73b57e06c"
    assert import_digest(requests, ImportOptions(spread=True)) != import_digest(requests, ImportOptions())


def test_export_is_imported_without_changes(campus):
    send([exam("Art", 120)], SPREAD)
    Path("export.csv").write_text(run_command("allocations", "-o", "csv").stdout)
    seq = campus.history.seq
    [row] = run_command("import", "export.csv", "--yes", SPREAD, "-o", "json").rows
    assert (row["change"], campus.history.seq) == ("unchanged", seq)
