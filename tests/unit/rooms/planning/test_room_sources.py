"""An import respects a room only while someone's choice, a closure or the class's growth explains it."""

import pytest

from tests.unit.rooms.planning.office import day, ranged

KEEP = "--keep-rooms"


def send_art(office, room, students=20):
    return office.send(ranged("Art", "Mo 8-10", room=room, students=students), KEEP)


def change_room(office, *words):
    office.run("room", *words, "--reason", "test")


def test_undone_move_is_no_conflict(office):
    send_art(office, "")
    change_room(office, "move", "Small", "Medium")
    assert send_art(office, "Large") == ["conflicting"]
    change_room(office, "undo")
    assert send_art(office, "Large") == ["changed"]
    assert office.rooms("Art", day(5)) == ["Large"]


@pytest.mark.parametrize("is_closed_later", [False, True])
def test_move_that_is_over_is_no_conflict(office, is_closed_later):
    send_art(office, "")
    change_room(office, "move", "Small", "Medium", "--on", day(2))
    office.advance(3)
    if is_closed_later:
        change_room(office, "close", "Small", "--move", "--on", day(5))
    assert send_art(office, "Large") == ["changed"]
    assert [office.rooms("Art", day(week)) for week in (2, 5)] == [["Medium"], ["Large"]]


@pytest.mark.parametrize("is_moved", [False, True])
def test_finished_class_is_no_conflict_and_keeps_its_room(office, is_moved):
    office.send(ranged("Art", "Mo 8-10", [1, 2]), KEEP)
    if is_moved:
        change_room(office, "move", "Small", "Medium")
    office.advance(3)
    assert office.send(ranged("Art", "Mo 8-10", [1, 2], room="Large"), KEEP) != ["conflicting"]
    assert office.results[0]["status"] == "ACCEPTED"
    assert office.rooms("Art", day(2)) == ["Medium" if is_moved else "Small"]


def test_finished_class_does_not_return_to_its_named_room(office):
    row = ranged("Art", "Mo 8-10", [1, 2], room="Small")
    office.send(row, KEEP)
    change_room(office, "move", "Small", "Medium")
    office.advance(3)
    seq = office.campus.history.seq
    assert office.send(row, KEEP) == ["unchanged"]
    assert office.campus.history.seq == seq


def test_closure_stops_no_regrouping(office):
    options = KEEP, "--cross-listed", "--release-missing"
    art = ranged("Art", "Mo 8-10", students=10, room="Small")
    office.send(art + ranged("Law", "Mo 8-10", students=10, room="Small"), *options)
    change_room(office, "close", "Small", "--move", "--on", day(5))
    office.send(art, *options)
    assert office.meetings("Law") == []
    assert [office.rooms("Art", day(week)) for week in (4, 5)] == [["Small"], ["Medium"]]


def test_combined_class_gets_its_named_room_except_while_it_is_closed(office):
    monday = ranged("Art", "Mo 8-10", room="Small")
    office.send(monday + ranged("Art", "Th 8-10", room="Medium"), KEEP)
    change_room(office, "close", "Small", "--move", "--on", day(5))
    office.send(monday + ranged("Art", "Th 8-10", room="Small"), KEEP, "--release-missing")
    assert [each.day for each in office.meetings("Art") if "Small" not in each.rooms] == [day(5)]


def test_new_room_may_be_closed_on_the_same_day(office):
    send_art(office, "Small")
    for room in ("Large", "Small"):
        change_room(office, "close", room, "--move", "--on", day(5))
    assert send_art(office, "Large") == ["changed"]
    assert [office.rooms("Art", day(week)) for week in (4, 5)] == [["Large"], ["Medium"]]


@pytest.mark.parametrize("scope", [(), ("--on", day(5))])
def test_class_returns_to_its_named_room_once_that_has_reopened(office, scope):
    send_art(office, "Small")
    change_room(office, "close", "Small", "--move", *scope)
    assert send_art(office, "Small") == ["unchanged"]
    change_room(office, "reopen", "Small", "--no-return", *scope)
    assert send_art(office, "Small") == ["changed"]
    assert office.rooms("Art", day(5)) == ["Small"]


def test_move_by_hand_outlasts_a_closure_and_an_undone_import(office):
    send_art(office, "Small")
    change_room(office, "move", "Small", "Medium")
    change_room(office, "close", "Medium", "--move")
    change_room(office, "reopen", "Medium", "--return")
    assert send_art(office, "Large") == ["conflicting"]
    office.send(ranged("Art", "Mo 8-10", room="Large"), KEEP, "--replace")
    office.run("undo-import", "--yes")
    assert send_art(office, "Small") == ["unchanged"]
    assert office.rooms("Art", day(5)) == ["Medium"]


def test_move_back_to_the_room_of_an_earlier_import_stays(office):
    send_art(office, "Small")
    send_art(office, "Large")
    change_room(office, "move", "Large", "Small")
    assert send_art(office, "Large") == ["unchanged"]


def test_grown_class_stays_until_its_row_names_another_room(office):
    send_art(office, "Small", 30)
    for students in (31, 30, 31, 29):
        send_art(office, "Small", students)
        assert office.rooms("Art", day(5)) == ["Medium"]
    for room in ("Large", "Small"):
        send_art(office, room)
        assert office.rooms("Art", day(5)) == [room]


def test_class_that_found_its_room_taken_gets_it_although_it_has_grown(office):
    law = ranged("Law", "Mo 8-10", room="Large")
    for students in (20, 40):
        office.send(law + ranged("Art", "Mo 8-10", room="Large", students=students), KEEP)
    office.send(ranged("Art", "Mo 8-10", room="Large", students=40), KEEP, "--release-missing")
    assert office.rooms("Art", day(5)) == ["Large"]


@pytest.mark.parametrize("last_week", [2, 5, 7])
def test_finished_part_of_a_section_is_accepted(office, last_week):
    send_art(office, "Small")
    office.advance(last_week + 1)
    rows = ranged("Art", "Mo 8-10", (1, last_week), room="Small")
    rows += ranged("Art", "Mo 8-10", (last_week + 1, 10), room="Large")
    office.send(rows, KEEP)
    assert office.send(rows, KEEP) == ["unchanged", "unchanged"]
    assert [result["status"] for result in office.results] == ["ACCEPTED", "ACCEPTED"]
    assert [office.rooms("Art", day(week)) for week in (1, 10)] == [["Small"], ["Large"]]

    office.run("release", office.booking("Art", day(10)).transaction_id, "--faculty", 1, "--reason", "test")
    office.send(rows, KEEP)
    assert [result["status"] for result in office.results] == ["ACCEPTED", "CANCELED"]


def test_finished_part_is_no_conflict_when_its_section_changes_its_faculty(office):
    header = "Faculty,Course,Section,Hours,Weeks\n"
    rows = "1,Law,1,Fr 8-10,\n{0},Art,1,Mo 8-10,1-4\n{0},Art,1,Th 8-10,5-10"
    office.send(rows.format(1), header=header)
    office.advance(6)
    assert office.send(rows.format(2), header=header) == ["unchanged", "unchanged", "changed"]
