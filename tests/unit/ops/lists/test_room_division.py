"""JSON rows of one section that name different rooms."""

from pathlib import Path
from unittest.mock import patch

import msgspec
import pytest

from ops.services.imports import section_list_parser
from ops.services.imports.log_access import LocalImportLog
from ops.services.imports.section_import import SectionsToImport, import_sections
from tests.laws.calls import Caller
from tests.laws.campus import TERM, opened_campus, run_command

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def campus():
    with opened_campus() as campus:
        yield campus


def section(monday, thursday, **fields):
    row = {"faculty": 1, "program": "Law", "group": "A", "seats": 10, **fields}
    return [row | {"hours": "Mo 8-10", "room": monday}, row | {"hours": "Th 8-10", "room": thursday}]


def send(rows, **options):
    caller = Caller(None)
    sections = SectionsToImport(TERM, msgspec.convert(rows, list[section_list_parser.Section]), **options)
    with caller.sender.for_list({1}) as sender:
        result = import_sections(LocalImportLog(caller.log), caller.config, lambda: caller.actor, sections, sender)
    assert not result.missing
    return result.sections


def send_whole(rows):
    """Import rows as releases up to 0.8.0 did."""
    with patch.object(section_list_parser, "should_divide", return_value=False):
        return send(rows)


def rooms(results):
    return [room for result in results for room in result.rooms]


def move_by_hand(result, room):
    outcome = run_command("room", "move", result.rooms[0], room, "--reason", "noise")
    assert outcome.status == 0, outcome


@pytest.mark.parametrize(
    "times",
    [
        pytest.param([{}, {}], id="weekdays"),
        pytest.param([{"weeks": "1-4"}, {"hours": "Mo 8-10", "weeks": "5-6"}], id="weeks"),
        pytest.param([{"until": "2035-09-25"}, {"hours": "Mo 8-10", "from": "2035-10-01"}], id="ranges"),
        pytest.param([{"hours": None, "dates": [f"2035-09-{day} 08:00-10:00"]} for day in (10, 17)], id="dates"),
        pytest.param([{}, {"hours": "Mo 9-11"}], id="overlap"),
    ],
)
def test_new_section_gets_each_named_room(campus, times):
    rows = [row | fields for row, fields in zip(section("Large", "Medium"), times, strict=True)]
    assert rooms(send(rows)) == ["Large", "Medium"]
    seq = campus.history.seq
    assert rooms(send(rows[::-1])) == ["Medium", "Large"]
    assert campus.history.seq == seq


def test_divided_section_follows_its_rows():
    send(section("Large", "Medium"))
    assert rooms(send(section("Medium", "Large"))) == ["Medium", "Large"]
    assert rooms(send(section("Small", "Small"))) == ["Small", "Small"]
    assert rooms(send(section("Small", "Large"))) == ["Small", "Large"]


def test_whole_section_stays_whole_until_a_row_names_another_room(campus):
    rows = section("Small", "Medium")
    move_by_hand(send_whole(rows)[0], "Medium")
    seq = campus.history.seq
    monday, thursday = send(rows)
    assert (campus.history.seq, monday.rooms, thursday.notes) == (seq, ["Medium"], [])
    assert "not booked in Small" in monday.notes[0]
    conflicting = send(section("Small", "Large"))
    assert (rooms(conflicting), conflicting[0].change) == (["Medium", "Medium"], "conflicting")
    assert rooms(send(section("Small", "Large"), replace=True)) == ["Small", "Large"]


@pytest.mark.parametrize("change", [{"seats": 12}, {"program": "LAW"}, {"program": "Civil Law"}, {"weeks": "1-5"}])
def test_other_changes_do_not_divide_a_whole_section(change):
    move_by_hand(send_whole(section("Small", "Medium", id=7001))[0], "Large")
    assert rooms(send(section("Small", "Medium", id=7001, **change))) == ["Large", "Large"]


@pytest.mark.parametrize(("is_moved", "expected"), [(False, ["Small", "Medium"]), (True, ["Large", "Large"])])
def test_first_named_rooms_divide_a_section_unless_it_was_moved(is_moved, expected):
    monday, _ = send(section("", ""))
    if is_moved:
        move_by_hand(monday, "Large")
    assert rooms(send(section("Small", "Medium"))) == expected


def test_row_without_a_room_shares_the_named_one():
    assert rooms(send(section("Large", None))) == ["Large", "Large"]


@pytest.mark.parametrize("room", ["Medium", ""])
def test_section_that_a_file_divided_stays_divided(campus, room):
    Path("list.csv").write_text(f"Course,Section,Seats,Hours,Room\nLaw,A,10,Mo 8-10,Large\nLaw,A,10,Th 8-10,{room}\n")
    assert run_command("import", "list.csv", "--faculty", 1, "--keep-rooms", "--yes").status == 0
    seq = campus.history.seq
    send(section("Large", room))
    assert campus.history.seq == seq


def test_cross_listed_sections_are_divided_together():
    rows = section("Large", "Medium", cross_list="G1") + section(None, None, program="Art", cross_list="G1")
    assert rooms(send(rows)) == ["Large", "Medium"] * 2


def test_new_member_joins_a_whole_class():
    rows = section("Small", "Medium", cross_list="G1")
    send_whole(rows)
    results = send(rows + section("Small", "Medium", program="Art", cross_list="G1"))
    assert len({result.transaction_id for result in results}) == 1


def test_class_stays_whole_if_a_member_has_only_one_row():
    rows = section("Small", "Medium", cross_list="G1")
    results = send([*rows, rows[0] | {"program": "Art", "hours": "Mo Th 8-10", "room": None}])
    assert rooms(results) == ["Small"] * 3
    assert "not booked in Medium" in results[1].notes[0]


def test_unchanged_list_does_not_divide_a_denied_section(campus):
    others = section("Large", "Medium", program="Art", seats=40)
    rows = others + section("Medium", "Large", seats=40)
    send(others)
    with patch.object(section_list_parser, "should_divide", lambda request, *_: request.program == "Art"):
        assert send(rows)[-1].status == "DENIED"
    seq = campus.history.seq
    result = send(rows)[-1]
    assert (campus.history.seq, result.status) == (seq, "DENIED")
    assert "not booked in Large" in result.notes[0]


def test_section_is_new_after_its_import_is_undone():
    rows = section("Small", "Medium")
    send_whole(rows)
    assert run_command("undo-import", "--yes").status == 0
    assert rooms(send(rows)) == ["Small", "Medium"]
