"""An import that was interrupted while it copied edits to a new booking starts that copy again."""

from itertools import count
from pathlib import Path

import pytest

from tests.laws.campus import run_command
from tests.laws.memory_server import crashing_after
from tests.unit.rooms.planning.edited_sections import (
    ACCOUNTS,
    EDITS,
    LAW,
    NIGHTLY,
    OTHER_EDITS,
    REGROUPINGS,
    edit_everything,
    row,
    send,
    timetable,
)
from tests.unit.rooms.planning.office import Office, day

ART = row("Art", "Mo We 8-10", "Small")
DIVIDED = REGROUPINGS["divided"][1]


def interrupt(rows, call_count):
    """Return whether the import was stopped before its end."""
    Path("list.csv").write_text(ACCOUNTS + rows)
    outcome = None
    with crashing_after(call_count):
        outcome = run_command("import", "list.csv", "--faculty", 1, "--yes", *NIGHTLY)
    return outcome is None


def interrupted_copies(office, rows):
    """Yield a copy of the office for each call before which the import can stop."""
    for call_count in count(1):
        copy = Office(office.campus.copy().connect())
        if not interrupt(rows, call_count):
            assert call_count > 4
            return
        yield copy


def uninterrupted_result(office, rows):
    copy = Office(office.campus.copy().connect())
    send(copy, rows)
    return timetable(copy)


def without_rooms(meetings):
    return [(*meeting[:3], *meeting[4:]) for meeting in meetings]


@pytest.mark.parametrize("is_next_night", [False, True])
def test_returning_row_gets_all_its_edits_wherever_the_import_stops(office, is_next_night):
    send(office, ART + LAW)
    edit_everything(office)
    before = timetable(office)
    send(office, LAW)
    for copy in interrupted_copies(office, ART + LAW):
        if is_next_night:
            copy.campus.connect("2035-08-21 09:00")
        send(copy, ART + LAW)
        assert (timetable(copy), copy.status) == (before, 0)


def test_unfinished_row_that_leaves_again_keeps_the_edits_of_its_first_booking(office):
    send(office, ART + LAW)
    edit_everything(office)
    before = timetable(office)
    send(office, LAW)
    for copy in interrupted_copies(office, ART + LAW):
        send(copy, LAW)
        send(copy, ART + LAW)
        assert timetable(copy) == before


def test_division_keeps_its_edits_wherever_the_import_stops_and_one_undo_covers_both_attempts(office):
    send(office, ART)
    for edit in ("cancel", "reschedule", "substitute", "enrollment_of_one_date"):
        EDITS[edit](office)
    before = timetable(office)
    expected = uninterrupted_result(office, DIVIDED)
    for copy in interrupted_copies(office, DIVIDED):
        send(copy, DIVIDED)
        assert (without_rooms(timetable(copy)), copy.status) == (without_rooms(expected), 0)
        copy.run("undo-import", "--yes")
        assert timetable(copy) == before


@pytest.mark.parametrize("edit", [EDITS["room"], OTHER_EDITS["room_of_one_date"]], ids=["all_dates", "one_date"])
@pytest.mark.parametrize("regrouping", REGROUPINGS)
def test_replacement_gets_its_chosen_room_wherever_the_import_stops(office, regrouping, edit):
    old_rows, new_rows = REGROUPINGS[regrouping]
    send(office, old_rows)
    edit(office)
    expected = uninterrupted_result(office, new_rows)
    assert any("Large" in meeting[3] for meeting in expected)
    for copy in interrupted_copies(office, new_rows):
        copy.campus.connect("2035-08-27 09:00")
        send(copy, new_rows)
        assert timetable(copy) == expected
        assert not copy.booking("Art", day(1)).origin.awaits_rooms


def test_move_by_hand_after_an_interruption_outlasts_the_chosen_room(office):
    send(office, ART)
    EDITS["room"](office)
    for copy in interrupted_copies(office, DIVIDED):
        if copy.rooms("Art", day(1)) == ["Small"]:
            break
    copy.run("room", "move", "Small", "Medium", "--when", "Mo 8-10", "--reason", "ramp")
    send(copy, DIVIDED)
    assert (copy.rooms("Art", day(1)), copy.rooms("Art", day(1, "We"))) == (["Medium"], ["Large"])


def test_list_that_goes_back_withdraws_the_unfinished_booking(office):
    send(office, ART)
    EDITS["cancel"](office)
    before = timetable(office)
    assert interrupt(DIVIDED, 2)
    assert len(timetable(office)) > len(before)
    send(office, ART)
    assert timetable(office) == before


def test_list_of_exams_leaves_an_unfinished_class_alone(office):
    send(office, ART + LAW)
    EDITS["cancel"](office)
    send(office, LAW)
    assert interrupt(ART + LAW, 2)
    unfinished = timetable(office)
    send(office, f"Art,1,20,Fr 8-10,{day(10, 'Fr')},{day(10, 'Fr')},Small,\n", "--list", "exams")
    assert timetable(office)[:-1] == unfinished != []


@pytest.mark.parametrize("answer", ["--keep-mine", "--use-list"])
def test_edited_unfinished_booking_is_a_question(office, answer):
    send(office, ART + LAW)
    EDITS["cancel"](office)
    send(office, LAW)
    assert interrupt(ART + LAW, 2)
    office.cancel("Art", day(7))
    assert send(office, ART + LAW) == ["conflicting", "unchanged"]
    assert office.questions() == [("Art 1", "unfinished", "whole_rows")]
    office.run("settle", "Art 1", answer)
    assert send(office, ART + LAW) == ["unchanged", "unchanged"]
    assert (office.times("Art", 7), office.booking("Art", day(1)).origin.is_unfinished) == (["We 8"], False)


def test_edited_new_booking_replaces_the_old_one_only_if_the_list_wins(office):
    cross_listed = REGROUPINGS["cross_listed"][1]
    send(office, ART)
    EDITS["cancel"](office)
    assert interrupt(cross_listed, 2)
    office.cancel("Bio", day(7))
    assert send(office, cross_listed) == ["conflicting"]
    assert len(office.meetings("Art", day(2))) == 2
    office.run("settle", office.booking("Bio", day(2)).transaction_id, "--use-list")
    send(office, cross_listed)
    assert (len(office.meetings("Art", day(2))), office.status) == (1, 0)
