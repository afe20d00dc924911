"""A row does not book again what another booking of its section has, and `allocations --into` shows that room."""

import pytest

from tests.unit.rooms.planning.office import (
    HEADER,
    KEEP,
    WEEKLY,
    book_and_reschedule,
    dated,
    day,
    ranged,
    rooms_written_back,
)

FIRST_PART = ranged("Art", "Mo 8-10", (1, 4), room="Small")


def test_row_that_overlaps_a_rescheduled_meeting_conflicts_unless_it_replaces(office):
    book_and_reschedule(office)
    rows = WEEKLY + dated("Art", "We 15-17", [4])
    assert office.send(rows, *KEEP) == ["unchanged", "conflicting"]
    assert office.times("Art", 4) == ["We 14"]
    office.send(rows, *KEEP, "--replace")
    assert office.times("Art", 4) == ["We 14", "We 15"]


def test_overlapping_row_does_not_stop_a_change_to_the_class(office):
    book_and_reschedule(office)
    rows = ranged("Art", "Mo 10-12", room="Small") + dated("Art", "We 15-17", [4])
    assert office.send(rows, *KEEP) == ["changed", "conflicting"]
    assert office.times("Art", 5) == ["Mo 10"]


def test_row_beside_a_rescheduled_meeting_is_booked(office):
    book_and_reschedule(office)
    assert office.send(WEEKLY + dated("Art", "We 16-18", [4]), *KEEP) == ["unchanged", "new"]


def test_part_does_not_move_onto_a_part_that_was_moved_by_hand(office):
    office.send(WEEKLY + ranged("Art", "Tu 8-10"), "--apart")
    office.run("change", office.booking("Art", day(1)).transaction_id, "--when", "We 8-10")
    assert office.send(WEEKLY + ranged("Art", "We 9-11"), "--apart") == ["unchanged", "conflicting"]
    assert office.times("Art", 2) == ["Tu 8", "We 8"]


def test_finished_range_that_returns_to_the_list_is_not_booked_again(office):
    office.send(WEEKLY, *KEEP)
    office.advance(5)
    later = ranged("Art", "Mo 10-12", (5, 10), room="Medium")
    office.send(later, *KEEP)
    assert office.send(FIRST_PART + later, *KEEP) == ["unchanged", "unchanged"]
    assert office.rooms("Art", day(2)) == ["Small"]
    assert rooms_written_back() == ["Small", "Medium"]


@pytest.mark.parametrize("week", [3, 5])
def test_finished_part_is_written_back_with_its_room(office, week):
    office.send(WEEKLY, *KEEP)
    office.advance(week)
    first = ranged("Art", "Mo 8-10", (1, week - 1), room="Small")
    office.send(first + ranged("Art", "Mo 8-10", (week, 10), room="Medium"), *KEEP)
    assert rooms_written_back() == ["Small", "Medium"]


def test_row_of_a_rescheduled_meeting_is_written_back_with_its_room(office):
    book_and_reschedule(office)
    office.send(WEEKLY + dated("Art", "We 14-16", [4]), *KEEP)
    assert rooms_written_back() == ["Small", "Small"]


def test_exam_gets_its_own_room_beside_a_rescheduled_meeting(office):
    book_and_reschedule(office)
    exam = "Midterm," + dated("Art", "We 14-16", [4], students=80)
    assert office.send(exam, "--list", "exams", header="Title," + HEADER) == ["new"]
    assert office.results[0]["rooms"] == ["Large"]
